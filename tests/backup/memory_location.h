// A backup location in memory, and backups of made-up files to it.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/backup/location/prune.h"
#include "client/backup/location/upload.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"
#include "kv/base/random.h"

namespace decree::bulk::test {

inline constexpr std::uint64_t kMinuteMs = 60'000;
inline constexpr std::uint64_t kHourMs = 60 * kMinuteMs;
inline constexpr std::uint64_t kDayMs = 24 * kHourMs;
inline constexpr std::uint64_t kFirstMidnightMs = 20'000 * kDayMs;

struct Bucket {
  struct Object {
    std::string bytes;
    std::uint64_t stored_ms = 0;
  };

  std::vector<std::string> Names(std::string_view folder) const {
    std::vector<std::string> names;
    for (const auto& [name, object] : objects) {
      if (name.starts_with(folder)) names.push_back(name);
    }
    return names;
  }

  std::map<std::string, Object> objects;
  std::uint64_t now_ms = kFirstMidnightMs;
  std::mutex mutex;  // held by the requests of a MemoryStore
};

enum class Request : std::uint8_t { kPut, kGet, kListPage, kDelete, kNow };

// One client of a bucket. A listing takes a request for each page, so it is no snapshot.
class MemoryStore final : public objects::ObjectStore {
 public:
  // An error becomes the request's result. A page's name is that after which it begins.
  using Hook = std::function<Status(Request request, const std::string& name)>;

  explicit MemoryStore(Bucket& bucket) : bucket_(bucket) {}

  Status Put(const std::string& name, std::string_view bytes) override {
    return Run(Request::kPut, name, [&] {
      const bool is_new =
          bucket_.objects.insert_or_assign(name, Bucket::Object{std::string(bytes), bucket_.now_ms})
              .second;
      const bool is_mark = name.starts_with(kOwnerFolder) || name.ends_with(kDamageSuffix) ||
                           name == kFormatMarkName;
      DECREE_CHECK_MSG(is_new || is_mark, name + " is written twice");
      if (!is_mark && !name.starts_with("unfinished/")) ++puts;
    });
  }

  Result<std::string> Get(const std::string& name, std::uint64_t offset,
                          std::size_t length) override {
    Result<std::string> result = Error(Errc::kNotFound, name + " does not exist");
    const Status done = Run(Request::kGet, name, [&] {
      const auto found = bucket_.objects.find(name);
      if (found == bucket_.objects.end()) return;
      const std::string& bytes = found->second.bytes;
      result = bytes.substr(std::min(offset, bytes.size()), length);
    });
    return done ? std::move(result) : done.error();
  }

  Result<std::vector<objects::ObjectInfo>> List(const std::string& prefix) override {
    std::vector<objects::ObjectInfo> listed;
    for (bool more = true; more;) {
      const std::string last = listed.empty() ? prefix : listed.back().name;
      const Status done = Run(Request::kListPage, last, [&] {
        const auto& all = bucket_.objects;
        auto next = listed.empty() ? all.lower_bound(last) : all.upper_bound(last);
        const auto matches = [&] { return next != all.end() && next->first.starts_with(prefix); };
        for (std::size_t i = 0; i < page_size && matches(); ++i, ++next) {
          listed.push_back({next->first, next->second.bytes.size(), next->second.stored_ms});
        }
        more = matches();
      });
      if (!done) return done.error();
    }
    return listed;
  }

  Status Delete(const std::string& name) override {
    return Run(Request::kDelete, name, [&] { bucket_.objects.erase(name); });
  }

  Result<std::uint64_t> NowMs() override {
    std::uint64_t now_ms = 0;
    const Status done = Run(Request::kNow, {}, [&] { now_ms = bucket_.now_ms; });
    if (!done) return done.error();
    return now_ms;
  }

  Hook before;  // the request takes effect
  Hook after;
  std::size_t page_size = 1000;
  std::size_t puts = 0;  // of packs and indexes

 private:
  Status Run(Request request, const std::string& name, const std::function<void()>& effect) {
    if (Status status = before ? before(request, name) : Status(); !status) return status;
    {
      const std::lock_guard lock(bucket_.mutex);
      effect();
    }
    return after ? after(request, name) : Status();
  }

  Bucket& bucket_;
};

// A process that uses a bucket. Its clock is the bucket's plus `skew_ms`.
struct Process {
  explicit Process(Bucket& bucket, ObjectCipher cipher = {}, std::uint64_t seed = 1,
                   std::size_t shared_pack_bytes = kPackBytes)
      : store(std::make_shared<MemoryStore>(bucket)),
        ids(seed),
        repository(store,
                   {.name = "memory",
                    .cipher = std::move(cipher),
                    .now_ms = [this, &bucket] { return bucket.now_ms + skew_ms(); },
                    .new_upload_id = [this] { return UploadId{ids.Next(), ids.Next()}; },
                    .threads = 1,
                    .steady_now = [&bucket] { return std::chrono::milliseconds(bucket.now_ms); },
                    .shared_pack_bytes = shared_pack_bytes}) {}

  const std::shared_ptr<MemoryStore> store;
  Random ids;
  std::function<std::int64_t()> skew_ms = [] { return 0; };
  const Repository repository;
};

inline ObjectCipher CipherOf(char filler) { return ObjectCipher(std::string(32, filler)); }

template <class T>
Errc CodeOf(const Result<T>& result) {
  return result ? Errc::kOk : result.error().code();
}

using Files = std::map<std::string, std::string>;  // by name

// As from a node, only tables have a checksum. `files` must outlive the result.
inline BackupSource SourceOf(const Files& files, std::size_t bytes_per_read = 3'000'001) {
  BackupSource source{.node = 2};
  for (const auto& [name, bytes] : files) {
    const std::string checksum = name.ends_with(".sst") ? ToHex64(Hash64(bytes)) : "";
    source.files.push_back({name, bytes.size(), checksum});
  }
  source.read = [&files, bytes_per_read](const BackupFile& file, std::uint64_t offset) {
    return Result<std::string>(files.at(file.name).substr(offset, bytes_per_read));
  };
  return source;
}

// A backup of one shard. The cluster's clock is that of the process, plus `ahead_ms`.
inline Result<BackupIndex> BackUp(const Repository& repository, const Files& files,
                                  const UploadOptions& options = {.cluster = 1},
                                  std::int64_t ahead_ms = 0) {
  const auto upload = Upload::Begin(repository, options);
  if (!upload) return upload.error();
  const std::uint64_t cut_ms = repository.options().now_ms() + ahead_ms;
  const Result<IndexShard> shard = (*upload)->CopyShard({}, SourceOf(files));
  if (!shard) return shard.error();
  return (*upload)->Commit({cut_ms, cut_ms, true}, {*shard});
}

// The files of the first shard, through the stored index.
inline Result<Files> ReadBack(const Repository& repository, const BackupId& id) {
  const Result<BackupIndex> index = repository.ReadIndex({id, kMaxIndexBytes});
  if (!index) return index.error();
  Files files;
  for (const IndexFile& file : index->shards.front().files) {
    std::string& bytes = files[file.name];
    for (const Extent& extent : file.extents) {
      const Result<std::string> piece = repository.ReadExtent(extent);
      if (!piece) return piece.error();
      bytes += *piece;
    }
  }
  return files;
}

}  // namespace decree::bulk::test
