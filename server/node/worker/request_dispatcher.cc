#include "server/node/worker/request_dispatcher.h"

#include <algorithm>
#include <utility>

#include "kv/api/bulk.h"
#include "kv/api/limits.h"
#include "kv/base/mark.h"
#include "server/node/worker/depth_check.h"
#include "server/node/worker/node_scan.h"
#include "server/node/worker/node_shared.h"
#include "server/node/worker/request_checks.h"

namespace decree::node {
namespace {

// X7: a client may hear of a split a moment before this node's replicas apply it.
constexpr Duration kMaxWaitForSplit = 20ms;
constexpr Duration kSplitPoll = 500us;

Duration TimeoutOf(const RpcRequest& request) {
  constexpr std::uint64_t kMaxTimeoutMs = std::uint64_t{1} << 40;  // fits into a Duration
  return milliseconds(std::min(request.timeout_ms, kMaxTimeoutMs));
}

// Whether the command is a batch that changes nothing, and whose answer need not be stored.
bool NeedsNoLog(const CommandView& command) {
  return command.kind == CommandKind::kBatch && command.session.client == 0 && !command.once &&
         std::ranges::none_of(command.ops, Writes, &BatchOpView::kind);
}

RpcResponse Reject(Errc code, std::string detail = {}) {
  RpcResponse response;
  response.code = code;
  response.detail = std::move(detail);
  return response;
}

// Decodes a body and runs the handler, or refuses what does not decode.
template <class Body, class Handler>
void With(const RpcRequest& request, RpcReply& reply, Handler&& handler) {
  Result<Body> body = Decode<Body>(request.body);
  if (!body) return reply(Reject(Errc::kInvalidArgument, "malformed request body"));
  handler(std::move(*body), std::move(reply));
}

// Answers the request if its check has failed.
bool Passes(const Status& check, const RpcReply& reply) {
  if (!check) reply(Reject(check.error().code(), check.error().detail()));
  return static_cast<bool>(check);
}

// Calls that name frozen files by a number: those of peers and those of clients. False: another
// one.
bool ServeOpenFiles(const RpcRequest& request, RpcReply& reply, SnapshotServer& snapshots,
                    SnapshotServer& backups, HostEnv& env) {
  const auto close = [](SnapshotServer& server) {
    return [&server](const auto& closed, const RpcReply& r) {
      server.Close(closed.id);
      r(RpcResponse{});
    };
  };
  switch (request.method) {
    case Method::kSnapshotRead:
      With<SnapshotRead>(request, reply, [&](const SnapshotRead& read, RpcReply&& r) {
        snapshots.Read(read, env, std::move(r));
      });
      return true;
    case Method::kBackupRead:
      With<BackupRead>(request, reply, [&](const BackupRead& read, RpcReply&& r) {
        backups.ReadLent(read, env, std::move(r));
      });
      return true;
    case Method::kSnapshotClose:
      With<SnapshotClose>(request, reply, close(snapshots));
      return true;
    case Method::kBackupClose:
      With<BackupClose>(request, reply, close(backups));
      return true;
    default:
      return false;
  }
}

}  // namespace

void RequestDispatcher::Dispatch(NodeId from, RpcRequest request, RpcReply reply) {
  if (listener_.Handles(request.method)) {
    return listener_.OnRequest(from, std::move(request), std::move(reply));
  }
  worker_.executor().Post([this, arrived = worker_.executor().Now(), request = std::move(request),
                           reply = std::move(reply)]() mutable {
    Serve(std::move(request), std::move(reply), arrived);
  });
}

void RequestDispatcher::Serve(RpcRequest&& request, RpcReply&& reply, Instant arrived) {
  const auto host = NamesDepth(request.method) ? worker_.FindShard(request.shard) : nullptr;
  if (const auto refusal = host ? CheckDepth(*host, *request.depth) : std::nullopt) {
    const Instant now = worker_.executor().Now();
    if (refusal->code != Errc::kUnavailable || now - arrived >= kMaxWaitForSplit) {
      return reply(*refusal);
    }
    worker_.executor().RunAt(now + kSplitPoll, [this, arrived, request = std::move(request),
                                                reply = std::move(reply)]() mutable {
      Serve(std::move(request), std::move(reply), arrived);
    });
    return;
  }
  const bool timed = metrics_.CountRequest(request.method, arrived);
  if (request.method == Method::kWrite) {
    return HandleWrite(std::move(request), {std::move(reply), arrived, timed});
  }
  if (timed) metrics_.TimeRead(arrived, reply);
  Handle(std::move(request), std::move(reply));
}

std::optional<OperationResult> RequestDispatcher::TryRead(const std::string& key) {
  const auto& ranges = worker_.router().ranges();
  const std::shared_ptr<ShardHost> host = ranges ? worker_.FindShard(ranges->Locate(key)) : nullptr;
  if (!host) return std::nullopt;
  const Instant arrived = worker_.executor().Now();
  std::optional<Result<ReadResult>> row = host->TryRead({key, Consistency::kLinearizable});
  if (!row) return std::nullopt;
  if (const auto* local = worker_.local_shard(host->key().shard)) local->Count(ReadPath::kWorker);
  worker_.NoteChanged(*host);
  if (metrics_.CountRequest(Method::kRead, arrived))
    worker_.times().reads.Record(worker_.executor().Now() - arrived);
  std::optional<OperationResult> result(std::in_place);
  if (*row) {
    result->read = **std::move(row);
  } else {
    result->code = row->error().code();
  }
  result->shard = host->key().shard;
  result->epoch = host->replica().config().epoch;
  result->node = worker_.node();
  result->attempts = 1;
  return result;
}

void RequestDispatcher::ReportOtherClients(RpcReply& reply) {
  reply = [this, inner = std::move(reply)](RpcResponse response) {
    const bool active =
        response.code == Errc::kOk && node_.non_bulk_clients.IsActive(worker_.executor().Now());
    response.info->others_active = active;
    inner(std::move(response));
  };
}

// Null: this node has no replica of the shard, and the request was answered.
std::shared_ptr<ShardHost> RequestDispatcher::HostFor(ShardId shard, const RpcReply& reply) {
  auto host = worker_.FindShard(shard);
  if (host) {
    worker_.NoteChanged(*host);
    return host;
  }
  SOMETIMES(request_for_an_absent_replica);
  RpcResponse response = Reject(Errc::kStaleMap, "this node has no replica of the shard");
  response.map_version = worker_.map_version();
  reply(std::move(response));
  return nullptr;
}

void RequestDispatcher::HandleWrite(RpcRequest&& request, WriteReply&& reply) {
  const auto host = HostFor(request.shard, reply.callback);
  if (!host) return;
  Result<EncodedCommand> command = EncodedCommand::Parse(std::move(request.body));
  if (!command) return reply.Send(Reject(Errc::kInvalidArgument, "malformed request body"));
  const CommandView& view = **command;
  const Status check = CheckRequest(view, request.shard, worker_.router().map().get(),
                                    worker_.format_level(), *request.depth);
  if (!Passes(check, reply.callback)) return;
  const bool crosses_shards = view.kind == CommandKind::kCrossShardBatch;
  const Duration timeout = TimeoutOf(request);
  if (NeedsNoLog(view)) {
    txn::ReadBatch read{.ops = Decode<Command>(command->bytes())->ops};
    return host->ReadBatch(std::move(read), std::move(reply.callback), timeout);
  }
  reply.timeout = timeout;
  reply.depth = *request.depth;
  if (IsBulk(view)) ReportOtherClients(reply.callback);
  PendingWrite write{*std::move(command), std::move(reply)};
  if (crosses_shards) return services_.coordinators.Start(*host, timeout, std::move(write));
  services_.admission.Write(*host, timeout, std::move(write));
}

void RequestDispatcher::Handle(RpcRequest&& request, RpcReply&& reply) {
  if (request.method == Method::kReplicaStatus) return HandleStatus(request, reply);
  if (request.method == Method::kCompact) return HandleCompact(request, reply);
  if (request.method == Method::kSubscribe) {
    return With<SubscribeRequest>(request, reply, [&](const SubscribeRequest& call, RpcReply&& r) {
      services_.subscriptions.Handle(call, std::move(r));
    });
  }
  if (ServeOpenFiles(request, reply, services_.snapshots, services_.backups, worker_)) return;
  const auto host = HostFor(request.shard, reply);
  if (!host) return;
  const auto check = [&](const auto& read) {
    return CheckRequest(read, request.shard, worker_.router().map().get(), *request.depth);
  };
  switch (request.method) {
    case Method::kRead:
      return With<ReadRequest>(request, reply, [&](ReadRequest&& read, RpcReply&& r) {
        if (!Passes(check(read), r)) return;
        host->Read(std::move(read), std::move(r), TimeoutOf(request));
      });
    case Method::kReadMany:
      return With<ReadManyRequest>(request, reply, [&](ReadManyRequest&& read, RpcReply&& r) {
        if (!Passes(check(read), r)) return;
        host->ReadMany(std::move(read), std::move(r), TimeoutOf(request));
      });
    case Method::kReadBatch:
      return With<txn::ReadBatch>(request, reply, [&](txn::ReadBatch&& read, RpcReply&& r) {
        if (!Passes(check(read), r)) return;
        host->ReadBatch(std::move(read), std::move(r), TimeoutOf(request));
      });
    case Method::kScan:
      return With<ScanRequest>(request, reply, [&](ScanRequest&& scan, RpcReply&& r) {
        if (!Passes(CheckLimits(scan), r)) return;
        host->Scan(std::move(scan), std::move(r));
      });
    case Method::kScanShards:
      return ScanShards(node_, request, std::move(reply));
    case Method::kWatch:
      return With<WatchRequest>(request, reply, [&](WatchRequest&& watch, RpcReply&& r) {
        if (!Passes(CheckLimits(watch), r)) return;
        // A released client passes on a cursor that it got over HTTP as it is.
        if (watch.from == WatchFrom::kTime) {
          watch.position = TimeOfCursor(watch.position, node_.cluster());
        }
        host->Watch(std::move(watch), std::move(r));
      });
    case Method::kBackupSlot:
      return host->ReadSlot(std::move(reply));
    case Method::kBackupOpen:
      return With<BackupOpen>(request, reply, [&](BackupOpen&& open, RpcReply&& r) {
        if (request.shard == kPlacementShard) return r(Reject(Errc::kInvalidArgument));
        services_.backups.Lend(*host, open, worker_, std::move(r));
      });
    case Method::kChangeMembers:
      return HandleChange(request, reply, *host);
    case Method::kSnapshotOpen:
      return With<SnapshotOpen>(request, reply, [&](SnapshotOpen&& open, RpcReply&& r) {
        const auto source = worker_.Find(open.key);
        if (!source) return r(Reject(Errc::kNotFound, "no such replica on this node"));
        services_.snapshots.Open(*source, open, worker_, std::move(r));
      });
    default:
      reply(Reject(Errc::kInvalidArgument,
                   "unknown method " + std::to_string(static_cast<unsigned>(request.method))));
  }
}

void RequestDispatcher::HandleChange(const RpcRequest& request, RpcReply& reply, ShardHost& host) {
  With<ChangeMembers>(request, reply, [&](ChangeMembers&& change, RpcReply&& r) {
    if (change.kind != ChangeKind::kDeliverSplit)
      return host.Change(std::move(change), std::move(r));
    if (const auto twin = worker_.Find({request.shard, change.member.id}))
      twin->DeliverSplit(change);
    r(RpcResponse{});
  });
}

void RequestDispatcher::HandleStatus(const RpcRequest& request, const RpcReply& reply) {
  Result<StatusRequest> status = Decode<StatusRequest>(request.body);
  if (!status) return reply(Reject(Errc::kInvalidArgument, "malformed request body"));
  const auto host =
      status->key.replica ? worker_.Find(status->key) : worker_.FindShard(status->key.shard);
  rebalance::ReplicaStatus answer;
  // Whoever asks for one replica has plans for the shard, and waits for word of a leader.
  if (host && status->key.replica) host->WakeUp();
  if (host && status->pace) host->SetFetchPace(*status->pace);
  if (host) answer = host->Describe();
  if (const std::optional<std::uint64_t>& limit = *status->write_limit) {
    if (host) host->SetWriteLimit(*limit);
    answer.log = host ? host->DescribeLog() : rebalance::LogStatus();
  }
  listener_.OnStatusRequest(status->key, std::move(answer), reply);
}

void RequestDispatcher::HandleCompact(const RpcRequest& request, RpcReply& reply) {
  With<CompactRequest>(request, reply, [this](const CompactRequest& compact, const RpcReply& r) {
    const auto host = worker_.Find(compact.key);
    if (!host) return r(Reject(Errc::kStaleMap, "no such replica on this node"));
    RpcResponse response;
    response.body = Encode(host->Compact(compact.id));
    r(std::move(response));
  });
}

}  // namespace decree::node
