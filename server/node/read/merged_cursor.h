// The rows of a range in the order of a scan, merged lazily from the node's replicas. It copies no
// row and never waits for the disk. Each shard is read from one view. With kLinearizable, all
// views are of one instant.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "kv/base/executor.h"
#include "kv/routing/key_scan.h"
#include "kv/state/kv_reads.h"
#include "kv/state/kv_rows.h"
#include "server/node/context/local_shards.h"
#include "server/node/context/pinned_view.h"

namespace decree::node {

// How often a direct read tries to see a shard between two of its writes.
inline constexpr int kDirectReadAttempts = 3;
// The same for several shards at once. Each further attempt reads only those that have changed.
inline constexpr int kAlignAttempts = 6;

class MergedCursor {
 public:
  enum class Extent : std::uint8_t { kPage, kWholeRange };  // that the caller will read

  // Equal for two cursors only if no replica has changed a row between them.
  using Contents = std::vector<std::tuple<const void*, Epoch, std::uint64_t>>;

  // Starts at the first row.
  MergedCursor(const LocalShards& shards, const KeyRange& range, Extent extent, Executor& clock);
  // The same for the views of a snapshot, which may be null.
  MergedCursor(std::shared_ptr<const PinnedViews> views, const ReadSnapshotId& snapshot,
               const KeyRange& range, Extent extent);
  ~MergedCursor();

  bool Valid() const { return !failed_ && !heap_.empty(); }
  void Next();
  std::string_view key() const;
  bool expired() const;
  // Call it before the next two. False: the cursor has failed.
  bool LoadRow();
  const store::DataRow& row() const;
  WallMs WallExpiry() const;
  std::size_t visited_bytes() const { return visited_bytes_; }
  Contents contents() const;  // not of a snapshot

  // Call it once. False: the rows so far, and whether there are more, must not be used.
  bool Finish();

 private:
  struct Source;
  struct Follows;

  bool FindSources(const LocalShards& shards, const KeyRange& range);
  bool Open(Source& source, std::size_t rows) const;
  static bool Repin(Source& source);
  bool Align(std::size_t rows, Executor& clock);
  void NewCursor(Source& source, std::size_t rows) const;
  void NewCursor(Source& source, const store::RowView& rows, const ShardRange* own) const;
  void ChooseCaching(std::size_t rows, Extent extent, std::size_t shards);
  const std::string& start() const { return order_.reverse ? bounds_.until : bounds_.from; }
  bool MayAnswer(const ReadState& state, const ReadFootprint& read) const;
  void Push(Source& source);
  void CheckFirstRow();
  void CheckExpiry();

  const txn::ScanRange keys_;
  const store::StoredBounds bounds_;
  const ScanOrder order_;
  const Consistency consistency_;
  const Instant now_;
  const std::shared_ptr<const PinnedViews> views_;  // of a snapshot
  std::vector<std::unique_ptr<Source>> sources_;
  std::vector<Source*> heap_;  // of those that are at a row
  std::size_t visited_bytes_ = 0;
  bool fill_cache_ = false;
  bool failed_ = false;
};

}  // namespace decree::node
