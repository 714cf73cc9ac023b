#include "server/node/watch/watch_service.h"

#include <utility>
#include <vector>

#include "kv/api/subscription.h"
#include "kv/base/check.h"

namespace decree::node {

// From a leader that is behind, a watch would start too early and get events that are older than
// its initial values. A feed polls without waiting when it has a new watch.
void WatchService::Watch(WatchRequest&& request, RpcReply&& reply) {
  const bool starts = request.filter ? request.wait_ms == 0 : request.from != WatchFrom::kVersion;
  if (!starts || !*request.with_times) return Add(std::move(request), std::move(reply));
  reads_.ReadSlot(
      [this, request = std::move(request), reply = std::move(reply)](RpcResponse read) mutable {
        if (read.code != Errc::kOk) return reply(std::move(read));
        Add(std::move(request), std::move(reply));
      });
}

void WatchService::Add(WatchRequest&& request, RpcReply&& reply) {
  if (context_.closed()) return reply(context_.Refusal());
  if (!leadership_.leads()) return reply(loop_.Redirect());
  if (!request.filter) NotePrefix(request.prefix);
  watchers_.Add(std::move(request), std::move(reply), context_.Now());
  Serve();
}

void WatchService::Flush(std::uint64_t subscription) {
  DECREE_CHECK(subscription != 0);
  watchers_.Flush(subscription, context_.Now());
  Serve();
}

void WatchService::Advance(std::uint64_t subscription, WallMs time_ms) {
  if (context_.closed() || !leadership_.leads()) return;
  writes_.watch_clock().AdvanceTo(time_ms);
  watchers_.FlushAt(subscription, time_ms);
  Serve();
}

void WatchService::KeepHistoryOf(const PrefixFilter& filter, const ShardRange& range) {
  if (context_.closed() || !leadership_.leads()) return;
  const std::size_t limit = kv_.quotas().prefixes.own;
  for (const SubscribedPrefix& prefix : filter.prefixes()) {
    if (prefixes_.size() >= limit) return;
    if (prefix.own_history && (!prefix.hash || range.Contains(*prefix.hash)))
      NotePrefix(prefix.text);
  }
}

void WatchService::Serve() {
  if (context_.closed() || !leadership_.leads() || watchers_.empty()) return;
  writes_.watch_clock().WantLease();
  RenewHistory();
  watchers_.Serve(kv_, IsWatched(), context_.AnswerFrame(), context_.Now(),
                  writes_.watch_clock().Close());
  loop_.WakeAt(deadline());
  // One large value can be due to hundreds of watchers. The worker's other tasks run in between.
  if (!watchers_.paused() || std::exchange(resuming_, true)) return;
  context_.InNextTurn([this] {
    resuming_ = false;
    watchers_.Resume();
    Serve();
  });
}

// History is recorded for one retention period after the last request. The next batch carries this
// leader's time or a later one, so by this clock no write can go unrecorded. Until it has the
// lease, it could report an earlier time than its predecessor did.
bool WatchService::IsWatched() {
  if (writes_.watch_clock().AwaitsLease()) return false;
  return kv_.history().watched_until_ms >
         writes_.clock().Time() + context_.config().history.keep_ms;
}

// The empty prefix would gain nothing: all of the history is its own.
void WatchService::NotePrefix(std::string_view prefix) {
  if (prefix.empty()) return;
  if (prefixes_.size() >= kv_.quotas().prefixes.own) return;
  prefixes_.emplace(prefix.substr(0, store::kMaxWatchedPrefixBytes));
  prefix_due_ |= kv_.watched_prefixes().NeedsWatch(prefix, writes_.clock().Time());
}

// The command also extends the lease on watch time.
void WatchService::RenewHistory() {
  if (renewing_) return;
  const bool prefix_due = prefix_due_ && context_.Now() >= next_prefixes_at_;
  if (IsWatched() && !prefix_due && !writes_.watch_clock().TakeEarlyRenewal()) return;
  // Each command rewrites the whole list of prefixes, so a long list changes in fewer steps.
  constexpr Duration kLongListPause = 1s;
  if (kv_.watched_prefixes().size() > store::kMaxWatchedPrefixes) {
    next_prefixes_at_ = context_.Now() + kLongListPause;
  }
  renewing_ = true;
  prefix_due_ = false;
  Command renewal;
  renewal.kind = CommandKind::kWatch;
  if (!prefixes_.empty()) renewal.value = Encode(std::vector(prefixes_.begin(), prefixes_.end()));
  prefixes_.clear();
  RpcReply reply = context_.Guard([this](const RpcResponse&) { renewing_ = false; });
  writes_.Write({EncodedCommand(renewal), {std::move(reply), context_.Now()}});
}

}  // namespace decree::node
