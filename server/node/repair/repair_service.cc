#include "server/node/repair/repair_service.h"

#include "kv/base/mark.h"

namespace decree::node {
namespace {

// Only finished repairs count. They prove that the data exists elsewhere.
constexpr std::size_t kMaxRecentRepairs = 3;
constexpr Duration kRepairRememberedFor = 60min;

}  // namespace

void RepairService::OnDamage(store::Disk& disk, ReplicaKey key, const Error& error) {
  if (repairs_.contains(key)) return;
  const Instant now = worker_.executor().Now();
  std::erase_if(recent_,
                [now](const auto& end) { return now - end.second > kRepairRememberedFor; });
  Log(LogLevel::kError, key,
      (error == Errc::kIo ? "has failed a read, and its files will be read again: "
                          : "is damaged, and needs a snapshot of another one: ") +
          error.ToString());
  const Task on_whole = [this, key] {
    Log(LogLevel::kInfo, key, "is readable again, and its checksums are correct");
    Cancel(key);
  };
  const bool retires_disk = recent_.count(key) >= kMaxRecentRepairs;
  repairs_.try_emplace(key, worker_, hosts_, listener_, disk, key, error, retires_disk, on_whole)
      .first->second.Resume();
}

void RepairService::OnOpening(ReplicaKey key) {
  if (const auto repair = repairs_.find(key); repair != repairs_.end()) repair->second.Suspend();
}

void RepairService::OnOpened(ReplicaKey key, bool replaced) {
  const auto repair = repairs_.find(key);
  if (repair == repairs_.end()) return;
  if (!replaced) {
    if (const auto host = hosts_.FindHost(key)) host->damage().MarkDamaged();
    repair->second.Suspend();  // two openings may overlap
    return repair->second.Resume();
  }
  SOMETIMES(replica_repaired_in_place);
  repairs_.erase(repair);
  recent_.emplace(key, worker_.executor().Now());
  ++worker_.times().repaired_replicas;
  Log(LogLevel::kInfo, key, "was repaired");
}

void RepairService::CancelAll(const store::Disk* disk) {
  std::erase_if(repairs_, [disk](const auto& repair) {
    return disk == nullptr || &repair.second.disk() == disk;
  });
}

const ReplicaRepair* RepairService::Find(ReplicaKey key) const {
  const auto repair = repairs_.find(key);
  return repair == repairs_.end() ? nullptr : &repair->second;
}

std::vector<rebalance::DamagedReplica> RepairService::Describe() const {
  std::vector<rebalance::DamagedReplica> damaged;
  damaged.reserve(repairs_.size());
  for (const auto& [key, repair] : repairs_)
    damaged.push_back({key, repair.disk().incarnation(), repair.stuck_on()});
  return damaged;
}

void RepairService::Log(LogLevel level, ReplicaKey key, const std::string& text) const {
  if (worker_.config().log) worker_.config().log(level, "replica " + ToString(key) + " " + text);
}

}  // namespace decree::node
