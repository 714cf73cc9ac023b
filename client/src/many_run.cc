#include "client/src/many_run.h"

#include <utility>

namespace decree::detail {
namespace {

using std::chrono::steady_clock;

// Enough to keep every shard busy, and far below what a Router takes.
constexpr std::size_t kMostUnderWay = 32;

}  // namespace

void KeyGroups::Add(ShardId shard, std::size_t place, std::size_t bytes) {
  KeyGroup& group = open_[shard];
  const bool full = group.places.size() == most_keys_ || group.bytes + bytes > most_bytes_;
  if (full && !group.places.empty()) full_.push_back(std::exchange(group, {}));
  group.shard = shard;
  group.places.push_back(place);
  group.bytes += bytes;
}

std::vector<KeyGroup> KeyGroups::Take() {
  for (auto& [shard, group] : open_) full_.push_back(std::move(group));
  open_.clear();
  return std::exchange(full_, {});
}

ManyRun::ManyRun(std::shared_ptr<ClientBackend> backend, std::chrono::milliseconds timeout,
                 std::unique_ptr<ManyJob> job)
    : backend_(std::move(backend)),
      deadline_(steady_clock::now() + timeout),
      job_(std::move(job)) {}

void ManyRun::Start() {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - steady_clock::now());
  backend_->CountShards(left, [self = shared_from_this()](const Result<std::uint32_t>& count) {
    self->OnShards(count);
  });
}

void ManyRun::OnShards(const Result<std::uint32_t>& count) {
  {
    const std::lock_guard lock(mutex_);
    if (!count) End(count.error().code(), count.error().detail());
    Split(count ? *count : 1);
  }
  SendMore();
}

void ManyRun::Split(std::uint32_t shards) {
  if (std::exchange(split_, true)) return;
  const auto known = backend_->KnownRanges();
  Queue(job_->Split(known ? *known : ShardRanges(shards)));
}

void ManyRun::Queue(std::vector<KeyGroup> groups) {
  for (KeyGroup& group : groups) waiting_.push_back(std::move(group));
}

void ManyRun::End(Errc code, std::string detail) {
  if (end_) return;
  end_.emplace();
  end_->code = code;
  end_->detail = std::move(detail);
}

void ManyRun::SendMore() {
  Sends next;
  bool finished = false;
  {
    const std::lock_guard lock(mutex_);
    next = ChooseNext();
    finished = split_ && waiting_.empty() && under_way_.empty() && !std::exchange(answered_, true);
  }
  for (auto& [call, operation] : next) {
    backend_->Start(call, std::move(operation),
                    [self = shared_from_this(), call = call](OperationResult result) {
                      self->OnResult(call, std::move(result));
                    });
  }
  // A cancellation that came in between found nothing of these.
  for (const auto& [call, operation] : next) {
    if (cancelled_) backend_->Cancel(call);
  }
  if (finished) job_->Answer();
}

ManyRun::Sends ManyRun::ChooseNext() {
  Sends next;
  const auto left = deadline_ - steady_clock::now();
  if (left <= left.zero())
    End(Errc::kDeadlineExceeded, "the timeout expired before the request was sent");
  while (!waiting_.empty() && (end_ || under_way_.size() < kMostUnderWay)) {
    KeyGroup group = std::move(waiting_.front());
    waiting_.pop_front();
    if (end_) {
      Queue(job_->Take(group, *end_));
      continue;
    }
    next.emplace_back(backend_->NewCall(), job_->Ask(group));
    next.back().second.timeout = left;
    under_way_.emplace(next.back().first, std::move(group));
  }
  return next;
}

void ManyRun::OnResult(std::uint64_t call, OperationResult result) {
  {
    const std::lock_guard lock(mutex_);
    // Whoever closes the client or stops the node wants nothing more to be sent.
    const bool closing = result.code == Errc::kCancelled || result.code == Errc::kShuttingDown;
    if (closing) End(result.code, result.detail);
    const auto node = under_way_.extract(call);
    Queue(job_->Take(node.mapped(), std::move(result)));
  }
  SendMore();
}

void ManyRun::Cancel() {
  cancelled_ = true;
  std::vector<std::uint64_t> calls;
  {
    const std::lock_guard lock(mutex_);
    End(Errc::kCancelled, "cancelled by the caller");
    Split(1);
    for (const auto& [call, group] : under_way_) calls.push_back(call);
  }
  for (const std::uint64_t call : calls) backend_->Cancel(call);
  backend_->Post([self = shared_from_this()] { self->SendMore(); });
}

}  // namespace decree::detail
