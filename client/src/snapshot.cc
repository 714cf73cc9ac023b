#include "decree/snapshot.h"

#include "decree/client.h"

namespace decree {

Result<Value> Snapshot::Get(std::string_view key, ReadOptions options) const {
  return reader_->Get(key, options);
}

std::vector<Result<Value>> Snapshot::MultiGet(std::vector<std::string> keys,
                                              ReadOptions options) const {
  return reader_->MultiGet(std::move(keys), options);
}

Result<ScanPage> Snapshot::Scan(ScanOptions options) const {
  return reader_->Scan(std::move(options));
}

RowRange Snapshot::Rows(ScanOptions options) const { return reader_->Rows(std::move(options)); }

LimitedRows Snapshot::Rows(ScanOptions options, std::uint64_t max_rows) const {
  return reader_->Rows(std::move(options), max_rows);
}

Result<std::uint64_t> Snapshot::Count(ScanOptions options) const {
  return reader_->Count(std::move(options));
}

Result<ScanPage> Snapshot::ScanShard(std::uint32_t shard, ScanOptions options) const {
  return reader_->ScanShard(shard, std::move(options));
}

}  // namespace decree
