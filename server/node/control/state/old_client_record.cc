#include "server/node/control/state/old_client_record.h"

#include <algorithm>
#include <utility>

namespace decree::node {
namespace {

// Earlier releases ignore this key, so it is written at every format level.
constexpr std::string_view kOldClientKey = "old_client";
constexpr Duration kOldClientMemory = std::chrono::hours(24);
constexpr Duration kOldClientSaveInterval = 10min;
// A saved sighting also stands for those until the next save.
constexpr WallMs kSavedOldClientMemoryMs = (kOldClientMemory + kOldClientSaveInterval) / 1ms;

}  // namespace

void OldClientRecord::Load() {
  Executor& executor = node_.control_executor();
  for (Catalog* catalog : catalogs_.Working()) {
    const auto saved = catalog->disk().GetMeta(kOldClientKey);
    const auto seen = Decode<OldClientSighting>(saved ? saved->value_or("") : "");
    if (!seen) continue;
    const WallMs now = executor.WallNow();
    const WallMs age_ms = std::min(now - std::min(now, seen->time_ms), kSavedOldClientMemoryMs);
    const Instant until = executor.Now() + milliseconds(kSavedOldClientMemoryMs - age_ms);
    if (until <= remembered_until_) continue;
    remembered_until_ = until;
    address_ = seen->address;
  }
}

void OldClientRecord::Note(std::string address) {
  Executor& executor = node_.control_executor();
  address_ = std::move(address);
  remembered_until_ = executor.Now() + kOldClientMemory;
  if (node_.stopping || (saved_at_ && executor.Now() - *saved_at_ < kOldClientSaveInterval)) return;
  saved_at_ = executor.Now();
  const auto save = [value = Encode(OldClientSighting{address_, executor.WallNow()})](Catalog& to) {
    return to.disk().PutMeta(kOldClientKey, value);
  };
  catalogs_.WriteAll(catalogs_.Working(), save, [this](const Catalogs::Outcomes& outcomes) {
    for (const auto& [catalog, saved] : outcomes) {
      if (saved || node_.stopping) continue;
      saved_at_.reset();
      if (saved.error() != Errc::kBusy) catalogs_.Fail(catalog->disk(), saved.error());
    }
  });
}

std::string OldClientRecord::Recent() const {
  return node_.control_executor().Now() < remembered_until_ ? address_ : std::string();
}

}  // namespace decree::node
