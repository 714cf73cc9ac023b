// The part of a TransferController that copies files in chunks. It asks for as many as the window
// and the disk's rate limit allow, repeats those that are lost or damaged, and has the others
// written in order. It has no clock and sends nothing.
//
// It ends either finished or with a failure. After a failure it starts no write, and the caller
// waits for those that are running, because the next transfer can use their bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "server/node/common/move_gate.h"
#include "server/node/transfer/chunk_window.h"
#include "server/node/transfer/source_session.h"
#include "server/node/transfer/staging_plan.h"
#include "server/node/transfer/transfer_actions.h"

namespace decree::node {

class ChunkCopier {
 public:
  // A disk has two background threads, and writes to one file take turns.
  static constexpr std::size_t kWriteStreams = 2;

  struct Pace {
    bool paused = false;  // it asks for no more chunks, but writes those that still arrive
    IoPriority priority = IoPriority::kNormal;
  };

  // The three outlive it.
  ChunkCopier(const SourceSession& source, const StagingPlan& plan, MoveGate& gate, Pace pace);

  void Start(Instant now, TransferActions& out) { Advance(now, out); }
  void SetPace(Pace pace, Instant now, TransferActions& out);
  void OnChunk(std::uint64_t number, RpcResponse response, Instant now, TransferActions& out);
  void OnTimer(std::uint64_t number, Instant now, TransferActions& out);
  void OnWritten(StagingJob::Write write, const StagingResult& result, Instant now,
                 TransferActions& out);

  bool writing() const { return !writing_.empty(); }
  bool finished() const { return !failure_ && !writing() && window_.finished(); }
  const std::optional<Error>& failure() const { return failure_; }
  bool write_failed() const { return write_failed_; }  // so the staged files cannot be trusted
  std::uint64_t bytes_done() const { return bytes_done_; }
  // Since when the source owes an answer and has given none.
  std::optional<Instant> asked_at() const { return asked_at_; }

 private:
  using Chunk = ChunkWindow::Chunk;
  using ChunkState = ChunkWindow::State;

  Chunk& Find(std::uint64_t number, ChunkState expected);
  void Advance(Instant now, TransferActions& out);
  void AskForMore(Instant now, TransferActions& out);
  void AskInTurn(Chunk& chunk, Instant now, TransferActions& out);
  static void AskAt(Chunk& chunk, Instant at, TransferActions& out);
  void Ask(Chunk& chunk, Instant now, TransferActions& out);
  void Retry(Chunk& chunk, const Error& why, Instant now, TransferActions& out);
  void StartWrites(TransferActions& out);

  const SourceSession& source_;
  const StagingPlan& plan_;
  MoveGate& gate_;
  Pace pace_;
  bool stopped_by_pause_ = false;  // so the end of the pause must restart it
  ChunkWindow window_;
  std::set<std::size_t> writing_;  // the files that jobs write, one job each
  std::uint64_t bytes_done_ = 0;
  Duration source_wait_;  // what a request's timeout allows for the source's rate limit
  std::optional<Instant> asked_at_;
  std::optional<Error> failure_;
  bool write_failed_ = false;
};

}  // namespace decree::node
