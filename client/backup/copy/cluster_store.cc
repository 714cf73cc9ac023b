#include "client/backup/copy/cluster_store.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "client/bulk/admin_call.h"
#include "client/bulk/start_operation.h"
#include "kv/base/base64.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"
#include "kv/base/interrupt.h"
#include "kv/json/admin_store.h"
#include "kv/routing/key_scan.h"

namespace decree::bulk {
namespace {

Result<ClusterStore> ParseStore(const admin::Store& store) {
  std::optional<std::string> settings = FromBase64(store.settings);
  const auto* const phase = std::ranges::find(kRestorePhaseNames, store.restore.state);
  if (!settings || phase == kRestorePhaseNames.end()) {
    return Error(Errc::kCorruption, "the cluster's description of its store is malformed");
  }
  const admin::BackupSchedule schedule = store.schedule.value_or(admin::BackupSchedule());
  return ClusterStore{
      .metadata = {ParseHex64(store.id).value_or(0), store.generation, *std::move(settings)},
      .restore = {static_cast<RestorePhase>(phase - kRestorePhaseNames.begin()),
                  store.restore.attempt, store.restore.backup, store.restore.automatic},
      .schedule = {schedule.location, std::chrono::milliseconds(schedule.every_ms), schedule.time,
                   ParseHex64(schedule.content).value_or(0)}};
}

}  // namespace

Result<ClusterStore> ReadClusterStore(const Client& db, std::chrono::milliseconds timeout) {
  auto answer = CallAdmin<admin::Store>(db, "GET", "tokens:export", nullptr, timeout);
  const bool is_admin = answer || answer.error() != Errc::kUnauthorized;
  if (!is_admin) answer = CallAdmin<admin::Store>(db, "GET", "store", nullptr, timeout);
  if (!answer && answer.error() == Errc::kNotFound) return ClusterStore();
  if (!answer) return answer.error();
  Result<ClusterStore> store = ParseStore(*answer);
  if (store) store->has_tokens = is_admin;
  return store;
}

Status RecordSchedule(const Client& db, const RecordedSchedule& schedule,
                      std::chrono::milliseconds timeout) {
  const auto answer = CallAdmin(db, "POST", "store:schedule",
                                {{"location", schedule.location},
                                 {"every_ms", schedule.every.count()},
                                 {"time", schedule.time_ms},
                                 {"content", ToHex64(schedule.content)}},
                                timeout);
  return answer ? Status() : answer.error();
}

// Each change of a key takes a version of its shard, and every read reports the last of those.
Result<std::uint64_t> ReadContentDigest(const Client& db, const std::string& settings,
                                        std::chrono::milliseconds timeout) {
  Operation count =
      ToOperation({.prefix = std::string(kMaxKeyBytes, '\xFF')}, timeout, OperationKind::kCount);
  count.with_parts = true;
  auto pending = StartOperation(db, std::move(count));
  while (pending.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready) {
    if (Interrupted()) return GivenUp();
  }
  const OperationResult read = pending.get();
  if (read.code != Errc::kOk) return Error(read.code, read.detail);
  std::map<ShardId, std::uint64_t> versions;
  for (const ReadPart& part : read.parts) {
    if (!part.stamp) return std::uint64_t{0};
    versions[part.shard.id] = part.stamp->version;
  }
  DECREE_CHECK(!versions.empty());
  return Hash64(Encode(versions) + settings) | 1;
}

}  // namespace decree::bulk
