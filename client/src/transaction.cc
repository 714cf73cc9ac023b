#include "decree/transaction.h"

#include <algorithm>
#include <exception>
#include <random>
#include <thread>
#include <utility>

#include "client/src/call.h"
#include "client/src/client_state.h"
#include "client/src/direct_reads.h"
#include "decree/client.h"
#include "kv/api/limits.h"
#include "kv/api/shard_ranges.h"
#include "kv/routing/consistent_read.h"
#include "kv/routing/key_scan.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kLongestTransaction = std::chrono::hours(24 * 365);
// A pause takes at most this fraction of the remaining time. Otherwise the transactions that have
// lost most often would try least often, and new ones would starve them.
constexpr int kPausesInRemainingTime = 8;
constexpr std::chrono::milliseconds kDeadlineMargin{100};
// Up to this many reads, validating each one costs less than asking all shards for their versions.
constexpr std::size_t kFewReads = 8;
constexpr std::size_t kMaxRereadBytes = std::size_t{16} << 10;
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

// The last request of a slow function gets so little time that even a healthy node seems silent.
template <class T>
Result<T> WithTimeoutHint(Result<T> result, std::chrono::milliseconds timeout) {
  if (result || timeout >= kDeadlineMargin) return result;
  const Error& error = result.error();
  if (error != Errc::kUnavailable && error != Errc::kOutcomeUnknown) return result;
  return Error(error.code(), error.detail() + kRaiseTimeout);
}

// A get is cheaper than a MultiGet of one key, and may read the disk on the calling thread.
std::vector<Result<Value>> GetAll(const Client& client, const std::vector<std::string>& keys,
                                  const ReadOptions& options) {
  if (keys.size() > 1) return client.MultiGet(keys, options);
  std::vector<Result<Value>> found;
  found.push_back(client.Get(keys.front(), options));
  return found;
}

Error TouchOfAbsentKey(std::string_view key) {
  return {Errc::kPreconditionFailed,
          "the transaction failed to touch a key: " + detail::KeyNotFound(key).detail()};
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
  if (updates_.contains(key)) {
    ApplyUpdate(std::string(key));
    if (!read_status_) return read_status_.error();
  }
  if (const auto written = writes_.find(key); written != writes_.end()) {
    const std::optional<std::string>& value = written->second.value;
    if (!value) return detail::KeyNotFound(key);
    return Value{*value, Version{}, std::nullopt};
  }
  if (!reads_.contains(key) && read_status_) Read({std::string(key)});
  const auto read = reads_.find(key);
  if (read == reads_.end()) return read_status_.error();
  if (read->second.version == Version{}) return detail::KeyNotFound(key);
  return read->second;
}

// Adds all of the keys to `reads_`, or none. All reads then show one instant again
// (docs/internals/consistent-reads.md).
void Transaction::Read(std::vector<std::string> keys) {
  const std::size_t count = keys.size();
  const bool fetches = versions_.empty() && reads_.size() >= kFewReads;
  if (fetches) FetchVersions();  // they count only after a validation
  const ReadOptions options{.timeout = TimeLeft(), .retry = retry_};
  Values found = HasRead() ? Reread(keys, options) : GetAll(client_, keys, options);
  const bool at_once = !found.empty();
  if (!at_once) {
    found = GetAll(client_, keys, {options.timeout, Consistency::kPerShard, {}, retry_});
  }
  bool valid = at_once || !fetches;
  for (std::size_t i = 0; i < keys.size() && read_status_; ++i) {
    if (!found[i] && found[i].error() != Errc::kNotFound) {
      FailRead("read a key", WithTimeoutHint(found[i], options.timeout).error());
      break;
    }
    if (!found[i]) found[i] = Value{};
    const Version version = found[i]->version;
    valid = valid && (at_once || PrecedesValidation(keys[i], version));
    if (i < count) {
      reads_.try_emplace(keys[i], *std::move(found[i]));
    } else if (reads_.at(keys[i]).version != version) {
      NoteConflict();
    }
  }
  if (!valid && read_status_) Validate();
  for (std::size_t i = 0; i < count && !read_status_; ++i) reads_.erase(keys[i]);
}

