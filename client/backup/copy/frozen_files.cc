#include "client/backup/copy/frozen_files.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <set>
#include <thread>
#include <tuple>
#include <utility>

#include "client/bulk/progress.h"
#include "kv/api/split.h"
#include "kv/base/frame.h"
#include "kv/base/host_process.h"

namespace decree::bulk {
namespace {

constexpr std::uint64_t kSlotMs = 2000;
constexpr std::uint64_t kOpenMs = 15'000;  // it flushes
// A flush may queue behind those of other large shards on a slow disk, and reports no progress.
constexpr std::uint64_t kSlowOpenMs = 300'000;
constexpr std::chrono::seconds kOpenProbeInterval{1};
constexpr std::uint64_t kProbeOpenMs = 5000;
constexpr std::uint64_t kReadMs = 10'000;
constexpr auto kFreezePause = std::chrono::milliseconds(50);
constexpr int kBusyTries = 25;  // of an opening, then another replica is asked
constexpr int kReadTries = 3;   // of a piece that did not come, or not whole
constexpr std::size_t kHashBytes = 8;

Error ToError(const RpcResponse& response) {
  return Error(RangeInRefusal(response) ? Errc::kConflict : response.code, response.detail);
}

// Every node would say the same.
bool IsFinal(const Error& error) {
  return error == Errc::kUnauthorized || error == Errc::kConflict;
}

// The voters, best first. `leader` is 0 if it is not known yet.
std::vector<NodeId> NodesOf(const ShardEntry& entry, FailedSources& failed, NodeId wanted = {},
                            NodeId leader = {}) {
  std::set<std::tuple<unsigned, bool, bool, NodeId>> ranked;
  for (const ReplicaPlace& place : entry.replicas) {
    const NodeId node = place.node;
    if (place.voter) ranked.emplace(failed.RankOf(node), node != wanted, node == leader, node);
  }
  std::vector<NodeId> nodes;
  nodes.reserve(ranked.size());
  for (const auto& each : ranked) nodes.push_back(std::get<NodeId>(each));
  return nodes;
}

// Whether the node would probably make the backup wait for its other shards too.
bool IsStalled(const RpcResponse& response) {
  return response.code == Errc::kOutcomeUnknown || response.code == Errc::kIo ||
         response.info->cause == RefusalCause::kReplicaBehind;
}

struct Barrier {
  NodeId leader;
  Slot slot;
};

// Asks one replica after the other for the leader's slot, or whom they name.
Result<Barrier> AskLeader(client::NodeCaller& calls, ShardAtDepth shard,
                          const std::vector<NodeId>& nodes) {
  Error last(Errc::kUnavailable, "shard " + ToString(shard.id) + " has no replica");
  NodeId hint;
  for (std::size_t i = 0; i < 2 * nodes.size(); ++i) {
    const NodeId node = hint ? hint : nodes[i % nodes.size()];
    const RpcResponse response =
        calls.Call(node, RpcRequest{Method::kBackupSlot, shard.id, kSlotMs, {}, {shard.depth}});
    const auto slot = DecodeResponse<Method::kBackupSlot>(response);
    if (response.code == Errc::kOk && slot) return Barrier{node, slot->slot};
    last = ToError(response);
    if (IsFinal(last)) return last;
    hint = response.leader != node ? response.leader : NodeId{};
  }
  return Error(Errc::kUnavailable,
               "shard " + ToString(shard.id) + " has no reachable leader: " + last.ToString());
}

// Gives up early if the node stops responding. Any node refuses the empty read without I/O.
RpcResponse CallWhileResponsive(client::NodeCaller& calls, NodeId node, const RpcRequest& request) {
  std::future<RpcResponse> answer = calls.Start(node, request);
  while (answer.wait_for(kOpenProbeInterval) != std::future_status::ready) {
    if (Interrupted()) return {.code = Errc::kCancelled, .detail = "interrupted"};
    RpcResponse probe =
        calls.Call(node, MakeCall<Method::kBackupRead>(request.shard, kOpenMs, BackupRead{}));
    if (probe.code == Errc::kUnavailable || probe.code == Errc::kOutcomeUnknown) return probe;
  }
  return answer.get();
}

// A follower is a moment behind its leader.
RpcResponse OpenOn(client::NodeCaller& calls, ShardAtDepth shard, NodeId node,
                   const BackupOpen& open, std::uint64_t timeout_ms = kSlowOpenMs) {
  const bool short_wait = timeout_ms <= kOpenMs;
  const RpcRequest request = MakeCall<Method::kBackupOpen>(shard.id, timeout_ms, open, shard.depth);
  RpcResponse response;
  std::chrono::milliseconds pause{1};
  for (int tries = 0; tries < kBusyTries && !Interrupted(); ++tries) {
    response = short_wait ? calls.Call(node, request) : CallWhileResponsive(calls, node, request);
    if (response.code != Errc::kBusy) break;
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause, kFreezePause);
  }
  return response;
}

// The bytes of an answer that is whole.
Result<std::string> Unpack(std::string body) {
  const std::string_view bytes = std::string_view(body).substr(std::min(kHashBytes, body.size()));
  std::uint64_t hash = 0;
  for (std::size_t i = std::min(kHashBytes, body.size()); i-- > 0;) {
    hash = hash << 8 | static_cast<unsigned char>(body[i]);
  }
  if (body.size() < kHashBytes || hash != Hash64(bytes)) {
    return Error(Errc::kUnavailable, "checksum mismatch in a received file chunk");
  }
  return body.substr(kHashBytes);
}

}  // namespace

