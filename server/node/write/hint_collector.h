// Reads the heads of the rows that a leader's waiting writes are going to replace (S2), and the
// ranges that they check. They travel with the batch, so that no other replica has to read them.
// Follows the WriteQueue's order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "kv/api/payload.h"
#include "kv/state/state_machine.h"
#include "server/node/context/replica_context.h"
#include "server/node/write/range_reader.h"
#include "server/node/write/write_queue.h"

namespace decree::node {

class HintCollector {
 public:
  // `on_read` is called on the worker after each read from disk.
  HintCollector(const ReplicaContext& context, store::Engine& engine, store::KvMachine& machine,
                RangeReader& ranges, std::function<void()> on_read)
      : context_(context),
        engine_(engine),
        machine_(machine),
        ranges_(ranges),
        on_read_(std::move(on_read)) {}

  // Starts the reads of the first `limit` waiting commands. Returns how many at the front have all
  // of theirs. It moves those whose ranges need the disk from the queue to the RangeReader.
  // It refuses those whose rows are damaged, because applying them would stop this replica.
  std::size_t Collect(WriteQueue& queue, std::size_t limit);
  // The hints of the first `commands`, which must be complete, for a batch with this time.
  PayloadHeader Header(std::size_t commands, WallMs time_ms) const;
  void Pop(std::size_t commands);  // they have left the queue
  void Clear() { Pop(commands_.size()); }

 private:
  struct Entry {
    Slot as_of;
    std::vector<CheckedRange> ranges;  // one for each check
    std::size_t keys = 0;
    std::size_t pending_reads = 0;
    std::optional<Error> unreadable;  // one of its rows is damaged
  };

  void Add(const CommandView& command, std::vector<CheckedRange> ranges);
  void RefuseUnreadable(WriteQueue& queue);
  void ReadInBackground(std::string_view key);
  void OnRead(std::uint64_t command, std::uint64_t head, const store::StoredRow& row);

  const ReplicaContext& context_;
  store::Engine& engine_;
  store::KvMachine& machine_;
  RangeReader& ranges_;
  const std::function<void()> on_read_;

  std::deque<Entry> commands_;
  std::deque<std::optional<RowHead>> heads_;  // of their keys
  std::vector<KeyAccess> keys_;               // reused by Add
  // How many of each were popped so far: reads name their place by a number that does not shift.
  std::uint64_t popped_commands_ = 0;
  std::uint64_t popped_heads_ = 0;
  std::size_t pending_reads_ = 0;
};

}  // namespace decree::node
