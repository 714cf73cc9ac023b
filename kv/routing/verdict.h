// What the error code of an attempt means for the Caller.
#pragma once

#include <cstdint>

#include "kv/routing/operation.h"
#include "kv/routing/send_window.h"

namespace decree {

enum class Verdict : std::uint8_t {
  kFinal,      // no other attempt would get another response
  kFollow,     // ask the leader that the response names
  kStaleMap,   // the node has no replica of the shard
  kBusy,       // ask the same node later
  kElsewhere,  // ask another node
  kAmbiguous,  // likewise, but this attempt may have been executed
  kSessionLost
};

inline Verdict VerdictOn(Errc code) {
  switch (code) {
    case Errc::kNotLeader:
      return Verdict::kFollow;
    case Errc::kStaleMap:
      return Verdict::kStaleMap;
    case Errc::kBusy:
      return Verdict::kBusy;
    case Errc::kUnavailable:
    case Errc::kDeadlineExceeded:
      return Verdict::kElsewhere;
    case Errc::kSessionExpired:
      return Verdict::kSessionLost;
    // A node that stops or whose disk fails may have passed the command on before.
    case Errc::kOutcomeUnknown:
    case Errc::kShuttingDown:
    case Errc::kCancelled:
    case Errc::kCorruption:
    case Errc::kIo:
    case Errc::kNoSpace:
      return Verdict::kAmbiguous;
    default:
      return Verdict::kFinal;
  }
}

// A wait for a lock says nothing about the node's load.
inline SendWindow::Outcome WindowOutcome(const RpcResponse& response) {
  const Errc code = response.code;
  if (code == Errc::kBusy && response.info->cause != RefusalCause::kKeyLocked) {
    return SendWindow::Outcome::kTurnedAway;
  }
  if (code == Errc::kOutcomeUnknown) return SendWindow::Outcome::kSilence;
  const bool refused = code == Errc::kNotLeader || code == Errc::kStaleMap || code == Errc::kBusy ||
                       code == Errc::kUnavailable || code == Errc::kUnauthorized;
  return refused ? SendWindow::Outcome::kRefused : SendWindow::Outcome::kDone;
}

inline Error HolderUnreachable(NodeId holder, const Error& cause) {
  return {Errc::kSnapshotExpired, "node " + ToString(holder) + " holds a part of the snapshot: " +
                                      CauseOf(cause) + "; take a new snapshot and start again"};
}

// The error of a request that ran out of time after this refusal, or without one (kOk).
inline Error TimeoutError(const Error& refusal) {
  switch (refusal.code()) {
    case Errc::kOk:
      return {Errc::kDeadlineExceeded, "timed out before the request was sent"};
    case Errc::kUnavailable:
    case Errc::kBusy:
    case Errc::kCorruption:
    case Errc::kIo:
    case Errc::kNoSpace:
    case Errc::kUnauthorized:
    case Errc::kImpossible:  // the cluster is too old (CheckClusterLevel)
      return refusal;
    default:
      return {Errc::kUnavailable, CauseOf(refusal)};
  }
}

}  // namespace decree
