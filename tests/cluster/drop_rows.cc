// Removes data rows of one shard from a stopped node's directory, and leaves its key count as it
// is. A compaction of release 0.6.0 could do that.
//
//   decree-drop-rows DIRECTORY SHARD COUNT
//
// It prints the removed keys, one per line.
#include <cstddef>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <utility>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/state/kv_rows.h"

namespace decree::store {
namespace {

Status DropFirstRows(Engine& engine, std::size_t count) {
  const std::string prefix = DataKey("");
  const std::unique_ptr<RowView> view = engine.View();
  const std::unique_ptr<RowCursor> cursor = view->NewCursor();
  RowBatch batch;
  for (cursor->Seek(prefix); batch.size() < count; cursor->Next()) {
    if (!cursor->Valid() || !cursor->key().starts_with(prefix)) {
      return Error(Errc::kNotFound,
                   "the replica has only " + std::to_string(batch.size()) + " keys");
    }
    std::cout << cursor->key().substr(prefix.size()) << '\n';
    batch.push_back({std::string(cursor->key()), std::nullopt});
  }
  if (Status written = engine.Write(std::move(batch)); !written) return written;
  const auto flushed = std::make_shared<std::promise<Status>>();
  engine.Flush([flushed](const Status& status) { flushed->set_value(status); });
  return flushed->get_future().get();
}

Status DropRows(const std::string& directory, const std::string& shard, std::size_t count) {
  const auto disk = OpenFileDisk({.path = directory});
  if (!disk) return disk.error();
  const auto replicas = (*disk)->ListRows();
  if (!replicas) return replicas.error();
  for (const ReplicaKey& key : *replicas) {
    if (ToString(key.shard) != shard) continue;
    const auto engine = (*disk)->OpenRows(key);
    if (!engine) return engine.error();
    return DropFirstRows(**engine, count);
  }
  return Error(Errc::kNotFound, directory + " has no rows of shard " + shard);
}

}  // namespace
}  // namespace decree::store

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: decree-drop-rows DIRECTORY SHARD COUNT\n";
    return 2;
  }
  const decree::Status dropped = decree::store::DropRows(argv[1], argv[2], std::stoul(argv[3]));
  if (!dropped) std::cerr << dropped.error().ToString() << '\n';
  return dropped ? 0 : 1;
}
