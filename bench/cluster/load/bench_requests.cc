#include "bench/cluster/load/bench_requests.h"

#include <utility>

#include "client/bulk/complaints.h"
#include "client/bulk/for_each.h"

namespace decree::cli {
namespace {

constexpr std::size_t kFillWindow = 256;
constexpr std::chrono::seconds kFillPatience{30};  // --timeout is of what is measured
constexpr std::size_t kDifferentValues = 4096;

std::string MakeNoise(std::size_t bytes) {
  Random random(bytes);
  std::string noise(bytes, '\0');
  for (char& byte : noise) byte = static_cast<char>(random.Next());
  return noise;
}

template <class T>
Status OutcomeOf(const Result<T>& result) {
  return result ? Status() : Status(result.error());
}

}  // namespace

RequestLoad::RequestLoad(Client& db, BenchRecords& records, std::size_t value_bytes)
    : db_(db),
      records_(records),
      value_bytes_(value_bytes),
      noise_(MakeNoise(value_bytes + kDifferentValues)),
      loop_([this](std::uint64_t number, Clock::time_point due) { Send(number, due); }) {}

std::string_view RequestLoad::ValueOf(std::uint64_t number) const {
  return std::string_view(noise_).substr(number % kDifferentValues, value_bytes_);
}

Status RequestLoad::Fill() {
  return bulk::ForEach(
      records_.loaded(), kFillWindow,
      [this](std::uint64_t record, std::function<void(Status)> done) {
        db_.AsyncPut(
            RecordKey(record), ValueOf(record), {.timeout = kFillPatience},
            [done = std::move(done)](const Result<Version>& version) { done(OutcomeOf(version)); });
      });
}

void RequestLoad::Start(Workload& workload, std::size_t in_flight, double rate,
                        Clock::time_point from, Clock::time_point to) {
  workload_ = &workload;
  from_ = from;
  to_ = to;
  figures_ = {};
  if (rate > 0) return loop_.StartOpen(rate);
  loop_.StartClosed(in_flight);
}

RequestFigures RequestLoad::Stop() {
  loop_.Stop();
  return std::move(figures_);
}

void RequestLoad::Send(std::uint64_t number, Clock::time_point due) {
  const WorkloadRequest request = workload_->Request(number);
  auto done = [this, request, due](const Status& outcome) { Count(request, due, outcome); };
  if (request.kind == RequestKind::kUpdate || request.kind == RequestKind::kInsert) {
    return Put(request, number, std::move(done));
  }
  if (request.kind == RequestKind::kScan) {
    ScanOptions options;
    options.prefix = "bench/";
    options.start = RecordKey(request.record);
    options.limit = request.rows;
    db_.AsyncScan(options, [done](const Result<ScanPage>& page) { done(OutcomeOf(page)); });
    return;
  }
  db_.AsyncGet(RecordKey(request.record), [this, request, number, done](const Result<Value>& got) {
    if (!got || request.kind == RequestKind::kRead) return done(OutcomeOf(got));
    Put(request, number, done);
  });
}

void RequestLoad::Put(const WorkloadRequest& request, std::uint64_t number,
                      std::function<void(Status)> done) {
  db_.AsyncPut(
      RecordKey(request.record), ValueOf(number),
      [done = std::move(done)](const Result<Version>& version) { done(OutcomeOf(version)); });
}

void RequestLoad::Count(const WorkloadRequest& request, Clock::time_point due,
                        const Status& outcome) {
  if (request.kind == RequestKind::kInsert) records_.Inserted(request.record);
  const bool writes = request.kind != RequestKind::kRead && request.kind != RequestKind::kScan;
  const auto now = Clock::now();
  {
    const std::lock_guard lock(mutex_);
    if (due >= from_ && due < to_) {
      figures_.latency[static_cast<std::size_t>(request.kind)].Record(now - due);
      figures_.failed += !outcome;
      figures_.unknown += !outcome && MaybeApplied(outcome.error().code());
    }
    if (outcome && now >= from_ && now < to_) {
      ++figures_.completed;
      if (writes) figures_.put_bytes += RecordKey(request.record).size() + value_bytes_;
    }
    if (!outcome && complaints_.size() < bulk::kKeptComplaints) {
      bulk::KeepFirst(complaints_, std::string(workload_->mix().name) + ": " +
                                       NameOf(request.kind) + ": " + outcome.error().ToString());
    }
  }
  loop_.Answered();
}

std::vector<std::string> RequestLoad::complaints() const {
  const std::lock_guard lock(mutex_);
  return complaints_;
}

}  // namespace decree::cli
