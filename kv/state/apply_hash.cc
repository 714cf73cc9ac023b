#include "kv/state/apply_hash.h"

#include <array>
#include <cinttypes>
#include <cstdio>

#include "kv/api/payload.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree::store {
namespace {

void StoreHashWord(std::uint64_t word, char* out) {
  for (std::size_t i = 0; i < sizeof word; ++i) out[i] = static_cast<char>(word >> (8 * i));
}

}  // namespace

std::uint64_t ExtendApplyHash(std::uint64_t hash, std::span<const RowChange> writes) {
  constexpr std::size_t kWordBytes = sizeof hash;
  std::array<char, 3 * kWordBytes> link{};
  for (const RowChange& write : writes) {
    StoreHashWord(hash, link.data());
    StoreHashWord(Hash64(write.key), &link[kWordBytes]);
    std::size_t size = 2 * kWordBytes;
    if (write.value && !DECREE_BUG(HASH_OMITS_VALUES)) {
      StoreHashWord(Hash64(*write.value), &link[size]);
      size += kWordBytes;
    }
    hash = Hash64({link.data(), size});
  }
  return hash;
}

std::optional<std::string> HashForMark(const consensus::Decree& marked, const MachineFacts& facts) {
  const DecodedPayload payload(marked.payload);
  DECREE_CHECK(payload.Holds(CommandKind::kMark));
  if (!facts.apply_hash) return std::nullopt;
  for (const CommandView& command : payload.batch()->commands) {
    if (command.kind == CommandKind::kMark && command.value != kHashMark) return std::nullopt;
  }
  // The counters also reveal most differences that are older than the hash.
  std::array<char, 33> hex{};
  std::snprintf(hex.data(), hex.size(), "%016" PRIx64 "%016" PRIx64, *facts.apply_hash,
                Hash64(Encode(facts)));
  return hex.data();
}

}  // namespace decree::store