// Reads the keys at one instant with all earlier ones, which it appends, if that takes at most one
// request. Otherwise it returns and appends nothing.
Transaction::Values Transaction::Reread(std::vector<std::string>& keys,
                                        const ReadOptions& options) const {
  if (!range_tokens_.empty() || reads_.size() > kFewReads) return {};
  std::vector<std::string> all = keys;
  std::size_t bytes = 0;
  for (const auto& [key, read] : reads_) {
    all.push_back(key);
    bytes += read.value.size();
  }
  if (bytes > kMaxRereadBytes) return {};
  const std::shared_ptr<ClientBackend> backend = detail::BackendOf(client_);
  const std::shared_ptr<const ShardRanges> ranges = backend->KnownRanges();
  const auto is_apart = [&](const std::string& key) {
    return ranges->Locate(key) != ranges->Locate(all.front());
  };
  bool is_here = true;
  const auto give_up = [&is_here](const std::vector<std::string>& others) {
    is_here = false;
    return Values(others.size(), Result<Value>(Errc::kCancelled));
  };
  const bool in_one_shard = !ranges || std::ranges::none_of(all, is_apart);
  Values found = in_one_shard ? client_.MultiGet(all, options)
                              : detail::MultiGetHereOr(*backend, all, options, give_up);
  if (!is_here) return {};
  keys = std::move(all);
  return found;
}

// Such a key had its version at the instant of the other reads too. An absent key has no version
// that could tell since when it is absent.
bool Transaction::PrecedesValidation(std::string_view key, Version version) const {
  if (versions_.empty() || version == Version{}) return false;
  return version.value <= std::prev(versions_.upper_bound(HashOfKey(key)))->second;
}

void Transaction::Validate() {
  const WriteBatch checks = ToBatch(/*with_writes=*/false);
  read_status_ = CheckSize(checks);
  if (!read_status_) return;
  const std::chrono::milliseconds timeout = TimeLeft();
  const auto checked =
      WithTimeoutHint(client_.Batch(checks, {.timeout = timeout, .retry = retry_}), timeout);
  if (checked) return;
  if (checked.error() == Errc::kPreconditionFailed) return NoteConflict();
  FailRead("check its reads", checked.error());
}

// A shard that does not answer gets version 0, so that each read of it is validated.
void Transaction::FetchVersions() {
  const OperationResult fetched =
      detail::RunAndWait(*detail::BackendOf(client_), ShardVersionsOperation());
  versions_.emplace(0, 0);
  for (const ReadPart& part : fetched.parts) {
    if (!part.stamp) continue;
    const ShardRange range = RangeOf(part.shard, fetched.ranges->roots());
    versions_[range.first()] = part.stamp->version;
    if (range.last() != UINT64_MAX) versions_.emplace(range.last() + 1, 0);
  }
}

void Transaction::NoteConflict() {
  conflicted_ = true;
  read_status_ = Error(Errc::kConflict,
                       "another writer has changed what the transaction read; return from the "
                       "function, which then runs again");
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
  if (!unread.empty() && read_status_) Read(std::move(unread));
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
  const txn::ScanRange whole = CoveredPart(range, {}).range;
  for (const auto& [key, update] : std::map(updates_)) {
    if (whole.Contains(key)) ApplyUpdate(key);
  }
  if (!read_status_) return read_status_.error();
  ScanOptions request = options;
  const bool is_first = !HasRead();
  request.read = {.timeout = TimeLeft(),
                  .consistency = is_first ? Consistency::kLinearizable : Consistency::kPerShard,
                  .retry = retry_};
  for (const auto& [key, write] : writes_) {
    if (!write.value && whole.Contains(key) && request.limit < kMaxScanRows) ++request.limit;
  }
  Result<ScanPage> stored = WithTimeoutHint(client_.Scan(request), request.read.timeout);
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
  if (!is_first) Validate();
  if (!read_status_) return read_status_.error();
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
  if (updates_.contains(key)) ApplyUpdate(std::string(key));
  const auto [write, is_first] = writes_.try_emplace(std::string(key));
  write->second.value = value;
  if (is_first || ttl != kKeepTtl) write->second.ttl = ttl;
}

void Transaction::Del(std::string_view key) {
  if (updates_.contains(key)) ApplyUpdate(std::string(key));
  writes_[std::string(key)] = {};
}

