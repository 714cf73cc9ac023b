// Settings in and out, and problems.
#include <algorithm>
#include <boost/json.hpp>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "kv/base/utf8.h"
#include "server/node/admin/admin_service.h"
#include "server/node/admin/admin_view.h"

namespace decree::node {
namespace {

namespace json = boost::json;

std::pair<std::uint32_t, std::string_view> StatusOf(Errc code) {
  switch (code) {
    case Errc::kInvalidArgument:
    case Errc::kTooLarge:
      return {400, "Bad request"};
    case Errc::kNotFound:
      return {404, "Not found"};
    case Errc::kConflict:
      return {409, "Conflict"};
    case Errc::kPreconditionFailed:
      return {412, "Precondition failed"};
    case Errc::kImpossible:
      return {422, "Impossible"};
    case Errc::kBusy:
      return {429, "Busy"};
    case Errc::kOutcomeUnknown:
      return {504, "Outcome unknown"};
    case Errc::kCorruption:
    case Errc::kIo:
      return {500, "Internal error"};
    default:
      return {503, "Unavailable"};
  }
}

Status ReadSwitch(const std::string& name, const json::value& value, std::optional<bool>* out) {
  if (value == "on" || value == true) {
    *out = true;
  } else if (value == "off" || value == false) {
    *out = false;
  } else {
    return Error(Errc::kInvalidArgument,
                 name + " must be \"on\" or \"off\", found " + JsonExcerpt(value));
  }
  return {};
}

template <class T>
Status ReadNumber(const std::string& name, const json::value& value, T low, T high,
                  std::optional<T>* out) {
  boost::system::error_code failed;
  const auto number = value.is_number() ? value.to_number<std::int64_t>(failed) : -1;
  if (failed || number < static_cast<std::int64_t>(low) ||
      number > static_cast<std::int64_t>(high)) {
    return Error(Errc::kInvalidArgument, name + " must be an integer from " + std::to_string(low) +
                                             " to " + std::to_string(high) + ", found " +
                                             JsonExcerpt(value));
  }
  *out = static_cast<T>(number);
  return {};
}

Result<rebalance::MoveVerify> ReadMoveVerify(const json::value& value) {
  if (value != "checksums" && value != "full") {
    return Error(Errc::kInvalidArgument,
                 "move_verify must be \"checksums\" or \"full\", found " + JsonExcerpt(value));
  }
  return value == "full" ? rebalance::MoveVerify::kFull : rebalance::MoveVerify::kChecksums;
}

// A zone that no node has is most likely a typing error, and would silently change nothing.
Result<std::vector<std::string>> ReadLeaderZones(const json::value& value,
                                                 const rebalance::PlacementState& state) {
  const json::array* names = value.if_array();
  if (names == nullptr || !std::ranges::all_of(*names, &json::value::is_string)) {
    return Error(Errc::kInvalidArgument,
                 "leader_zones must be an array of zone names, found " + JsonExcerpt(value));
  }
  std::vector<std::string> zones;
  for (const json::value& name : *names) {
    const std::string zone(name.get_string());
    const auto lies_there = [&](const auto& node) { return node.second.zone == zone; };
    if (zone.empty() || std::ranges::none_of(state.nodes(), lies_there)) {
      return Error(Errc::kImpossible, "leader_zones: no node is in zone " + JsonExcerpt(name) +
                                          "; `decree node list` shows the zones");
    }
    if (std::ranges::count(zones, zone) == 0) zones.push_back(zone);
  }
  return zones;
}

constexpr std::uint64_t kMaxRate = std::uint64_t{1} << 40;
constexpr std::uint64_t kMaxDelay = 365ull * 24 * 3600;

Status PatchSplit(const std::string& name, const json::value& value,
                  rebalance::ChangeSplitSettings* s) {
  constexpr std::uint64_t kMaxSplitBytes = std::uint64_t{1} << 50;
  if (name == "split") return ReadSwitch(name, value, &s->automatic);
  if (name == "split_bytes") {
    return ReadNumber<std::uint64_t>(name, value, 1024, kMaxSplitBytes, &s->bytes);
  }
  return ReadNumber<std::uint64_t>(name, value, 100, 1'000'000'000, &s->ops_per_s);
}

Status PatchOne(const std::string& name, const json::value& value, rebalance::ChangeSettings* s) {
  if (name == "rebalance") return ReadSwitch(name, value, &s->rebalance);
  if (name == "repair") return ReadSwitch(name, value, &s->repair);
  if (name == "drain") return ReadSwitch(name, value, &s->drain);
  if (name == "replicas") return ReadNumber<std::uint32_t>(name, value, 1, 5, &s->replicas);
  if (name == "threshold_percent") {
    return ReadNumber<std::uint32_t>(name, value, 1, 100, &s->threshold_percent);
  }
  if (name == "move_rate_bytes_per_s") {
    return ReadNumber<std::uint64_t>(name, value, 1024, kMaxRate, &s->move_rate_bytes_per_s);
  }
  if (name == "moves_per_disk") {
    return ReadNumber<std::uint32_t>(name, value, 1, 64, &s->moves_per_disk);
  }
  if (name == "dead_node_delay_s") {
    return ReadNumber<std::uint64_t>(name, value, 1, kMaxDelay, &s->dead_node_delay_s);
  }
  if (name == "switch_wait_ms") {
    return ReadNumber<std::uint64_t>(name, value, 1, 10'000, &s->switch_wait_ms);
  }
  if (name == "move_stall_s") {
    return ReadNumber<std::uint64_t>(name, value, 1, kMaxDelay, &s->move_stall_s);
  }
  return Error(Errc::kInvalidArgument,
               "unknown setting '" + name +
                   "'; list the settings with `decree rebalance status` or GET /v1/admin/settings");
}

}  // namespace

admin::Settings SettingsOf(const rebalance::PlacementState& state) {
  const rebalance::Settings& settings = state.settings();
  return {.rebalance = {settings.rebalance},
          .repair = {settings.repair},
          .drain = {settings.drain},
          .replicas = settings.replicas,
          .threshold_percent = settings.threshold_percent,
          .move_rate_bytes_per_s = settings.move_rate_bytes_per_s,
          .moves_per_disk = settings.moves_per_disk,
          .dead_node_delay_s = settings.dead_node_delay_s,
          .switch_wait_ms = settings.switch_wait_ms,
          .move_stall_s = settings.move_stall_s,
          .move_verify = std::string(rebalance::MoveVerifyName(settings.move_verify)),
          .leader_zones = settings.leader_zones,
          .split = {settings.split.automatic},
          .split_bytes = settings.split.bytes,
          .split_ops_per_s = settings.split.ops_per_s,
          .disk_high_percent = settings.disk_high_percent,
          .follower_reads = {settings.follower_reads}};
}

Result<rebalance::PlacementChange> ReadSettings(const json::object& patch,
                                                const rebalance::PlacementState& state) {
  rebalance::ChangeLevel3Settings change;
  std::optional<std::uint32_t> high;
  std::optional<bool> follower_reads;
  for (const auto& [name, value] : patch) {
    if (name == "move_verify") {
      const Result<rebalance::MoveVerify> verify = ReadMoveVerify(value);
      if (!verify) return verify.error();
      change.move_verify = *verify;
    } else if (name == "disk_high_percent" && value == 0) {
      high = 0;
    } else if (name == "disk_high_percent") {
      const Status read =
          ReadNumber<std::uint32_t>(name, value, rebalance::kMinDiskHighPercent, 100, &high);
      if (!read) return read.error();
    } else if (name == "follower_reads") {
      const Status read = ReadSwitch(name, value, &follower_reads);
      if (!read) return read.error();
    } else if (name == "leader_zones") {
      Result<std::vector<std::string>> zones = ReadLeaderZones(value, state);
      if (!zones) return zones.error();
      change.leader_zones = *std::move(zones);
    } else if (name == "split" || name == "split_bytes" || name == "split_ops_per_s") {
      const Status read = PatchSplit(std::string(name), value, &*change.split);
      if (!read) return read.error();
    } else if (const Status read = PatchOne(std::string(name), value, &change.others); !read) {
      return read.error();
    }
  }
  const rebalance::ChangeLevel5Settings level5{high, change, follower_reads};
  if (high || follower_reads) return rebalance::PlacementChange(level5);
  if (change.move_verify || change.leader_zones ||
      *change.split != rebalance::ChangeSplitSettings{}) {
    return rebalance::PlacementChange(change);
  }
  return rebalance::PlacementChange(change.others);
}

AdminResponse AdminProblem(const Problem& problem, std::string_view detail) {
  const admin::Problem body{.title = std::string(problem.title),
                            .status = problem.status,
                            .detail = std::string(detail),
                            .code = std::string(problem.code),
                            .retryable = problem.retryable,
                            .outcome = problem.unknown ? "unknown" : "not_applied"};
  return {problem.status, {}, ToUtf8(json::serialize(ToJson(body))), {}};
}

AdminResponse AdminProblem(Errc code, const std::string& detail) {
  const auto [status, title] = StatusOf(code);
  // A replica that loses its leadership, and a call that times out, report only a code.
  const std::string fallback =
      code == Errc::kOutcomeUnknown
          ? "the placement group leader changed or timed out before it confirmed the request"
          : std::string(title);
  return AdminProblem({status, title, ErrcName(code), IsRetryable(code), MaybeApplied(code)},
                      detail.empty() ? fallback : detail);
}

}  // namespace decree::node
