// What a read sees: rows, the replicated time that judges their expiry, and the shard's range.
// A live replica and a pinned view both supply these, so one ReadExecutor serves both.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kv/engine/pending_rows.h"
#include "kv/state/state_machine.h"
#include "server/node/context/pinned_view.h"
#include "server/node/context/replica_context.h"
#include "server/node/context/tombstone_tracker.h"

namespace decree::node {

// All calls are made on the shard's worker, and none waits for the disk. A job in the background
// runs on a read thread, and sees at least the state at the call. It may outlive this object.
class RowSource {
 public:
  using Job = std::function<void(const store::RowView&)>;
  static constexpr std::size_t kMaxPendingReads = 4096;

  virtual ShardId shard() const = 0;
  virtual ShardTime time() const = 0;
  virtual ShardRange range() const = 0;
  virtual std::uint64_t last_version() const = 0;
  virtual WallMs first_expiry() const = 0;  // at or before that of any key
  ReadStamp stamp() const { return {last_version(), time().now}; }
  virtual bool MayHaveChanged(const txn::ScanRange& range, const StampedRead& read) const = 0;
  // Whether one more read may wait for the disk beside `pending` others. Clients retry after their
  // timeout, so a slow disk needs a bound on its queue.
  virtual Status AdmitBackgroundRead(std::size_t pending) const = 0;

  virtual store::StoredRow TryGet(std::string_view key) const = 0;  // see store::WouldBlock
  virtual void GetInBackground(std::string key,
                               std::function<void(store::StoredRow)> done) const = 0;
  virtual void ReadInBackground(Job job) const = 0;
  // These two skip the rows that a split has given away. The second reads only keys with the
  // prefix.
  virtual void ScanNow(const Job& job) const = 0;
  virtual void ScanInBackground(std::string_view prefix, Job job) const = 0;

 protected:
  ~RowSource() = default;
};

// A replica's present rows.
class LiveRows final : public RowSource {
 public:
  LiveRows(const ReplicaContext& context, store::PendingRows& rows, const store::KvMachine& kv,
           TombstoneTracker& tombstones)
      : context_(context), rows_(rows), kv_(kv), tombstones_(tombstones) {}

  // A response from this replica.
  RpcResponse ResponseOf(Result<std::string> body) const;
  std::uint32_t UsagePercent(std::size_t pending) const;

  ShardId shard() const override { return context_.key().shard; }
  ShardTime time() const override { return kv_.facts().time(); }
  ShardRange range() const override;
  std::uint64_t last_version() const override { return kv_.facts().last_version; }
  WallMs first_expiry() const override { return kv_.FirstExpiry(); }
  bool MayHaveChanged(const txn::ScanRange& range, const StampedRead& read) const override {
    return kv_.MayHaveChanged(range, read);
  }
  Status AdmitBackgroundRead(std::size_t pending) const override;
  store::StoredRow TryGet(std::string_view key) const override {
    return rows_.GetCached(key, store::ReadMode::kNonBlocking);
  }
  void GetInBackground(std::string key, std::function<void(store::StoredRow)> done) const override {
    rows_.GetCachedInBackground(std::move(key), std::move(done));
  }
  void ReadInBackground(Job job) const override { rows_.ReadInBackground(std::move(job)); }
  void ScanNow(const Job& job) const override { tombstones_.ScanNow(OwnRange(), job); }
  void ScanInBackground(std::string_view prefix, Job job) const override {
    tombstones_.ScanInBackground(OwnRange(), prefix, std::move(job));
  }

 private:
  ShardRange OwnRange() const { return kv_.HasForeignRows() ? range() : ShardRange(); }

  const ReplicaContext& context_;
  store::PendingRows& rows_;
  const store::KvMachine& kv_;
  TombstoneTracker& tombstones_;
};

// The rows of a read snapshot.
class PinnedRows final : public RowSource {
 public:
  explicit PinnedRows(std::shared_ptr<const PinnedView> pinned) : pinned_(std::move(pinned)) {}

  ShardId shard() const override { return pinned_->shard; }
  ShardTime time() const override { return pinned_->time; }
  ShardRange range() const override { return pinned_->range; }
  std::uint64_t last_version() const override { return pinned_->last_version; }
  WallMs first_expiry() const override { return pinned_->first_expiry; }
  bool MayHaveChanged(const txn::ScanRange& /*range*/, const StampedRead& read) const override {
    return read.stamp != stamp();
  }
  Status AdmitBackgroundRead(std::size_t pending) const override;
  store::StoredRow TryGet(std::string_view key) const override {
    return pinned_->view->TryGet(key);
  }
  void GetInBackground(std::string key, std::function<void(store::StoredRow)> done) const override;
  void ReadInBackground(Job job) const override;
  void ScanNow(const Job& job) const override;
  void ScanInBackground(std::string_view prefix, Job job) const override;

 private:
  const std::shared_ptr<const PinnedView> pinned_;
};

}  // namespace decree::node
