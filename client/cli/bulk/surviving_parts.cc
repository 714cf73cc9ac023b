#include "client/cli/bulk/surviving_parts.h"

#include <algorithm>
#include <future>
#include <utility>

#include "client/bulk/known_ranges.h"
#include "client/bulk/start_operation.h"
#include "client/src/call.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/operation.h"

namespace decree::cli {

bool SurvivingParts::IsLost(ShardId part) const { return std::ranges::contains(lost_, part); }

bool SurvivingParts::LeaveOutLost(std::uint32_t root, const std::string& prefix,
                                  std::chrono::milliseconds timeout) {
  std::vector<ShardAtDepth> parts = bulk::KnownRanges(db_, roots_).Within({{root}, 0});
  std::erase_if(parts, [this](ShardAtDepth part) { return IsLost(part.id); });
  if (parts.size() < 2) return false;
  std::vector<std::future<OperationResult>> probes;
  for (const ShardAtDepth part : parts) {
    Operation probe{.kind = OperationKind::kScan, .shard = part.id, .timeout = timeout};
    probe.scan = {.prefix = prefix, .limit = 1, .consistency = Consistency::kStale};
    probe.consistency = Consistency::kStale;
    probe.depth = part.depth;
    probes.push_back(bulk::StartOperation(db_, std::move(probe)));
  }
  std::size_t lost = 0;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const OperationResult result = probes[i].get();
    if (result.code == Errc::kOk || result.ranges) continue;
    lost_.push_back(parts[i].id);
    ++lost;
  }
  return lost > 0 && lost < parts.size();
}

Result<SurvivingParts::Page> SurvivingParts::Scan(std::uint32_t root,
                                                  const ScanOptions& options) const {
  const auto of_root = [&](ShardId part) { return part.value % roots_ == root; };
  ReadOptions read = options.read;
  KeyRange range{.prefix = options.prefix, .after = options.after, .limit = options.limit};
  if (std::ranges::any_of(lost_, of_root)) {
    read.consistency = Consistency::kStale;
    range.except = lost_;
  }
  range.consistency = read.consistency;
  range.shard = ShardId{root};
  OperationResult result =
      bulk::StartOperation(db_, ToOperation(std::move(range), read.timeout)).get();
  if (result.code != Errc::kOk) return detail::ToError(result);
  Page page{std::move(result.scan.rows), result.scan.complete, {}};
  if (page.rows.empty()) return page;
  page.last_key = page.rows.back().key;
  return page;
}

ShardGaps SurvivingParts::ById(const ShardGaps& of_roots) const {
  ShardGaps gaps;
  for (const ShardAtDepth part : bulk::KnownRanges(db_, roots_).All()) {
    const std::uint32_t root = part.id.value % roots_;
    if (IsLost(part.id) || of_roots.missing.contains(root)) {
      gaps.missing.insert(part.id.value);
    } else if (of_roots.stale.contains(root)) {
      gaps.stale.insert(part.id.value);
    }
  }
  return gaps;
}

}  // namespace decree::cli
