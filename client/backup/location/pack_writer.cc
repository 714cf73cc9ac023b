#include "client/backup/location/pack_writer.h"

#include <utility>

#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree::bulk {

Result<Extent> PackWriter::Add(std::string_view piece) {
  DECREE_CHECK(!piece.empty() && piece.size() <= kPackBytes);
  Pack full;
  Extent extent;
  if (piece.size() == kPackBytes) {
    extent = Append(full, piece);
  } else {
    const std::lock_guard lock(mutex_);
    if (shared_.bytes.size() + piece.size() > kPackBytes) full = std::exchange(shared_, {});
    extent = Append(shared_, piece);
  }
  if (const Status stored = Store(full); !stored) return stored.error();
  buffers_.Return(std::move(full.bytes));
  return extent;
}

Status PackWriter::Flush() { return Store(std::exchange(shared_, {})); }

Extent PackWriter::Append(Pack& pack, std::string_view piece) {
  const ObjectCipher& cipher = repository_.options().cipher;
  if (pack.bytes.empty()) {
    pack.id = {upload_, next_number_++};
    pack.bytes = buffers_.Take();
  }
  const std::size_t offset = pack.bytes.size();
  cipher.Append(pack.id.Name(), piece, pack.bytes);
  return {pack.id, static_cast<std::uint32_t>(offset),
          static_cast<std::uint32_t>(pack.bytes.size() - offset), Hash64(piece)};
}

// A shared pack holds pieces of other threads too, so its failure is everybody's.
Status PackWriter::Store(const Pack& pack) {
  std::unique_lock lock(mutex_);
  if (!status_ || pack.bytes.empty()) return status_;
  lock.unlock();
  const Status stored = repository_.store().Put(pack.id.Name(), pack.bytes);
  if (stored) bytes_uploaded_ += pack.bytes.size();
  lock.lock();
  if (status_) status_ = stored;
  return status_;
}

}  // namespace decree::bulk
