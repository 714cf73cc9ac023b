// Those who watch the shard, at its leader. Nothing is read for them but what has been applied,
// which is final: so no round asks whether another replica leads by now. One that does not know yet
// that it leads no more says nothing wrong, only nothing new.
#include <utility>

#include "server/node/replica/shard_host.h"

namespace decree::node {

void ShardHost::Watch(WatchRequest&& request, RpcReply&& reply) {
  if (closed_ || !kv_) return reply(Refusal());
  if (!led_) return reply(Redirect());
  watchers_.Add(std::move(request), std::move(reply), Now());
  ServeWatchers();
  Pump();
}

void ShardHost::ServeWatchers() {
  if (closed_ || !led_ || watchers_.empty()) return;
  RenewHistory();
  watchers_.Serve(*kv_, IsWatched(), AnswerFrame(), Now());
}

// The history is kept for as long as it reaches back after the last one asked. By this leader's
// clock, so that nothing can be written later without being kept: the next batch has this time or a
// later one.
bool ShardHost::IsWatched() {
  return kv_->history().watched_until_ms > Time() + env_->config().history.keep_ms;
}

// The command also moves replicated time on where nothing is written, so that a watch resumes close
// to its end.
void ShardHost::RenewHistory() {
  if (renewing_ || IsWatched()) return;
  renewing_ = true;
  Command renewal;
  renewal.kind = CommandKind::kWatch;
  Write(std::move(renewal), [weak = weak_from_this()](const RpcResponse&) {
    if (const auto host = weak.lock()) host->renewing_ = false;
  });
}

}  // namespace decree::node