Result<std::unique_ptr<FrozenFiles>> FrozenFiles::Open(client::NodeCaller& calls,
                                                       const ShardMap& map, ShardAtDepth shard,
                                                       NodeId wanted, FailedSources& failed) {
  const ShardEntry* entry = map.Find(shard.id);
  if (entry == nullptr) return Error(Errc::kNotFound, "unknown shard " + ToString(shard.id));
  const auto barrier = AskLeader(calls, shard, NodesOf(*entry, failed));
  if (!barrier) return barrier.error();
  const std::vector<NodeId> nodes = NodesOf(*entry, failed, wanted, barrier->leader);
  const BackupOpen open{barrier->slot};
  Error last;
  for (const NodeId node : nodes) {
    // A node with a hanging disk still responds, so only the last candidate gets minutes.
    const bool short_wait = node != nodes.back();
    const RpcResponse response =
        OpenOn(calls, shard, node, open, short_wait ? kOpenMs : kSlowOpenMs);
    if (IsStalled(response)) failed.Add(node);
    if (response.code == Errc::kCorruption) failed.AddRefusal(node, shard.id, response.detail);
    auto frozen = DecodeResponse<Method::kBackupOpen>(response);
    if (response.code == Errc::kOk && frozen) {
      return std::unique_ptr<FrozenFiles>(new FrozenFiles(calls, shard, node, std::move(*frozen)));
    }
    last = ToError(response);
  }
  if (const auto other = FindUndamaged(map, shard.id, failed); !other) return other.error();
  return Error(Errc::kUnavailable, "cannot open a snapshot of shard " + ToString(shard.id) +
                                       " on any replica: " + last.ToString());
}

Result<std::unique_ptr<FrozenFiles>> FrozenFiles::OpenStale(client::NodeCaller& calls,
                                                            ShardAtDepth shard, NodeId node,
                                                            Slot at_least) {
  RpcResponse response;
  // Without a quorum a replica gets no further, but a node's other backups and moves end.
  do {
    response = OpenOn(calls, shard, node, BackupOpen{at_least});
  } while (response.code == Errc::kBusy && !Interrupted() &&
           response.info->cause != RefusalCause::kReplicaBehind);
  if (response.code != Errc::kOk) return ToError(response);
  Result<FrozenShard> frozen = DecodeResponse<Method::kBackupOpen>(response);
  if (!frozen) return frozen.error();
  return std::unique_ptr<FrozenFiles>(new FrozenFiles(calls, shard, node, *std::move(frozen)));
}

