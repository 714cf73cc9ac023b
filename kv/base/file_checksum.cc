#include "kv/base/file_checksum.h"

#define XXH_STATIC_LINKING_ONLY  // the state in place, without an allocation of its own
#include <xxhash.h>

namespace decree {

struct FileChecksum::State {
  XXH3_state_t hash;
};

FileChecksum::FileChecksum() : state_(std::make_unique<State>()) {
  XXH3_64bits_reset(&state_->hash);
}
FileChecksum::FileChecksum(FileChecksum&&) noexcept = default;
FileChecksum& FileChecksum::operator=(FileChecksum&&) noexcept = default;
FileChecksum::~FileChecksum() = default;

void FileChecksum::Add(std::string_view bytes) {
  XXH3_64bits_update(&state_->hash, bytes.data(), bytes.size());
}

std::uint64_t FileChecksum::Number() const { return XXH3_64bits_digest(&state_->hash); }

std::string FileChecksum::Get() const {
  XXH64_canonical_t bytes;
  XXH64_canonicalFromHash(&bytes, Number());
  return {reinterpret_cast<const char*>(bytes.digest), sizeof bytes.digest};
}

}  // namespace decree
