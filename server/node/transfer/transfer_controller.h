// Fetches the files of one replica from a member of its shard into a staging area. It has no clock,
// sends nothing and touches no disk: events go in, and actions come out (transfer_actions.h). The
// only state that it shares is the disk's rate limiter.
//
//   kIdle -> kOpening -> [kPruning] -> kReserving -> kFilling -> [kLinking] -> kCopying
//   kCopying -> kVerifying -> kEnded
//   kCopying -> kFailing -> kEnded
//
// An error before kCopying leads straight to kEnded, and so does Cancel in any state.
//
// The caller must carry out the actions in order, and answer each exactly once. A timeout is an
// answer too. In return:
// - Finish comes exactly once, unless Cancel is first. It never comes while a job is running.
// - What was opened at a member is closed at every end. That follows Finish, so that the source
//   keeps its log until the rows are installed.
// - After a failure, the staging area is either discarded or holds a prefix of each of
//   staged_files(). The next transfer goes on from there, whichever member serves it.
//
// tests/testdata/transfers has a trace of each path.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "server/node/transfer/chunk_copier.h"
#include "server/node/transfer/source_session.h"
#include "server/node/transfer/staging_plan.h"
#include "server/node/transfer/transfer_actions.h"

namespace decree::node {

class TransferController {
 public:
  enum class State : std::uint8_t {
    kIdle,
    kOpening,    // asks for the list of files, and follows a referral
    kPruning,    // deletes the files of an earlier transfer that the source does not have
    kReserving,  // reserves disk space for the rest
    kFilling,    // writes the files that came with the list
    kLinking,    // links the files of a source on this node
    kCopying,    // reads and writes chunks of what is still missing
    kFailing,    // waits for the running writes, which the next transfer can use
    kVerifying,  // the engine checks the files
    kEnded,
  };
  struct Target {
    ReplicaKey key;
    NodeId node;
    // The files of an earlier transfer, if its staging area still exists.
    std::optional<std::vector<store::SnapshotFile>> earlier;
  };

  // `gate` outlives it.
  TransferController(Target target, const TransferSource& source, MoveGate& gate);
  TransferController(const TransferController&) = delete;
  TransferController& operator=(const TransferController&) = delete;

  TransferActions Start(Instant now);
  TransferActions OnOpened(const RpcResponse& response, Instant now);
  TransferActions OnReserved(const Status& status);
  TransferActions OnChunk(std::uint64_t chunk, RpcResponse response, Instant now);
  TransferActions OnChunkTimer(std::uint64_t chunk, Instant now);
  TransferActions OnKeepAliveTimer(Instant now);
  TransferActions OnJobDone(StagingJob job, const StagingResult& result, Instant now);
  TransferActions SetPace(FetchPace pace, Instant now);
  // Jobs may still be running. An open that is in flight must still be answered.
  TransferActions Cancel();

  State state() const { return state_; }
  const SourceSession& source() const { return source_; }
  std::uint64_t bytes_total() const { return bytes_total_; }  // 0 before kReserving
  std::uint64_t bytes_done() const { return copier_ ? copier_->bytes_done() : bytes_local_; }
  // Since when the source owes an answer; none if it owes none.
  std::optional<Instant> asked_at() const;
  // How the source of the files in the staging area described them.
  std::vector<store::SnapshotFile> staged_files() const;

 private:
  bool MayEnter(State next) const;
  void Enter(State next);
  ChunkCopier::Pace CurrentPace() const;
  void StartJob(State state, StagingJob::Work work);
  void Reserve();
  void OnStaged(const StagingResult& result, Instant now);
  void LinkNext(Instant now);
  void StartCopying(Instant now);
  void FollowCopier();
  void DiscardAndFail(const Error& why);
  void End(const Status& status);
  TransferActions TakeActions();

  const Target target_;
  MoveGate& gate_;
  State state_ = State::kIdle;
  TransferActions actions_;  // empty between events
  FetchPace pace_;
  SourceSession source_;
  std::unique_ptr<StagingPlan> plan_;    // once the source has listed its files
  std::unique_ptr<ChunkCopier> copier_;  // from kCopying on
  std::uint64_t bytes_total_ = 0;
  std::uint64_t bytes_local_ = 0;  // kept or linked
};

}  // namespace decree::node
