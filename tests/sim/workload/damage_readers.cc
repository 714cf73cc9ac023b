#include "tests/sim/workload/damage_readers.h"

#include <memory>
#include <optional>

#include "kv/api/backup.h"

namespace decree::sim {

bool ReadAsBackup(Cluster& cluster, MachineId at, ShardId shard) {
  const auto opened = cluster.Ask(at, MakeCall<Method::kBackupOpen>(shard, 2000, BackupOpen{}));
  if (!opened || opened->code != Errc::kOk) return false;
  const Result<FrozenShard> frozen = DecodeResponse<Method::kBackupOpen>(*opened);
  if (!frozen) return false;
  for (const FrozenFile& file : frozen->files) {
    for (std::uint64_t offset = 0; offset < file.bytes;) {
      const BackupRead read{frozen->id, file.name, offset};
      const auto chunk = cluster.Ask(at, MakeCall<Method::kBackupRead>(shard, 2000, read));
      if (!chunk || chunk->code != Errc::kOk) return false;
      offset += chunk->body.size() - sizeof(std::uint64_t);  // a checksum comes first
    }
  }
  const BackupClose close{frozen->id};
  return cluster.Ask(at, MakeCall<Method::kBackupClose>(shard, 2000, close)).has_value();
}

std::uint64_t CountRepairs(Cluster& cluster, MachineId at) {
  if (!cluster.node(at).started()) return 0;
  const auto count = std::make_shared<std::optional<std::uint64_t>>();
  cluster.node(at).core().Figures(
      [count](const node::NodeFigures& figures) { *count = figures.times.repaired_replicas; });
  cluster.world().RunUntil([count] { return count->has_value(); }, kSeconds);
  return count->value_or(0);
}

}  // namespace decree::sim
