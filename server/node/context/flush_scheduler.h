// Keeps the unflushed writes of one worker's replicas within MemoryBudget::unflushed_bytes. It
// flushes the largest replicas first, and holds back new writes if the flushes fall behind. It also
// staggers the flushes of replicas that would reach their flush size together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "kv/base/ids.h"
#include "server/node/common/memory_budget.h"

namespace decree::node {

class FlushScheduler {
 public:
  // Neither may call back into the scheduler.
  struct Callbacks {
    std::function<void()> flush;
    std::function<void()> resume;  // AdmitProposal refused earlier, and may agree now
  };
  // Only chosen writes count. They leave memory without help from other nodes, so holding back
  // further writes cannot deadlock.
  struct Usage {
    std::uint64_t bytes = 0;
    std::uint64_t flushable_bytes = 0;  // the part that a flush would free if it started now
    double fill = 0;  // 1 when the replica will flush by itself, and 0 while it is flushing
  };

  explicit FlushScheduler(const MemoryBudget& budget) : budget_(budget) {}

  void Add(ReplicaKey key, Callbacks callbacks);
  void Remove(ReplicaKey key);
  void Update(ReplicaKey key, Usage usage);

  // Whether the replica may propose `bytes` more.
  bool AdmitProposal(ReplicaKey key, std::uint64_t bytes);
  // Whether it may take `bytes` more from its leader. The limit is higher than for proposals,
  // because a refused message has to be sent again.
  bool AdmitReplication(ReplicaKey key, std::uint64_t bytes);

  // How much a replica with so much data should collect before it flushes. Never below `smallest`.
  std::uint64_t FlushBytes(std::uint64_t smallest, std::uint64_t data_bytes) const;

  std::size_t replicas() const { return entries_.size(); }
  std::uint64_t bytes() const { return total_.bytes; }

 private:
  struct Entry {
    Callbacks callbacks;
    Usage usage;
    bool waiting = false;  // listed in waiting_
  };

  std::uint64_t Limit() const;
  bool AdmitOverLimit(Entry& entry, std::uint64_t bytes);
  void Stagger();
  void SetUsage(Entry& entry, Usage usage);
  void StartFlush(Entry& entry);
  void ResumeWaiting();

  const MemoryBudget& budget_;
  std::map<ReplicaKey, Entry> entries_;
  std::vector<ReplicaKey> waiting_;
  Usage total_;
  double filled_ = 0;  // by how much the fills have grown in all since the last Stagger
};

}  // namespace decree::node
