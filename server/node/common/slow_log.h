// Tells which requests took long, and where their time went: without keys, and with a pause between
// the lines, so that a slow disk does not get a busy log, too. One worker's.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "kv/base/ids.h"
#include "kv/base/log_sink.h"
#include "kv/base/time.h"

namespace decree::node {

struct WriteSteps {  // of a batch of writes
  std::size_t writes = 0;
  Instant arrived;   // the first of them
  Instant proposed;  // of some that failed: 0, never
  Instant chosen;
  Instant applied;
};

struct ReadSteps {  // of the reads that shared a round
  Instant arrived;  // the first of them
  Instant decided;  // whether this node leads
  Instant answered;
  bool refused = false;
};

class SlowLog {
 public:
  // `limit`: what takes longer is told; zero: nothing is.
  SlowLog(Duration limit, LogSink log) : limit_(limit), log_(std::move(log)) {}

  void Note(ShardId shard, const WriteSteps& steps);
  // Writes whose leader lost its office before they were chosen.
  void NoteFailed(ShardId shard, const WriteSteps& steps, Instant answered);
  void NoteRead(ShardId shard, const ReadSteps& steps);

 private:
  bool IsTold(Duration took, Instant now, Instant* next);
  void Tell(const std::string& line);

  const Duration limit_;
  const LogSink log_;
  Instant next_;                // when a line may follow
  Instant next_failed_;         // or one of writes that failed: those that are only slow hide none
  std::uint64_t left_out_ = 0;  // since the last one
};

}  // namespace decree::node
