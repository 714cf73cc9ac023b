#include "server/node/placement/full_disks.h"

#include <algorithm>

namespace decree::node {

std::uint64_t ReportedUsedBytes(const store::DiskSpace& space) {
  return space.pressure >= store::SpacePressure::kFull ? space.capacity_bytes : space.used_bytes;
}

std::vector<FullDisk> FindFullDisks(const PlacementLeader& leader) {
  std::vector<FullDisk> full;
  for (const auto& [node, heard] : leader.heard()) {
    for (const DiskReport& disk : heard.report.disks) {
      const bool is_full = disk.capacity_bytes != 0 && disk.used_bytes >= disk.capacity_bytes;
      if (!is_full || disk.failed || !leader.Alive(node)) continue;
      const auto& records = heard.report.node.disks;
      const auto record =
          std::ranges::find(records, disk.incarnation, &rebalance::DiskRecord::incarnation);
      full.push_back({node, disk.incarnation, record == records.end() ? "" : record->path});
    }
  }
  return full;
}

}  // namespace decree::node
