#include "client/backup/copy/backup_fence.h"

#include <algorithm>
#include <random>
#include <string>
#include <thread>

#include "client/bulk/progress.h"
#include "client/bulk/window.h"
#include "kv/base/bug.h"
#include "kv/routing/operation.h"

namespace decree::bulk {
namespace {

constexpr std::chrono::milliseconds kFenceProbeTimeout{5000};
constexpr std::chrono::milliseconds kLeaderRoundTimeout{2000};
constexpr std::chrono::milliseconds kFirstDrainPause{1};
constexpr std::chrono::milliseconds kMaxDrainPause{50};
// The locks of a dead coordinator are released after at most 8 s.
constexpr std::chrono::seconds kDrainTimeout{12};

std::uint64_t NewFenceId() {
  std::random_device device;
  return std::uniform_int_distribution<std::uint64_t>(1)(device);
}

Result<txn::FenceState> FenceStateOf(const OperationResult& result) {
  if (result.code != Errc::kOk) return Error(result.code, result.detail);
  if (result.command.code != Errc::kOk) return Error(result.command.code, result.command.detail);
  return Decode<txn::FenceState>(result.command.detail);
}

// A fence names no depth: if a shard has split before it, opening that shard fails.
std::vector<std::uint32_t> IdsOf(const std::vector<ShardAtDepth>& shards) {
  std::vector<std::uint32_t> ids;
  ids.reserve(shards.size());
  for (const ShardAtDepth shard : shards) ids.push_back(shard.id.value);
  return ids;
}

auto SendFence(ClientBackend& backend, const txn::Fence& fence,
               const std::vector<std::uint32_t>& shards, std::chrono::milliseconds timeout) {
  std::map<std::uint32_t, Result<txn::FenceState>> states;
  const std::string body = Encode(txn::FenceCommand(fence));
  Window window(shards.size());  // the client's send window limits what is in flight
  for (const std::uint32_t shard : shards) {
    window.Acquire();
    backend.Start(backend.NewCall(), ShardCall(ShardId{shard}, Method::kWrite, body, timeout),
                  [state = &states[shard], &window](const OperationResult& result) {
                    *state = FenceStateOf(result);
                    window.Release();
                  });
  }
  window.Drain();
  return states;
}

Error FenceError(std::size_t shard, const std::string& reason) {
  return {Errc::kUnavailable,
          "cannot pause transactions in shard " + std::to_string(shard) + ": " + reason};
}

}  // namespace

// Lifts a fence that was never set.
Result<FenceSupport> BackupFence::Probe(ClientBackend& backend) {
  const auto state = SendFence(backend, {NewFenceId(), 0}, {0}, kFenceProbeTimeout).at(0);
  if (state) return FenceSupport::kSupported;
  if (state.error() == Errc::kUnauthorized) return FenceSupport::kForbidden;
  return Error(Errc::kUnavailable, "shard 0 has no reachable leader: " + state.error().ToString());
}

// In short rounds, so that an interrupt is noticed.
Status BackupFence::AwaitLeaders(ClientBackend& backend, const std::vector<ShardAtDepth>& shards,
                                 std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (std::vector<std::uint32_t> silent = IdsOf(shards); !silent.empty();) {
    if (Interrupted()) return GivenUp();
    const auto states = SendFence(backend, {NewFenceId(), 0}, silent, kLeaderRoundTimeout);
    std::erase_if(silent, [&](std::uint32_t shard) { return states.at(shard).has_value(); });
    if (silent.empty()) break;
    if (std::chrono::steady_clock::now() > deadline) {
      return Error(Errc::kUnavailable,
                   "shard " + std::to_string(silent.front()) +
                       " has no reachable leader: " + states.at(silent.front()).error().ToString());
    }
    std::this_thread::sleep_for(kMaxDrainPause);
  }
  return {};
}

BackupFence::BackupFence(ClientBackend& backend, const std::vector<ShardAtDepth>& shards,
                         std::chrono::milliseconds duration)
    : backend_(backend), shards_(IdsOf(shards)), duration_(duration), id_(NewFenceId()) {}

BackupFence::~BackupFence() {
  renewal_.reset();  // first, or it would set the fence again
  if (!lifted_) Send(shards_, {}, duration_);
}

BackupFence::States BackupFence::Send(const std::vector<std::uint32_t>& shards,
                                      std::chrono::milliseconds duration,
                                      std::chrono::milliseconds timeout) {
  return SendFence(backend_, {id_, static_cast<std::uint64_t>(duration.count())}, shards, timeout);
}

// Behind a fence that holds, the number of intents can only fall. So a shard without any is not
// asked again: Lift notices if its fence has not held.
Status BackupFence::SetAndDrain() {
  renewal_.emplace(duration_ / 4, [this] { Send(shards_, duration_, duration_ / 2); });
  States states = Send(shards_, duration_, duration_);
  for (const auto& [shard, state] : states) since_[shard] = state ? state->since : Slot();
  const auto deadline = std::chrono::steady_clock::now() + kDrainTimeout;
  std::vector<std::uint32_t> busy = shards_;
  for (auto pause = kFirstDrainPause;; pause = std::min(2 * pause, kMaxDrainPause)) {
    if (Status held = CheckHeld(states); !held) return held;
    std::erase_if(busy, [&](std::uint32_t shard) { return states.at(shard)->intents == 0; });
    if (busy.empty()) return {};
    if (Interrupted()) return GivenUp();
    if (std::chrono::steady_clock::now() > deadline) {
      return FenceError(busy.front(), "a transaction does not end; check 'decree status'");
    }
    std::this_thread::sleep_for(pause);
    states = Send(busy, duration_, duration_);
  }
}

// A lift that had to be repeated finds no fence, and fails the cut although the fence may have
// held. That is rare, and spares every backup a round in which transactions wait.
Status BackupFence::Lift() {
  renewal_.reset();
  lifted_ = true;
  return CheckHeld(Send(shards_, {}, duration_));
}

Status BackupFence::CheckHeld(const States& states) const {
  for (const auto& [shard, state] : states) {
    if (!state) return FenceError(shard, state.error().ToString());
    const bool overlooked = DECREE_BUG(RENEWED_FENCE_HAS_HELD) && state->since;
    if (state->since != since_.at(shard) && !overlooked)
      return FenceError(shard, "the fence expired");
  }
  return {};
}

}  // namespace decree::bulk
