#include "bench/cluster/bench_serve.h"

#include <unistd.h>

#include <iostream>

#include "bench/cluster/bench_wait.h"
#include "bench/cluster/kernel_counts.h"
#include "bench/cluster/results/bench_save.h"
#include "client/cli/bench_machine.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

using Clock = RequestLoad::Clock;

constexpr std::chrono::seconds kRestPatience{300};

Clock::duration Length(double seconds) {
  return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
}

}  // namespace

int ServeBench::Run() {
  const InterruptGuard guard;
  Status done = Measure();
  if (cluster_ && !cluster_->Stop() && done) {
    done = Error(Errc::kIo, "a node did not shut down cleanly");
  }
  if (Interrupted()) return kExitInterrupted;
  if (!done) return context_.Fail(done.error());
  const json::object report = Report();
  const Table table = ServedTable(report);
  // Plain output has no heading, and scripts rely on that.
  if (context_.format() == Format::kPlain) {
    PrintTable(context_.err, Format::kPlain, {{}, {table.columns}});
  }
  context_.Show(json::value(report), table);
  if (const Status saved = SaveReport(report, args_.json, args_.html); !saved) {
    return context_.Fail(saved.error());
  }
  const std::vector<std::string> complaints = Complaints();
  for (const std::string& complaint : complaints) context_.err << "PROBLEM: " << complaint << '\n';
  return complaints.empty() ? kExitOk : kExitError;
}

std::vector<std::string> ServeBench::Complaints() const {
  std::vector<std::string> all = load_->complaints();
  if (!bank_) return all;
  all.insert(all.end(), transfers_->complaints().begin(), transfers_->complaints().end());
  if (bank_total_ != bank_->total()) {
    all.push_back("the accounts hold " + std::to_string(bank_total_) + " instead of " +
                  std::to_string(bank_->total()));
  }
  return all;
}

void ServeBench::Say(const std::string& text) {
  if (!context_.json_wanted()) context_.out << text << std::endl;
}

// Runs are the outer loop, so that a slow moment of the machine meets every case.
Status ServeBench::Measure() {
  if (args_.start_cluster) {
    if (auto ok = StartCluster(); !ok) return ok;
  }
  if (auto ok = Connect(); !ok) return ok;
  if (auto ok = NoteCluster(); !ok) return ok;
  if (auto ok = OpenBank(); !ok) return ok;
  records_.emplace(args_.keys);
  load_ = std::make_unique<RequestLoad>(*db_, *records_, args_.value_bytes);
  Say("fill: " + std::to_string(args_.keys) + " keys of " + FormatBytes(args_.value_bytes));
  if (auto ok = load_->Fill(); !ok) return ok;
  for (const std::string& workload : args_.workloads) {
    const std::vector<std::size_t> at_a_rate{0};
    for (const std::size_t in_flight : args_.rate > 0 ? at_a_rate : args_.in_flight) {
      cases_.push_back({FindMix(workload), in_flight, {}});
      if (bank_) cases_.push_back({nullptr, in_flight, {}});
    }
  }
  for (std::uint32_t run = 1; run <= args_.runs; ++run) {
    for (ServedCase& one : cases_) {
      if (auto ok = MeasureCase(one, run); !ok) return ok;
    }
  }
  return AuditBank();
}

Status ServeBench::OpenBank() {
  if (args_.accounts == 0) return {};
  bank_ =
      std::make_unique<Bank>("bench/account/", args_.accounts, static_cast<std::uint32_t>(shards_));
  if (!bank_->spans_shards()) {
    return Error(
        Errc::kInvalidArgument,
        "all accounts are in one shard; use more --accounts or a cluster with more shards");
  }
  transfers_ = std::make_unique<TransferLoad>(*db_, *bank_);
  Say("fill: " + std::to_string(args_.accounts) + " accounts");
  return bank_->Open(*db_);
}

Status ServeBench::AuditBank() {
  if (!bank_) return {};
  const Result<std::int64_t> total = bank_->ReadTotal(*db_);
  if (!total) return total.error();
  bank_total_ = *total;
  Say("total: " + std::to_string(*total) + ", expected " + std::to_string(bank_->total()));
  return {};
}

