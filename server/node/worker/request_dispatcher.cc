#include "server/node/worker/request_dispatcher.h"

#include <algorithm>
#include <utility>

#include "kv/api/bulk.h"
#include "kv/api/limits.h"
#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "server/node/cache/lease_renewal.h"
#include "server/node/common/key_count.h"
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

// Answers the request if its check has failed.
bool Passes(const Status& check, const RpcReply& reply) {
  if (!check) reply(Reject(check.error().code(), check.error().detail()));
  return static_cast<bool>(check);
}

}  // namespace

void RequestDispatcher::Dispatch(NodeId from, RpcRequest request, RpcReply reply) {
  if (IsForControlPlane(request.method)) {
    return listener_.OnRequest(from, std::move(request), std::move(reply));
  }
  worker_.executor().Post([this, arrived = worker_.executor().Now(), request = std::move(request),
                           reply = std::move(reply)]() mutable {
    Serve(std::move(request), std::move(reply), arrived);
  });
}

void RequestDispatcher::Serve(RpcRequest&& request, RpcReply&& reply, Instant arrived) {
  if (request.reads_view()) return ServeFromView(request, std::move(reply), arrived);
  const bool names_range = TraitsOf(request.method).executor == MethodTraits::Executor::kRange;
  const auto replica = names_range ? replicas_.FindShard(request.shard) : nullptr;
  if (const auto refusal = replica ? replica->context().CheckDepth(*request.depth) : std::nullopt) {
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
  VisitMethod(request.method, [&]<Method kMethod> {
    if constexpr (kMethod == Method::kWrite) {
      HandleWrite(std::move(request), {std::move(reply), arrived, timed});
    } else if constexpr (!IsForControlPlane(kMethod)) {
      if (timed) metrics_.TimeRead(arrived, reply);
      Handle<kMethod>(request, std::move(reply));
    }
  });
}

void RequestDispatcher::ServeFromView(const RpcRequest& request, RpcReply&& reply,
                                      Instant arrived) {
  // A client whose map lacks the holder has sent it to any node.
  if (request.view->holder != worker_.node()) {
    return reply({.code = Errc::kStaleMap,
                  .detail = "it is not a node of this cluster",
                  .map_version = worker_.map_version()});
  }
  if (metrics_.CountRequest(request.method, arrived)) metrics_.TimeRead(arrived, reply);
  switch (request.method) {
    case Method::kRead:
      return ReadView<Method::kRead>(request, std::move(reply));
    case Method::kReadMany:
      return ReadView<Method::kReadMany>(request, std::move(reply));
    case Method::kScanShards:
      return services_.scans.Handle(request, std::move(reply));
    case Method::kReleaseReadSnapshot:
      return Handle<Method::kReleaseReadSnapshot>(request, std::move(reply));
    case Method::kBackupOpen: {
      const auto replica = replicas_.FindShard(request.shard);
      auto cut = node_.read_snapshots.TakeCut(request.view->snapshot, request.shard);
      if (!replica || !cut) return reply(Reject(Errc::kNotFound, "the cut is gone"));
      return services_.backups.AddCut(replica->host(), std::move(cut), reply);
    }
    default:
      return reply(Reject(Errc::kInvalidArgument, "a snapshot can only be read"));
  }
}

template <Method kMethod>
void RequestDispatcher::ReadView(const RpcRequest& request, RpcReply&& reply) {
  const auto body = DecodeRequest<kMethod>(request);
  if (!body) return reply(Reject(Errc::kInvalidArgument, "malformed request body"));
  auto view = services_.views.Find(request.view->snapshot, request.shard, reply);
  if (!view) return;
  const Status check =
      CheckRequest(*body, request.shard, worker_.router().map().get(), view->range.depth);
  if (Passes(check, reply)) services_.views.Execute(std::move(view), *body, std::move(reply));
}

std::optional<OperationResult> RequestDispatcher::TryRead(const std::string& key) {
  const auto& ranges = worker_.router().ranges();
  const std::shared_ptr<KvShard> shard = ranges ? replicas_.FindKv(ranges->Locate(key)) : nullptr;
  if (!shard) return std::nullopt;
  ReplicaHost& host = shard->host();
  const Instant arrived = worker_.executor().Now();
  std::optional<Result<ReadResult>> row = shard->reads().TryRead({key, Consistency::kLinearizable});
  if (!row) return std::nullopt;
  if (const auto* local = worker_.local_shard(host.key().shard)) local->Count(ReadPath::kWorker);
  replicas_.NoteChanged(host);
  if (metrics_.CountRequest(Method::kRead, arrived))
    worker_.times().reads.Record(worker_.executor().Now() - arrived);
  std::optional<OperationResult> result(std::in_place);
  if (*row) {
    result->read = **std::move(row);
  } else {
    result->code = row->error().code();
  }
  result->shard = host.key().shard;
  result->epoch = host.replica().config().epoch;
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
std::shared_ptr<ShardReplica> RequestDispatcher::ReplicaFor(ShardId shard, const RpcReply& reply) {
  auto replica = replicas_.FindShard(shard);
  if (replica) {
    replicas_.NoteChanged(replica->host());
    return replica;
  }
  SOMETIMES(request_for_an_absent_replica);
  RpcResponse response = Reject(Errc::kStaleMap, replicas_.WhyAbsent(shard));
  response.map_version = worker_.map_version();
  reply(std::move(response));
  return nullptr;
}

void RequestDispatcher::HandleWrite(RpcRequest&& request, WriteReply&& reply) {
  const auto replica = ReplicaFor(request.shard, reply.callback);
  if (!replica) return;
  Result<EncodedCommand> command = EncodedCommand::Parse(std::move(request.body));
  if (!command) return reply.Send(Reject(Errc::kInvalidArgument, "malformed request body"));
  const CommandView& view = **command;
  const Status check =
      CheckRequest(view, request.shard, worker_.router().map().get(), *request.depth);
  if (!Passes(check, reply.callback)) return;
  // A step is exempt: its coordinator has seen the level, and may have locked keys elsewhere.
  if (worker_.format_level() < kFormatLevel8 && ChangesKeys(view) &&
      std::ranges::any_of(view.ops, SetsTtlIfNew<std::string_view>)) {
    return reply.Send(Reject(Errc::kImpossible,
                             "ttl_if_new needs format level 8; run `decree upgrade finalize`"));
  }
  const bool crosses_shards = view.kind == CommandKind::kCrossShardBatch;
  const Duration timeout = TimeoutOf(request);
  if (IsBulk(view)) ReportOtherClients(reply.callback);
  if (NeedsNoLog(view)) {
    const std::shared_ptr<KvShard> shard = replicas_.FindKv(request.shard);
    if (!shard) return reply.Send(replica->context().Refusal());
    txn::ReadBatch read{.ops = Decode<Command>(command->bytes())->ops};
    return shard->reads().ReadBatch(std::move(read), std::move(reply.callback), timeout);
  }
  if (ChangesKeys(view) && !DECREE_BUG(SHUTDOWN_ACCEPTS_WRITES)) {
    if (node_.read_only) return reply.Send(Reject(Errc::kUnavailable, kReadOnlyStore));
    if (!DECREE_BUG(SHUTDOWN_ACKNOWLEDGES_LATE)) reply.read_only = &node_.read_only;
  }
  reply.timeout = timeout;
  reply.depth = *request.depth;
  PendingWrite write{*std::move(command), std::move(reply)};
  if (crosses_shards)
    return services_.coordinators.Start(replica->host(), timeout, std::move(write));
  services_.admission.Write(*replica, timeout, std::move(write));
}

template <Method kMethod>
void RequestDispatcher::Handle(const RpcRequest& request, RpcReply&& reply) {
  constexpr bool kNeedsReplica = TraitsOf(kMethod).executor == MethodTraits::Executor::kRange ||
                                 kMethod == Method::kChangeMembers ||
                                 kMethod == Method::kSnapshotOpen;
  if (kMethod == Method::kBackupSlot && replicas_.IsClosedByDamage(request.shard)) {
    return reply(Reject(Errc::kCorruption, replicas_.WhyAbsent(request.shard)));
  }
  const auto replica = kNeedsReplica ? ReplicaFor(request.shard, reply) : nullptr;
  if (kNeedsReplica && !replica) return;
  if constexpr (kMethod == Method::kBackupSlot) {
    replica->ReadSlot(std::move(reply));
  } else if constexpr (kMethod == Method::kScanShards) {
    if (request.shard == kPlacementShard) return reply(replica->context().Refusal());
    services_.scans.Handle(request, std::move(reply));
  } else if (auto body = DecodeRequest<kMethod>(request); !body) {
    if constexpr (kMethod == Method::kReplicaStatus) {
      const auto counts = Decode<KeyCountRequest>(request.body);
      if (counts && counts->tag == kKeyCountTag) {
        return HandleKeyCounts(counts->key, std::move(reply));
      }
    }
    reply(Reject(Errc::kInvalidArgument, "malformed request body"));
  } else if constexpr (kMethod == Method::kReplicaStatus) {
    HandleStatus(*body, reply);
  } else if constexpr (kMethod == Method::kCompact) {
    HandleCompact(*body, reply);
  } else if constexpr (kMethod == Method::kSubscribe) {
    services_.subscriptions.Handle(*body, std::move(reply));
  } else if constexpr (kMethod == Method::kPollCache) {
    const std::shared_ptr<CacheService> caches = services_.caches.Find(request.shard);
    if (!caches) return reply(Reject(Errc::kStaleMap, replicas_.WhyAbsent(request.shard)));
    caches->Poll(*body, std::move(reply));
  } else if constexpr (kMethod == Method::kRenewCache) {
    RenewCacheLeases(worker_, services_.caches, *std::move(body), std::move(reply));
  } else if constexpr (kMethod == Method::kReadSnapshotStep) {
    if (request.shard != ShardId()) return reply(Reject(Errc::kInvalidArgument));
    services_.snapshot_steps.Handle(*body, std::move(reply));
  } else if constexpr (kMethod == Method::kReleaseReadSnapshot) {
    node_.read_snapshots.Release(body->number, body->prefix);
    reply(RpcResponse{});
  } else if constexpr (kMethod == Method::kSnapshotRead) {
    services_.transfers.checkpoints().Read(*body, std::move(reply));
  } else if constexpr (kMethod == Method::kBackupRead) {
    services_.backups.Read(*body, std::move(reply));
  } else if constexpr (kMethod == Method::kSnapshotClose) {
    if (const auto source = replicas_.FindHost({request.shard, *body->suspect}))
      source->damage().Verify();
    services_.transfers.checkpoints().Close(body->id);
    reply(RpcResponse{});
  } else if constexpr (kMethod == Method::kBackupClose) {
    services_.backups.checkpoints().Close(body->id);
    reply(RpcResponse{});
  } else if constexpr (kMethod == Method::kSnapshotOpen) {
    const auto source = replicas_.FindHost(body->key);
    if (!source) return reply(Reject(Errc::kNotFound, "no such replica on this node"));
    services_.transfers.Open(source->sender(), *body, std::move(reply));
  } else if constexpr (kMethod == Method::kChangeMembers) {
    HandleChange(replica->host(), *std::move(body), std::move(reply));
  } else {
    static_assert(kNeedsReplica, "the method has no handler");
    HandleAtShard<kMethod>(*replica, request, *std::move(body), std::move(reply));
  }
}

// The methods of key-value shards.
template <Method kMethod>
void RequestDispatcher::HandleAtShard(ShardReplica& replica, const RpcRequest& request,
                                      RequestOf<kMethod>&& body, RpcReply&& reply) {
  if constexpr (TraitsOf(kMethod).load == MethodTraits::Load::kGet) {
    const Status check =
        CheckRequest(body, request.shard, worker_.router().map().get(), *request.depth);
    if (!Passes(check, reply)) return;
  } else if constexpr (kMethod == Method::kScan || kMethod == Method::kWatch) {
    if (!Passes(CheckLimits(body), reply)) return;
  } else if (request.shard == kPlacementShard) {
    return reply(Reject(Errc::kInvalidArgument));
  }
  const std::shared_ptr<KvShard> shard = replicas_.FindKv(request.shard);
  if (!shard) return reply(replica.context().Refusal());
  if constexpr (kMethod == Method::kRead) {
    shard->reads().Read(std::move(body), std::move(reply), TimeoutOf(request));
  } else if constexpr (kMethod == Method::kFillCache) {
    shard->caches().Fill(std::move(body), std::move(reply), TimeoutOf(request));
  } else if constexpr (kMethod == Method::kReadMany) {
    shard->reads().ReadMany(std::move(body), std::move(reply), TimeoutOf(request));
  } else if constexpr (kMethod == Method::kReadBatch) {
    shard->reads().ReadBatch(std::move(body), std::move(reply), TimeoutOf(request));
  } else if constexpr (kMethod == Method::kScan) {
    shard->reads().Scan(std::move(body), std::move(reply));
  } else if constexpr (kMethod == Method::kWatch) {
    // A released client passes on a cursor that it got over HTTP as it is.
    if (body.from == WatchFrom::kTime) body.position = TimeOfCursor(body.position, node_.cluster());
    shard->watches().Watch(std::move(body), std::move(reply));
  } else if constexpr (kMethod == Method::kTakeReadSnapshot) {
    services_.read_snapshots.Take(shard->host(), shard->pinner(), std::move(body),
                                  TimeoutOf(request), std::move(reply));
  } else {
    static_assert(kMethod == Method::kBackupOpen, "the method has no handler");
    services_.backups.Open(shard->host(), shard->pinner(), body, std::move(reply));
  }
}

void RequestDispatcher::HandleChange(ReplicaHost& host, ChangeMembers&& change, RpcReply&& reply) {
  if (change.kind != ChangeKind::kDeliverSplit) {
    return host.membership().Start(std::move(change), std::move(reply));
  }
  const auto twin = replicas_.FindHost({host.key().shard, change.member.id});
  if (twin) twin->DeliverSplit(change);
  reply(RpcResponse{});
}

// Without a replica id, the key stands for whichever replica the shard has here.
std::shared_ptr<ShardReplica> RequestDispatcher::FindNamed(ReplicaKey key) const {
  return key.replica ? replicas_.Find(key) : replicas_.FindShard(key.shard);
}

void RequestDispatcher::HandleStatus(const StatusRequest& status, const RpcReply& reply) {
  const auto replica = FindNamed(status.key);
  rebalance::ReplicaStatus answer;
  if (replica) {
    // Whoever asks for one replica has plans for the shard, and waits for word of a leader.
    if (status.key.replica) replica->host().WakeUp();
    if (status.pace) replica->host().receiver().SetPace(*status.pace);
    answer = replica->host().Describe();
  }
  if (const Error* damage = replicas_.repairs().DamageOf(status.key)) {
    answer.exists = true;
    answer.problem = damage->ToString();
  }
  if (const std::optional<std::uint64_t>& limit = *status.write_limit) {
    if (replica) replica->proposer().SetLimit(*limit);
    answer.log = replica ? replica->host().log().Describe() : rebalance::LogStatus();
  }
  listener_.OnStatusRequest(status.key, std::move(answer), reply);
}

// Counts and digests are taken in one turn, so that no digest arrives without its count.
void RequestDispatcher::HandleKeyCounts(ReplicaKey key, RpcReply&& reply) {
  const auto replica = FindNamed(key);
  std::string counts =
      Encode(replica ? replica->host().digests().key_counts() : std::vector<KeyCount>());
  HandleStatus({key}, [counts = std::move(counts), reply = std::move(reply)](RpcResponse status) {
    if (status.code == Errc::kOk) status.body.insert(0, counts);  // now a StatusWithKeyCounts
    reply(std::move(status));
  });
}

void RequestDispatcher::HandleCompact(const CompactRequest& compact, const RpcReply& reply) {
  const auto host = replicas_.FindHost(compact.key);
  const Error* const damage = replicas_.repairs().DamageOf(compact.key);
  if (!host && damage == nullptr) {
    return reply(Reject(Errc::kStaleMap, replicas_.WhyAbsent(compact.key.shard)));
  }
  RpcResponse response;
  response.body = Encode(host ? host->compaction().Poll(compact.id)
                              : CompactProgress{.error = damage->ToString()});
  reply(std::move(response));
}

}  // namespace decree::node
