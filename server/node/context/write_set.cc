#include "server/node/context/write_set.h"

#include <algorithm>
#include <functional>

#include "kv/api/payload.h"
#include "kv/base/bug.h"

namespace decree::node {

// A commit names no keys, but its Prepare did, and is either unapplied or holds their locks. The
// switch has no default, so that the compiler asks about a new kind.
bool ChangesOnlyNamedKeys(CommandKind kind) {
  switch (kind) {
    case CommandKind::kPut:
    case CommandKind::kDelete:
    case CommandKind::kBatch:
    case CommandKind::kTransactionStep:
    case CommandKind::kOpenSession:
    case CommandKind::kMark:
    case CommandKind::kClaim:
    case CommandKind::kWatch:
    case CommandKind::kSkip:
    case CommandKind::kFence:
    case CommandKind::kSweep:
    case CommandKind::kRecount:
      return true;
    case CommandKind::kPlacement:
    case CommandKind::kCrossShardBatch:
      break;
  }
  return false;
}

WriteSet::WriteSet(const consensus::Decree& decree) : all_keys_(EndsEpoch(decree.kind)) {
  if (decree.kind != consensus::DecreeKind::kCommandBatch) return;
  const DecodedPayload payload(decree.payload);
  const std::optional<PayloadHeader>& header = payload.header();
  // A new clock offset changes the expiry times that reads report.
  all_keys_ = payload.batch() == nullptr || (header && header->clock_offset_ms);
  if (all_keys_) return;
  time_ms_ = payload.batch()->time_ms;
  for (const CommandView& command : payload.batch()->commands) {
    all_keys_ = all_keys_ || !ChangesOnlyNamedKeys(command.kind);
    if (command.kind == CommandKind::kTransactionStep) {
      if (DECREE_BUG(READ_IGNORES_UNAPPLIED_PREPARE)) continue;
      // Only applying it shows when its lock on a range becomes overdue.
      all_keys_ = all_keys_ || std::ranges::any_of(command.ops, IsRange, &BatchOpView::kind);
    }
    VisitKeys(command, [this](const KeyAccess& access) {
      if (access.writes) keys_.emplace_back(access.key);
    });
  }
  std::ranges::sort(keys_);
}

WriteSet::WriteSet(const txn::Intent& intent) {
  for (const BatchOp& op : intent.ops) {
    if (Writes(op.kind)) keys_.push_back(op.key);
  }
  std::ranges::sort(keys_);
}

bool WriteSet::Contains(std::string_view key) const {
  return all_keys_ || std::binary_search(keys_.begin(), keys_.end(), key, std::less<>());
}

bool WriteSet::Overlaps(const txn::ScanRange& range) const {
  const auto first = std::ranges::lower_bound(keys_, range.lowest());
  return all_keys_ || (first != keys_.end() && range.Contains(*first));
}

}  // namespace decree::node
