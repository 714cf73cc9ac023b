#include "server/node/transfer/chunk_copier.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kBusySourcePause = 200ms;
constexpr int kTriesPerChunk = 5;
constexpr int kTriesAfterReferral = 2;  // the member that referred can name another, or serve
// The wait begins short, so that a lost request is soon repeated, and grows to twice the slowest
// response. Only a timeout with the longest wait counts as a try.
constexpr Duration kFirstSourceWait = 500ms;
constexpr Duration kLongestSourceWait = 2s;

// Allows for a link of 128 KiB/s, and no less, because the shard may have no quorum meanwhile.
std::uint64_t ChunkTimeoutMs(std::uint32_t bytes, Duration source_wait) {
  bytes = std::min(bytes, ChunkWindow::kSmallChunkBytes);  // larger ones go over fast links
  return static_cast<std::uint64_t>(source_wait / 1ms) + bytes / 128;
}

}  // namespace

ChunkCopier::ChunkCopier(const SourceSession& source, const StagingPlan& plan, MoveGate& gate,
                         Pace pace)
    : source_(source), plan_(plan), gate_(gate), pace_(pace), source_wait_(kFirstSourceWait) {
  std::vector<ChunkWindow::File> files = plan.Progress();
  for (const ChunkWindow::File& file : files) bytes_done_ += file.have;
  window_.Begin(std::move(files), kWriteStreams);
}

void ChunkCopier::SetPace(Pace pace, Instant now, TransferActions& out) {
  pace_ = pace;
  if (!pace.paused && std::exchange(stopped_by_pause_, false)) Advance(now, out);
}

ChunkCopier::Chunk& ChunkCopier::Find(std::uint64_t number, ChunkState expected) {
  Chunk* chunk = window_.Find(number);
  DECREE_CHECK(chunk != nullptr && chunk->state == expected);
  return *chunk;
}

// Writes come first, because they make room in the window. They come last too, because the chunk
// of an empty file is ready without a request.
void ChunkCopier::Advance(Instant now, TransferActions& out) {
  if (failure_) return;
  StartWrites(out);
  if (!pace_.paused) {
    AskForMore(now, out);
    StartWrites(out);
  } else if (!window_.finished()) {
    SOMETIMES(snapshot_fetch_held);
    stopped_by_pause_ = true;
  }
}

void ChunkCopier::AskForMore(Instant now, TransferActions& out) {
  for (Chunk& chunk : window_.chunks()) {
    if (chunk.state == ChunkState::kWanted && window_.HasRoom()) AskInTurn(chunk, now, out);
  }
  while (window_.HasRoom() && !window_.Any(ChunkState::kWaiting)) {
    Chunk* chunk = window_.Extend(std::min(window_.ChunkBytes(), gate_.ChunkBytes(pace_.priority)));
    if (chunk == nullptr) break;
    if (chunk->state == ChunkState::kWanted) AskInTurn(*chunk, now, out);
  }
}

void ChunkCopier::AskInTurn(Chunk& chunk, Instant now, TransferActions& out) {
  const std::optional<Duration> wait = gate_.Take(now, chunk.size, pace_.priority, Duration::max());
  DECREE_CHECK(wait.has_value());
  if (*wait == Duration::zero()) return Ask(chunk, now, out);
  SOMETIMES(snapshot_fetch_waits_for_its_turn);
  AskAt(chunk, now + *wait, out);
}

void ChunkCopier::AskAt(Chunk& chunk, Instant at, TransferActions& out) {
  chunk.state = ChunkState::kWaiting;
  out.emplace_back(transfer::ChunkTimer{at, chunk.number});
}

void ChunkCopier::OnTimer(std::uint64_t number, Instant now, TransferActions& out) {
  Chunk& chunk = Find(number, ChunkState::kWaiting);
  chunk.state = ChunkState::kWanted;
  if (!pace_.paused) Ask(chunk, now, out);
  Advance(now, out);
}

