// Computes digests of a replica's rows at marked slots, for comparing replicas, and counts its keys
// in the same pass. It reads in the background in rate-limited pieces, so that requests are not
// delayed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kv/engine/disk.h"
#include "kv/state/state_machine.h"
#include "rebalance/move/move.h"
#include "server/node/common/key_count.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

using rebalance::kUnreadableDigest;

class DigestRunner {
 public:
  DigestRunner(const ReplicaContext& context, const store::Disk& disk, store::Engine& engine)
      : context_(context), disk_(disk), engine_(engine) {}
  DigestRunner(const DigestRunner&) = delete;
  DigestRunner& operator=(const DigestRunner&) = delete;

  // Marks up to this slot were requested before the replica was opened. Digesting them again would
  // read most of a node's data after each restart; a requester that still waits marks again.
  void SkipThrough(Slot slot) { skip_through_ = slot; }
  // Reports the apply hash at once if the mark allows it, and else takes a view of the rows. Call
  // after the marked slot is applied and before any later slot is. `pin` is held with the view.
  void Start(const consensus::ChosenDecree& marked, const store::MachineFacts& facts,
             std::shared_ptr<const void> pin);
  void Close();

  std::vector<Slot> RunningSlots() const;
  // The most recent results, in order of completion.
  const std::vector<rebalance::ReplicaDigest>& finished() const { return finished_; }
  // Likewise. A digest has none unless it read all rows and the counter was exact at its slot.
  const std::vector<KeyCount>& key_counts() const { return key_counts_; }
  std::uint64_t bytes_read() const { return bytes_read_; }

 private:
  struct Job;
  void Finish(Slot slot, std::string digest);
  void ReadPiece(const std::shared_ptr<Job>& job);
  void OnPieceRead(const std::shared_ptr<Job>& job, const Result<bool>& more);

  const ReplicaContext& context_;
  const store::Disk& disk_;
  store::Engine& engine_;

  std::vector<std::shared_ptr<Job>> running_;
  std::vector<rebalance::ReplicaDigest> finished_;
  std::vector<KeyCount> key_counts_;
  std::uint64_t bytes_read_ = 0;
  Slot skip_through_;
};

}  // namespace decree::node
