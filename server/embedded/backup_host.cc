#include "server/embedded/backup_host.h"

#include <future>
#include <utility>

#include "client/bulk/backup_threads.h"
#include "kv/base/check.h"
#include "kv/base/interrupt.h"
#include "kv/base/time_text.h"
#include "server/embedded/node_access.h"

namespace decree {

BackupHost::BackupHost(net::Server& server) : server_(server), cluster_(server.core().cluster()) {
  DECREE_CHECK(cluster_ != ClusterId{});
  gate_->Open(AccessTo(server));
}

void BackupHost::Disconnect() {
  gate_->RefuseCalls();
  gate_->Shut();
}

void BackupHost::WithCore(const std::function<void(node::NodeCore&)>& use) const {
  gate_->Enter([&](const NodeGate::Access& /*access*/) { use(server_.core()); });
}

bool BackupHost::LeadsPlacement() const {
  bool leads = false;
  WithCore([&leads](const node::NodeCore& core) { leads = core.LeadsPlacement(); });
  return leads;
}

bool BackupHost::AwaitsRestore() const {
  bool awaits = true;
  WithCore([&awaits](const node::NodeCore& core) { awaits = core.AwaitsRestore(); });
  return awaits;
}

bool BackupHost::NeverAdmittedClients() const {
  bool never = false;
  WithCore([&never](const node::NodeCore& core) { never = core.NeverAdmittedClients(); });
  return never;
}

Status BackupHost::EndRestoreWait() {
  constexpr std::chrono::milliseconds kStopCheckInterval{50};
  const auto saved = std::make_shared<std::promise<Status>>();
  std::future<Status> result = saved->get_future();
  WithCore([&saved](node::NodeCore& core) {
    core.EndRestoreWait([saved](Status status) { saved->set_value(std::move(status)); });
  });
  while (result.wait_for(kStopCheckInterval) != std::future_status::ready) {
    if (Interrupted()) return GivenUp();
  }
  return result.get();
}

Client BackupHost::NewClient() const { return Client(MakeLocalBackend(gate_), kBulkTimeout); }

void BackupHost::Log(LogLevel level, const std::string& line) const {
  gate_->Enter([&](const NodeGate::Access& /*access*/) {
    if (server_.log()) server_.log()(level, line);
  });
}

void BackupHost::Update(const std::function<void(node::BackupState&)>& change) {
  const std::lock_guard lock(mutex_);
  change(state_);
  WithCore([this](node::NodeCore& core) { core.SetBackupState(state_); });
}

Status BackupHost::ReportIfSlow(const std::string& location, std::chrono::milliseconds slow_after,
                                const std::function<Status()>& attempt) {
  const std::string slow = "the attempt that began at " + FormatRfc3339(bulk::WallMsNow()) +
                           " has not finished: " + location +
                           " is slow or does not respond, or there is much to copy";
  const bulk::PeriodicJob watchdog(slow_after, [&] {
    Update([&slow](node::BackupState& state) {
      if (state.error.empty()) state.error = slow;
    });
  });
  return attempt();
}

Result<bulk::LocationBackupReport> BackupHost::BackUp(const bulk::Repository& repository,
                                                      bool take_over) {
  const auto count = [this](std::uint64_t bytes) {
    Update([bytes](node::BackupState& state) { state.uploaded_bytes += bytes; });
  };
  LocalNodeCaller calls(*gate_);
  Client db = NewClient();
  Result<bulk::LocationBackupReport> report = bulk::BackUpToLocation(
      repository, {.take_over = take_over, .timeout = kBulkTimeout, .on_uploaded = count}, calls,
      db);
  if (!report) return report;
  const std::uint64_t time_ms = report->index.id.time_ms;
  Update([time_ms](node::BackupState& state) { state.time_ms = time_ms; });
  if (!report->base_status) {
    Log(LogLevel::kWarn, "stored the damaged files of the previous backup again: " +
                             report->base_status.error().detail());
  }
  Log(LogLevel::kInfo, "stored the backup of " + FormatRfc3339(time_ms) + " at " +
                           repository.name() + ": uploaded " +
                           std::to_string(report->bytes_uploaded) + " of " +
                           std::to_string(report->index.Bytes()) + " bytes");
  return report;
}

}  // namespace decree
