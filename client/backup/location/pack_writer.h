// Stores pieces of files in the packs of one upload. Thread-safe, and blocks.
//
// A piece of kPackBytes gets a pack of its own, which can be pruned as soon as its file is
// obsolete. Smaller pieces share packs, so that a backup of many small files takes few requests.
// Each pack but the last gets a note (unfinished.h), so that a later attempt can reuse it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/backup/location/buffer_pool.h"
#include "client/backup/location/repository.h"

namespace decree::bulk {

class PackWriter {
 public:
  PackWriter(const Repository& repository, UploadId upload)
      : repository_(repository),
        upload_(upload),
        buffers_(kPackBytes + repository.options().cipher.overhead()) {}

  // Before the first Add, which then returns these instead of storing equal pieces.
  void Adopt(const std::vector<Extent>& noted);
  // The extent is stored once Flush has succeeded. After an error of the store, all calls fail.
  Result<Extent> Add(std::string_view piece);
  Status Flush();  // when no Add is running

  // After Flush.
  const std::set<PackId>& noted() const { return noted_; }  // own and adopted packs
  const std::optional<PackId>& last_pack() const { return last_pack_; }

  BufferPool& buffers() { return buffers_; }  // each holds a piece or a pack
  std::uint64_t bytes_uploaded() const { return bytes_uploaded_; }

 private:
  struct Pack {
    PackId id;
    std::string bytes;
    std::vector<Extent> pieces;
  };

  Extent Append(Pack& pack, std::string_view piece, std::uint64_t checksum);
  Status Store(const Pack& pack, bool with_note);

  const Repository& repository_;
  const UploadId upload_;
  BufferPool buffers_;
  std::atomic<std::uint32_t> next_number_{0};
  std::atomic<std::uint64_t> bytes_uploaded_{0};
  std::map<std::pair<std::size_t, std::uint64_t>, Extent> adopted_;  // by length and checksum
  std::optional<PackId> last_pack_;
  std::mutex mutex_;
  std::set<PackId> noted_;
  Pack shared_;
  Status status_;
};

}  // namespace decree::bulk
