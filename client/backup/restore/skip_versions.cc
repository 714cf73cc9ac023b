#include "client/backup/restore/skip_versions.h"

#include <algorithm>
#include <mutex>
#include <utility>
#include <vector>

#include "client/backup/restore/restored_copies.h"
#include "client/bulk/for_each.h"
#include "decree/client_backend.h"
#include "kv/routing/operation.h"

namespace decree::bulk {

Status SkipVersions(const Client& db, std::uint64_t wall_ms, std::chrono::milliseconds timeout) {
  constexpr std::size_t kSkipsAtOnce = 256;
  const Result<std::uint32_t> roots = db.ShardCount({timeout});
  if (!roots) return roots.error();
  const auto backend = detail::BackendOf(db);
  Operation skip{.kind = OperationKind::kSkip,
                 .condition = {.version = VersionAt(wall_ms)},
                 .timeout = timeout};
  // A shard that splits later passes its versions on to both halves.
  for (std::vector<ShardAtDepth> left = ShardRanges(*roots).All(); !left.empty();) {
    const std::vector<ShardAtDepth> round = std::exchange(left, {});
    std::mutex mutex;
    const auto start = [&](std::uint64_t index, const std::function<void(Status)>& done) {
      const ShardAtDepth shard = round[index];
      skip.shard = shard.id;
      skip.depth = shard.depth;
      backend->Start(backend->NewCall(), skip, [&, shard, done](const OperationResult& result) {
        if (result.ranges) {
          const std::lock_guard lock(mutex);
          std::ranges::copy(result.ranges->Within(shard), std::back_inserter(left));
        }
        const bool failed = result.code != Errc::kOk && !result.ranges;
        done(failed ? Status(Error(result.code, result.detail)) : Status());
      });
    };
    if (Status skipped = ForEach(round.size(), kSkipsAtOnce, start); !skipped) return skipped;
  }
  return {};
}

}  // namespace decree::bulk