void Transaction::Increment(std::string_view key, std::int64_t delta,
                            std::chrono::milliseconds ttl_if_new) {
  const std::string name(key);
  std::int64_t sum = 0;
  if (__builtin_add_overflow(updates_[name].delta.value_or(0), delta, &sum)) {
    ApplyUpdate(name);
    sum = delta;
  }
  Update& update = updates_[name];
  if (!update.delta) update.ttl_if_new = ttl_if_new;
  update.delta = sum;
  // An add cannot remove an expiry.
  if (writes_.contains(key) || update.ttl == std::chrono::milliseconds::zero()) ApplyUpdate(name);
}

void Transaction::Touch(std::string_view key, std::chrono::milliseconds ttl) {
  const std::string name(key);
  Update& update = updates_[name];
  update.must_exist = update.must_exist || !update.delta;
  update.ttl = ttl;
  if (writes_.contains(key) || (update.delta && ttl.count() == 0)) ApplyUpdate(name);
}

// Reads the key, and turns its update into a put. A failure ends the run.
void Transaction::ApplyUpdate(const std::string& key) {
  const Update update = updates_.extract(key).mapped();
  const Result<Value> old = Get(key);
  if (!old && old.error() != Errc::kNotFound) return;
  if (!old && update.must_exist) {
    if (read_status_) read_status_ = TouchOfAbsentKey(key);
    return;
  }
  std::string value = old ? old->value : "0";
  if (update.delta) {
    const Result<std::int64_t> sum = AddToCounter(value, *update.delta);
    if (!sum) return static_cast<void>(FailRead("increment a key", sum.error()));
    value = std::to_string(*sum);
  }
  Put(key, value, update.ttl.value_or(old ? kKeepTtl : update.ttl_if_new));
}

// The updates come last in the batch.
std::optional<Error> Transaction::MissingTouchedKey(const WriteBatch& batch,
                                                    const Error& failure) const {
  for (std::size_t i = batch.size() - updates_.size(); i < batch.size(); ++i) {
    if (failure.detail().starts_with("operation " + std::to_string(i) + ":")) {
      return TouchOfAbsentKey(batch.ops()[i].key);
    }
  }
  return std::nullopt;
}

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
WriteBatch Transaction::ToBatch(bool with_writes) const {
  WriteBatch batch;
  for (const std::string& token : range_tokens_) batch.CheckRange(token);
  for (const auto& [key, read] : reads_) {
    if (!with_writes || !writes_.contains(key)) batch.Check(key, read.version);
  }
  if (!with_writes) return batch;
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
  for (const auto& [key, update] : updates_) {
    if (!update.delta) {
      batch.Touch(key, update.ttl.value());
    } else if (update.ttl) {
      batch.Add(key, *update.delta, {.ttl = *update.ttl, .if_present = update.must_exist});
    } else {
      batch.Add(key, *update.delta, {.ttl_if_new = update.ttl_if_new});
    }
  }
  return batch;
}

Status Transaction::CheckSize(const WriteBatch& batch) const {
  if (batch.size() <= kMaxBatchOps) return {};
  return Error(Errc::kInvalidArgument,
               "the transaction reads or writes " + std::to_string(batch.size()) +
                   (range_tokens_.empty() ? " keys" : " keys and ranges") + "; the limit is " +
                   std::to_string(kMaxBatchOps) + ", so divide it into several transactions");
}

std::optional<Status> Transaction::RunOnce(const Function& function) {
  Status returned;
  std::exception_ptr thrown;
  try {
    returned = function(*this);
  } catch (...) {
    thrown = std::current_exception();
    if (!thrown) throw;  // the thread is being cancelled
  }
  if (conflicted_) return std::nullopt;
  if (thrown) std::rethrow_exception(thrown);
  if (!read_status_) return read_status_;
  if (!returned) return returned;
  const WriteBatch batch = ToBatch(/*with_writes=*/true);
  if (Status size = CheckSize(batch); !size || batch.empty()) return size;
  const std::chrono::milliseconds timeout = TimeLeft();
  const auto committed =
      WithTimeoutHint(client_.Batch(batch, {.timeout = timeout, .retry = retry_}), timeout);
  if (committed) return Status();
  if (committed.error() == Errc::kPreconditionFailed) {
    const std::optional<Error> missing = MissingTouchedKey(batch, committed.error());
    // A failure names only one false condition. If a read was outdated too, another run may pass.
    const WriteBatch checks = ToBatch(/*with_writes=*/false);
    if (!missing || (!checks.empty() && !client_.Batch(checks, {TimeLeft()}))) return std::nullopt;
    return Status(*missing);
  }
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
