#include "server/node/common/space_ledger.h"

#include <algorithm>
#include <string>

#include "kv/base/headroom.h"

namespace decree::node {
namespace {

std::uint64_t UsableFreeBytes(const store::Disk& disk) {
  const store::DiskSpace space = disk.space();
  const std::uint64_t limit =
      space.capacity_bytes - CappedHeadroom(space.capacity_bytes, kSnapshotHeadroomPercent);
  return limit - std::min(space.used_bytes, limit);
}

}  // namespace

std::uint64_t SpaceLedger::Available(const store::Disk& disk) const {
  const std::uint64_t free = UsableFreeBytes(disk);
  return free - std::min(promised(), free);
}

bool SpaceLedger::Take(std::uint64_t bytes, std::uint64_t free) {
  std::uint64_t promised = promised_;
  do {
    if (bytes > free - std::min(promised, free)) return false;
  } while (!promised_.compare_exchange_weak(promised, promised + bytes));
  return true;
}

SpaceLedgers MakeLedgers(const std::vector<store::Disk*>& disks) {
  SpaceLedgers ledgers;
  std::map<std::uint64_t, std::shared_ptr<SpaceLedger>> shared;
  for (const store::Disk* disk : disks) {
    const std::uint64_t file_system = disk->space().file_system;
    auto ledger = std::make_shared<SpaceLedger>();
    if (file_system != 0) ledger = shared.try_emplace(file_system, ledger).first->second;
    ledgers[disk] = std::move(ledger);
  }
  return ledgers;
}

Status SpacePromise::Set(std::uint64_t bytes, const store::Disk& disk) {
  Release();
  const std::uint64_t free = UsableFreeBytes(disk);
  if (!ledger_->Take(bytes, free)) {
    return Error(Errc::kNoSpace, std::to_string(bytes) + " bytes of rows do not fit on " +
                                     disk.path() + ", where " + std::to_string(free) +
                                     " are free and " + std::to_string(ledger_->promised()) +
                                     " of them promised to other replicas");
  }
  bytes_ = bytes;
  return {};
}

void SpacePromise::Written(std::uint64_t bytes) {
  const std::uint64_t written = std::min(bytes, bytes_);
  bytes_ -= written;
  ledger_->Give(written);
}

}  // namespace decree::node
