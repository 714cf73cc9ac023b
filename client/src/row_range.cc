// Client::Rows. Rows that fit into one page need no snapshot, because a page shows one instant.
#include <algorithm>
#include <memory>
#include <utility>

#include "client/src/call.h"
#include "client/src/client_state.h"
#include "client/src/fork_safe_backend.h"
#include "client/src/snapshot_backend.h"
#include "decree/scan.h"
#include "kv/api/shard_ranges.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace detail {
namespace {

// With a {tag} that only the bounds have in common, if there is one.
std::string NarrowestPrefix(const ScanOptions& options) {
  KeyRange range{.prefix = options.prefix, .start = options.start, .end = options.end};
  NarrowToTag(range);
  return std::move(range.prefix);
}

// A page of one shard shows one instant. A caller may rely on that, unless its range is open-ended.
bool NeedsWholePages(const ClientState& state, const ScanOptions& options) {
  if (state.reads_snapshot) return false;
  if (ConsistencyOf(options.read) == Consistency::kLinearizable) return true;
  if (NamesOneShard(NarrowestPrefix(options))) return true;
  const bool from_a_key = options.reverse ? !options.end.empty() : !options.start.empty();
  const bool to_a_key = options.reverse ? !options.start.empty() : !options.end.empty();
  if (from_a_key && !to_a_key && options.prefix.empty()) return false;
  const std::shared_ptr<const ShardRanges> known = state.backend->KnownRanges();
  return !known || known->boundaries() == 0;
}

// A seek often wants one row, so the default page size is reached in steps. Any other size is the
// caller's choice. `previous_rows` is 0 for the first page.
std::uint32_t NextPageRows(const ClientState& state, const ScanOptions& options,
                           std::size_t previous_rows) {
  constexpr std::size_t kFirstRows = 4;
  constexpr std::size_t kGrowth = 8;
  const std::uint32_t limit = options.limit;
  if (limit != ScanOptions().limit || NeedsWholePages(state, options)) return limit;
  const std::size_t rows = std::clamp<std::size_t>(kGrowth * previous_rows, kFirstRows, limit);
  return static_cast<std::uint32_t>(rows);
}

Result<ScanPage> NextPage(const StatePtr& state, ScanOptions& options, std::vector<Row> previous) {
  const std::uint32_t limit =
      std::exchange(options.limit, NextPageRows(*state, options, previous.size()));
  Result<ScanPage> page = ScanAndWait(state, options, std::move(previous));
  options.limit = limit;
  return page;
}

// Returns the reader of a new snapshot, and narrows the options to its prefix.
Result<StatePtr> TakeSnapshotFor(const StatePtr& state, ScanOptions& options) {
  const auto timeout = options.read.timeout.count() != 0 ? options.read.timeout : state->timeout;
  Operation take = TakeSnapshotOperation(
      {.prefix = NarrowestPrefix(options), .reader = kOwnNode, .narrow = {true}},
      std::max(timeout, kDefaultTakeTimeout));
  take.renews = true;
  take.retry = options.read.retry;
  const OperationResult taken = RunAndWait(*state->backend, std::move(take));
  if (taken.code != Errc::kOk) return ToError(taken);
  options.prefix = taken.snapshot->prefix;
  auto reader = std::make_shared<ClientState>();
  reader->backend =
      client::MakeForkSafe(client::MakeSnapshotBackend(state->backend, taken.snapshot, state));
  reader->timeout = state->timeout;
  reader->reads_snapshot = true;
  return reader;
}

}  // namespace
}  // namespace detail

RowRange::RowRange(std::shared_ptr<detail::ClientState> state, ScanOptions options,
                   std::uint64_t max_rows)
    : state_(std::move(state)), options_(std::move(options)), rows_left_(max_rows) {}

RowRange::Iterator RowRange::begin() {
  if (!current_) Advance();  // nothing happens once it has ended
  return Iterator(this);
}

void RowRange::Advance() {
  // The next page reuses the memory of a value that the caller has not taken.
  if (current_ && *current_ && !page_.complete) page_.rows[next_ - 1] = **std::move(current_);
  current_.reset();
  while (next_ == page_.rows.size()) {
    if (page_.complete) return;
    next_ = 0;
    if (const Status read = ReadPage(); !read) {
      page_ = {.rows = {}, .complete = true};
      current_ = read.error();
      return;
    }
  }
  current_.emplace(std::move(page_.rows[next_++]));
}

Status RowRange::ReadPage() {
  const auto is_last = [this](const ScanPage& page) {
    return page.complete || page.rows.size() >= rows_left_;
  };
  Result<ScanPage> page = detail::NextPage(state_, options_, std::exchange(page_.rows, {}));
  const bool needs_snapshot =
      !state_->reads_snapshot && ConsistencyOf(options_.read) == Consistency::kLinearizable;
  // No later snapshot could agree with rows that the caller has seen, so it is taken before them.
  if (page && needs_snapshot && !is_last(*page)) {
    Result<detail::StatePtr> reader = detail::TakeSnapshotFor(state_, options_);
    if (!reader) return reader.error();
    state_ = *std::move(reader);
    owns_snapshot_ = true;
    page = detail::NextPage(state_, options_, std::move(page->rows));
  }
  if (!page) return page.error();
  // It waits, because a program that exits next would leave the snapshot until its TTL.
  if (owns_snapshot_ && is_last(*page)) {
    detail::RunAndWait(*state_->backend, {.kind = OperationKind::kReleaseSnapshot});
  }
  page_ = *std::move(page);
  rows_left_ -= std::min<std::uint64_t>(rows_left_, page_.rows.size());
  if (!page_.rows.empty()) options_.after = page_.rows.back().key;
  return {};
}

}  // namespace decree
