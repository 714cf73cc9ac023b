#include "client/cli/bulk/backup_fence.h"

#include <algorithm>
#include <random>
#include <string>
#include <thread>

#include "client/cli/bulk/window.h"
#include "client/cli/interrupt.h"
#include "kv/routing/caller.h"

namespace decree::cli {
namespace {

constexpr std::chrono::milliseconds kFenceProbeTimeout{5000};
constexpr std::chrono::milliseconds kDrainPause{10};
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

std::vector<Result<txn::FenceState>> SendFence(ClientBackend& backend, const txn::Fence& fence,
                                               std::uint32_t shards,
                                               std::chrono::milliseconds timeout) {
  std::vector<Result<txn::FenceState>> states(shards, txn::FenceState{});
  const std::string body = Encode(txn::FenceCommand(fence));
  Window window(shards);  // the client's send window limits what is in flight
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    window.Acquire();
    backend.Start(backend.NewCall(), ShardCall(ShardId{shard}, Method::kWrite, body, timeout),
                  [&states, &window, shard](const OperationResult& result) {
                    states[shard] = FenceStateOf(result);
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

// Lifts a fence that was never set. Release 0.1.0 cannot decode the command.
Result<FenceSupport> BackupFence::Probe(ClientBackend& backend) {
  const auto state = SendFence(backend, {NewFenceId(), 0}, 1, kFenceProbeTimeout).front();
  if (state) return FenceSupport::kSupported;
  const Errc code = state.error().code();
  if (code == Errc::kUnauthorized) return FenceSupport::kForbidden;
  if (code == Errc::kImpossible || code == Errc::kInvalidArgument) {
    return FenceSupport::kNoTransactions;
  }
  return Error(Errc::kUnavailable, "shard 0 has no reachable leader: " + state.error().ToString());
}

BackupFence::BackupFence(ClientBackend& backend, std::uint32_t shards,
                         std::chrono::milliseconds duration)
    : backend_(backend), shards_(shards), duration_(duration), id_(NewFenceId()) {}

BackupFence::~BackupFence() {
  renewal_.reset();  // first, or it would set the fence again
  SendToAll({}, duration_);
}

BackupFence::States BackupFence::SendToAll(std::chrono::milliseconds duration,
                                           std::chrono::milliseconds timeout) {
  return SendFence(backend_, {id_, static_cast<std::uint64_t>(duration.count())}, shards_, timeout);
}

Status BackupFence::SetAndDrain() {
  // Verify notices a renewal that failed.
  renewal_.emplace(duration_ / 4, [this] { SendToAll(duration_, duration_ / 2); });
  States states = SendToAll(duration_, duration_);
  for (const auto& state : states) since_.push_back(state ? state->since : Slot());
  const auto deadline = std::chrono::steady_clock::now() + kDrainTimeout;
  // Behind a fence that holds, the number of intents can only fall.
  while (true) {
    if (Status held = CheckHeld(states); !held) return held;
    const auto busy = std::ranges::find_if(states, [](const auto& s) { return s->intents != 0; });
    if (busy == states.end()) return {};
    if (Interrupted()) return GivenUp();
    if (std::chrono::steady_clock::now() > deadline) {
      return FenceError(static_cast<std::size_t>(busy - states.begin()),
                        "a transaction does not end; check 'decree status'");
    }
    std::this_thread::sleep_for(kDrainPause);
    states = SendToAll(duration_, duration_);
  }
}

// By a renewal: the answer to a lift is lost if the lift has to be repeated.
Status BackupFence::Verify() { return CheckHeld(SendToAll(duration_, duration_)); }

Status BackupFence::CheckHeld(const States& states) const {
  for (std::size_t shard = 0; shard < states.size(); ++shard) {
    if (!states[shard]) return FenceError(shard, states[shard].error().ToString());
    if (states[shard]->since != since_[shard]) return FenceError(shard, "the fence expired");
  }
  return {};
}

}  // namespace decree::cli
