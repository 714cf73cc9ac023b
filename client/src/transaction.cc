#include "decree/transaction.h"

#include <algorithm>
#include <exception>
#include <random>
#include <thread>
#include <utility>

#include "client/src/call.h"
#include "decree/client.h"
#include "kv/api/limits.h"
#include "kv/routing/key_scan.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kLongestTransaction = std::chrono::hours(24 * 365);
// A pause takes at most this fraction of the remaining time. Otherwise the transactions that have
// lost most often would try least often, and new ones would starve them.
constexpr int kPausesInRemainingTime = 8;
constexpr std::chrono::milliseconds kDeadlineMargin{100};
constexpr const char* kRaiseTimeout = "; raise TransactOptions::timeout";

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
  if (timed_out) detail += kRaiseTimeout;
  return {error.code(), std::move(detail), error.present()};
}

// The last read of a slow function gets so little time that even a healthy node seems silent.
template <class T>
Result<T> WithTimeoutHint(Result<T> read, const ReadOptions& options) {
  if (read || read.error() != Errc::kUnavailable || options.timeout >= kDeadlineMargin) return read;
  return Error(Errc::kUnavailable, read.error().detail() + kRaiseTimeout);
}

txn::RangeCheck CheckOfRows(const KeyRange& range, const std::vector<Row>& stored,
                            const std::string& last) {
  txn::RangeCheck check = CoveredPart(range, last);
  txn::RangeDigest digest;
  for (const Row& row : stored) {
    if (check.range.Contains(row.key)) digest.Add(row.key, row.version.value);
  }
  check.digests = digest.Take();
  return check;
}

}  // namespace

Result<Value> Transaction::Get(std::string_view key) {
  if (const auto written = writes_.find(key); written != writes_.end()) {
    const std::optional<std::string>& value = written->second.value;
    if (!value) return detail::KeyNotFound(key);
    return Value{*value, Version{}, std::nullopt};
  }
  if (!reads_.contains(key) && read_status_) {
    const ReadOptions options{.timeout = TimeLeft(), .retry = retry_};
    NoteRead(key, WithTimeoutHint(client_.Get(key, options), options));
  }
  const auto read = reads_.find(key);
  if (read == reads_.end()) return read_status_.error();
  if (read->second.version == Version{}) return detail::KeyNotFound(key);
  return read->second;
}

void Transaction::NoteRead(std::string_view key, Result<Value> stored) {
  if (stored || stored.error() == Errc::kNotFound) {
    reads_.emplace(key, stored ? *std::move(stored) : Value{});
  } else {
    FailRead("read a key", stored.error());
  }
}

Error Transaction::FailRead(std::string_view step, const Error& error) {
  if (read_status_) read_status_ = FailedTo(step, error, RanOutOfTime(error));
  return read_status_.error();
}

std::vector<Result<Value>> Transaction::MultiGet(const std::vector<std::string>& keys) {
  std::vector<std::string> unread;
  for (const std::string& key : keys) {
    if (!writes_.contains(key) && !reads_.contains(key)) unread.push_back(key);
  }
  if (!unread.empty() && read_status_) {
    const ReadOptions options{.timeout = TimeLeft(), .retry = retry_};
    auto stored = client_.MultiGet(unread, options);
    for (std::size_t i = 0; i < unread.size(); ++i)
      NoteRead(unread[i], WithTimeoutHint(std::move(stored[i]), options));
  }
  std::vector<Result<Value>> values;
  values.reserve(keys.size());
  for (const std::string& key : keys) values.push_back(Get(key));
  return values;
}

// A page is empty only if it is complete, although this run may have deleted all stored rows of
// one.
Result<ScanPage> Transaction::Scan(ScanOptions options) {
  if (!read_status_) return read_status_.error();
  Result<ScanPage> page = ScanOnce(options);
  while (page && page->rows.empty() && !page->complete) page = ScanOnce(options);
  return page ? std::move(page) : FailRead("read a range", page.error());
}

