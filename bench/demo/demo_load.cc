#include "bench/demo/demo_load.h"

#include <ostream>

#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/tables.h"

namespace decree::cli {
namespace {

enum DemoLoadIndex : std::size_t { kNativeLoad, kHttpLoad, kTransferLoad, kAuditLoad };

constexpr std::uint64_t kAccounts = 20;
constexpr LoadOptions kTransferPace{.rate = 60, .in_flight = 1, .drops_backlog = true};
constexpr LoadOptions kAuditPace{.rate = 5, .in_flight = 1, .drops_backlog = true};

}  // namespace

DemoLoad::DemoLoad(const Client& db, const std::vector<Record>& records, std::uint32_t shards,
                   const std::vector<std::string>& http)
    : db_(db),
      records_(records),
      bank_("demo/account/", kAccounts, shards),
      data_({kKeys, 100, Dataset::Numbered("demo/native/"), /*checked=*/true}),
      http_(http, {.connections = 24, .idempotent = true}) {}

Status DemoLoad::Start(double native_rate, double http_rate) {
  if (auto ok = data_.Fill(db_); !ok) return ok;
  if (auto ok = bank_.Open(db_); !ok) return ok;
  const auto audit = [this](std::uint64_t, const RequestDone& done) { done({.status = Audit()}); };
  loads_.emplace_back(NativeRequests(), LoadOptions{native_rate}, "before");
  loads_.emplace_back(data_.Requests(*FindMix("a"), http_.transport(), 1), LoadOptions{http_rate},
                      "before");
  loads_.emplace_back(bank_.Transfers(db_), kTransferPace, "before");
  loads_.emplace_back(audit, kAuditPace, "before");
  for (Load& load : loads_) load.Start();
  return {};
}

// Puts of its own keys, in turns with gets of the imported records.
RequestSource DemoLoad::NativeRequests() {
  const RequestSource put = data_.Requests(*FindMix("put"), NativeTransport(db_), 2);
  return [this, put](std::uint64_t number, const RequestDone& done) {
    if (number % 2 == 0 || records_.empty()) return put(number, done);
    const Record& record = records_[Random(number).Below(records_.size())];
    db_.AsyncGet(record.key, [&record, done](Result<Value> got) {
      if (got && got->value != record.value)
        got = Error(Errc::kCorruption, record.key + " has the wrong value");
      done({.status = StatusOf(got)});
    });
  };
}

Status DemoLoad::Audit() {
  const Result<std::int64_t> total = bank_.ReadTotal(db_);
  if (total) total_ = *total;
  if (!total || *total == bank_.total()) return StatusOf(total);
  ++wrong_audits_;
  return Error(Errc::kCorruption, "the bank's total is " + std::to_string(*total) + " instead of " +
                                      std::to_string(bank_.total()));
}

void DemoLoad::Enter(const std::string& phase) {
  for (Load& load : loads_) load.Enter(phase);
}

void DemoLoad::Stop() {
  for (Load& load : loads_) load.Stop();
}

Status DemoLoad::ReadBack() {
  const Status audited = Audit();
  return audited ? data_.ReadBack(db_) : audited;
}

std::string DemoLoad::StatusLine() const {
  std::uint64_t requests = 0;
  std::uint64_t failed = 0;
  for (const Load& load : loads_) {
    requests += load.requests();
    failed += load.failed();
  }
  return FormatCount(static_cast<double>(requests)) + " requests, " + std::to_string(failed) +
         " failed; bank total " + FormatCount(static_cast<double>(total_));
}

std::vector<std::string> DemoLoad::Print(std::ostream& out) {
  if (loads_.empty()) return {};
  const auto count = [](auto number) { return FormatCount(static_cast<double>(number)); };
  out << "  bank      " << count(loads_[kTransferLoad].requests()) << " transfers between "
      << kAccounts << " accounts; total " << count(total_.load()) << " in "
      << count(loads_[kAuditLoad].requests()) << " audits (" << wrong_audits_ << " wrong), "
      << loads_[kTransferLoad].failed() + loads_[kAuditLoad].failed() << " failed\n";
  std::vector<report::Phase> rows;
  for (const DemoLoadIndex index : {kNativeLoad, kHttpLoad}) {
    for (Interval& phase : ByName(loads_[index].Stop())) {
      phase.name = "  " + phase.name + (index == kHttpLoad ? ", HTTP" : ", C++ client");
      rows.push_back({TrafficOf(phase)});
    }
  }
  Table table = PhaseTable(rows, Format::kTable);
  table.columns.front() = "  LOAD";
  PrintTable(out, Format::kTable, table);
  std::vector<std::string> problems = data_.history().complaints();
  for (const Load& load : loads_)
    std::ranges::copy(load.complaints(), std::back_inserter(problems));
  return problems;
}

}  // namespace decree::cli
