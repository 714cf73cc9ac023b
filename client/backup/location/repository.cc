#include "client/backup/location/repository.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "client/bulk/backup_threads.h"
#include "kv/auth/crypto.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/interrupt.h"
#include "kv/base/time_text.h"
#include "kv/base/utf8.h"

namespace decree::bulk {

const char* FaultOf(const Extent& extent, const PackListing& packs) {
  const auto pack = packs.find(extent.pack);
  if (pack == packs.end()) return "is missing";
  if (pack->second.damaged) return "is damaged";
  if (pack->second.bytes < std::uint64_t{extent.offset} + extent.length) return "is truncated";
  return nullptr;
}

Status CheckPacks(const BackupIndex& index, const PackListing& packs) {
  Status status;
  index.ForEachExtent([&](const Extent& extent) {
    if (const char* const fault = status ? FaultOf(extent, packs) : nullptr) {
      status = Error(Errc::kCorruption, extent.pack.Name() + " of the backup of " +
                                            FormatRfc3339(index.id.time_ms) + ' ' + fault);
    }
  });
  return status;
}

std::chrono::milliseconds SteadyNow() {
  return std::chrono::floor<std::chrono::milliseconds>(
      std::chrono::steady_clock::now().time_since_epoch());
}

UploadId RandomUploadId() {
  std::array<std::uint64_t, 2> words{};
  std::memcpy(words.data(), crypto::RandomBytes(sizeof words).data(), sizeof words);
  return {words[0], words[1]};
}

Result<Repository> Repository::Open(const objects::Location& location, objects::Access access) {
  Result<std::string> key = location.ReadKey();
  if (!key) return key.error();
  ObjectCipher cipher = key->empty() ? ObjectCipher() : ObjectCipher(*std::move(key));
  auto store = location.Open(access);
  if (!store) return store.error();
  return Repository(*std::move(store), {.name = location.name(), .cipher = std::move(cipher)});
}

Repository::Repository(std::shared_ptr<objects::ObjectStore> store, RepositoryOptions options)
    : store_(std::move(store)), options_(std::move(options)) {
  DECREE_CHECK(store_ != nullptr && options_.threads > 0);
}

// The answer may be slow, so the store's time is compared with both ends of the call.
Result<std::uint64_t> Repository::CheckClocks() const {
  const std::uint64_t sent_ms = options_.now_ms();
  Result<std::uint64_t> store_ms = store_->NowMs();
  if (!store_ms) return store_ms;
  const std::uint64_t received_ms = options_.now_ms();
  const bool agree = Elapsed(*store_ms, sent_ms) <= kMaxClockSkew &&
                     Elapsed(received_ms, *store_ms) <= kMaxClockSkew;
  if (agree || DECREE_BUG(LOCATION_CLOCK_TRUSTED)) return store_ms;
  return Error(Errc::kImpossible, "the clocks differ by more than 15 minutes: it is " +
                                      FormatRfc3339(received_ms) + " here, and " +
                                      FormatRfc3339(*store_ms) + " at " + name());
}

Result<BackupListing> Repository::ListBackups() const {
  const auto objects = store_->List(std::string(kIndexFolder));
  if (!objects) return objects.error();
  BackupListing listing;
  for (const objects::ObjectInfo& object : *objects) {
    // Consoles and file managers leave folder markers and hidden files.
    const std::string_view own_name = std::string_view(object.name).substr(kIndexFolder.size());
    if (own_name.empty() || own_name.starts_with('.') || object.name == kFormatMarkName) continue;
    if (const std::optional<BackupId> id = BackupId::FromName(object.name)) {
      listing.backups.push_back({*id, object.bytes, object.stored_ms});
    } else {
      listing.foreign.push_back(ToUtf8(object.name));
    }
  }
  // The names sort by store within a generation, and a restore can change the owner's store.
  std::ranges::stable_sort(listing.backups, std::greater(), [](const ListedBackup& backup) {
    const BackupId& id = backup.id;
    return std::pair(DECREE_BUG(BACKUPS_SORT_BY_TIME_ALONE) ? 0 : id.generation, id.order_ms);
  });
  if (listing.backups.empty() && !listing.foreign.empty()) {
    return Error(Errc::kCorruption, name() + " holds no backup, but other objects such as " +
                                        listing.foreign.front() + "; choose another path");
  }
  return listing;
}

Result<PackListing> Repository::ListPacks() const {
  const auto objects = store_->List(std::string(kPackFolder));
  if (!objects) return objects.error();
  PackListing packs;
  for (const objects::ObjectInfo& object : *objects) {
    std::string_view pack = object.name;
    const bool is_mark = pack.ends_with(kDamageSuffix);
    if (is_mark) pack.remove_suffix(kDamageSuffix.size());
    const std::optional<PackId> id = PackId::FromName(pack);
    if (!id) continue;
    // A pack sorts before its mark.
    packs.try_emplace(*id, object.bytes, object.stored_ms).first->second.damaged = is_mark;
  }
  return packs;
}

Status Repository::CheckKey(const BackupListing& listing) const {
  for (const ListedBackup& backup : listing.backups) {
    const Result<BackupIndex> index = ReadIndex(backup);
    if (index) break;
    if (!IsLossOfObject(index.error())) return index.error();
  }
  return {};
}

Result<BackupIndex> Repository::ReadIndex(const ListedBackup& backup) const {
  const std::string object_name = backup.id.Name();
  if (backup.index_bytes > kMaxIndexBytes) {
    return Error(Errc::kCorruption, object_name + " has " + std::to_string(backup.index_bytes) +
                                        " bytes, more than an index can have");
  }
  // One more byte, because S3 has no empty range.
  const Result<std::string> object = store_->Get(object_name, 0, backup.index_bytes + 1);
  if (!object) return object.error();
  return DecodeIndex(backup.id, *object, options_.cipher);
}

Result<BackupIndex> Repository::Choose(std::optional<std::uint64_t> at_ms) const {
  const Result<BackupListing> listing = ListBackups();
  if (!listing) return listing.error();
  const std::vector<ListedBackup>& backups = listing->backups;
  if (backups.empty()) return Error(Errc::kNotFound, name() + " holds no backup");
  auto chosen = std::ranges::find_if(
      backups, [at_ms](const ListedBackup& each) { return !at_ms || each.id.time_ms <= *at_ms; });
  if (chosen == backups.end()) {
    return Error(Errc::kNotFound, name() + " holds no backup from " + FormatRfc3339(*at_ms) +
                                      " or earlier; the oldest is from " +
                                      FormatRfc3339(backups.back().id.time_ms));
  }
  const auto exact = std::find_if(chosen, backups.end(), [at_ms](const ListedBackup& each) {
    return each.id.time_ms == at_ms;
  });
  if (exact != backups.end() && exact->id.generation != chosen->id.generation) chosen = exact;
  Result<BackupIndex> index = ReadIndex(*chosen);
  if (index) return index;
  return Error(index.error().code(), "cannot read the backup of " +
                                         FormatRfc3339(chosen->id.time_ms) + ": " +
                                         index.error().detail());
}

Result<std::string> Repository::ReadExtent(const Extent& extent) const {
  const std::string pack = extent.pack.Name();
  Result<std::string> bytes = store_->Get(pack, extent.offset, extent.length);
  if (!bytes && bytes.error() != Errc::kNotFound) return bytes;
  const auto damaged = [&](const char* how) {
    return Error(Errc::kCorruption, pack + " at " + name() + how);
  };
  if (!bytes) return damaged(" is missing");
  if (bytes->size() != extent.length) return damaged(" is truncated");
  if (!Unseal(extent, *bytes)) return damaged(" is damaged: its checksum does not match the index");
  return bytes;
}

bool Repository::Unseal(const Extent& extent, std::string& range) const {
  return options_.cipher.Decrypt(extent.pack.Name(), extent.offset, range) &&
         Hash64(range) == extent.checksum;
}

Status Repository::DeleteAll(const std::vector<std::string>& names) const {
  const auto remove = [&](std::uint32_t i) {
    return Interrupted() ? Status(GivenUp()) : store_->Delete(names[i]);
  };
  return ForEachShard(static_cast<std::uint32_t>(names.size()), options_.threads, remove);
}

}  // namespace decree::bulk
