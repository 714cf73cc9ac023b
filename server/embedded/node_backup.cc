#include "server/embedded/node_backup.h"

#include <functional>
#include <future>
#include <thread>
#include <utility>

#include "client/bulk/backup.h"
#include "client/bulk/restore.h"
#include "client/bulk/shard_gaps.h"
#include "decree/detail/answer_once.h"
#include "kv/base/process_exit.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kBulkTimeout{10'000};
constexpr std::chrono::milliseconds kFailureCheckInterval{200};

class LocalNodeCaller final : public client::NodeCaller {
 public:
  explicit LocalNodeCaller(NodeGate& gate) : gate_(gate) {}

  std::future<RpcResponse> Start(NodeId node, RpcRequest request) override {
    const auto answer = std::make_shared<std::promise<RpcResponse>>();
    std::future<RpcResponse> future = answer->get_future();
    const auto once = std::make_shared<detail::AnswerOnce<RpcResponse>>(
        [answer](RpcResponse response) { answer->set_value(std::move(response)); },
        [] { return RpcResponse{Errc::kUnavailable, "the node has stopped"}; });
    gate_.Enter([&](const NodeGate::Access& access) {
      access.call(node, std::move(request),
                  [once](RpcResponse response) { once->Answer(std::move(response)); });
    });
    return future;
  }

 private:
  NodeGate& gate_;
};

// A node that fails answers its pending calls only when it is destroyed. So the job waits for them
// on a thread of its own, which is then left behind. It must own all that it uses.
Status RunUnlessNodeFails(const std::shared_ptr<NodeGate>& gate, const std::string& directory,
                          std::function<Status(Client&)> job) {
  if (directory.empty()) return Error(Errc::kInvalidArgument, "the path of the backup is empty");
  Client db(MakeLocalBackend(gate), kBulkTimeout);
  // As every blocking call, this fails after Stop, after a fork and inside a completion handler.
  if (const auto shards = db.ShardCount(); !shards) return shards.error();
  std::packaged_task<Status()> task([db = std::move(db), job = std::move(job)]() mutable {
    const PausableScope pausable(PausableScope::Work::kMaintenance);
    return job(db);
  });
  std::future<Status> ended = task.get_future();
  std::thread thread = StartThread(std::move(task));
  while (ended.wait_for(kFailureCheckInterval) != std::future_status::ready) {
    if (!gate->failed() && !HasMaintenanceEnded()) continue;
    thread.detach();
    if (!gate->failed()) return Error(Errc::kShuttingDown, "the process is exiting");
    return Error(Errc::kOutcomeUnknown, "the node has failed");
  }
  thread.join();
  return ended.get();
}

}  // namespace

Status BackUpNode(const std::shared_ptr<NodeGate>& gate, const std::string& directory) {
  return RunUnlessNodeFails(gate, directory, [gate, directory](Client& db) -> Status {
    LocalNodeCaller calls(*gate);
    const auto done = bulk::BackUp({.options = {directory}, .timeout = kBulkTimeout}, calls, db);
    return done ? Status() : done.error();
  });
}

Status RestoreNode(const std::shared_ptr<NodeGate>& gate, const std::string& directory,
                   RestoreOptions options) {
  return RunUnlessNodeFails(gate, directory, [directory, options](Client& db) -> Status {
    const Result<Backup> backup = Backup::OpenPartial(directory);
    if (!backup) return backup.error();
    const ShardGaps gaps = backup->manifest().GapsById();
    if (!gaps.empty() && !options.accept_loss) {
      return Error(Errc::kPreconditionFailed,
                   directory + " is a partial backup: " + bulk::DescribeGaps(gaps) +
                       "; set accept_loss to restore what it holds");
    }
    const bulk::RestoreRequest request{options.resume, kBulkTimeout};
    if (Status target = bulk::CheckRestoreTarget(request, db); !target) return target;
    const auto done = bulk::Restore(request, *backup, db);
    return done ? Status() : done.error();
  });
}

}  // namespace decree
