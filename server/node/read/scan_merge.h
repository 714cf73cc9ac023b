// Merges the pages of one ScanShardsRequest as they arrive. It keeps only the first keys within
// the request's limits, so its memory does not grow with the number of shards. Once it is full,
// later shards stop at its last key, most of them without copying a row. Pure, single-threaded.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/scan_shards.h"

namespace decree::node {

class ScanMerge {
 public:
  explicit ScanMerge(const ScanShardsRequest& request);  // within its limits

  // The position where the scan stops (ScanOrder). It only comes closer; empty: unbounded.
  const std::string& end() const { return end_; }
  // Sets the page of the shard at `index` of the request. It may replace a page without rows.
  void Add(std::size_t index, ShardPage page);
  // Of the pages that have no row although their next key comes before end(), the first. Each
  // only once: after a split, a whole page may have been keys of the other half.
  std::optional<std::size_t> NextToReread() const;
  // Where that read stops: at the key of the next such page. Rows beyond it might be dropped.
  std::string EndOfReread(std::size_t index) const;
  std::size_t read_bytes() const { return read_bytes_; }  // of all pages that were added
  ScanShardsResult TakeResult(bool with_stamps);

 private:
  bool AwaitsReread(std::size_t index) const;
  const ScanRow& Last() const { return pages_[heap_.front()].rows.back(); }
  void DropLast();

  const ScanOrder order_;
  const std::size_t max_rows_;
  const std::size_t max_bytes_;
  std::string end_;
  std::vector<ShardPage> pages_;
  std::vector<std::uint8_t> reads_;  // of each page
  std::vector<std::size_t>
      heap_;  // of the pages that have rows, the one that reaches furthest first
  std::size_t rows_ = 0;
  std::size_t bytes_ = 0;
  std::size_t read_bytes_ = 0;
};

}  // namespace decree::node
