#include "tests/sim/workload/steady_load.h"

#include <algorithm>
#include <utility>

namespace decree::sim {

void SteadyLoad::Fill(std::size_t keys_per_shard, std::size_t value_bytes) {
  for (std::size_t i = 0; i < keys_per_shard; ++i) {
    for (ShardId shard; shard.value < cluster_.options().shards; ++shard.value) {
      keys_.push_back(cluster_.KeyOf(shard, "key" + std::to_string(i) + "-"));
      std::string value(value_bytes, 0);
      for (char& byte : value) byte = static_cast<char>(cluster_.world().random().Next());
      if (cluster_.Put(1, keys_.back(), value).code != Errc::kOk)
        cluster_.world().Fail("a healthy cluster refuses a put");
    }
  }
}

void SteadyLoad::Start() {
  const Nanos writes_per_s = cluster_.size() * kSeconds / between_puts_;
  const Nanos reads_per_s = 3 * writes_per_s + 4 * Nanos{cluster_.options().shards} + 10;
  for (const MachineId at : cluster_.Members()) {
    KeepSending(at, OperationKind::kPut, between_puts_);
    KeepSending(at, OperationKind::kGet, kSeconds / reads_per_s);
  }
}

void SteadyLoad::KeepSending(MachineId at, OperationKind kind, Nanos interval) {
  World& world = cluster_.world();
  world.After(world.Between(interval / 2, interval * 3 / 2), running_.Guard([=, this] {
    Send(at, kind);
    KeepSending(at, kind, interval);
  }));
}

void SteadyLoad::Send(MachineId at, OperationKind kind) {
  World& world = cluster_.world();
  const auto level = std::ranges::count(measured_, at) > 0 ? level_ : nullptr;
  if (!cluster_.node(at).started()) {
    if (level) level->failures.push_back("node " + std::to_string(at) + " is down");
    return;
  }
  const bool put = kind == OperationKind::kPut;
  const std::size_t choice = put ? (keys_.size() + 1) / 2 : keys_.size();  // half stay in the files
  Operation operation{.kind = kind, .key = keys_[world.random().Below(choice)]};
  if (put) operation.value = std::to_string(world.now());
  operation.timeout = 2s;
  cluster_.Start(at, operation, [=, &world, began = world.now()](const OperationResult& result) {
    if (!level) return;
    (put ? level->puts : level->gets).push_back(world.now() - began);
    if (result.code == Errc::kOk) return;
    level->failures.push_back("at node " + std::to_string(at) + ": " +
                              Error(result.code, result.detail).ToString());
  });
}

ServiceLevel SteadyLoad::Measure(const std::vector<MachineId>& nodes, Nanos duration) {
  level_ = std::make_shared<ServiceLevel>();
  measured_ = nodes;
  cluster_.world().RunFor(duration);
  measured_.clear();
  if (!cluster_.world().RunUntil([this] { return level_.use_count() == 1; }, 3 * kSeconds))
    level_->failures.emplace_back("a request has no answer");
  return *level_;
}

}  // namespace decree::sim
