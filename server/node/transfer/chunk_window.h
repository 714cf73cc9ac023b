// The pieces of a snapshot's files that are on their way. Several at a time, so that the source
// reads, the network carries and this disk writes at once. Each file is written in order, because
// its checksum is computed on the way; different files may be written concurrently. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "kv/base/time.h"

namespace decree::node {

class ChunkWindow {
 public:
  static constexpr std::size_t kChunks = 8;
  static constexpr std::uint32_t kSmallChunkBytes = 256U << 10;
  // An answer within that lets one more be under way; one that takes longer than the other, or none
  // at all, fewer: on a slow link each would wait for those before it, and be given up for that.
  static constexpr Duration kQuick = 500ms;
  static constexpr Duration kSlow = 1s;

  enum class State : std::uint8_t {
    kWanted,   // to be asked for
    kWaiting,  // for the gate, or for a busy source
    kAsked,
    kHere
  };
  struct Chunk {
    std::uint64_t number = 0;  // grows with each piece
    std::size_t file = 0;
    std::uint64_t offset = 0;
    std::uint32_t size = 0;  // 0: a file without bytes, which has to be there all the same
    State state = State::kWanted;
    int tries = 0;
    Instant asked;
    bool short_timeout = false;  // of the last request, so its expiry does not count as a try
    std::string answer;          // as it came
  };
  struct File {
    std::uint64_t bytes = 0;
    std::uint64_t have = 0;  // of them are here already, from the beginning on
  };

  // Pieces are cut from `streams` files in turn.
  void Begin(std::vector<File> files, std::size_t streams = 1);
  // Whether one more may be asked for.
  bool HasRoom() const;
  void OnAnswer(const Chunk& chunk, Instant now);
  void OnSilence() { limit_ = 1; }
  // Each chunk wakes four threads, so a link that has proved fast gets larger ones. They stay
  // moderate, because the workers of both nodes copy and hash each while requests wait.
  std::uint32_t ChunkBytes() const { return (limit_ > kChunks / 2 ? 2 : 1) * kSmallChunkBytes; }
  // The next piece, of at most so many bytes, at the end of the window. Null: it is full, or there
  // is none.
  Chunk* Extend(std::uint32_t most);
  std::deque<Chunk>& chunks() { return chunks_; }
  Chunk* Find(std::uint64_t number);
  bool Any(State state) const;
  // Takes out the pieces that can be written next to one file, which is not among `busy`.
  std::vector<Chunk> TakeReady(const std::set<std::size_t>& busy = {});
  void PutBack(std::vector<Chunk> chunks);  // that were taken out last of their file
  // Everything was taken out.
  bool finished() const { return chunks_.empty() && streams_.empty(); }

 private:
  void OpenNextFile();

  std::vector<File> files_;          // `have` includes the pieces that were cut
  std::deque<std::size_t> streams_;  // files being cut; the next piece is of the first
  std::size_t next_file_ = 0;
  std::uint64_t last_number_ = 0;
  std::size_t limit_ = 1;
  std::deque<Chunk> chunks_;
};

}  // namespace decree::node
