// Reads of a shard by threads that are no worker of the node: a program that embeds it gets a value
// without waking anybody.
//
// The shard's worker opens the door while its replica leads and may answer reads by itself, and its
// rows hold all that was ever acknowledged. It shuts it before anybody else can hear that he may
// lead. A read counts only if the door was open when it ended: then nobody else can have
// acknowledged a write before.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "kv/api/shard_map.h"
#include "kv/base/executor.h"
#include "kv/state/state_machine.h"
#include "server/node/common/hot_tag_detector.h"

namespace decree::node {

class alignas(64) ReadDoor {
 public:
  // ---- the shard's worker ----
  // Until then, on the clock of that worker; open before: it stays open for longer. Of two replicas
  // on this node the one that opened last has the door, and what the other says is nothing.
  // `time_base` is the ClockBase of replicated time. Without it, no key with a TTL is returned.
  void Open(const store::KvMachine& rows, Instant until,
            std::optional<std::int64_t> time_base = std::nullopt);
  void Shut(const store::KvMachine& rows);
  // The same, and waits for whoever is still reading: the rows may go.
  void Leave(const store::KvMachine& rows);
  bool IsOpenOf(const store::KvMachine& rows) const { return open_ && rows_ == &rows; }

  // ---- any thread ----
  // Nothing: the door was not open from the beginning of the read to its end, or the key is due to
  // expire.
  std::optional<Result<ReadResult>> Read(std::string_view key, Executor& clock) const;
  bool has_rows() const { return rows_ != nullptr; }
  std::uint64_t reads() const { return reads_.load(std::memory_order_relaxed); }  // so far
  // Of all requests to the shard. It is kept here because direct reads reach no worker.
  HotTagDetector& hot_tag() const { return hot_tag_; }

 private:
  void AwaitReaders() const;

  std::atomic<const store::KvMachine*> rows_{nullptr};
  std::atomic<std::int64_t> until_ns_{0};
  std::atomic<std::int64_t> time_base_{0};
  mutable std::atomic<std::uint64_t> turn_{0};  // grows whenever the door shuts
  mutable std::atomic<std::uint32_t> inside_{0};
  mutable std::atomic<std::uint64_t> reads_{0};
  mutable HotTagDetector hot_tag_;
  bool open_ = false;  // of the worker
};

// Those of all shards of a node.
class ReadDoors {
 public:
  // Once, as soon as the number of roots is known; until then there are none. Splits need no
  // further call, because there is a door for every possible id.
  void Make(std::uint32_t shards);
  std::uint32_t roots() const { return shards_; }  // 0 before that
  // Any thread. Null: there is none yet.
  ReadDoor* Find(ShardId shard) const;
  // X14: a guess at the key's owner. The read itself checks the range.
  ReadDoor* Find(std::string_view key) const;

 private:
  std::unique_ptr<ReadDoor[]> doors_;
  std::atomic<std::uint32_t> shards_{0};
  mutable std::atomic<Depth> deepest_{0};  // that a shard which was asked for is born at
};

}  // namespace decree::node
