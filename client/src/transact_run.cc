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
#include "kv/base/process_exit.h"
#include "kv/routing/operation.h"

namespace decree::detail {
namespace {

constexpr std::chrono::milliseconds kLongestTimeout = std::chrono::hours(24 * 365 * 100);
constexpr std::chrono::milliseconds kExpiryInterval{20};

}  // namespace

// Carries the calls of one transaction, and lets go of the client's backend when the transaction
// has ended. By then all its calls have been answered.
class CancellableBackend final : public ClientBackend {
 public:
  explicit CancellableBackend(std::shared_ptr<ClientBackend> inner) : inner_(std::move(inner)) {}

  // No lock is held while a callback runs, because that of a MultiGet starts further calls.
  void Start(std::uint64_t /*call*/, Operation operation, OperationCallback done) override {
    const std::shared_ptr<ClientBackend> inner = Inner();
    if (cancelled()) return done({.code = Errc::kCancelled, .detail = "the call was cancelled"});
    const std::uint64_t call = inner->NewCall();
    inner->Start(call, std::move(operation), std::move(done));
    const std::lock_guard lock(mutex_);
    cancelled_ ? inner->Cancel(call) : started_.push_back(call);
  }
  void Cancel(std::uint64_t /*call*/) override {
    const std::lock_guard lock(mutex_);
    cancelled_ = true;
    if (!inner_) return;
    for (const std::uint64_t call : std::exchange(started_, {})) inner_->Cancel(call);
  }
  bool cancelled() const {
    const std::lock_guard lock(mutex_);
    return cancelled_;
  }
  bool OnOwnThread() const override { return false; }
  bool Failed() const override { return Inner()->Failed(); }
  void Post(std::function<void()> task) override { Inner()->Post(std::move(task)); }
  void Close() override {
    std::unique_lock lock(mutex_);
    cancelled_ = true;
    const std::shared_ptr<ClientBackend> last = std::move(inner_);
    lock.unlock();  // its destructor may wait for a thread that is calling Cancel
  }
  void CountShards(std::chrono::milliseconds timeout, Done<std::uint32_t> done) override {
    Inner()->CountShards(timeout, std::move(done));
  }
  std::shared_ptr<const ShardRanges> KnownRanges() const override {
    const std::shared_ptr<ClientBackend> inner = Inner();
    return inner ? inner->KnownRanges() : nullptr;
  }
  // A transaction does not make this call.
  void Admin(AdminCall /*call*/, Done<AdminReply> /*done*/) override { DECREE_CHECK(false); }

 private:
  std::shared_ptr<ClientBackend> Inner() const {
    const std::lock_guard lock(mutex_);
    return inner_;
  }

  mutable std::mutex mutex_;
  std::shared_ptr<ClientBackend> inner_;
  std::vector<std::uint64_t> started_;  // cancelling one that has ended does nothing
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
  const PausableScope pausable(PausableScope::Work::kRequests);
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
