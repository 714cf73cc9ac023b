#include "kv/engine/rocksdb/read/rocks_reader.h"

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "kv/base/process_exit.h"
#include "kv/engine/rocksdb/rocks_shared.h"
#include "kv/engine/rocksdb/rocks_statics.h"

namespace decree::store {
namespace {

class ReadOnlyCursor : public RowCursor {
 public:
  ReadOnlyCursor(std::unique_ptr<rocksdb::Iterator> iterator, std::string path)
      : iterator_(std::move(iterator)), path_(std::move(path)) {}
  void Seek(std::string_view key) override { iterator_->Seek(Slice(key)); }
  bool Valid() const override { return iterator_->Valid(); }
  void Next() override { iterator_->Next(); }
  std::string_view key() const override { return iterator_->key().ToStringView(); }
  std::string_view value() const override { return iterator_->value().ToStringView(); }
  Status status() const override { return ToStatus(iterator_->status(), path_); }

 private:
  const std::unique_ptr<rocksdb::Iterator> iterator_;
  const std::string path_;
};

class ReadOnlyRows : public RowView {
 public:
  explicit ReadOnlyRows(std::string path) : path_(std::move(path)), shared_(Options()) {
    constexpr std::size_t kOpenTables = 16;  // a restore reads many such databases at once
    shared_.tables().SetLimit(kOpenTables);
  }
  ~ReadOnlyRows() override { CloseRocks(std::move(db_)); }

  Status Open() {
    const auto opened =
        OpenRocks(shared_.ReadOnlyRowOptions(), path_, RocksAccess::kReadOnly, &db_);
    return ToStatus(opened, path_);
  }

  // RocksDB takes a damaged length in the last records of a manifest for a torn write, and opens an
  // earlier state. A checkpoint has only the tables of one state, so any other table shows that.
  Status CheckTablesAreUsed(std::span<const std::string> files) const {
    std::vector<rocksdb::LiveFileMetaData> tables;
    db_->GetLiveFilesMetaData(&tables);
    std::set<std::string> used;
    for (const auto& table : tables) used.insert(table.name.substr(table.name.rfind('/') + 1));
    const auto unused = std::ranges::find_if(files, [&used](const std::string& name) {
      return name.ends_with(".sst") && !used.contains(name);
    });
    if (unused == files.end()) return {};
    const auto manifest = std::ranges::find_if(
        files, [](const std::string& name) { return name.starts_with("MANIFEST-"); });
    return Error(Errc::kCorruption, path_ + "/" +
                                        (manifest == files.end() ? "CURRENT" : *manifest) +
                                        " is damaged: it does not list the table " + *unused +
                                        ", whose writes would be lost");
  }

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    std::string value;
    const rocksdb::Status status = db_->Get(rocksdb::ReadOptions(), Slice(key), &value);
    if (status.IsNotFound()) return std::optional<std::string>();
    if (!status.ok()) return RocksError(status, path_);
    return std::optional<std::string>(std::move(value));
  }

  std::unique_ptr<RowCursor> NewCursor() const override {
    rocksdb::ReadOptions options = IteratorOptions();
    options.fill_cache = false;
    options.readahead_size = std::size_t{1} << 20;
    return std::make_unique<ReadOnlyCursor>(
        std::unique_ptr<rocksdb::Iterator>(db_->NewIterator(options)), path_);
  }

 private:
  static RocksSharedOptions Options() {
    RocksSharedOptions options;
    options.block_cache_bytes = std::uint64_t{8} << 20;  // rows are read once, in their order
    return options;
  }

  const std::string path_;
  const RocksShared shared_;  // outlives db_
  std::unique_ptr<rocksdb::DB> db_;
};

}  // namespace

Result<std::unique_ptr<RowView>> OpenRocksReadOnly(const std::string& path,
                                                   std::span<const std::string> files) {
  if (HasMaintenanceEnded()) {
    return Error(Errc::kShuttingDown, "cannot read " + path + ": the process is exiting");
  }
  auto rows = std::make_unique<ReadOnlyRows>(path);
  if (Status opened = rows->Open(); !opened) return opened.error();
  if (Status all = rows->CheckTablesAreUsed(files); !all) return all.error();
  return std::unique_ptr<RowView>(std::move(rows));
}

}  // namespace decree::store
