#include "server/node/placement/full_disks.h"

#include <algorithm>
#include <utility>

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

std::string EncodeFullDisks(const std::vector<FullDisk>& disks) {
  if (disks.empty()) return {};
  std::vector<Incarnation> incarnations;
  incarnations.reserve(disks.size());
  for (const FullDisk& full : disks) incarnations.push_back(full.disk);
  return Encode(incarnations);
}

std::vector<Incarnation> DecodeFullDisks(std::string_view detail) {
  if (detail.empty()) return {};
  auto disks = Decode<std::vector<Incarnation>>(detail);
  return disks ? *std::move(disks) : std::vector<Incarnation>();
}

}  // namespace decree::node
