// Stores pieces of files in the packs of one upload. Thread-safe, and blocks.
//
// A piece of kPackBytes gets a pack of its own, which can be pruned as soon as its file is
// obsolete. Smaller pieces share packs, so that a backup of many small files takes few requests.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

#include "client/backup/location/buffer_pool.h"
#include "client/backup/location/repository.h"

namespace decree::bulk {

class PackWriter {
 public:
  PackWriter(const Repository& repository, UploadId upload)
      : repository_(repository),
        upload_(upload),
        buffers_(kPackBytes + repository.options().cipher.overhead()) {}

  // The extent is stored once Flush has succeeded. After an error of the store, all calls fail.
  Result<Extent> Add(std::string_view piece);
  Status Flush();  // when no Add is running

  BufferPool& buffers() { return buffers_; }  // each holds a piece or a pack
  std::uint64_t bytes_uploaded() const { return bytes_uploaded_; }

 private:
  struct Pack {
    PackId id;
    std::string bytes;
  };

  Extent Append(Pack& pack, std::string_view piece);
  Status Store(const Pack& pack);

  const Repository& repository_;
  const UploadId upload_;
  BufferPool buffers_;
  std::atomic<std::uint32_t> next_number_{0};
  std::atomic<std::uint64_t> bytes_uploaded_{0};
  std::mutex mutex_;
  Pack shared_;
  Status status_;
};

}  // namespace decree::bulk
