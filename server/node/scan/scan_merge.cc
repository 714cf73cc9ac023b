#include "server/node/scan/scan_merge.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

auto ByLastKey(const std::vector<ShardPage>& pages) {
  return [&pages](std::size_t a, std::size_t b) {
    return pages[a].rows.back().key < pages[b].rows.back().key;
  };
}

}  // namespace

ScanMerge::ScanMerge(const ScanShardsRequest& request)
    : max_rows_(request.max_rows),
      max_bytes_(request.max_bytes),
      end_(request.end),
      pages_(request.shards.size()) {
  DECREE_CHECK(max_rows_ > 0);
}

// The lowest row always stays, so every request makes progress.
void ScanMerge::Add(std::size_t index, ShardPage page) {
  DECREE_CHECK(pages_[index].rows.empty());
  rows_ += page.rows.size();
  for (const ScanRow& row : page.rows) bytes_ += ScanBytes(row);
  pages_[index] = std::move(page);
  if (pages_[index].rows.empty()) return;
  heap_.push_back(index);
  std::push_heap(heap_.begin(), heap_.end(), ByLastKey(pages_));
  while (rows_ > max_rows_ || bytes_ - ScanBytes(Greatest()) > max_bytes_) DropGreatest();
  const bool full = rows_ == max_rows_ || bytes_ > max_bytes_;
  if (full && BelowEnd(Greatest().key)) end_ = Greatest().key;
}

void ScanMerge::DropGreatest() {
  SOMETIMES(scan_merge_drops_a_row);
  std::pop_heap(heap_.begin(), heap_.end(), ByLastKey(pages_));
  ShardPage& page = pages_[heap_.back()];
  --rows_;
  bytes_ -= ScanBytes(page.rows.back());
  if (!DECREE_BUG_SCAN_SKIPS_DROPPED_ROWS) page.next = std::move(page.rows.back().key);
  page.rows.pop_back();
  if (page.rows.empty()) return heap_.pop_back();
  std::push_heap(heap_.begin(), heap_.end(), ByLastKey(pages_));
}

std::optional<std::size_t> ScanMerge::NextToReread() const {
  std::optional<std::size_t> lowest;
  for (std::size_t i = 0; i < pages_.size(); ++i) {
    const ShardPage& page = pages_[i];
    if (!page.rows.empty() || !page.next || !BelowEnd(*page.next)) continue;
    if (!lowest || page.next < pages_[*lowest].next) lowest = i;
  }
  return lowest;
}

ScanShardsResult ScanMerge::TakeResult() { return {std::move(pages_)}; }

}  // namespace decree::node
