#include "server/node/common/slow_log.h"

#include <utility>

#include "kv/base/histogram.h"

namespace decree::node {
namespace {

constexpr Duration kPause = 1s;

std::string Text(Duration duration) { return FormatDuration(duration.count()); }

std::string Name(ShardId shard) {
  return shard == kPlacementShard ? "the placement group" : "shard " + ToString(shard);
}

}  // namespace

bool SlowLog::IsTold(Duration took, Instant now, Instant* next) {
  if (limit_ <= Duration{0} || took < limit_ || !log_) return false;
  if (now < *next) {
    ++left_out_;
    return false;
  }
  *next = now + kPause;
  return true;
}

void SlowLog::Tell(const std::string& line) {
  const std::uint64_t left_out = std::exchange(left_out_, 0);
  log_(LogLevel::kWarn, left_out == 0 ? line
                                      : line + "; " + std::to_string(left_out) +
                                            " earlier slow requests were not logged");
}

void SlowLog::Note(ShardId shard, const WriteSteps& steps) {
  const Duration took = steps.applied - steps.arrived;
  if (!IsTold(took, steps.applied, &next_)) return;
  Tell("slow write: " + Name(shard) + ", batch of " + std::to_string(steps.writes) + ": " +
       Text(took) + ", of which " + Text(steps.proposed - steps.arrived) +
       " before it was proposed, " + Text(steps.chosen - steps.proposed) +
       " until it was chosen, " + Text(steps.applied - steps.chosen) + " to apply it");
}

void SlowLog::NoteFailed(ShardId shard, const WriteSteps& steps, Instant answered) {
  const Duration took = answered - steps.arrived;
  if (steps.writes == 0 || !IsTold(took, answered, &next_failed_)) return;
  const std::string how_far = steps.proposed == Instant{}
                                  ? "; never proposed"
                                  : ", of which " + Text(steps.proposed - steps.arrived) +
                                        " before it was proposed; never chosen";
  Tell("slow write: " + Name(shard) + ", batch of " + std::to_string(steps.writes) + ": " +
       Text(took) + how_far + " while this node was the leader");
}

void SlowLog::NoteRead(ShardId shard, const ReadSteps& steps) {
  const Duration took = steps.answered - steps.arrived;
  if (!IsTold(took, steps.answered, &next_)) return;
  const std::string where = steps.refused
                                ? "; no quorum confirmed its leader"
                                : ", of which " + Text(steps.decided - steps.arrived) +
                                      " until its leader was confirmed, " +
                                      Text(steps.answered - steps.decided) + " to read the data";
  Tell("slow read: " + Name(shard) + ": " + Text(took) + where);
}

}  // namespace decree::node