void ChunkCopier::Ask(Chunk& chunk, Instant now, TransferActions& out) {
  DECREE_CHECK(chunk.state == ChunkState::kWanted && chunk.size > 0 && !pace_.paused);
  chunk.state = ChunkState::kAsked;
  chunk.asked = now;
  chunk.short_timeout = source_wait_ < kLongestSourceWait;
  if (!asked_at_) asked_at_ = now;
  RpcRequest request = source_.ReadRequest(
      {0, plan_.files()[chunk.file].name, chunk.offset, chunk.size, pace_.priority},
      ChunkTimeoutMs(chunk.size, source_wait_));
  out.emplace_back(transfer::Read{source_.member().node, std::move(request), chunk.number});
}

void ChunkCopier::OnChunk(std::uint64_t number, RpcResponse response, Instant now,
                          TransferActions& out) {
  if (failure_) return;
  Chunk& chunk = Find(number, ChunkState::kAsked);
  chunk.state = ChunkState::kWanted;
  if (response.code == Errc::kOk || response.code == Errc::kBusy) {
    asked_at_.reset();
    if (window_.Any(ChunkState::kAsked)) asked_at_ = now;
  }
  const Duration took = now - chunk.asked;
  source_wait_ = std::clamp(2 * took, source_wait_, kLongestSourceWait);
  if (response.code == Errc::kBusy) return AskAt(chunk, now + kBusySourcePause, out);
  if (response.code == Errc::kOutcomeUnknown) {
    window_.OnSilence();
    if (chunk.short_timeout && took >= kFirstSourceWait) return Advance(now, out);
  }
  if (response.code != Errc::kOk) return Retry(chunk, {response.code, response.detail}, now, out);
  window_.OnAnswer(chunk, now);
  chunk.state = ChunkState::kHere;
  chunk.answer = std::move(response.body);
  Advance(now, out);
}

void ChunkCopier::Retry(Chunk& chunk, const Error& why, Instant now, TransferActions& out) {
  DECREE_CHECK(!failure_ && chunk.state == ChunkState::kWanted);
  SOMETIMES(snapshot_chunk_asked_again);
  const bool gone = why == Errc::kNotFound;
  if (gone) SOMETIMES(snapshot_gone_at_its_source);
  const int tries = source_.referred() ? kTriesAfterReferral : kTriesPerChunk;
  if (!gone && ++chunk.tries < tries) return Advance(now, out);
  failure_ = Error(why.code(), "a snapshot chunk did not arrive: " + why.detail());
}

void ChunkCopier::StartWrites(TransferActions& out) {
  while (writing_.size() < kWriteStreams) {
    std::vector<Chunk> chunks = window_.TakeReady(writing_);
    if (chunks.empty()) return;
    const std::size_t file = chunks.front().file;
    const bool only_writer = writing_.insert(file).second;
    DECREE_CHECK(only_writer);
    out.emplace_back(
        StagingJob{StagingJob::Write{plan_.files()[file].name, std::move(chunks)}, pace_.priority});
  }
}

void ChunkCopier::OnWritten(StagingJob::Write write, const StagingResult& result, Instant now,
                            TransferActions& out) {
  std::vector<Chunk>& chunks = write.chunks;
  DECREE_CHECK(!chunks.empty() && writing_.contains(chunks.front().file));
  DECREE_CHECK(result.status ? result.chunks_written == chunks.size()
                             : result.chunks_written < chunks.size());
  writing_.erase(chunks.front().file);
  if (failure_) {
    write_failed_ = write_failed_ || !result.status;
    return;
  }
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < result.chunks_written; ++i) bytes += chunks[i].size;
  bytes_done_ += bytes;
  out.emplace_back(transfer::Consume{bytes});
  if (result.status) return Advance(now, out);
  if (result.status.error() != Errc::kCorruption) {
    write_failed_ = true;
    failure_ = result.status.error();
    return;
  }
  // The chunks after the damaged one wait in the window until it has come again.
  chunks.erase(chunks.begin(), chunks.begin() + static_cast<std::ptrdiff_t>(result.chunks_written));
  chunks.front().state = ChunkState::kWanted;
  chunks.front().answer.clear();
  const std::uint64_t damaged = chunks.front().number;
  window_.PutBack(std::move(chunks));
  Retry(Find(damaged, ChunkState::kWanted), result.status.error(), now, out);
}

}  // namespace decree::node
