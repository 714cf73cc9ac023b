#include "tests/sim/workload/local_readers.h"

#include "kv/routing/key_scan.h"
#include "tests/support/direct_page.h"

namespace decree::sim {

void LocalReaders::Start() {
  on_ = true;
  checker().listeners["nodes"] = [this](const std::vector<std::string>& keys) {
    last_changed_ = keys.back();
    world_.After(world_.random().Chance(0.5) ? 0 : world_.Between(0, 2 * kMillis), [this, keys] {
      for (const MachineId id : Active()) Probe(id, keys);
    });
  };
  Tick();
}

void LocalReaders::Stop() {
  if (std::exchange(on_, false)) checker().listeners.erase("nodes");
}

std::vector<MachineId> LocalReaders::Active() {
  if (!on_ || world_.now() < silent_until_) return {};
  std::vector<MachineId> active;
  for (const MachineId id : cluster_.Up()) {
    Reader& reader = readers_[id];
    if (world_.now() >= reader.phase_ends) {
      reader = {world_.random().Chance(0.75), world_.now() + world_.Between(0, 8 * kSeconds)};
    }
    if (reader.active && cluster_.node(id).started()) active.push_back(id);
  }
  return active;
}

// A read that is declined goes through the Router, as in the product. Only that starts a lease.
void LocalReaders::Tick() {
  constexpr int kBurst = 24;
  if (!on_) return;
  for (const MachineId id : Active()) {
    const std::string key = last_changed_;
    int left = kBurst;
    while (left > 0 && Get(id, key)) --left;
    if (left == 0 || !world_.random().Chance(0.15)) continue;
    for (; left > 0; --left) {
      cluster_.Start(id, {.key = key, .timeout = 20ms}, [](const OperationResult&) {});
    }
  }
  world_.After(world_.Between(0, 400 * kMillis), [this] { Tick(); });
}

bool LocalReaders::Get(MachineId id, const std::string& key) {
  const auto row = cluster_.node(id).core().reader().Get(key, Consistency::kLinearizable);
  if (row) checker().CheckGet(key, row->version);
  return row.has_value();
}

void LocalReaders::Probe(MachineId id, const std::vector<std::string>& keys) {
  Random& random = world_.random();
  const node::DirectReader reader = cluster_.node(id).core().reader();
  const auto rows = reader.GetMany(keys, Consistency::kLinearizable);
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (const auto& row = rows[i]) checker().CheckGet(keys[i], row->version);
  }
  if (!random.Chance(0.3)) return;
  const std::string& key = keys[random.Below(keys.size())];
  const KeyRange range{.prefix = key.substr(0, random.Between(1, key.size())),
                       .start = random.Chance(0.5) ? key : "",
                       .limit = static_cast<std::uint32_t>(random.Between(1, 8)),
                       .reverse = random.Chance(0.3)};
  const std::optional<ScanResult> page = DirectPage(reader, range);
  if (!page) return;
  checker().CheckPage(CoveredPart(range, page->complete ? "" : page->rows.back().key).range,
                      page->rows);
}

}  // namespace decree::sim
