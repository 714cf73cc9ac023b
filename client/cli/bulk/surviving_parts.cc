#include "client/cli/bulk/surviving_parts.h"

#include <algorithm>
#include <future>
#include <memory>
#include <utility>

#include "client/bulk/known_ranges.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/operation.h"

namespace decree::cli {
namespace {

std::future<OperationResult> StartOperation(const Client& db, Operation operation) {
  const auto promise = std::make_shared<std::promise<OperationResult>>();
  std::future<OperationResult> future = promise->get_future();
  const auto backend = detail::BackendOf(db);
  backend->Start(backend->NewCall(), std::move(operation),
                 [promise](OperationResult&& result) { promise->set_value(std::move(result)); });
  return future;
}

}  // namespace

bool SurvivingParts::IsLost(ShardId part) const { return std::ranges::count(lost_, part) != 0; }

bool SurvivingParts::IsLost(std::string_view key) const {
  return IsLost(bulk::LikelyShardOf(key, db_, roots_));
}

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
    probes.push_back(StartOperation(db_, std::move(probe)));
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

Result<ScanPage> SurvivingParts::Scan(std::uint32_t root, const ScanOptions& options) const {
  const auto of_root = [&](ShardId part) { return part.value % roots_ == root; };
  if (std::ranges::none_of(lost_, of_root)) return db_.ScanShard(root, options);
  KeyRange range{.prefix = options.prefix, .after = options.after, .limit = options.limit};
  range.consistency = Consistency::kStale;
  range.shard = ShardId{root};
  range.except = lost_;
  OperationResult result =
      StartOperation(db_, ToOperation(std::move(range), options.read.timeout)).get();
  if (result.code != Errc::kOk) return Error(result.code, std::move(result.detail));
  ScanPage page;
  page.complete = result.scan.complete;
  for (ScanRow& row : result.scan.rows) {
    page.rows.push_back({std::move(row.key), std::move(row.value), Version{row.version}});
  }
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
