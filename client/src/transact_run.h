// Client::AsyncTransact. A transaction's function blocks in its reads, so it needs a thread that
// runs no completion handlers of other calls.
#pragma once

#include <chrono>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>

#include "client/src/run.h"
#include "decree/client.h"
#include "decree/client_backend.h"

namespace decree::detail {

class CancellableBackend;

class TransactRun : public Run {
 public:
  // The timeout of `call` is above zero, and begins now.
  TransactRun(std::shared_ptr<ClientBackend> backend, TransactCall call, Done<void> done);

  // Blocks until the transaction has ended, destroys the function, then calls `done`. Call once.
  void Execute();
  void Refuse(const Error& error);  // instead of Execute
  // Cancelled or overdue: Execute will not call the function.
  bool IsGivenUp() const;
  // The function's next read fails, or the commit does.
  void Cancel() override;
  void Close() override { Cancel(); }

 private:
  Status Transact();

  const std::shared_ptr<CancellableBackend> backend_;
  const std::chrono::steady_clock::time_point deadline_;
  TransactCall call_;
  Done<void> done_;
};

// Executes runs in their order, a bounded number at a time. A thread ends when no run waits, so
// it needs no join, and the client's destructor does not block. Thread-safe.
class TransactThreads : public std::enable_shared_from_this<TransactThreads> {
 public:
  static constexpr std::size_t kMaxThreads = 64;

  // False: no thread could be started, and the run was not taken.
  bool Submit(const std::shared_ptr<TransactRun>& run);

 private:
  std::shared_ptr<TransactRun> Next();  // null: this thread ends
  void ExpireWaiting();                 // a thread of its own, while all others are busy

  std::mutex mutex_;
  std::deque<std::shared_ptr<TransactRun>> waiting_;
  std::size_t threads_ = 0;
  bool expiring_ = false;
};

}  // namespace decree::detail
