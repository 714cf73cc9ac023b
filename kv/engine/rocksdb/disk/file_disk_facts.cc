#include "kv/engine/rocksdb/disk/file_disk_facts.h"

#include <rocksdb/db.h>
#include <rocksdb/iterator.h>
#include <rocksdb/write_batch.h>
#include <sys/prctl.h>

#include "kv/base/bug.h"
#include "kv/base/frame.h"
#include "kv/engine/rocksdb/database/rocks_recovery.h"
#include "kv/engine/rocksdb/files/rocks_directory.h"

namespace decree::store {
namespace {

rocksdb::WriteOptions Synced() {
  rocksdb::WriteOptions options;
  options.sync = true;
  return options;
}

// The first database of a process starts RocksDB's timer thread, which wakes for each database
// every ten seconds, to flush a log that we do not have. A thread inherits by how much it may be
// woken late. The kernel still wakes it with any earlier timer interrupt on its core, so with this
// a thousand databases wake it about sixty times a second instead of a hundred.
rocksdb::Status OpenWithLazyTimers(const rocksdb::Options& options, const std::string& path,
                                   std::unique_ptr<rocksdb::DB>* db) {
  constexpr unsigned long kLateNs = 200'000'000;
  const auto usual = static_cast<unsigned long>(::prctl(PR_GET_TIMERSLACK));
  ::prctl(PR_SET_TIMERSLACK, kLateNs);
  rocksdb::Status status = OpenRocks(options, path, RocksAccess::kReadWrite, db);
  ::prctl(PR_SET_TIMERSLACK, usual);
  return status;
}

// The digest of a set of facts is the sum of these.
std::uint64_t DigestOfFact(std::string_view key, std::string_view value) {
  return (Hash64(key) | 1) * Hash64(value);
}

std::uint64_t DigestOfFacts(const FactMap& facts) {
  std::uint64_t digest = 0;
  for (const auto& [key, value] : facts) digest += DigestOfFact(key, value);
  return digest;
}

Result<FactMap> ReadAllFacts(rocksdb::DB& db, const std::string& path) {
  FactMap facts;
  const std::unique_ptr<rocksdb::Iterator> it(db.NewIterator(IteratorOptions()));
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    facts.emplace(it->key().ToString(), it->value().ToString());
  }
  if (!it->status().ok()) return RocksError(it->status(), path);
  return facts;
}

}  // namespace

// A cut log lowers the sequence number. A cut manifest need not, because the newest log may still
// be replayed, so the contents are compared too.
Result<StoredFacts> ReadStoredFacts(const std::string& path, const std::string& directory,
                                    const RocksShared& shared) {
  Files& files = *shared.files();
  const Result<ControlRecord> synced = ControlFile::Read(files, ControlPathOfFacts(path));
  if (!synced) return synced.error();
  std::unique_ptr<rocksdb::DB> db;
  const auto opened = OpenRocks(shared.FactOptions(), directory, RocksAccess::kReadOnly, &db);
  if (!opened.ok()) return NameDamagedFile(files, directory, RocksError(opened, path));
  Result<FactMap> facts = ReadAllFacts(*db, path);
  if (!facts) return facts.error();
  const ControlRecord found{db->GetLatestSequenceNumber(), DigestOfFacts(*facts)};
  StoredFacts stored{*std::move(facts), std::nullopt};
  if (found.sequence <= synced->sequence && found != *synced && !DECREE_BUG(LOST_FACTS_ACCEPTED)) {
    stored.loss = Error(Errc::kCorruption,
                        path + " has lost records: its newest .log file or " +
                            CurrentManifestIn(files, directory) +
                            " is damaged, outdated or missing");
  }
  return stored;
}

