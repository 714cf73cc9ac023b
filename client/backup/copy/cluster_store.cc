#include "client/backup/copy/cluster_store.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

#include "client/bulk/admin_json.h"
#include "client/bulk/start_operation.h"
#include "kv/base/base64.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"
#include "kv/base/interrupt.h"
#include "kv/routing/key_scan.h"

namespace decree::bulk {
namespace {

std::uint64_t HexField(const boost::json::value& object, std::string_view name) {
  return ParseHex64(TextField(object, name)).value_or(0);
}

Result<ClusterStore> ParseStore(const boost::json::value& answer) {
  const boost::json::value* restore = FieldOf(answer, "restore");
  const boost::json::value* schedule = FieldOf(answer, "schedule");
  std::optional<std::string> settings = FromBase64(TextField(answer, "settings"));
  const std::string state = restore != nullptr ? TextField(*restore, "state") : "";
  const auto* const phase = std::ranges::find(kRestorePhaseNames, state);
  if (restore == nullptr || schedule == nullptr || !settings || phase == kRestorePhaseNames.end()) {
    return Error(Errc::kCorruption, "the cluster's description of its store is malformed");
  }
  const boost::json::value* automatic = FieldOf(*restore, "automatic");
  return ClusterStore{
      .metadata = {HexField(answer, "id"), NumberField<std::uint64_t>(answer, "generation"),
                   *std::move(settings)},
      .restore = {static_cast<RestorePhase>(phase - kRestorePhaseNames.begin()),
                  NumberField<std::uint64_t>(*restore, "attempt"), TextField(*restore, "backup"),
                  automatic != nullptr && *automatic == true},
      .schedule = {TextField(*schedule, "location"),
                   std::chrono::milliseconds(NumberField<std::int64_t>(*schedule, "every_ms")),
                   NumberField<std::uint64_t>(*schedule, "time"), HexField(*schedule, "content")}};
}

}  // namespace

Result<ClusterStore> ReadClusterStore(const Client& db, std::chrono::milliseconds timeout) {
  auto answer = CallAdmin(db, "GET", "tokens:export", nullptr, timeout);
  const bool is_admin = answer || answer.error() != Errc::kUnauthorized;
  if (!is_admin) answer = CallAdmin(db, "GET", "store", nullptr, timeout);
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
