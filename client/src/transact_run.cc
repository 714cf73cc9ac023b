#include "client/src/transact_run.h"

#include <algorithm>
#include <exception>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/base/host_process.h"
#include "kv/routing/operation.h"

namespace decree::detail {
namespace {

constexpr std::chrono::milliseconds kLongestTimeout = std::chrono::hours(24 * 365 * 100);
constexpr std::chrono::milliseconds kExpiryInterval{20};

}  // namespace

// Carries the calls of one transaction, which come one at a time, and lets go of the client's
// backend when the transaction has ended.
class CancellableBackend final : public ClientBackend {
 public:
  explicit CancellableBackend(std::shared_ptr<ClientBackend> inner) : inner_(std::move(inner)) {}

  void Start(std::uint64_t /*call*/, Operation operation, OperationCallback done) override {
    const std::lock_guard lock(mutex_);
    if (cancelled_) return done({.code = Errc::kCancelled, .detail = "the call was cancelled"});
    running_ = inner_->NewCall();
    inner_->Start(running_, std::move(operation), std::move(done));
  }
  void Cancel(std::uint64_t /*call*/) override {
    const std::lock_guard lock(mutex_);
    cancelled_ = true;
    if (inner_ && running_ != 0) inner_->Cancel(running_);
  }
  bool cancelled() const {
    const std::lock_guard lock(mutex_);
    return cancelled_;
  }
  bool OnOwnThread() const override { return false; }
  bool Failed() const override { return inner_->Failed(); }
  void Post(std::function<void()> task) override { inner_->Post(std::move(task)); }
  void Close() override {
    std::unique_lock lock(mutex_);
    const std::shared_ptr<ClientBackend> last = std::move(inner_);
    lock.unlock();  // its destructor may wait for a thread that is calling Cancel
  }
  // A transaction makes neither of these calls.
  void Admin(AdminCall /*call*/, Done<AdminReply> /*done*/) override { DECREE_CHECK(false); }
  void CountShards(std::chrono::milliseconds /*timeout*/, Done<std::uint32_t> /*done*/) override {
    DECREE_CHECK(false);
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<ClientBackend> inner_;  // only the transaction's thread changes it
  std::uint64_t running_ = 0;
  bool cancelled_ = false;
};

TransactRun::TransactRun(std::shared_ptr<ClientBackend> backend, TransactCall call, Done<void> done)
    : backend_(std::make_shared<CancellableBackend>(std::move(backend))),
      deadline_(std::chrono::steady_clock::now() + std::min(call.options.timeout, kLongestTimeout)),
      call_(std::move(call)),
      done_(std::move(done)) {
  DECREE_CHECK(call_.options.timeout.count() > 0);
}

void TransactRun::Cancel() { backend_->Cancel(0); }

bool TransactRun::IsGivenUp() const {
  return backend_->cancelled() || std::chrono::steady_clock::now() >= deadline_;
}

void TransactRun::Execute() {
  const Status ended = Transact();
  call_.function = nullptr;
  std::exchange(done_, nullptr)(ended);
}

void TransactRun::Refuse(const Error& error) {
  backend_->Post([done = std::exchange(done_, nullptr), error] { done(error); });
}

Status TransactRun::Transact() {
  const Client client(backend_, call_.options.timeout);
  if (backend_->cancelled()) return Error(Errc::kCancelled, "the transaction was cancelled");
  call_.options.timeout =
      std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
  if (call_.options.timeout.count() <= 0) {
    return Error(Errc::kDeadlineExceeded,
                 "the transaction timed out behind others; raise TransactOptions::timeout");
  }
  try {
    return client.Transact(call_.function, call_.options);
  } catch (const std::exception& thrown) {
    return Error(Errc::kInvalidArgument,
                 std::string("the transaction's function threw an exception: ") + thrown.what());
  } catch (...) {
    return Error(Errc::kInvalidArgument, "the transaction's function threw an exception");
  }
}

bool TransactThreads::Submit(const std::shared_ptr<TransactRun>& run) {
  const std::lock_guard lock(mutex_);
  try {
    if (threads_ < kMaxThreads) {
      StartThread([self = shared_from_this()] {
        while (const std::shared_ptr<TransactRun> next = self->Next()) next->Execute();
      }).detach();
      ++threads_;
    } else if (!expiring_) {
      StartThread([self = shared_from_this()] { self->ExpireWaiting(); }).detach();
      expiring_ = true;
    }
  } catch (const std::system_error&) {
    if (threads_ == 0) return false;
  }
  waiting_.push_back(run);
  return true;
}

void TransactThreads::ExpireWaiting() {
  for (bool more = true; more;) {
    std::this_thread::sleep_for(kExpiryInterval);
    std::vector<std::shared_ptr<TransactRun>> ended;
    {
      const std::lock_guard lock(mutex_);
      std::erase_if(waiting_, [&](const std::shared_ptr<TransactRun>& run) {
        if (!run->IsGivenUp()) return false;
        ended.push_back(run);
        return true;
      });
      more = expiring_ = !waiting_.empty();
    }
    for (const std::shared_ptr<TransactRun>& run : ended) run->Execute();
  }
}

std::shared_ptr<TransactRun> TransactThreads::Next() {
  const std::lock_guard lock(mutex_);
  if (waiting_.empty()) {
    --threads_;
    return nullptr;
  }
  std::shared_ptr<TransactRun> next = std::move(waiting_.front());
  waiting_.pop_front();
  return next;
}

}  // namespace decree::detail