// Moves `options.after` past the stored rows that it has covered.
Result<ScanPage> Transaction::ScanOnce(ScanOptions& options) {
  const KeyRange range{.prefix = options.prefix,
                       .start = options.start,
                       .end = options.end,
                       .after = options.after,
                       .limit = options.limit,
                       .reverse = options.reverse};
  if (const Status valid = CheckLimits(range); !valid) return valid.error();
  ScanOptions request = options;
  request.read = {.timeout = TimeLeft(), .retry = retry_};
  const txn::ScanRange whole = CoveredPart(range, {}).range;
  for (const auto& [key, write] : writes_) {
    if (!write.value && whole.Contains(key) && request.limit < kMaxScanRows) ++request.limit;
  }
  Result<ScanPage> stored = WithTimeoutHint(client_.Scan(request), request.read);
  if (!stored) return stored;

  const auto in_order = [order = ScanOrder{options.reverse}](const Row& a, const Row& b) {
    return order.Less(a.key, b.key);
  };
  ScanPage page;
  for (const auto& [key, write] : writes_) {
    if (!write.value || !whole.Contains(key)) continue;
    Row row{key, options.keys_only ? std::string() : *write.value};
    if (stored->complete || !in_order(stored->rows.back(), row))
      page.rows.push_back(std::move(row));
  }
  for (Row& row : stored->rows) {
    if (writes_.contains(row.key)) continue;
    page.rows.push_back({row.key, std::move(row.value), row.version, row.expires_at});
  }
  std::ranges::sort(page.rows, in_order);
  page.complete = stored->complete && page.rows.size() < options.limit;
  const bool full = page.rows.size() >= options.limit;
  if (full) page.rows.resize(options.limit);
  if (!page.complete) options.after = (full ? page : *stored).rows.back().key;

  const txn::RangeCheck check =
      CheckOfRows(range, stored->rows, page.complete ? "" : options.after);
  if (range_tokens_.insert(txn::ToRangeToken(check.ToOp())).second) range_keys_ += check.keys();
  if (range_keys_ > kMaxRangeKeys) return txn::TooManyRangeKeys();
  return page;
}

Result<std::uint64_t> Transaction::Count(ScanOptions options) {
  options.limit = kMaxScanRows;
  options.keys_only = true;
  for (std::uint64_t count = 0;;) {
    const Result<ScanPage> page = Scan(options);
    if (!page) return page.error();
    count += page->rows.size();
    if (page->complete) return count;
    options.after = page->rows.back().key;
  }
}

Result<std::int64_t> Transaction::Add(std::string_view key, std::int64_t delta) {
  const Result<Value> old = Get(key);
  if (!old && old.error() != Errc::kNotFound) return old.error();
  Result<std::int64_t> sum = AddToCounter(old ? old->value : "0", delta);
  if (sum) Put(key, std::to_string(*sum), kKeepTtl);
  return sum;
}

void Transaction::Put(std::string_view key, std::string_view value, std::chrono::milliseconds ttl) {
  const auto [write, is_first] = writes_.try_emplace(std::string(key));
  write->second.value = value;
  if (is_first || ttl != kKeepTtl) write->second.ttl = ttl;
}

void Transaction::Del(std::string_view key) { writes_[std::string(key)] = {}; }

// Never zero, which would mean the client's default.
std::chrono::milliseconds Transaction::TimeLeft() const {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - Clock::now());
  return left.count() > 0 ? left : std::chrono::milliseconds(-1);
}

// A request gives up shortly before its deadline if it expects no answer in time.
bool Transaction::RanOutOfTime(const Error& error) const {
  // More time helps a slow function or a wait for locks, but not a shard that does not answer.
  return error == Errc::kDeadlineExceeded || (error == Errc::kBusy && TimeLeft() < kDeadlineMargin);
}

// One operation per key: a write carries the condition of its own read.
WriteBatch Transaction::ToBatch() const {
  WriteBatch batch;
  for (const std::string& token : range_tokens_) batch.CheckRange(token);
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

// An error or exception of the function is validated like a commit (T12), because reads of
// different moments may have caused it.
std::optional<Status> Transaction::RunOnce(const Function& function) {
  Status returned;
  std::exception_ptr thrown;
  try {
    returned = function(*this);
  } catch (...) {
    thrown = std::current_exception();
    if (!thrown) throw;  // the thread is being cancelled
  }
  const auto end_with = [&thrown](Status status) {
    if (thrown) std::rethrow_exception(thrown);
    return status;
  };
  if (!read_status_) return end_with(read_status_);
  if (thrown || !returned) writes_.clear();
  const WriteBatch batch = ToBatch();
  if (batch.empty()) return end_with(returned);
  if (batch.size() > kMaxBatchOps) {
    return end_with(Error(Errc::kInvalidArgument,
                          "the transaction reads or writes " + std::to_string(batch.size()) +
                              (range_tokens_.empty() ? " keys" : " keys and ranges") +
                              "; the limit is " + std::to_string(kMaxBatchOps) +
                              ", so divide it into several transactions"));
  }
  const auto committed = client_.Batch(batch, {.timeout = TimeLeft(), .retry = retry_});
  if (committed) return end_with(returned);
  if (committed.error() == Errc::kPreconditionFailed) return std::nullopt;
  return end_with(FailedTo("commit", committed.error(), RanOutOfTime(committed.error())));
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