Result<std::unique_ptr<FileDiskFacts>> FileDiskFacts::Open(const std::string& path, bool create,
                                                           std::shared_ptr<RocksShared> shared) {
  if (!create) {  // a writable instance would delete the files that a damaged manifest lacks
    const Result<StoredFacts> stored = ReadStoredFacts(path, path, *shared);
    if (!stored) return stored.error();
    if (stored->loss) return *stored->loss;
  }
  rocksdb::Options options = shared->FactOptions();
  options.create_if_missing = create;
  std::unique_ptr<rocksdb::DB> db;
  if (const auto status = OpenWithLazyTimers(options, path, &db); !status.ok()) {
    return RocksError(status, path);
  }
  std::unique_ptr<FileDiskFacts> facts(new FileDiskFacts(path, std::move(db), std::move(shared)));
  if (Status loaded = facts->Load(); !loaded) return loaded.error();
  return facts;
}

FileDiskFacts::FileDiskFacts(std::string path, std::unique_ptr<rocksdb::DB> db,
                             std::shared_ptr<RocksShared> shared)
    : path_(std::move(path)), shared_(std::move(shared)), db_(std::move(db)) {}

FileDiskFacts::~FileDiskFacts() { EndErrorRecovery(*db_); }

Status FileDiskFacts::Load() {
  Result<FactMap> facts = ReadAllFacts(*db_, path_);
  if (!facts) return facts.error();
  copy_ = *std::move(facts);
  digest_ = DigestOfFacts(copy_);
  auto control = ControlFile::Open(*shared_->files(), ControlPathOfFacts(path_), State());
  if (!control) return control.error();
  control_ = *std::move(control);
  return {};
}

ControlRecord FileDiskFacts::State() const { return {db_->GetLatestSequenceNumber(), digest_}; }

// The caller holds both mutexes.
void FileDiskFacts::Apply(std::string_view key, std::optional<std::string_view> value) {
  if (const auto old = copy_.find(key); old != copy_.end()) {
    digest_ -= DigestOfFact(key, old->second);
    copy_.erase(old);
  }
  if (!value) return;
  digest_ += DigestOfFact(key, *value);
  copy_.emplace(key, *value);
}

Result<std::optional<std::string>> FileDiskFacts::Get(std::string_view key) {
  const std::lock_guard lock(copy_mutex_);
  const auto found = copy_.find(key);
  return found == copy_.end() ? std::optional<std::string>() : found->second;
}

Status FileDiskFacts::Put(std::string_view key, std::string_view value) {
  return PutAll({{std::string(key), std::string(value)}});
}

Status FileDiskFacts::PutAll(const std::vector<std::pair<std::string, std::string>>& facts) {
  rocksdb::WriteBatch batch;
  for (const auto& [key, value] : facts) {
    if (const auto status = batch.Put(key, value); !status.ok()) return RocksError(status, path_);
  }
  if (Status room = shared_->CheckRoom(batch.GetDataSize(), path_); !room) return room;
  const std::lock_guard writing(write_mutex_);
  if (Status put = shared_->Written(db_->Write(Synced(), &batch), path_); !put) return put;
  {
    const std::lock_guard lock(copy_mutex_);
    for (const auto& [key, value] : facts) Apply(key, value);
  }
  control_.Write(State());
  return {};
}

Status FileDiskFacts::Delete(std::string_view key) {
  if (Status room = shared_->CheckRoom(0, path_); !room) return room;
  const std::lock_guard writing(write_mutex_);
  if (Status gone = shared_->Written(db_->Delete(Synced(), Slice(key)), path_); !gone) return gone;
  {
    const std::lock_guard lock(copy_mutex_);
    Apply(key, std::nullopt);
  }
  control_.Write(State());
  return {};
}

Result<std::vector<std::pair<std::string, std::string>>> FileDiskFacts::List(
    std::string_view prefix) {
  std::vector<std::pair<std::string, std::string>> facts;
  const std::lock_guard lock(copy_mutex_);
  for (auto it = copy_.lower_bound(prefix); it != copy_.end() && it->first.starts_with(prefix);) {
    facts.emplace_back(*it++);
  }
  return facts;
}

}  // namespace decree::store
