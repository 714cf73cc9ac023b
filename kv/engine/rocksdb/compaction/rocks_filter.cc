#include "kv/engine/rocksdb/compaction/rocks_filter.h"

#include <rocksdb/compaction_filter.h>
#include <rocksdb/slice.h>

#include <utility>

#include "kv/fs/io_scheduler.h"

namespace decree::store {
namespace {

// A running compaction follows a change of the filter, so that no table which is created afterwards
// needs to be filtered again.
class RocksFilter final : public rocksdb::CompactionFilter {
 public:
  explicit RocksFilter(std::shared_ptr<const CurrentFilter> current)
      : current_(std::move(current)) {}

  const char* Name() const override { return "DecreeFilter"; }

  // Without this, every compaction would read all blob files.
  Decision FilterBlobByKey(int /*level*/, const rocksdb::Slice& key, std::string* /*new_value*/,
                           std::string* /*skip_until*/) const override {
    return DecideByKey(key);
  }

  Decision FilterV2(int /*level*/, const rocksdb::Slice& key, ValueType type,
                    const rocksdb::Slice& value, std::string* new_value,
                    std::string* /*skip_until*/) const override {
    const Decision decision = DecideByKey(key);
    if (decision != Decision::kUndetermined) return decision;
    DECREE_CHECK(type == ValueType::kValue);
    std::optional<std::string> rewritten = filter_->Rewrite(value.ToStringView());
    if (!rewritten) return Decision::kKeep;
    *new_value = *std::move(rewritten);
    return Decision::kChangeValue;
  }

 private:
  Decision DecideByKey(const rocksdb::Slice& key) const {
    constexpr std::uint64_t kRowsPerYield = 16;
    if (++rows_ % kRowsPerYield == 0) YieldToRequests();  // reads are too far apart for that
    if (const std::uint64_t version = current_->version(); version != version_) {
      version_ = version;
      filter_ = current_->Get();
      if (filter_) UseIdleCpu();
    }
    using Ours = store::CompactionFilter::Decision;
    const Ours decision = filter_ ? filter_->Decide(key.ToStringView()) : Ours::kKeep;
    if (decision == Ours::kKeep) return Decision::kKeep;
    return decision == Ours::kDrop ? Decision::kRemove : Decision::kUndetermined;
  }

  const std::shared_ptr<const CurrentFilter> current_;
  mutable std::shared_ptr<const store::CompactionFilter> filter_;
  mutable std::uint64_t version_ = 0;
  mutable std::uint64_t rows_ = 0;
};

class RocksFilterFactory final : public rocksdb::CompactionFilterFactory {
 public:
  explicit RocksFilterFactory(std::shared_ptr<const CurrentFilter> current)
      : current_(std::move(current)) {}

  const char* Name() const override { return "DecreeFilterFactory"; }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context& /*context*/) override {
    return std::make_unique<RocksFilter>(current_);
  }

 private:
  const std::shared_ptr<const CurrentFilter> current_;
};

}  // namespace

void CurrentFilter::Set(std::shared_ptr<const CompactionFilter> filter) {
  const std::lock_guard lock(mutex_);
  filter_ = std::move(filter);
  ++version_;
}

std::shared_ptr<const CompactionFilter> CurrentFilter::Get() const {
  const std::lock_guard lock(mutex_);
  return filter_;
}

std::shared_ptr<rocksdb::CompactionFilterFactory> NewFilterFactory(
    std::shared_ptr<const CurrentFilter> current) {
  return std::make_shared<RocksFilterFactory>(std::move(current));
}

}  // namespace decree::store
