#include "kv/api/read_snapshot.h"

#include <algorithm>
#include <bit>

#include "kv/api/cursor.h"
#include "kv/base/check.h"

namespace decree {
namespace {

// It has to fit into a URL also with 4,096 shards, so it is made of bits.
struct PackedId {
  std::uint64_t number = 0;
  std::string prefix;
  std::uint32_t roots = 0;
  std::string children;  // one bit for each id from `roots` on
  std::vector<NodeId> nodes;
  std::string holders;  // for each shard in the order of ids, an index into `nodes`
  DECREE_FIELDS(number, prefix, roots, children, nodes, holders)

  std::size_t index_bits() const { return std::bit_width(nodes.size() - 1); }
};

void SetBits(std::string& bits, std::size_t first, std::size_t value) {
  for (std::size_t bit = first; value != 0; ++bit, value >>= 1) {
    bits.resize(std::max(bits.size(), bit / 8 + 1));
    bits[bit / 8] = static_cast<char>(bits[bit / 8] | ((value & 1) << (bit % 8)));
  }
}

std::size_t GetBits(std::string_view bits, std::size_t first, std::size_t count) {
  std::size_t value = 0;
  for (std::size_t bit = first; bit < std::min(first + count, 8 * bits.size()); ++bit) {
    const std::size_t byte = static_cast<unsigned char>(bits[bit / 8]);
    value |= ((byte >> (bit % 8)) & 1) << (bit - first);
  }
  return value;
}

std::optional<ReadSnapshotId> Unpack(PackedId packed) {
  if (packed.number == 0 || !std::has_single_bit(packed.roots) || packed.roots > kMaxShards ||
      packed.nodes.empty() || std::ranges::contains(packed.nodes, NodeId())) {
    return std::nullopt;
  }
  ReadSnapshotId id{packed.number, std::move(packed.prefix), ShardRanges(packed.roots), {}};
  for (std::uint32_t bit = 0; bit < 8 * packed.children.size(); ++bit) {
    if (GetBits(packed.children, bit, 1) == 0) continue;
    const ShardId child{packed.roots + bit};
    if (!id.ranges.Learn({child, BirthDepthOf(child)})) return std::nullopt;
  }
  std::size_t first = 0;
  for (const ShardAtDepth shard : id.ranges.All()) {
    const std::size_t index = GetBits(packed.holders, first, packed.index_bits());
    if (index >= packed.nodes.size()) return std::nullopt;
    id.SetHolder(shard.id, packed.nodes[index]);
    first += packed.index_bits();
  }
  return id;
}

}  // namespace

std::vector<NodeId> ReadSnapshotId::Nodes() const {
  std::vector<NodeId> nodes;
  for (const NodeId node : holders) {
    const auto place = std::ranges::lower_bound(nodes, node);
    if (node && (place == nodes.end() || *place != node)) nodes.insert(place, node);
  }
  return nodes;
}

void ReadSnapshotId::SetHolder(ShardId shard, NodeId node) {
  DECREE_CHECK(node && ranges.Contains(shard));
  holders.resize(std::max<std::size_t>(holders.size(), shard.value + 1));
  holders[shard.value] = node;
}

std::string ReadSnapshotId::ToText() const {
  PackedId packed{number, prefix, ranges.roots(), {}, Nodes(), {}};
  std::size_t first = 0;
  for (const ShardAtDepth shard : ranges.All()) {
    if (shard.id.value >= packed.roots) SetBits(packed.children, shard.id.value - packed.roots, 1);
    const auto node = std::ranges::lower_bound(packed.nodes, holders.at(shard.id.value));
    SetBits(packed.holders, first, static_cast<std::size_t>(node - packed.nodes.begin()));
    first += packed.index_bits();
  }
  return ToCursor(Encode(packed));
}

Result<ReadSnapshotId> ReadSnapshotId::Parse(std::string_view text) {
  Result<PackedId> packed = Decode<PackedId>(FromCursor(text).value_or(""));
  std::optional<ReadSnapshotId> id = packed ? Unpack(*std::move(packed)) : std::nullopt;
  if (!id) return Error(Errc::kInvalidArgument, "this is not the ID of a snapshot");
  return *std::move(id);
}

Status CheckLimits(const TakeReadSnapshot& take) {
  if (take.prefix.size() > kMaxKeyBytes) {
    return Error(Errc::kTooLarge, "the prefix has " + std::to_string(take.prefix.size()) +
                                      " bytes; the limit is " + std::to_string(kMaxKeyBytes));
  }
  if (take.backup &&
      (!take.prefix.empty() || take.ttl_ms > std::uint64_t{kDefaultSnapshotTtl.count()})) {
    return Error(Errc::kInvalidArgument, "the snapshot of a backup has no prefix and no long ttl");
  }
  if (take.ttl_ms > 0 && take.ttl_ms <= std::uint64_t{kMaxSnapshotTtl.count()}) return {};
  return Error(Errc::kInvalidArgument, "a snapshot's ttl must be above zero and at most 1 hour");
}

}  // namespace decree
