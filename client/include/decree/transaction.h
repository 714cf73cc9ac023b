// Reads and writes that commit together, on any keys: Client::Transact.
//
//   decree::Status moved = db.Transact([](decree::Transaction& txn) -> decree::Status {
//     const decree::Result<decree::Value> job = txn.Get("queued/7");
//     if (!job) return job.error();
//     txn.Del("queued/7");
//     txn.Put("running/7", job->value);
//     return {};
//   });
//
// The transaction is optimistic. The function holds no locks, and runs again if a key that it read
// has changed by the time of the commit. So it must be safe to repeat. At most 512 keys and scans,
// and 2 MiB of writes. Only the calls of the Transaction are validated, and not those of a Client
// inside the function.
//
// All reads of a run show one instant. A read that cannot do so fails with kConflict. The function
// should then return, and it runs again whatever it returns or throws. Otherwise its error or
// exception ends the transaction, and nothing is written.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "decree/scan.h"
#include "decree/types.h"
#include "decree/write_batch.h"

namespace decree {

class Client;

// Options of one transaction. A timeout of zero means the client's default.
struct TransactOptions {
  std::chrono::milliseconds timeout{0};  // of all runs together
  std::uint32_t max_runs = 0;            // of the function; 0: as many as there is time for
  RetryPolicy retry = {};                // of each request; its backoff also separates the runs
};

// One run of the function. For one thread, and only until the function returns.
class Transaction {
 public:
  using Function = std::function<Status(Transaction&)>;  // an error discards the writes

  Transaction(const Transaction&) = delete;             // the function gets a reference
  Transaction& operator=(const Transaction&) = delete;  // likewise

  // What this run last wrote to the key, with version zero and no expiry. Otherwise the stored
  // value, which is read once per run. kNotFound: no such key. Any other error ends the run, even
  // if the function ignores it.
  Result<Value> Get(std::string_view key);
  // As Get for each key, but read in parallel.
  std::vector<Result<Value>> MultiGet(const std::vector<std::string>& keys);
  // A page as from Client::Scan, with this run's writes. The function runs again if a key is added,
  // changed or removed in the part of the range that the page covers. A page of `limit` rows covers
  // nothing after its last row, and is never `complete`. The `read` options are not used.
  // kTooLarge: the scans and counts of this run have found more than kMaxRangeKeys keys. An error
  // ends the run.
  Result<ScanPage> Scan(ScanOptions options = {});
  // The number of rows in the whole range, validated like a scan. `limit` is not used.
  Result<std::uint64_t> Count(ScanOptions options = {});
  // Reads a counter, writes the sum and returns it. The rules are those of Client::Add.
  Result<std::int64_t> Add(std::string_view key, std::int64_t delta);
  // Buffered until the commit, which also reports a key or value over its limit. The last write of
  // a key counts. A ttl of zero never expires, and kKeepTtl keeps the expiry.
  void Put(std::string_view key, std::string_view value, std::chrono::milliseconds ttl = {});
  void Del(std::string_view key);  // likewise; the key need not exist
  // These two do not read the key, so its other writers cause no conflict, unless this run reads it
  // too. Increment is Client::Add without a result, and the commit reports its errors. `ttl_if_new`
  // is as in WriteOptions.
  void Increment(std::string_view key, std::int64_t delta,
                 std::chrono::milliseconds ttl_if_new = {});
  // As Client::Touch. If the key is absent, the transaction fails with kPreconditionFailed.
  void Touch(std::string_view key, std::chrono::milliseconds ttl);

 private:
  friend class Client;
  using Clock = std::chrono::steady_clock;
  using Values = std::vector<Result<Value>>;
  struct Write {
    std::optional<std::string> value;  // none: delete
    std::chrono::milliseconds ttl{0};
  };

  // Increments and touches of a key whose value the run has not needed.
  struct Update {
    std::optional<std::int64_t> delta;
    std::optional<std::chrono::milliseconds> ttl;  // of the last touch
    std::chrono::milliseconds ttl_if_new{0};
    bool must_exist = false;  // a touch came first
  };

  Transaction(const Client& client, Clock::time_point deadline, const RetryPolicy& retry)
      : client_(client), deadline_(deadline), retry_(retry) {}
  static Status Run(const Client& client, const Function& function, const TransactOptions& options);
  std::optional<Status> RunOnce(const Function& function);  // none: a conflict
  bool HasRead() const { return !reads_.empty() || !range_tokens_.empty(); }
  void Read(std::vector<std::string> keys);
  Values Reread(std::vector<std::string>& keys, const ReadOptions& options) const;
  bool PrecedesValidation(std::string_view key, Version version) const;
  void Validate();
  void FetchVersions();
  void NoteConflict();
  Status CheckSize(const WriteBatch& batch) const;
  Error FailRead(std::string_view step, const Error& error);
  void ApplyUpdate(const std::string& key);
  std::optional<Error> MissingTouchedKey(const WriteBatch& batch, const Error& failure) const;
  Result<ScanPage> ScanOnce(ScanOptions& options);
  WriteBatch ToBatch(bool with_writes) const;
  std::chrono::milliseconds TimeLeft() const;
  bool RanOutOfTime(const Error& error) const;

  const Client& client_;
  const Clock::time_point deadline_;
  const RetryPolicy retry_;
  std::map<std::string, Value, std::less<>> reads_;  // version zero: absent
  std::map<std::string, Write, std::less<>> writes_;
  std::map<std::string, Update, std::less<>> updates_;  // no key is also in `writes_`
  Status read_status_;                                  // the first read that failed
  std::set<std::string> range_tokens_;
  std::size_t range_keys_ = 0;
  // What each range of hashes had reached before the last validation, by its first hash.
  std::map<std::uint64_t, std::uint64_t> versions_;
  bool conflicted_ = false;
};

}  // namespace decree
