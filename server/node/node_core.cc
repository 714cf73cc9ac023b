#include "server/node/node_core.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"
#include "server/node/control/control.h"

namespace decree::node {

struct NodeCore::Impl : ControlContext {
  using ControlContext::ControlContext;

  std::unique_ptr<Control> control;
};

NodeCore::NodeCore(NodeConfig config, std::vector<Executor*> workers, Transport& transport,
                   std::vector<store::Disk*> disks) {
  DECREE_CHECK(!workers.empty() && !disks.empty());
  impl_ = std::make_shared<Impl>(*workers[kControlWorker]);
  impl_->config = std::move(config);
  impl_->row_cache = std::make_shared<store::RowCache>(impl_->config.memory.row_cache_bytes);
  impl_->head_budget = std::make_shared<store::HeadBudget>(impl_->config.memory.head_cache_bytes);
  impl_->read_snapshots.SetMemoryLimit(impl_->config.memory.pinned_bytes);
  impl_->transport = &transport;
  for (store::Disk* disk : disks) {
    impl_->move_gates[disk];
    impl_->disk_health[disk];
    disk->SetClients(impl_->clients);
  }
  impl_->space_ledgers = MakeLedgers(disks);
  impl_->disks = std::move(disks);
  impl_->control = std::make_unique<Control>(*impl_);
  for (Executor* worker : workers) {
    impl_->workers.push_back(std::make_unique<Worker>(*impl_, *worker, impl_->control->listener()));
  }
  DECREE_CHECK(&impl_->control_worker().executor() == &impl_->control_executor());
}

// Workers first: closing a replica answers pending requests, some of them the control plane's.
// All close before any is destroyed, because a response may go to another worker.
NodeCore::~NodeCore() {
  for (const auto& worker : impl_->workers) worker->CloseAll();
  impl_->workers.clear();
}

void NodeCore::Start(std::function<void(Status)> ready) {
  impl_->control_executor().Post(
      [impl = impl_.get(), ready = std::move(ready)] { impl->control->Start(ready); });
}

void NodeCore::HandOver(Duration grace, std::function<void()> done) {
  impl_->control_executor().Post([impl = impl_.get(), grace, done = std::move(done)] {
    impl->control->HandOver(grace, done);
  });
}

void NodeCore::Stop(Duration grace, std::function<void()> done) {
  impl_->control_executor().Post(
      [impl = impl_.get(), grace, done = std::move(done)] { impl->control->Stop(grace, done); });
}

void NodeCore::OnEnvelopes(std::vector<consensus::Envelope> envelopes) {
  if (impl_->workers.size() == 1)
    return impl_->workers.front()->messages().Deliver(std::move(envelopes));
  std::vector<std::vector<consensus::Envelope>> by_worker(impl_->workers.size());
  for (consensus::Envelope& envelope : envelopes) {
    const std::size_t worker = WorkerIndexOf(envelope.shard, impl_->workers.size());
    by_worker[worker].push_back(std::move(envelope));
  }
  for (std::size_t i = 0; i < by_worker.size(); ++i) {
    if (!by_worker[i].empty()) impl_->workers[i]->messages().Deliver(std::move(by_worker[i]));
  }
}

void NodeCore::OnRequest(NodeId from, RpcRequest request, RpcReply reply) {
  impl_->WorkerOf(request.shard).requests().Dispatch(from, std::move(request), std::move(reply));
}

// The files of a backup must not delay heartbeats.
void NodeCore::Call(NodeId to, RpcRequest request, RpcReply reply) {
  const bool is_large = request.method == Method::kBackupRead;
  impl_->control_executor().Post([impl = impl_.get(), to, is_large, request = std::move(request),
                                  reply = std::move(reply)]() mutable {
    impl->control_worker().Call(to, is_large ? Channel::kBulk : Channel::kControl,
                                std::move(request), std::move(reply));
  });
}

void NodeCore::ExpectRemoval() { impl_->departing = true; }
bool NodeCore::removed() const { return impl_->removed; }

void NodeCore::RecordRemoval(std::function<void()> done) {
  impl_->control_executor().Post(
      [impl = impl_.get(), done = std::move(done)] { impl->control->RecordRemoval(done); });
}

bool NodeCore::HasPeers() const { return impl_->has_peers; }

void NodeCore::Figures(std::function<void(const NodeFigures&)> done) {
  impl_->control_executor().Post(
      [impl = impl_.get(), done = std::move(done)] { done(impl->control->Figures()); });
}

void NodeCore::CheckStrictReadiness(ReadinessScope scope,
                                    const std::function<void(const Status&)>& done) {
  impl_->control_executor().Post(
      [impl = impl_.get(), scope, done] { impl->control->CheckReadiness(scope, done); });
}

void NodeCore::OnClaimed(ClusterId by) {
  impl_->control_executor().Post([impl = impl_.get(), by] { impl->control->OnClaimed(by); });
}

void NodeCore::OnLinkDown(NodeId node) { impl_->WakeSleepersOf(node); }

Router& NodeCore::router(std::size_t worker) { return impl_->workers[worker]->router(); }

std::uint64_t NodeCore::Operate(std::size_t worker, Operation&& operation, OperationCallback done) {
  return router(worker).Start(std::move(operation), std::move(done));
}

std::optional<OperationResult> NodeCore::TryRead(std::size_t worker, const Operation& operation) {
  const bool is_get = operation.kind == OperationKind::kGet && !operation.snapshot;
  if (!is_get || operation.consistency == Consistency::kStale) return std::nullopt;
  return impl_->workers[worker]->requests().TryRead(operation.key);
}

void NodeCore::Cancel(std::size_t worker, std::uint64_t operation) {
  router(worker).Cancel(operation);
}

std::int64_t NodeCore::CertificateEnds() const {
  return impl_->config.certificate_ends ? impl_->config.certificate_ends() : 0;
}

DirectReader NodeCore::reader() const {
  return {impl_->local_shards, impl_->control_executor(), &impl_->read_snapshots};
}

void NodeCore::Admin(AdminRequest request, Duration timeout,
                     std::function<void(AdminResponse)> done) {
  const auto wait = std::max(std::chrono::duration_cast<milliseconds>(timeout), milliseconds(1));
  RpcRequest call =
      MakeCall<Method::kAdmin>(kPlacementShard, static_cast<std::uint64_t>(wait.count()), request);
  const bool reads = OnlyReads(request.method, request.target);
  OnRequest(NodeId{}, std::move(call),
            [impl = impl_.get(), reads, done = std::move(done)](RpcResponse response) {
              // Reading changes nothing, so there is no outcome to be unsure of.
              if (reads && response.code == Errc::kOutcomeUnknown) {
                response.code = Errc::kUnavailable;
              }
              Result<AdminResponse> answer = Errc::kUnavailable;
              if (response.code == Errc::kOk) answer = DecodeResponse<Method::kAdmin>(response);
              AdminResponse final =
                  answer
                      ? std::move(*answer)
                      : AdminProblem(response.code == Errc::kOk ? Errc::kCorruption : response.code,
                                     response.detail);
              impl->control_executor().Post([done, final = std::move(final)] { done(final); });
            });
}

bool NodeCore::LeadsPlacement() const { return impl_->leads_placement && ready(); }

void NodeCore::SetBackupState(BackupState state) {
  impl_->control_executor().Post(
      [impl = impl_.get(), state = std::move(state)] { impl->control->backups().SetState(state); });
}

void NodeCore::RefuseClients(Duration grace, std::function<void()> done) {
  impl_->control_executor().Post([impl = impl_.get(), grace, done = std::move(done)] {
    impl->control->RefuseClients(grace, done);
  });
}

std::string_view NodeCore::WhyRefusesClients() const {
  if (impl_->leaving) return "this node is stopping";
  if (!impl_->awaits_restore) return {};
  return impl_->map_version == 0 ? "this node is starting" : kAwaitsRestore;
}

const std::atomic<bool>& NodeCore::awaits_restore() const { return impl_->awaits_restore; }

NodeId NodeCore::id() const { return impl_->node(); }
ClusterId NodeCore::cluster() const { return impl_->cluster(); }
StoreStatus NodeCore::store() const { return impl_->store_status.Get(); }
FormatLevel NodeCore::format_level() const { return impl_->format_level; }
bool NodeCore::ready() const { return impl_->serving && !impl_->stopping; }
std::size_t NodeCore::workers() const { return impl_->workers.size(); }

}  // namespace decree::node
