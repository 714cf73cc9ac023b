#include "server/embedded/backup_host.h"

#include <future>
#include <mutex>
#include <utility>

#include "kv/base/check.h"
#include "server/embedded/node_access.h"

namespace decree {
namespace {

constexpr std::chrono::seconds kWorkerTimeout{1};  // a failed node never answers

class NodeBackupHost final : public bulk::BackupHost {
 public:
  explicit NodeBackupHost(net::Server& server)
      : server_(server), cluster_(server.core().cluster()), node_(server.core().id()) {
    DECREE_CHECK(cluster_ != ClusterId{});
    gate_->Open(AccessTo(server));
  }

  void Disconnect() override {
    gate_->RefuseCalls();
    gate_->Shut();
  }

  ClusterId cluster() const override { return cluster_; }
  NodeId node() const override { return node_; }
  StoreStatus store() const override { return Ask(&node::NodeCore::store, StoreStatus()); }
  bool HasPeers() const override { return Ask(&node::NodeCore::HasPeers, false); }
  bool LeadsPlacement() const override { return Ask(&node::NodeCore::LeadsPlacement, false); }
  bool AwaitsRestore() const override { return Ask(&node::NodeCore::awaits_restore, true); }

  void RefuseClients(std::chrono::milliseconds grace) override {
    const auto drained = std::make_shared<std::promise<void>>();
    const std::future<void> done = drained->get_future();
    WithCore([&](node::NodeCore& core) {
      core.RefuseClients(grace, [drained] { drained->set_value(); });
    });
    done.wait_for(grace + kWorkerTimeout);
  }

  Client NewClient() const override {
    return Client(MakeLocalBackend(gate_, /*restorer=*/true), bulk::kHostTimeout);
  }
  client::NodeCaller& calls() override { return calls_; }

  void Log(LogLevel level, const std::string& line) const override {
    gate_->Enter([&](const NodeGate::Access& /*access*/) {
      if (server_.log()) server_.log()(level, line);
    });
  }

  void Update(const std::function<void(BackupState&)>& change) override {
    const std::lock_guard lock(mutex_);
    change(state_);
    WithCore([this](node::NodeCore& core) { core.SetBackupState(state_); });
  }

 private:
  void WithCore(const std::function<void(node::NodeCore&)>& use) const {
    gate_->Enter([&](const NodeGate::Access& /*access*/) { use(server_.core()); });
  }
  template <class Question, class Answer>
  Answer Ask(Question question, Answer if_gone) const {
    Answer answer = if_gone;
    WithCore([&](const node::NodeCore& core) { answer = (core.*question)(); });
    return answer;
  }

  net::Server& server_;  // valid only inside the gate
  const std::shared_ptr<NodeGate> gate_ = std::make_shared<NodeGate>();
  LocalNodeCaller calls_{*gate_};
  const ClusterId cluster_;
  const NodeId node_;
  std::mutex mutex_;
  BackupState state_;
};

}  // namespace

Result<std::unique_ptr<bulk::BackupScheduler>> StartBackupScheduler(net::Server& server,
                                                                    const NodeOptions& options) {
  if (options.backup_to.empty()) return std::unique_ptr<bulk::BackupScheduler>();
  Result<objects::Location> location = objects::Location::Parse(options.backup_to);
  if (!location) return location.error();
  return std::make_unique<bulk::BackupScheduler>(
      std::make_unique<NodeBackupHost>(server),
      bulk::ScheduleOptions{*std::move(location), options.backup_every, options.backup_keep_all,
                            options.backup_keep, options.backup_stop_timeout,
                            options.restore_if_new, options.dirs});
}

}  // namespace decree
