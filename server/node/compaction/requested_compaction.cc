#include "server/node/compaction/requested_compaction.h"

namespace decree::node {

const CompactProgress& RequestedCompaction::Poll(std::uint64_t id) {
  if (id_ == id) return progress_;
  id_ = id;
  progress_ = {.bytes_before = engine_.ApproximateBytes()};
  engine_.Compact(context_.OnWorker([this, id](const Status& status) {
    if (id_ != id) return;
    progress_.finished = true;
    progress_.bytes_after = engine_.ApproximateBytes();
    if (!status) progress_.error = status.error().ToString();
  }));
  return progress_;
}

}  // namespace decree::node