Result<std::unique_ptr<FrozenFiles>> FrozenFiles::OpenPinned(client::NodeCaller& calls,
                                                             ShardAtDepth shard, ViewRef view) {
  RpcRequest request = MakeCall<Method::kBackupOpen>(shard.id, kOpenMs, {});
  request.SetView(view);
  const RpcResponse response = calls.Call(view.holder, std::move(request));
  Result<FrozenShard> cut = DecodeResponse<Method::kBackupOpen>(response);
  if (response.code != Errc::kOk || !cut) {
    return Error(Errc::kUnavailable, "node " + ToString(view.holder) +
                                         " has lost its cut of shard " + ToString(shard.id) + ": " +
                                         ToError(response).ToString());
  }
  return std::unique_ptr<FrozenFiles>(new FrozenFiles(calls, shard, view.holder, *std::move(cut)));
}

// A node with a hanging disk still responds, so the second round makes each write to its disk.
void FrozenFiles::ProbeSources(client::NodeCaller& calls, const ShardMap& map, bool incremental,
                               FailedSources& failed) {
  std::map<NodeId, ShardAtDepth> samples;
  for (const ShardAtDepth shard : map.ranges().All()) {
    for (const NodeId node : NodesOf(*map.Find(shard.id), failed)) samples.emplace(node, shard);
  }
  if (samples.size() < 2) return;
  std::map<NodeId, std::future<RpcResponse>> pings;
  for (const auto& [node, shard] : samples) {
    pings[node] = calls.Start(node, MakeCall<Method::kBackupRead>(shard.id, kSlotMs, BackupRead{}));
  }
  for (auto& [node, ping] : pings) {
    const Errc code = ping.get().code;
    if (code == Errc::kUnavailable || code == Errc::kOutcomeUnknown) failed.Add(node);
  }
  FailedSources stalled;
  std::atomic<bool> any_works = false;
  const auto probe = [&, stop = StopScope::current()](NodeId node, ShardAtDepth shard) {
    const StopScope scope(stop);
    const auto barrier = AskLeader(calls, shard, NodesOf(*map.Find(shard.id), failed));
    if (!barrier) return;
    const RpcResponse response =
        OpenOn(calls, shard, node, {barrier->slot}, incremental ? kOpenMs : kProbeOpenMs);
    if (IsStalled(response)) return stalled.Add(node);
    any_works = true;
    Result<FrozenShard> frozen = DecodeResponse<Method::kBackupOpen>(response);
    if (response.code != Errc::kOk || !frozen) return;
    const FrozenFiles closed_at_once(calls, shard, node, *std::move(frozen));
  };
  std::vector<std::jthread> probes;
  for (const auto& [node, shard] : samples) {
    const SignalBlock block;
    if (failed.RankOf(node) == 0) probes.emplace_back(probe, node, shard);
  }
  probes.clear();
  for (const auto& [node, shard] : samples) {
    if (any_works && stalled.RankOf(node) != 0) failed.Add(node);
  }
}

Result<NodeId> FrozenFiles::FindUndamaged(const ShardMap& map, ShardId shard,
                                          FailedSources& failed) {
  const ShardEntry* entry = map.Find(shard);
  if (entry == nullptr) return Error(Errc::kNotFound, "unknown shard " + ToString(shard));
  const Refusals refusals = failed.refusals();
  std::string reasons;
  for (const NodeId node : NodesOf(*entry, failed)) {
    const auto refusal = refusals.find({shard, node});
    if (refusal == refusals.end()) return node;
    reasons += "; node " + ToString(node) + ": " + refusal->second;
  }
  if (reasons.empty())
    return Error(Errc::kUnavailable, "shard " + ToString(shard) + " has no voter");
  return Error(Errc::kCorruption,
               "shard " + ToString(shard) + " has no undamaged replica" + reasons);
}

