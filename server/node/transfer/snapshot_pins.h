// Up to which slot a shard's log is needed by members that take a snapshot of it: from before the
// files are frozen until the member has caught up (Seal, step 4). Once it has installed the files,
// the pin follows its progress.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "kv/base/ids.h"
#include "kv/base/time.h"
#include "kv/engine/engine.h"

namespace decree::node {

class SnapshotPins {
 public:
  // How long a member may take to install what it has received, or to apply more of the log, before
  // the pin is dropped. While it still reads the files, their server watches its progress.
  static constexpr Duration kPatience = 30s;

  // `reader` is about to get rows that hold everything <= slot. Its former pins stay, because a
  // request that it gave up can arrive after the repeat.
  // The number is for the other two, which do nothing once it has ended.
  std::uint64_t Begin(ReplicaId reader, Slot slot, bool voter = false);
  void Frozen(std::uint64_t pin, const std::shared_ptr<store::SnapshotSource>& files);
  void End(std::uint64_t pin);
  void Clear() { pins_.clear(); }

  // The reader has everything up to and including this slot.
  void Advance(ReplicaId reader, Slot slot);

  struct Pin {
    std::uint64_t number = 0;
    ReplicaId reader;
    Slot slot;
    bool for_voter = false;  // when the pin began
    bool freezing = true;
    bool installed = false;  // the reader has reached `slot`
    std::weak_ptr<store::SnapshotSource> files = {};
    std::optional<Instant> idle_since = {};

    bool copying() const { return !installed && (freezing || !files.expired()); }
  };
  // Ends the pins that are idle or `obsolete`, and returns the lowest slot of the others.
  std::optional<Slot> Lowest(Instant now, const std::function<bool(const Pin&)>& obsolete);

 private:
  static bool TimedOut(Pin& pin, Instant now);

  std::uint64_t begun_ = 0;
  std::vector<Pin> pins_;
};

}  // namespace decree::node
