#include "server/node/transfer/chunk_window.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace decree::node {

void ChunkWindow::Begin(std::vector<File> files, std::size_t streams) {
  files_ = std::move(files);
  for (std::size_t i = 0; i < streams; ++i) OpenNextFile();
}

// The next file of which something is missing, if only its name.
void ChunkWindow::OpenNextFile() {
  while (next_file_ < files_.size()) {
    const File& file = files_[next_file_++];
    if (file.have < file.bytes || file.have == 0) return streams_.push_back(next_file_ - 1);
  }
}

bool ChunkWindow::HasRoom() const {
  const auto under_way = std::count_if(chunks_.begin(), chunks_.end(), [](const Chunk& chunk) {
    return chunk.state == State::kAsked || chunk.state == State::kWaiting;
  });
  return static_cast<std::size_t>(under_way) < limit_;
}

void ChunkWindow::OnAnswer(const Chunk& chunk, Instant now) {
  const Duration took = now - chunk.asked;
  if (took < kQuick) limit_ = std::min(limit_ + 1, kChunks);
  if (took > kSlow) limit_ = std::max<std::size_t>(limit_ - 1, 1);
}

ChunkWindow::Chunk* ChunkWindow::Extend(std::uint32_t most) {
  if (chunks_.size() >= kChunks || streams_.empty()) return nullptr;
  File& file = files_[streams_.front()];
  const std::uint64_t left = file.bytes - file.have;
  Chunk chunk;
  chunk.number = ++last_number_;
  chunk.file = streams_.front();
  chunk.offset = file.have;
  chunk.size = static_cast<std::uint32_t>(std::min<std::uint64_t>(left, most));
  if (chunk.size == 0) chunk.state = State::kHere;
  file.have += chunk.size;
  streams_.pop_front();
  if (file.have < file.bytes) {
    streams_.push_back(chunk.file);
  } else {
    OpenNextFile();
  }
  chunks_.push_back(std::move(chunk));
  return &chunks_.back();
}

ChunkWindow::Chunk* ChunkWindow::Find(std::uint64_t number) {
  for (Chunk& chunk : chunks_) {
    if (chunk.number == number) return &chunk;
  }
  return nullptr;
}

bool ChunkWindow::Any(State state) const {
  return std::any_of(chunks_.begin(), chunks_.end(),
                     [state](const Chunk& chunk) { return chunk.state == state; });
}

std::vector<ChunkWindow::Chunk> ChunkWindow::TakeReady(const std::set<std::size_t>& busy) {
  std::set<std::size_t> blocked = busy;
  std::vector<Chunk> ready;
  for (auto chunk = chunks_.begin(); chunk != chunks_.end();) {
    if (chunk->state != State::kHere) blocked.insert(chunk->file);
    if (blocked.contains(chunk->file) || (!ready.empty() && ready.front().file != chunk->file)) {
      ++chunk;
      continue;
    }
    ready.push_back(std::move(*chunk));
    chunk = chunks_.erase(chunk);
  }
  return ready;
}

void ChunkWindow::PutBack(std::vector<Chunk> chunks) {
  chunks_.insert(chunks_.begin(), std::make_move_iterator(chunks.begin()),
                 std::make_move_iterator(chunks.end()));
}

}  // namespace decree::node
