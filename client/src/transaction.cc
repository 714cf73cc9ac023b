#include "decree/transaction.h"

#include <algorithm>
#include <random>
#include <thread>
#include <utility>

#include "decree/client.h"
#include "kv/api/limits.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kLongestTransaction = std::chrono::hours(24 * 365);
// A pause takes at most this fraction of the remaining time. Otherwise the transactions that have
// lost most often would try least often, and new ones would starve them.
constexpr int kPausesInRemainingTime = 8;

std::chrono::microseconds RandomPause(std::chrono::microseconds longest) {
  thread_local std::minstd_rand random(std::random_device{}());
  return std::chrono::microseconds(
      std::uniform_int_distribution<std::int64_t>(0, longest.count())(random));
}

Error ConflictAfter(std::uint32_t runs, const TransactOptions& options) {
  const std::string option = runs == options.max_runs ? "max_runs" : "timeout";
  return {Errc::kConflict, "other writers changed the keys that the transaction read (runs: " +
                               std::to_string(runs) +
                               "); nothing was written; raise TransactOptions::" + option};
}

// The error of a request says nothing about the transaction that made it.
Error FailedTo(std::string_view step, const Error& error, bool timed_out) {
  std::string detail = "the transaction failed to " + std::string(step);
  std::string cause = error.detail();
  if (constexpr std::string_view kBatch = "the batch "; cause.starts_with(kBatch)) {
    cause = "it " + cause.substr(kBatch.size());
  }
  if (!cause.empty()) detail += ": " + cause;
  if (timed_out) detail += "; raise TransactOptions::timeout";
  return {error.code(), std::move(detail), error.present()};
}

}  // namespace

Result<Value> Transaction::Get(std::string_view key) {
  if (const auto written = writes_.find(key); written != writes_.end()) {
    const std::optional<std::string>& value = written->second.value;
    if (!value) return Errc::kNotFound;
    return Value{*value, Version{}, std::nullopt};
  }
  auto read = reads_.find(key);
  if (read == reads_.end()) {
    if (!read_status_) return read_status_.error();
    Result<Value> stored = client_.Get(key, {.timeout = TimeLeft(), .retry = retry_});
    if (!stored && stored.error() != Errc::kNotFound) {
      read_status_ = FailedTo("read a key", stored.error(), RanOutOfTime(stored.error()));
      return read_status_.error();
    }
    read = reads_.emplace(key, stored ? *std::move(stored) : Value{}).first;
  }
  if (read->second.version == Version{}) return Errc::kNotFound;
  return read->second;
}

void Transaction::Put(std::string_view key, std::string_view value, std::chrono::milliseconds ttl) {
  writes_[std::string(key)] = {std::string(value), ttl};
}

void Transaction::Del(std::string_view key) { writes_[std::string(key)] = {}; }

// Never zero, which would mean the client's default.
std::chrono::milliseconds Transaction::TimeLeft() const {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - Clock::now());
  return left.count() > 0 ? left : std::chrono::milliseconds(-1);
}

// A request gives up shortly before its deadline if it expects no answer in time.
bool Transaction::RanOutOfTime(const Error& error) const {
  constexpr std::chrono::milliseconds kMargin{100};
  const bool transient = IsRetryable(error.code()) || MaybeApplied(error.code());
  return error == Errc::kDeadlineExceeded || (transient && TimeLeft() < kMargin);
}

// One operation per key: a write carries the condition of its own read.
WriteBatch Transaction::ToBatch() const {
  WriteBatch batch;
  for (const auto& [key, read] : reads_) {
    if (!writes_.contains(key)) batch.Check(key, read.version);
  }
  for (const auto& [key, write] : writes_) {
    WriteOptions options{.ttl = write.ttl};
    if (const auto read = reads_.find(key); read != reads_.end()) {
      options.if_absent = read->second.version == Version{};
      if (!options.if_absent) options.if_version = read->second.version;
    }
    if (write.value) {
      batch.Put(key, *write.value, options);
    } else if (options.if_absent) {
      batch.Check(key, Version{});
    } else {
      batch.Del(key, options);
    }
  }
  return batch;
}

// An error of the function is validated like a commit (T12), because reads of different moments
// may have caused it.
std::optional<Status> Transaction::RunOnce(const Function& function) {
  Status returned = function(*this);
  if (!read_status_) return read_status_;
  if (!returned) writes_.clear();
  const WriteBatch batch = ToBatch();
  if (batch.empty()) return returned;
  if (batch.size() > kMaxBatchOps) {
    return Status(Error(Errc::kInvalidArgument,
                        "the transaction reads or writes " + std::to_string(batch.size()) +
                            " keys; the limit is " + std::to_string(kMaxBatchOps) +
                            ", so divide it into several transactions"));
  }
  const auto committed = client_.Batch(batch, {.timeout = TimeLeft(), .retry = retry_});
  if (committed) return returned;
  if (committed.error() == Errc::kPreconditionFailed) return std::nullopt;
  return Status(FailedTo("commit", committed.error(), RanOutOfTime(committed.error())));
}

Status Transaction::Run(const Client& client, const Function& function,
                        const TransactOptions& options) {
  if (!function) return Error(Errc::kInvalidArgument, "the transaction has no function");
  const Clock::time_point deadline = Clock::now() + std::min(options.timeout, kLongestTransaction);
  std::chrono::milliseconds backoff = options.retry.backoff_first;
  for (std::uint32_t runs = 1;; ++runs) {
    const Clock::time_point began = Clock::now();
    Transaction transaction(client, deadline, options.retry);
    if (const std::optional<Status> ended = transaction.RunOnce(function)) {
      const bool late = ended->has_error() && ended->error() == Errc::kDeadlineExceeded;
      return late && runs > 1 && Clock::now() >= deadline ? ConflictAfter(runs, options) : *ended;
    }
    // A commit that the deadline interrupts has an unknown outcome, so leave time for a whole run.
    const Clock::time_point now = Clock::now();
    const auto spare =
        std::chrono::floor<std::chrono::microseconds>(deadline - now - 2 * (now - began));
    if (runs == options.max_runs || spare.count() <= 0) return ConflictAfter(runs, options);
    backoff = std::min(backoff, options.retry.backoff_max);
    std::this_thread::sleep_for(
        RandomPause(std::min<std::chrono::microseconds>(backoff, spare / kPausesInRemainingTime)));
    backoff *= 2;
  }
}

}  // namespace decree
