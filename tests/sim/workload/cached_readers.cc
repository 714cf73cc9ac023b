#include "tests/sim/workload/cached_readers.h"

#include <algorithm>
#include <utility>

namespace decree::sim {

CachedReaders::~CachedReaders() {
  Stop();
  for (const Reader& reader : readers_) world_.End(*reader.machine->life());
}

void CachedReaders::Add(MachineId machine, std::uint64_t cache_bytes) {
  readers_.push_back({std::make_unique<Outside>(cluster_, machine, cache_bytes)});
}

void CachedReaders::Start() {
  if (readers_.empty()) return;
  on_ = true;
  checker().listeners["caches"] = [this](const std::vector<std::string>& keys) { OnChange(keys); };
  Tick();
}

void CachedReaders::Stop() {
  if (std::exchange(on_, false)) checker().listeners.erase("caches");
}

// An entry that is wrongly kept may be so for a moment only, or may arrive late.
void CachedReaders::OnChange(const std::vector<std::string>& keys) {
  constexpr std::size_t kRecentKeys = 24;
  for (const std::string& key : keys) {
    if (!std::ranges::contains(recent_, key)) recent_.push_back(key);
    if (recent_.size() > kRecentKeys) recent_.pop_front();
  }
  for (const Nanos delay : {Nanos{0}, world_.Between(0, 5 * kMillis)}) {
    world_.After(delay, [this, keys] {
      for (const Reader& reader : readers_) {
        for (const std::string& key : keys) Probe(reader, key);
      }
    });
  }
}

void CachedReaders::Tick() {
  if (!on_) return;
  Random& random = world_.random();
  for (Reader& reader : readers_) {
    if (world_.now() >= reader.phase_ends) {
      reader.active = random.Chance(0.8);
      reader.phase_ends = world_.now() + world_.Between(0, 6 * kSeconds);
      Disturb(reader);
    }
    if (!reader.active || world_.now() < silent_until_) continue;
    for (const std::string& key : recent_) {
      if (!Probe(reader, key) && random.Chance(0.15)) Read(reader, key);
    }
  }
  world_.After(world_.Between(0, 60 * kMillis), [this] { Tick(); });
}

void CachedReaders::Disturb(const Reader& reader) {
  Random& random = world_.random();
  Life& life = *reader.machine->life();
  const Nanos length = world_.Between(0, 800 * kMillis);
  if (random.Chance(0.2) && life.paused_until <= world_.now()) {
    world_.Pause(life, world_.now() + length);
  } else if (random.Chance(0.3)) {
    const auto node = static_cast<MachineId>(1 + random.Below(cluster_.size()));
    const Links answers = {{node, life.machine}};
    cluster_.network().Clog(answers);
    world_.After(length, [this, answers] { cluster_.network().Unclog(answers); });
  }
}

bool CachedReaders::Probe(const Reader& reader, const std::string& key) {
  if (!on_) return false;
  const std::optional<ReadResult> row = reader.machine->FindCached(key);
  if (!row) return false;
  ++judged_;
  checker().CheckCacheHit(key, row->version);
  return true;
}

void CachedReaders::Read(Reader& reader, const std::string& key) {
  constexpr int kMostUnderWay = 8;
  if (reader.under_way >= kMostUnderWay) return;
  ++reader.under_way;
  reader.machine->Start({.key = key, .timeout = 1s},
                        [&reader](const OperationResult&) { --reader.under_way; });
}

}  // namespace decree::sim
