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
// has changed by the time of the commit. So it must be safe to repeat. A run that is going to be
// repeated may see values of different moments. At most 512 keys, and 2 MiB of writes.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "decree/result.h"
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
  // value, which is read once per run. kNotFound: no such key. Any other error fails the
  // transaction, even if the function ignores it.
  Result<Value> Get(std::string_view key);
  // Buffered until the commit, which also reports a key or value over its limit. The last write of
  // a key counts. A ttl of zero never expires.
  void Put(std::string_view key, std::string_view value, std::chrono::milliseconds ttl = {});
  void Del(std::string_view key);  // likewise; the key need not exist

 private:
  friend class Client;
  using Clock = std::chrono::steady_clock;
  struct Write {
    std::optional<std::string> value;  // none: delete
    std::chrono::milliseconds ttl{0};
  };

  Transaction(const Client& client, Clock::time_point deadline, const RetryPolicy& retry)
      : client_(client), deadline_(deadline), retry_(retry) {}
  static Status Run(const Client& client, const Function& function, const TransactOptions& options);
  std::optional<Status> RunOnce(const Function& function);  // none: a conflict
  WriteBatch ToBatch() const;
  std::chrono::milliseconds TimeLeft() const;
  bool RanOutOfTime(const Error& error) const;

  const Client& client_;
  const Clock::time_point deadline_;
  const RetryPolicy retry_;
  std::map<std::string, Value, std::less<>> reads_;  // version zero: absent
  std::map<std::string, Write, std::less<>> writes_;
  Status read_status_;  // the first read that failed
};

}  // namespace decree