Status ServeBench::StartCluster() {
  Say(std::to_string(args_.nodes) + " nodes, " + std::to_string(args_.shards) + " shards");
  if (auto ok = DemoCluster::Make(args_.decreed, "decree-bench", args_.shards, cluster_); !ok) {
    return ok;
  }
  for (std::uint32_t i = 0; i < args_.nodes; ++i) {
    if (auto ok = cluster_->AddNode(); !ok) return ok;
  }
  sync_us_ = MeasureSync(cluster_->directory());
  daemon_ =
      DaemonConfig(cluster_->nodes().front().command, cluster_->directory() + "/print-config");
  return {};
}

Status ServeBench::Connect() {
  ClientOptions options;
  if (cluster_) {
    options.endpoints = cluster_->Endpoints();
  } else {
    auto named = context_.ConnectOptions();
    if (!named) return named.error();
    options = std::move(*named);
  }
  options.timeout = context_.timeout();
  auto db = ConnectCounting(options, counts_);
  if (!db) return db.error();
  db_.emplace(std::move(*db));
  if (!cluster_) return {};
  if (auto ok = AwaitLeaders(*db_, kRestPatience); !ok) return ok;  // then nothing shall move
  const auto reply = db_->Admin("PATCH", "/v1/admin/settings", R"({"rebalance":"off"})");
  if (!reply) return reply.error();
  return reply->status == 200 ? Status() : Status(Error(Errc::kIo, reply->body));
}

Status ServeBench::NoteCluster() {
  const auto cluster = GetJson(*db_, "/v1/admin/cluster");
  if (!cluster) return cluster.error();
  nodes_ = static_cast<std::uint64_t>(Number(*cluster, "nodes_up"));
  const auto roots = db_->ShardCount();  // the load groups its keys by these
  if (!roots) return roots.error();
  shards_ = *roots;
  return {};
}

std::vector<pid_t> ServeBench::Servers() const {
  std::vector<pid_t> servers;
  if (!cluster_) return servers;
  for (const DemoNode& node : cluster_->nodes()) servers.push_back(node.process.pid());
  return servers;
}

Status ServeBench::MeasureCase(ServedCase& one, std::uint32_t run) {
  const std::string how = one.in_flight == 0 ? FormatCount(args_.rate) + " ops/s"
                                             : std::to_string(one.in_flight) + " in flight";
  Say(one.name() + ", " + how + ", run " + std::to_string(run));
  std::optional<Workload> workload;
  const auto from = Clock::now() + Length(args_.warm_up);
  const auto to = from + Length(args_.seconds);
  if (one.mix != nullptr) {
    load_->Start(workload.emplace(*one.mix, *records_, run), one.in_flight, args_.rate, from, to);
  } else {
    transfers_->Start(one.in_flight, from, to);
  }
  SleepUntil(from);
  const std::string directory = cluster_ ? cluster_->directory() : std::string();
  const double servers = CpuUsOf(Servers());
  const double load = CpuUsOf({getpid()});
  const std::uint64_t written = BytesWrittenUnder(directory);
  const std::uint64_t retries = counts_->retries;
  const std::uint64_t redirects = counts_->redirects;
  const bool whole = SleepUntil(to);
  ServedRun& figures = one.runs.emplace_back();
  figures.seconds = args_.seconds;
  figures.server_cpu_us = CpuUsOf(Servers()) - servers;
  figures.load_cpu_us = CpuUsOf({getpid()}) - load;
  figures.disk_bytes = BytesWrittenUnder(directory) - written;
  figures.retries = counts_->retries - retries;
  figures.redirects = counts_->redirects - redirects;
  figures.requests = workload ? load_->Stop() : transfers_->Stop();
  if (!workload) figures.least_served = transfers_->least_served();
  return whole ? Status() : Status(Error(Errc::kCancelled, "interrupted"));
}

}  // namespace decree::cli
