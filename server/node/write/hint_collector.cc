#include "server/node/write/hint_collector.h"

#include <algorithm>
#include <utility>

#include "kv/api/limits.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/kv_rows.h"
#include "kv/state/range_hints.h"

namespace decree::node {
namespace {

// No further command starts while this many reads are pending, so that a long queue of writes does
// not put all its reads in front of those of clients.
constexpr std::size_t kMaxHintReads = 64;
// Of one batch, so that it still fits a frame. Checks that hold never need as many.
constexpr std::size_t kMaxHintedRangeRows = 4 * kMaxRangeKeys;

}  // namespace

// It looks no further ahead than one batch: the older a hint, the more changes every replica has to
// remember in order to use it.
std::size_t HintCollector::Collect(WriteQueue& queue, std::size_t limit) {
  DECREE_CHECK(commands_.size() <= queue.waiting() && limit <= WriteQueue::kMaxBatchCommands);
  while (commands_.size() < std::min(queue.waiting(), limit) && pending_reads_ < kMaxHintReads) {
    const PendingWrite& write = queue.WriteAt(commands_.size());
    const CommandView& command = *write.command;
    if (std::ranges::none_of(command.ops, IsRange, &BatchOpView::kind)) {
      Add(command, {});
    } else if (auto ranges = ranges_.TryRead(write)) {
      Add(command, *std::move(ranges));
    } else {
      ranges_.Hold(queue.Take(commands_.size()));
    }
  }
  RefuseUnreadable(queue);
  const auto waiting = std::ranges::find_if(
      commands_, [](const Entry& entry) { return entry.pending_reads > 0 || entry.unreadable; });
  return static_cast<std::size_t>(waiting - commands_.begin());
}

void HintCollector::RefuseUnreadable(WriteQueue& queue) {
  while (!commands_.empty() && commands_.front().unreadable) {
    RpcResponse refusal = context_.AnswerFrame();
    refusal.code = Errc::kUnavailable;
    refusal.detail = "the stored value is damaged on node " + ToString(context_.env().node()) +
                     ": " + commands_.front().unreadable->detail();
    Pop(1);
    queue.Take(0).reply.Send(std::move(refusal));
    on_read_();  // for the commands behind it
  }
}

void HintCollector::Add(const CommandView& command, std::vector<CheckedRange> ranges) {
  commands_.push_back({.as_of = machine_.facts().applied, .ranges = std::move(ranges)});
  keys_.clear();
  VisitKeys(command, [this](const KeyAccess& access) { keys_.push_back(access); });
  commands_.back().keys = keys_.size();
  const std::vector<std::optional<RowHead>> heads = machine_.TryHeads(keys_);
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    heads_.push_back(heads[i]);
    // If the value is needed, every replica has to read the row.
    if (!heads[i] && !keys_[i].needs_value) ReadInBackground(keys_[i].key);
  }
}

void HintCollector::ReadInBackground(std::string_view key) {
  SOMETIMES(hint_read_in_background);
  ++commands_.back().pending_reads;
  ++pending_reads_;
  const std::uint64_t command = popped_commands_ + commands_.size() - 1;
  const std::uint64_t head = popped_heads_ + heads_.size() - 1;
  engine_.GetInBackground(store::DataKey(key),
                          context_.AfterRead([this, command, head](const store::StoredRow& row) {
                            OnRead(command, head, row);
                          }));
}

// After a transient failure the key has no hint, and each replica reads it for itself.
void HintCollector::OnRead(std::uint64_t command, std::uint64_t head, const store::StoredRow& row) {
  DECREE_CHECK(pending_reads_ > 0);
  --pending_reads_;
  if (command >= popped_commands_) {
    Entry& entry = commands_.at(command - popped_commands_);
    --entry.pending_reads;
    if (!row && !store::WouldBlock(row)) entry.unreadable = row.error();
    if (const Result<RowHead> read = store::HeadOf(row)) heads_.at(head - popped_heads_) = *read;
  }
  on_read_();
}

PayloadHeader HintCollector::Header(std::size_t commands, WallMs time_ms) const {
  DECREE_CHECK(commands <= commands_.size());
  PayloadHeader header;
  header.heads_as_of = commands_.empty() ? machine_.facts().applied : commands_.front().as_of;
  std::ptrdiff_t keys = 0;
  std::size_t range_rows = 0;
  for (std::size_t i = 0; i < commands; ++i) {
    DECREE_CHECK(commands_[i].pending_reads == 0);
    keys += static_cast<std::ptrdiff_t>(commands_[i].keys);
    for (const auto& [check, rows] : commands_[i].ranges) {
      std::optional<RangeHint>& hint = header.ranges.emplace_back();
      if (!rows) continue;
      range_rows += std::min(rows->heads.size(), store::MaxRangeRows(check));
      if (range_rows > kMaxHintedRangeRows) continue;
      hint = store::SummarizeRange(check, *rows, commands_[i].as_of, time_ms);
    }
  }
  header.heads.assign(heads_.begin(), heads_.begin() + keys);
  return header;
}

void HintCollector::Pop(std::size_t commands) {
  DECREE_CHECK(commands <= commands_.size());
  for (std::size_t i = 0; i < commands; ++i) {
    const std::size_t keys = commands_.front().keys;
    heads_.erase(heads_.begin(), heads_.begin() + static_cast<std::ptrdiff_t>(keys));
    popped_heads_ += keys;
    commands_.pop_front();
  }
  popped_commands_ += commands;
}

}  // namespace decree::node
