// Keeps the shared log of each disk near its goal: a replica that is written rarely keeps old
// segments needed, so it is asked to make its rows durable and to let go of the log. On a disk
// that is short of space all replicas are asked at once. Worker 0; they are asked by posts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

class LogRelief {
 public:
  LogRelief(ControlContext& node, const Catalogs& catalogs) : node_(&node), catalogs_(catalogs) {}
  void Start() { Tick(); }  // runs until the node stops

 private:
  void Tick();
  bool Relieve(store::Disk& disk);  // whether there may be more to do at once
  bool RelieveUnderPressure(store::Disk& disk);  // false: the disk has enough space

  ControlContext* node_;
  const Catalogs& catalogs_;
  // A disk names the same replica until its flush has ended; a closed one for good.
  struct Asked {
    ReplicaKey replica;
    Instant since;
    std::uint64_t log_bytes = 0;  // written until the last tick
  };
  std::map<const store::Disk*, Asked> asked_;
  // While a log stays over its budget: when all replicas may be asked again.
  std::map<const store::Disk*, Instant> ask_all_at_;
};

// For a node that stops: a store that only runs briefly would never flush, and would replay all of
// its runs at each start. Flushes and trims the replicas with a long log that no other member
// needs. Returns how many are still flushing. Runs on `worker`, and may be called repeatedly.
std::size_t ReleaseLongLogs(Worker& worker);
// Likewise: drops the tails that flushes, also of earlier runs, left for members that do not exist.
void TrimFlushedLogs(Worker& worker);
// Counts the replicas without peers that refuse writes until a compaction ends.
std::size_t CountStalled(Worker& worker);

}  // namespace decree::node
