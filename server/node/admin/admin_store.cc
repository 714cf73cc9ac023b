// The routes of restores, shutdowns and scheduled backups: the schema Store of openapi.yaml.
#include "kv/json/admin_store.h"

#include <algorithm>
#include <utility>

#include "kv/base/base64.h"
#include "kv/base/hex.h"
#include "server/node/admin/admin_impl.h"

namespace decree::node {
namespace {

namespace json = boost::json;
using Impl = AdminService::Impl;

// Absent fields have their defaults. A field of another type is remembered in `status`.
class BodyReader {
 public:
  explicit BodyReader(const AdminCall& call) : fields_(*call.Json()) {}

  template <class T>
  T Get(std::string_view name) {
    const json::value* field = fields_.if_contains(name);
    if (field == nullptr) return T();
    const auto value = json::try_value_to<T>(*field);
    if (!value) Reject(name);
    return value ? *value : T();
  }
  // A text that `parse` decodes.
  template <class T>
  T Parse(std::string_view name, std::optional<T> (*parse)(std::string_view)) {
    const auto text = Get<std::string>(name);
    const std::optional<T> value = text.empty() ? T() : parse(text);
    if (!value) Reject(name);
    return value.value_or(T());
  }
  const Status& status() const { return status_; }

 private:
  void Reject(std::string_view name) {
    status_ = Error(Errc::kInvalidArgument, "'" + std::string(name) + "' has an invalid value");
  }

  const json::object fields_;
  Status status_;
};

std::optional<admin::BackupSchedule> ScheduleOf(const rebalance::BackupScheduleRecord& schedule) {
  if (schedule.location.empty()) return std::nullopt;
  return admin::BackupSchedule{schedule.location, schedule.every_ms, schedule.backup_time_ms,
                               ToHex64(schedule.content)};
}

std::string ShutdownName(const rebalance::PlacementState& state) {
  const auto phase = static_cast<std::size_t>(state.store().status.shutdown);
  return std::string(kShutdownPhaseNames.at(phase));
}

}  // namespace

Status CheckLevel8(const rebalance::PlacementState& state) {
  if (state.format_level() >= kFormatLevel8) return {};
  return Error(Errc::kImpossible,
               "this needs format level 8; upgrade every node, and finalize the upgrade");
}

// Under "tokens", which only the role admin may read, the settings include their hashes.
void Impl::GetStore(AdminCall&& call) {
  const rebalance::PlacementState& state = *port.state();
  const StoreStatus& status = state.store().status;
  const bool with_tokens = call.target.collection == "tokens";
  const admin::Store store{.id = ToHex64(status.id != 0 ? status.id : state.cluster().value),
                           .generation = status.generation,
                           .restore = RestoreOf(state.store()),
                           .shutdown = ShutdownName(state),
                           .schedule = ScheduleOf(state.backup_schedule()),
                           .settings = ToBase64(state.SaveSettings(with_tokens))};
  call.done(AdminOk(ToJson(store)));
}

void Impl::ChangeStore(AdminCall&& call) {
  if (const Status level = CheckLevel8(*port.state()); !level) return call.Fail(level.error());
  BodyReader body(call);
  rebalance::PlacementChange change;
  if (call.target.action == "begin-restore") {
    change = rebalance::BeginRestore{body.Get<std::uint64_t>("after"),
                                     body.Get<std::string>("backup"), body.Get<bool>("automatic")};
  } else if (call.target.action == "end-restore") {
    change =
        rebalance::EndRestore{body.Get<std::uint64_t>("attempt"), body.Get<bool>("complete"),
                              body.Parse("id", ParseHex64), body.Get<std::uint64_t>("generation"),
                              body.Parse("settings", FromBase64)};
  } else {
    change = rebalance::SetBackupSchedule{
        body.Get<std::string>("location"), body.Get<std::uint64_t>("every_ms"),
        body.Get<std::uint64_t>("time"), body.Parse("content", ParseHex64)};
  }
  if (!body.status()) return call.Fail(body.status().error());
  const bool schedules = std::holds_alternative<rebalance::SetBackupSchedule>(change);
  const Instant deadline = port.executor().Now() + call.patience;
  port.Propose(std::move(change), [this, call = std::move(call), schedules,
                                   deadline](const CommandResult& result) mutable {
    if (result.code != Errc::kOk) return call.FailAfter(result, /*repeatable=*/schedules);
    const std::uint64_t version = schedules || !port.state() ? 0 : port.state()->version();
    // The caller of a restore then expects every node to refuse or admit clients, and to know the
    // restored tokens.
    AwaitMap(version, deadline, [call = std::move(call), attempt = result.version](bool) {
      call.done(AdminOk(ToJson(admin::StoreChange{attempt})));
    });
  });
}

// Without `saved`, a stopping node begins a shutdown. Its backup may begin only when no node
// acknowledges writes any more. With `saved`, the other nodes must learn of that backup while the
// placement group still has its quorum.
void Impl::ChangeShutdown(AdminCall&& call) {
  if (const Status level = CheckLevel8(*port.state()); !level) return call.Fail(level.error());
  BodyReader body(call);
  const auto saved = body.Get<std::uint64_t>("saved");
  if (!body.status()) return call.Fail(body.status().error());
  const rebalance::SetShutdown change{saved == 0 ? ShutdownPhase::kReadOnly : ShutdownPhase::kSaved,
                                      saved};
  const Instant deadline = port.executor().Now() + call.patience;
  port.Propose(change, [this, call = std::move(call), deadline](const CommandResult& result) {
    if (result.code != Errc::kOk) return call.FailAfter(result, /*repeatable=*/true);
    if (!port.state()) return call.FailHere(NoPlacementLeader());
    const AdminResponse answer =
        AdminOk(ToJson(admin::Shutdown{result.version, ShutdownName(*port.state())}));
    AwaitMap(port.state()->version(), deadline, [call, answer](bool known) {
      if (known) return call.done(answer);
      call.FailHere({Errc::kUnavailable, "not every node has confirmed the shutdown"});
    });
  });
}

// The map comes in the answer to a node's report, and the next report confirms it.
void Impl::AwaitMap(std::uint64_t version, Instant deadline, std::function<void(bool)> then) {
  if (!leader.running() || !port.state()) return then(false);
  const auto lags = [&](const auto& heard) {
    return heard.first != port.self() && leader.Alive(heard.first) &&
           heard.second.report.map_version < version;
  };
  const Instant now = port.executor().Now();
  const bool waits = version != 0 && port.state()->Members().size() > 1 &&
                     (leader.AwaitsFirstReports() || std::ranges::any_of(leader.heard(), lags));
  if (!waits || now + kReportPoll >= deadline) return then(!waits);
  port.executor().RunAt(now + kReportPoll, [this, version, deadline, then = std::move(then)] {
    AwaitMap(version, deadline, then);
  });
}

}  // namespace decree::node
