#include "client/backup/location/reread.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/bulk/backup_threads.h"
#include "kv/base/bug.h"
#include "kv/base/frame.h"

namespace decree::bulk {
namespace {

constexpr auto kCycleMs = static_cast<std::uint64_t>(kRereadCycle.count());

struct DuePack {
  std::uint64_t due_ms = 0;
  PackId id;
  std::vector<Extent> extents;
};

// The earliest first. A store that is not `small` gets only those that are due by `now_ms`.
std::vector<DuePack> DuePacks(const BackupIndex& base, const PackListing& packs,
                              std::uint64_t now_ms, bool small) {
  // A time in the future comes from a wrong clock, so all packs are due then.
  const bool known = Elapsed(now_ms, base.reread_ms) <= kMaxClockSkew;
  const std::uint64_t from_ms =
      std::max(known ? base.reread_ms : 0, now_ms - std::min(now_ms, kCycleMs));
  std::map<PackId, std::vector<Extent>> extents;
  base.ForEachExtent([&](const Extent& extent) {
    if (FaultOf(extent, packs) == nullptr) extents[extent.pack].push_back(extent);
  });
  std::vector<DuePack> due;
  for (auto& [id, of_pack] : extents) {
    const std::uint64_t moment_ms = Hash64(id.Name()) % kCycleMs;
    const std::uint64_t due_ms = from_ms + (moment_ms + kCycleMs - from_ms % kCycleMs) % kCycleMs;
    if (small || due_ms < now_ms) due.push_back({due_ms, id, std::move(of_pack)});
  }
  std::ranges::sort(due, {}, &DuePack::due_ms);
  return due;
}

// One request reads the range that has all extents.
Result<bool> IsIntact(const Repository& repository, const DuePack& pack) {
  std::uint64_t begin = UINT64_MAX;
  std::uint64_t end = 0;
  for (const Extent& extent : pack.extents) {
    begin = std::min<std::uint64_t>(begin, extent.offset);
    end = std::max(end, std::uint64_t{extent.offset} + extent.length);
  }
  Result<std::string> bytes = repository.store().Get(pack.id.Name(), begin, end - begin);
  if (!bytes) return bytes.error() == Errc::kNotFound ? Result<bool>(false) : bytes.error();
  if (bytes->size() != end - begin) return false;
  if (pack.extents.size() == 1) return repository.Unseal(pack.extents.front(), *bytes);
  return std::ranges::all_of(pack.extents, [&](const Extent& extent) {
    std::string piece = bytes->substr(extent.offset - begin, extent.length);
    return repository.Unseal(extent, piece);
  });
}

// A mark is for good, so one faulty transfer must not cause it.
Status Reread(const Repository& repository, const DuePack& pack, ListedPack& listed) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    const Result<bool> intact = IsIntact(repository, pack);
    if (!intact) return intact.error();
    if (*intact) return {};
  }
  listed.damaged = true;
  if (DECREE_BUG(DAMAGE_NOT_RECORDED)) return {};
  return repository.store().Put(pack.id.DamageMarkName(), "\n");
}

}  // namespace

Result<std::uint64_t> RereadPacks(const Repository& repository, const BackupIndex& base,
                                  std::uint64_t now_ms, std::chrono::milliseconds limit,
                                  PackListing& packs) {
  if (DECREE_BUG(PACKS_NOT_REREAD)) return now_ms;
  const RepositoryOptions& options = repository.options();
  const std::vector<DuePack> due = DuePacks(base, packs, now_ms, base.Bytes() <= kPackBytes);
  const std::chrono::milliseconds started = options.steady_now();
  for (std::size_t first = 0; first < due.size(); first += options.threads) {
    const bool out_of_time = first > 0 && options.steady_now() - started >= limit;
    if (out_of_time) return std::min(due[first].due_ms, now_ms);
    const auto count = std::min<std::size_t>(options.threads, due.size() - first);
    const Status read =
        ForEachShard(static_cast<std::uint32_t>(count), options.threads, [&](std::uint32_t i) {
          return Reread(repository, due[first + i], packs.at(due[first + i].id));
        });
    if (!read) return read.error();
  }
  return now_ms;
}

// The packs are listed before the indexes are read, because a prune deletes an index first.
Result<std::vector<BackupId>> FindLostBackups(const Repository& repository) {
  const Result<BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  const Result<PackListing> packs = repository.ListPacks();
  if (!packs) return packs.error();
  std::vector<BackupId> lost;
  for (const ListedBackup& backup : listing->backups) {
    const Result<BackupIndex> index = repository.ReadIndex(backup);
    if (!index && !IsLossOfObject(index.error())) return index.error();
    const bool damaged = index ? !CheckPacks(*index, *packs) : index.error() == Errc::kCorruption;
    if (damaged) lost.push_back(backup.id);
  }
  return lost;
}

}  // namespace decree::bulk
