#include "client/backup/location/pack_writer.h"

#include <utility>

#include "client/backup/location/unfinished.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree::bulk {

void PackWriter::Adopt(const std::vector<Extent>& noted) {
  for (const Extent& piece : noted) {
    adopted_.try_emplace({piece.length, piece.checksum}, piece);
    noted_.insert(piece.pack);
  }
}

Result<Extent> PackWriter::Add(std::string_view piece) {
  DECREE_CHECK(!piece.empty() && piece.size() <= kPackBytes);
  const RepositoryOptions& options = repository_.options();
  const std::uint64_t checksum = Hash64(piece);
  const auto adopted = adopted_.find({piece.size() + options.cipher.overhead(), checksum});
  if (adopted != adopted_.end()) return adopted->second;
  Pack full;
  Extent extent;
  if (piece.size() == kPackBytes) {
    extent = Append(full, piece, checksum);
  } else {
    const std::lock_guard lock(mutex_);
    if (shared_.bytes.size() + piece.size() > options.shared_pack_bytes) {
      full = std::exchange(shared_, {});
    }
    extent = Append(shared_, piece, checksum);
  }
  if (const Status stored = Store(full, /*with_note=*/true); !stored) return stored.error();
  buffers_.Return(std::move(full.bytes));
  return extent;
}

Status PackWriter::Flush() {
  if (!shared_.bytes.empty()) last_pack_ = shared_.id;
  return Store(std::exchange(shared_, {}), /*with_note=*/false);
}

Extent PackWriter::Append(Pack& pack, std::string_view piece, std::uint64_t checksum) {
  const ObjectCipher& cipher = repository_.options().cipher;
  if (pack.bytes.empty()) {
    pack.id = {upload_, next_number_++};
    pack.bytes = buffers_.Take();
  }
  const std::size_t offset = pack.bytes.size();
  cipher.Append(pack.id.Name(), piece, pack.bytes);
  return pack.pieces.emplace_back(pack.id, static_cast<std::uint32_t>(offset),
                                  static_cast<std::uint32_t>(pack.bytes.size() - offset), checksum);
}

// A shared pack holds pieces of other threads too, so its failure is everybody's.
Status PackWriter::Store(const Pack& pack, bool with_note) {
  std::unique_lock lock(mutex_);
  if (!status_ || pack.bytes.empty()) return status_;
  if (with_note) noted_.insert(pack.id);
  lock.unlock();
  Status stored = with_note ? StoreNote(repository_, pack.id, pack.pieces) : Status();
  if (stored) stored = repository_.store().Put(pack.id.Name(), pack.bytes);
  if (stored) bytes_uploaded_ += pack.bytes.size();
  lock.lock();
  if (status_) status_ = stored;
  return status_;
}

}  // namespace decree::bulk