Status FrozenFiles::CheckAnyUndamaged(client::NodeCaller& calls, const ShardMap& map,
                                      ShardAtDepth shard, FailedSources& failed) {
  const ShardEntry* entry = map.Find(shard.id);
  if (entry == nullptr) return {};
  for (const NodeId node : NodesOf(*entry, failed)) {
    const RpcResponse response =
        calls.Call(node, RpcRequest{Method::kBackupSlot, shard.id, kSlotMs, {}, {shard.depth}});
    if (response.code != Errc::kCorruption) return {};
    failed.AddRefusal(node, shard.id, response.detail);
  }
  const Result<NodeId> other = FindUndamaged(map, shard.id, failed);
  return !other && other.error() == Errc::kCorruption ? other.error() : Status();
}

Status FrozenFiles::CheckLeader(client::NodeCaller& calls, const ShardMap& map,
                                ShardAtDepth shard) {
  const ShardEntry* entry = map.Find(shard.id);
  if (entry == nullptr) return Error(Errc::kNotFound, "unknown shard " + ToString(shard.id));
  FailedSources none;
  const Result<Barrier> barrier = AskLeader(calls, shard, NodesOf(*entry, none));
  return barrier ? Status() : barrier.error();
}

Status FrozenFiles::OpenCut() {
  BackupOpen open;
  open.cut.push_back(frozen_.id);
  const RpcResponse response = OpenOn(calls_, shard_, node_, open);
  Result<FrozenShard> frozen = DecodeResponse<Method::kBackupOpen>(response);
  if (response.code == Errc::kCorruption) return ToError(response);
  if (response.code != Errc::kOk || !frozen) {
    return Error(Errc::kUnavailable, "cannot open a snapshot of shard " + ToString(shard_.id) +
                                         " on node " + ToString(node_) + ": " +
                                         ToError(response).ToString());
  }
  frozen_.files = std::move(frozen->files);
  return {};
}

// Should nobody hear it, the node lets go of them by itself.
FrozenFiles::~FrozenFiles() {
  calls_.Call(node_, MakeCall<Method::kBackupClose>(shard_.id, 1000, BackupClose{frozen_.id}));
}

void FrozenFiles::KeepAlive() {
  calls_.Call(node_,
              MakeCall<Method::kBackupRead>(shard_.id, kSlotMs, BackupRead{frozen_.id, {}, 0}));
}

Status FrozenFiles::AskForDamage() {
  for (const FrozenFile& file : files()) {
    const BackupRead end{frozen_.id, file.name, file.bytes};
    const RpcResponse response =
        calls_.Call(node_, MakeCall<Method::kBackupRead>(shard_.id, kSlotMs, end));
    if (response.code == Errc::kCorruption)
      return Error(response.code, "node " + ToString(node_) + ": " + response.detail);
    if (response.code != Errc::kOk) break;
  }
  return {};
}

Result<std::string> FrozenFiles::Read(const std::string& file, std::uint64_t offset) {
  Error last;
  for (int tries = 0; tries < kReadTries;) {
    if (Interrupted()) return Error(Errc::kCancelled, "interrupted");
    RpcResponse response = calls_.Call(
        node_,
        MakeCall<Method::kBackupRead>(shard_.id, kReadMs, BackupRead{frozen_.id, file, offset}));
    if (response.code == Errc::kBusy) {  // it carries moves; that ends, and it is alive
      std::this_thread::sleep_for(kFreezePause);
      continue;
    }
    if (response.code == Errc::kOk) {
      Result<std::string> bytes = Unpack(std::move(response.body));
      if (bytes) return bytes;
      last = bytes.error();
    } else {
      last = ToError(response);
    }
    if (last == Errc::kNotFound) break;
    ++tries;
  }
  if (last == Errc::kCorruption || last == Errc::kIo) unreadable_ = true;
  return Error(Errc::kUnavailable, "node " + ToString(node_) +
                                       " failed to send the files of shard " + ToString(shard_.id) +
                                       ": " + last.ToString());
}

}  // namespace decree::bulk
