// The polls of those who watch a shard (kv/api/watch.h), at its leader: each is answered when
// something that it asks for has been applied, or when its time is over.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "kv/api/rpc.h"
#include "kv/api/watch.h"
#include "kv/state/state_machine.h"

namespace decree::node {

class WatchDesk {
 public:
  void Add(WatchRequest&& request, RpcReply&& reply, Instant now);
  // The polls of that subscription stop waiting for an event, and the next Serve answers them.
  void Flush(std::uint64_t subscription, Instant now);
  // They stop waiting once Serve is told that this time is closed.
  void FlushAt(std::uint64_t subscription, WallMs time_ms);
  bool empty() const { return due_.empty() && waiting_.empty(); }
  // Looks at what was applied since the last time. `watched`: the machine keeps a history, and will
  // for long enough; else nobody is answered. `frame` is what answers are made from. `closed_ms`
  // comes from the WatchClock.
  void Serve(const store::KvMachine& machine, bool watched, const RpcResponse& frame, Instant now,
             WallMs closed_ms = 0);
  // True once the read limit is reached. Serve then answers no poll until Resume.
  bool paused() const { return read_bytes_ >= kMaxReadBytes; }
  void Resume() { read_bytes_ = 0; }
  void Refuse(const RpcResponse& answer);        // everybody
  Instant NextEnd() const { return next_end_; }  // when somebody has waited enough

 private:
  static constexpr std::uint64_t kMaxReadBytes = std::uint64_t{4} << 20;

  struct Poll {
    WatchRequest request;
    RpcReply reply;
    Instant end;
    bool concerned = false;
  };
  bool FindConcerned(const store::KvMachine& machine);
  void MakeDue(Instant now);
  void GiveUpOnHistory(const RpcResponse& frame, Instant now);
  // False: there is nothing to say yet, and the request goes on from here.
  bool Answer(const store::KvMachine& machine, const RpcResponse& frame, Instant now, Poll& poll);

  std::vector<Poll> due_;      // to be looked after, as soon as there is a history
  std::multimap<std::uint64_t, Poll> waiting_;  // by subscription; know everything up to `seen_`
  std::uint64_t seen_ = 0;     // version
  std::map<std::uint64_t, WallMs> flush_at_;  // by subscription, while it has a poll
  WallMs closed_ms_ = 0;
  Instant next_end_ = kNever;
  std::uint64_t read_bytes_ = 0;  // since Resume
};

}  // namespace decree::node
