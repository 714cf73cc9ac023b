#include "server/node/read/scan_merge.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

auto ByLastKey(const std::vector<ShardPage>& pages, ScanOrder order) {
  return [&pages, order](std::size_t a, std::size_t b) {
    return order.Less(pages[a].rows.back().key, pages[b].rows.back().key);
  };
}

}  // namespace

ScanMerge::ScanMerge(const ScanShardsRequest& request)
    : order_{request.reverse},
      max_rows_(request.max_rows),
      max_bytes_(request.max_bytes),
      end_(request.reverse ? request.start : request.end),
      pages_(request.shards.size()),
      reads_(request.shards.size()) {
  DECREE_CHECK(max_rows_ > 0);
}

// The first row always stays, so every request makes progress.
void ScanMerge::Add(std::size_t index, ShardPage page) {
  DECREE_CHECK(pages_[index].rows.empty() && pages_[index].count == 0);
  ++reads_[index];
  read_bytes_ += page.read_bytes;
  rows_ += page.rows.size();
  for (const ScanRow& row : page.rows) bytes_ += ScanBytes(row);
  pages_[index] = std::move(page);
  if (pages_[index].rows.empty()) return;
  heap_.push_back(index);
  std::push_heap(heap_.begin(), heap_.end(), ByLastKey(pages_, order_));
  while (rows_ > max_rows_ || bytes_ - ScanBytes(Last()) > max_bytes_) DropLast();
  const bool full = rows_ == max_rows_ || bytes_ > max_bytes_;
  if (full && order_.KeyPrecedes(Last().key, end_)) end_ = order_.PositionOf(Last().key);
}

void ScanMerge::DropLast() {
  SOMETIMES(scan_merge_drops_a_row);
  std::pop_heap(heap_.begin(), heap_.end(), ByLastKey(pages_, order_));
  ShardPage& page = pages_[heap_.back()];
  --rows_;
  bytes_ -= ScanBytes(page.rows.back());
  if (!DECREE_BUG(SCAN_SKIPS_DROPPED_ROWS)) {
    page.next = order_.PositionOf(std::move(page.rows.back().key));
  }
  page.rows.pop_back();
  if (page.rows.empty()) return heap_.pop_back();
  std::push_heap(heap_.begin(), heap_.end(), ByLastKey(pages_, order_));
}

bool ScanMerge::AwaitsReread(std::size_t index) const {
  const ShardPage& page = pages_[index];
  return reads_[index] == 1 && page.rows.empty() && page.count == 0 && page.next &&
         order_.Precedes(*page.next, end_);
}

std::optional<std::size_t> ScanMerge::NextToReread() const {
  std::optional<std::size_t> first;
  std::string_view first_next;
  for (std::size_t i = 0; i < pages_.size(); ++i) {
    const std::optional<std::string>& next = pages_[i].next;
    if (!next || !AwaitsReread(i) || (first && !order_.Less(*next, first_next))) continue;
    first = i;
    first_next = *next;
  }
  return first;
}

std::string ScanMerge::EndOfReread(std::size_t index) const {
  const std::optional<std::string>& from = pages_[index].next;
  DECREE_CHECK(from.has_value());
  std::string_view end = end_;
  for (std::size_t i = 0; i < pages_.size(); ++i) {
    const std::optional<std::string>& next = pages_[i].next;
    if (!next || !AwaitsReread(i)) continue;
    if (order_.Less(*from, *next) && order_.Precedes(*next, end)) end = *next;
  }
  return std::string(end);
}

ScanShardsResult ScanMerge::TakeResult(bool with_stamps) {
  ScanShardsResult result{std::move(pages_)};
  result.PackExpiries();
  for (const ShardPage& page : result.pages) {
    result.totals->sum.Add(page.sum);
    if (with_stamps) result.totals->stamps.push_back(page.stamp);
  }
  return result;
}

}  // namespace decree::node
