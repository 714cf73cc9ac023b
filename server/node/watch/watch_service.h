// Serves watch requests at a shard's leader and keeps the shard's history enabled for them.
// Watchers see only applied slots, which are final, so a deposed leader reports nothing wrong, only
// nothing new. Only a request that can decide where a watch starts needs a linearizable read.
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/leadership_tracker.h"
#include "server/node/read/read_queue.h"
#include "server/node/watch/watch_desk.h"
#include "server/node/write/write_pipeline.h"

namespace decree::node {

class WatchService {
 public:
  WatchService(const ReplicaContext& context, HostLoop& loop, const store::KvMachine& kv,
               const LeadershipTracker& leadership, WritePipeline& writes, ReadQueue& reads)
      : context_(context),
        loop_(loop),
        kv_(kv),
        leadership_(leadership),
        writes_(writes),
        reads_(reads) {}
  WatchService(const WatchService&) = delete;
  WatchService& operator=(const WatchService&) = delete;

  const ReplicaContext& context() const { return context_; }
  void Watch(WatchRequest&& request, RpcReply&& reply);
  // Answers the polls of that subscription without waiting for an event.
  void Flush(std::uint64_t subscription);
  // Advances the watch time, and flushes the subscription once it has come that far.
  void Advance(std::uint64_t subscription, WallMs time_ms);
  // Keeps a history for each prefix that may have keys in `range`, which is the shard's. A
  // subscription must repeat this every few seconds, before one of its polls.
  void KeepHistoryOf(const PrefixFilter& filter, const ShardRange& range);
  // Answers the requests that have new events or have timed out.
  void Serve();
  Instant deadline() const { return watchers_.NextEnd(); }  // for Serve
  void Refuse(const RpcResponse& answer) { watchers_.Refuse(answer); }
  bool HasWaiting() const { return !watchers_.empty(); }

 private:
  void Add(WatchRequest&& request, RpcReply&& reply);
  bool IsWatched();
  void NotePrefix(std::string_view prefix);
  void RenewHistory();

  const ReplicaContext& context_;
  HostLoop& loop_;
  const store::KvMachine& kv_;
  const LeadershipTracker& leadership_;
  WritePipeline& writes_;
  ReadQueue& reads_;

  WatchDesk watchers_;
  std::set<std::string> prefixes_;  // asked for since the last command
  Instant next_prefixes_at_;
  bool prefix_due_ = false;  // one of them cannot wait for the next renewal
  bool resuming_ = false;    // a task is posted that resumes the watchers
  bool renewing_ = false;    // a command that extends the history is in flight
};

}  // namespace decree::node
