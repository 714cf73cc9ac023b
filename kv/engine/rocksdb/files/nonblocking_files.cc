#include "kv/engine/rocksdb/files/nonblocking_files.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <optional>
#include <system_error>
#include <utility>

#include "kv/base/check.h"
#include "kv/engine/rocksdb/compaction/rocks_blobs.h"
#include "kv/engine/rocksdb/rocks_status.h"
#include "kv/fs/io_scheduler.h"

namespace decree::store {
namespace {

thread_local bool must_not_block = false;
thread_local bool refused_to_block = false;

rocksdb::IOStatus RefuseToBlock() {
  refused_to_block = true;
  return rocksdb::IOStatus::Busy();
}

// A failed read has lost no write, so RocksDB may repeat its flush or compaction. If the error
// lasts, the replica is repaired.
rocksdb::IOStatus TableError(const std::string& path, int error) {
  const std::string reason = std::generic_category().message(error);
  if (error == ENOENT) return rocksdb::IOStatus::PathNotFound("cannot open " + path, reason);
  rocksdb::IOStatus status =
      rocksdb::IOStatus::IOError(std::string(kFailedTableReadText) + " " + path, reason);
  status.SetRetryable(true);
  return status;
}

// Replaces RocksDB's file, which does not expose its descriptor.
class TableFile : public rocksdb::FSRandomAccessFile {
 public:
  TableFile(std::unique_ptr<CachedFile> file, std::shared_ptr<BlobOpenings> openings)
      : file_(std::move(file)), openings_(std::move(openings)) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions&,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext*) const override {
    *result = {scratch, 0};
    NoteDataFileAccess(file_->path());
    if (BlobDeferral::Defers(file_->path(), size)) return rocksdb::IOStatus::Busy();
    if (must_not_block) return ReadCached(offset, size, result, scratch);
    std::optional<BlobOpenings::Scope> opening;
    const int reads_left = opening_reads_ > 0 ? opening_reads_.fetch_sub(1) : 0;
    if (reads_left > 0) opening.emplace(*openings_, file_->path());
    // RocksDB holds a lock while it opens a table, and does not read the first block for that.
    if (reads_left <= 0 && offset == 0) opened_ = true;
    if (opened_) YieldToRequests();
    int open_error = 0;
    const auto fd = file_->Open(&open_error);
    if (!fd) return TableError(file_->path(), open_error);
    std::size_t done = 0;
    bool repeated = false;  // one failure need not fail a request or an opening
    while (done < size) {
      const ssize_t got =
          ::pread(fd->get(), scratch + done, size - done, static_cast<off_t>(offset + done));
      if (got == 0) break;
      if (got > 0) {
        done += static_cast<std::size_t>(got);
      } else if (const int error = errno; error != EINTR && std::exchange(repeated, true)) {
        return TableError(file_->path(), error);
      }
    }
    *result = {scratch, done};
    return CheckEnd(offset + done, done < size);
  }

  rocksdb::IOStatus Prefetch(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions&,
                             rocksdb::IODebugContext*) override {
    // Only advice, so a failure does not matter. The call may wait for the disk.
    const auto fd = must_not_block ? nullptr : file_->IfOpen();
    if (fd) ::readahead(fd->get(), static_cast<off_t>(offset), size);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    if (pattern == kNormal) file_->Advise(POSIX_FADV_NORMAL);
    if (pattern == kRandom) file_->Advise(POSIX_FADV_RANDOM);
    if (pattern == kSequential) file_->Advise(POSIX_FADV_SEQUENTIAL);
  }

 private:
  // Opening reads the footer, so a later read that ends sooner has found the file cut. RocksDB's
  // readahead does not expect that, and fails an assertion.
  rocksdb::IOStatus CheckEnd(std::uint64_t end, bool is_short) const {
    const std::uint64_t known = known_bytes_;
    if (!is_short && end > known) known_bytes_ = end;
    if (!is_short || end >= known) return rocksdb::IOStatus::OK();
    return rocksdb::IOStatus::Corruption(file_->path() + " has become shorter than " +
                                         std::to_string(known) + " bytes");
  }

