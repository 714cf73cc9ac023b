#include "tests/client/fake_store.h"

#include <algorithm>

#include "kv/api/read_many.h"
#include "kv/api/read_snapshot.h"
#include "kv/api/scan_shards.h"

namespace decree::test {
namespace {

constexpr std::uint32_t kShards = 4;

}  // namespace

FakeStore::FakeStore()
    : server_(std::make_unique<FakeServer>(
          [this](const RpcRequest& request, const FakeServer::Respond& respond) {
            Handle(request, respond);
          })) {}

void FakeStore::AwaitSwallowed(int count) {
  for (int seen = swallowed_; seen < count; seen = swallowed_) swallowed_.wait(seen);
}

bool FakeStore::Swallow(bool wanted) {
  if (!wanted) return false;
  ++swallowed_;
  swallowed_.notify_all();
  return true;
}

void FakeStore::Handle(const RpcRequest& request, const FakeServer::Respond& respond) {
  switch (request.method) {
    case Method::kGetMap: {
      RpcResponse map = FakeServer::Ok(Encode(Map()));
      map.info->format_level = kNewestFormatLevel;
      return respond(map);
    }
    case Method::kTakeReadSnapshot: {  // reads ignore it
      const ReadSnapshotId id{1, Decode<TakeReadSnapshot>(request.body)->prefix,
                              ShardRanges(kShards), std::vector(kShards, NodeId{1})};
      return respond(FakeServer::Ok(Encode(TakenReadSnapshot{.id = id.ToText()})));
    }
    case Method::kAdmin:
      return Admin(request, respond);
    case Method::kRead:
      return Read(request, respond);
    case Method::kReadMany:
      return ReadMany(request, respond);
    case Method::kWrite:
      return Write(request, respond);
    case Method::kScanShards:
      return Scan(request, respond);
    default:
      return respond({});
  }
}

ShardMap FakeStore::Map() const {
  ShardMap map = server_->OneNodeMap(kShards);
  if (neighbour.empty()) return map;
  map.nodes.push_back({NodeId{2}, neighbour, ""});
  for (ShardEntry& entry : map.shards) {
    entry.replicas.push_back({ReplicaId{2}, NodeId{2}, Incarnation{2}, true});
  }
  return map;
}

void FakeStore::Admin(const RpcRequest& request, const FakeServer::Respond& respond) {
  const auto call = Decode<AdminRequest>(request.body);
  admin_body = call->body;
  const auto known = admin.find(call->method + " " + call->target);
  if (known != admin.end()) return respond(FakeServer::Ok(Encode(known->second)));
  AdminResponse echo;
  echo.status = 202;
  echo.location = "/elsewhere";
  echo.body = "{\"echo\":\"" + call->method + " " + call->target + "\"}";
  respond(FakeServer::Ok(Encode(echo)));
}

void FakeStore::Read(const RpcRequest& request, const FakeServer::Respond& respond) {
  if (Swallow(swallow_reads)) return;
  const auto read = Decode<ReadRequest>(request.body);
  const auto found = rows.find(read->key);
  if (found == rows.end()) {
    RpcResponse missing = FakeServer::Ok("");
    missing.code = Errc::kNotFound;
    return respond(missing);
  }
  respond(FakeServer::Ok(Encode(ReadResult{found->second, version, 0})));
}

void FakeStore::ReadMany(const RpcRequest& request, const FakeServer::Respond& respond) {
  ++group_reads;
  if (Swallow(swallow_reads)) return;
  ReadManyResult result;
  const ReadManyRequest read = Decode<ReadManyRequest>(request.body).value();
  if (*read.with_stamp) *result.stamp = ReadStamp{version};
  for (const std::string& key : read.keys) {
    if (result.rows.size() == group_rows) break;
    const auto found = rows.find(key);
    const bool there = found != rows.end() && ShardOf(key, kShards) == request.shard;
    result.rows.push_back(there ? ReadResult{found->second, version, 0} : ReadResult{});
  }
  respond(FakeServer::Ok(Encode(result)));
}

bool FakeStore::Holds(const Condition& condition, const std::string* value) const {
  if (condition.kind == ConditionKind::kAbsent) return value == nullptr;
  if (condition.kind == ConditionKind::kPresent) return value != nullptr;
  if (condition.kind == ConditionKind::kValueIs) return value && *value == condition.value;
  if (condition.kind == ConditionKind::kVersionIs) return value && version == condition.version;
  return true;
}

void FakeStore::Write(const RpcRequest& request, const FakeServer::Respond& respond) {
  const auto command = Decode<Command>(request.body);
  const bool opens = command->kind == CommandKind::kOpenSession;
  if (!opens && Swallow(swallow_writes)) return;
  if (!opens && hang_up.exchange(false)) return server_->CutConnections();
  if (command->kind == CommandKind::kBatch) {
    return respond(FakeServer::Ok(Encode(Batch(command->ops))));
  }
  CommandResult result;
  const auto found = rows.find(command->key);
  if (!Holds(command->condition, found == rows.end() ? nullptr : &found->second)) {
    result.code = Errc::kPreconditionFailed;
    result.version = found == rows.end() ? 0 : version;
    return respond(FakeServer::Ok(Encode(result)));
  }
  result.version = ++version;
  if (command->kind == CommandKind::kDelete) {
    result.created = rows.erase(command->key) > 0;
  } else if (!opens) {
    result.created = rows.insert_or_assign(command->key, command->value).second;
  }
  respond(FakeServer::Ok(Encode(result)));
}

CommandResult FakeStore::Batch(const std::vector<BatchOp>& ops) {
  ++batches;
  CommandResult result;
  for (const BatchOp& op : ops) {
    const auto found = rows.find(op.key);
    const bool there = found != rows.end();
    if (!Holds(op.condition, there ? &found->second : nullptr)) {
      result.code = Errc::kPreconditionFailed;
      result.version = there ? version : 0;
      return result;
    }
    result.ops.push_back({there ? version : 0, false, 0});
  }
  for (std::size_t i = 0; i < ops.size(); ++i) {
    if (ops[i].kind == BatchOpKind::kCheck) continue;
    const bool put = ops[i].kind == BatchOpKind::kPut;
    const bool removed = !put && rows.erase(ops[i].key) > 0;
    if (put) rows[ops[i].key] = ops[i].value;
    result.ops[i].version = put || removed ? ++version : 0;
  }
  return result;
}

void FakeStore::Scan(const RpcRequest& request, const FakeServer::Respond& respond) {
  if (Swallow(swallow_scans)) return;
  const ScanShardsRequest scan = Decode<ScanShardsRequest>(request.body).value();
  if (scan.reverse) return respond({.code = Errc::kInvalidArgument, .detail = "reverse"});
  ScanShardsResult result;
  result.pages.resize(scan.shards.size());
  if (!scan.extras->stamps->confirm.empty()) return respond(FakeServer::Ok(Encode(result)));
  if (scan.extras->stamps->wanted) result.totals->stamps.resize(scan.shards.size(), {version});
  std::size_t taken = 0;
  std::size_t bytes = 0;
  for (const auto& [key, value] : rows) {
    const auto shard = std::ranges::find(scan.shards, ShardOf(key, kShards), &ShardPosition::shard);
    if (shard == scan.shards.end() || !key.starts_with(scan.prefix)) continue;
    ShardPage& page = result.pages[static_cast<std::size_t>(shard - scan.shards.begin())];
    if (page.next || key < std::max(scan.start, shard->start)) continue;
    const bool full = taken == scan.max_rows || bytes > scan.max_bytes ||
                      page.rows.size() == scan.max_rows_per_shard;
    if (full || (!scan.end.empty() && key >= scan.end)) {
      page.next = key;
    } else if (scan.count_only) {
      ++page.count;
    } else {
      page.rows.push_back({key, scan.keys_only ? "" : value, version});
      ++taken;
      bytes += ScanBytes(page.rows.back());
    }
  }
  respond(FakeServer::Ok(Encode(result)));
}

}  // namespace decree::test
