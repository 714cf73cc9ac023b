#include "server/node/transfer/snapshot_pins.h"

#include <algorithm>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::node {

std::uint64_t SnapshotPins::Begin(ReplicaId reader, Slot slot, bool voter) {
  pins_.push_back({++begun_, reader, slot, voter});
  return begun_;
}

void SnapshotPins::Frozen(std::uint64_t pin, const std::shared_ptr<store::SnapshotSource>& files) {
  for (Pin& one : pins_) {
    if (one.number != pin) continue;
    one.freezing = false;
    one.files = files;
  }
}

void SnapshotPins::End(std::uint64_t pin) {
  std::erase_if(pins_, [pin](const Pin& one) { return one.number == pin; });
}

void SnapshotPins::Advance(ReplicaId reader, Slot slot) {
  for (Pin& pin : pins_) {
    if (pin.reader != reader || slot < pin.slot) continue;
    if (slot > pin.slot) pin.idle_since.reset();
    pin.slot = slot;
    pin.installed = true;
  }
}

bool SnapshotPins::TimedOut(Pin& pin, Instant now) {
  if (pin.installed && DECREE_BUG(PIN_ENDS_AT_FIRST_REPORT)) return true;
  if (pin.copying()) return false;
  if (!pin.idle_since) pin.idle_since = now;
  if (now - *pin.idle_since < kPatience) return false;
  SOMETIMES(snapshot_pin_given_up);
  return true;
}

std::optional<Slot> SnapshotPins::Lowest(Instant now,
                                         const std::function<bool(const Pin&)>& obsolete) {
  std::erase_if(pins_, [&](Pin& pin) { return obsolete(pin) || TimedOut(pin, now); });
  std::optional<Slot> lowest;
  for (const Pin& pin : pins_) lowest = lowest ? std::min(*lowest, pin.slot) : pin.slot;
  return lowest;
}

}  // namespace decree::node