  // Anything but a full read is left to the blocking read that follows: a page cache miss, an
  // error, or a file system without RWF_NOWAIT.
  rocksdb::IOStatus ReadCached(std::uint64_t offset, std::size_t size, rocksdb::Slice* result,
                               char* scratch) const {
    const auto fd = file_->IfOpen();
    if (!fd) return RefuseToBlock();
    const iovec buffer{scratch, size};
    const ssize_t got = ::preadv2(fd->get(), &buffer, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    if (got != static_cast<ssize_t>(size)) return RefuseToBlock();
    *result = {scratch, size};
    return rocksdb::IOStatus::OK();
  }

  const std::unique_ptr<CachedFile> file_;
  const std::shared_ptr<BlobOpenings> openings_;
  mutable std::atomic<int> opening_reads_{2};  // a blob file's header and footer
  mutable std::atomic<bool> opened_{false};
  mutable std::atomic<std::uint64_t> known_bytes_{0};  // it has had at least so many
};

}  // namespace

NonBlockingScope::NonBlockingScope(bool active) {
  DECREE_CHECK(!must_not_block);  // scopes do not nest
  must_not_block = active;
  refused_to_block = false;
}

bool NonBlockingScope::refused() const { return refused_to_block; }

NonBlockingScope::~NonBlockingScope() { must_not_block = false; }

BlobOpenings::Scope::Scope(BlobOpenings& openings, const std::string& path)
    : openings_(path.ends_with(".blob") ? &openings : nullptr) {
  if (openings_ == nullptr) return;
  const std::lock_guard lock(openings_->mutex_);
  entry_ = openings_->directories_.insert(path.substr(0, path.rfind('/')));
  openings_->any_ = true;
}

BlobOpenings::Scope::~Scope() {
  if (openings_ == nullptr) return;
  const std::lock_guard lock(openings_->mutex_);
  openings_->directories_.erase(entry_);
  openings_->any_ = !openings_->directories_.empty();
}

bool BlobOpenings::AnyIn(const std::string& directory) const {
  if (!any_) return false;
  const std::lock_guard lock(mutex_);
  return directories_.contains(directory);
}

rocksdb::IOStatus NonBlockingFiles::NewRandomAccessFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, rocksdb::IODebugContext* /*debug*/) {
  DECREE_CHECK(!options.use_direct_reads && !options.use_mmap_reads);
  if (must_not_block) return RefuseToBlock();
  const BlobOpenings::Scope opening(*openings_, path);
  auto table = std::make_unique<CachedFile>(tables_, path);
  if (int error = 0; !table->Open(&error)) return TableError(path, error);
  *file = std::make_unique<TableFile>(std::move(table), openings_);
  return rocksdb::IOStatus::OK();
}

// RocksDB asks for the size of a blob file before it opens it.
rocksdb::IOStatus NonBlockingFiles::GetFileSize(const std::string& path,
                                                const rocksdb::IOOptions& options,
                                                std::uint64_t* size,
                                                rocksdb::IODebugContext* debug) {
  if (must_not_block) return RefuseToBlock();
  const BlobOpenings::Scope opening(*openings_, path);
  NoteDataFileAccess(path);
  return target()->GetFileSize(path, options, size, debug);
}

// RocksDB 9.4 to 9.7 keep the reader of a deleted blob file, whose descriptor would hold the space.
rocksdb::IOStatus NonBlockingFiles::DeleteFile(const std::string& path,
                                               const rocksdb::IOOptions& options,
                                               rocksdb::IODebugContext* debug) {
  if (path.ends_with(".blob")) tables_->Evict(path);
  return target()->DeleteFile(path, options, debug);
}

}  // namespace decree::store
