#include "server/node/control/recovery/last_resort_copy.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "consensus/replica.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {
namespace {

constexpr std::uint64_t kCopyChunkBytes = std::uint64_t{1} << 20;

Status LinkOrCopy(const store::SnapshotSource& from, const store::SnapshotFile& file,
                  store::Staging& to) {
  if (!from.directory().empty()) {
    Status linked = to.Link(file.name, from.directory() + "/" + file.name);
    if (linked || linked.error() != Errc::kImpossible) return linked;
  }
  // An empty file needs one append too.
  for (std::uint64_t at = 0; at == 0 || at < file.bytes; at += kCopyChunkBytes) {
    const auto bytes = from.Read(file.name, at, std::min(kCopyChunkBytes, file.bytes - at));
    if (!bytes) return bytes.error();
    if (Status appended = to.Append(file.name, at, *bytes); !appended) return appended;
  }
  return {};
}

Status CopyRows(store::Disk& disk, ReplicaKey from, ReplicaKey to, const AwaitDisk& await) {
  const auto rows = disk.OpenRows(from);
  if (!rows) return rows.error();
  std::shared_ptr<store::SnapshotSource> snapshot;
  Status frozen = await([&](const store::Log::Done& done) {
    (*rows)->Checkpoint([&snapshot, done](Result<std::shared_ptr<store::SnapshotSource>> made) {
      if (!made) return done(made.error());
      snapshot = *std::move(made);
      done({});
    });
  });
  if (!frozen) return frozen;
  const auto staging = disk.Stage(to);
  if (!staging) return staging.error();
  for (const store::SnapshotFile& file : snapshot->files()) {
    if (Status copied = LinkOrCopy(*snapshot, file, **staging); !copied) return copied;
  }
  const auto committed = (*staging)->Commit();
  return committed ? Status() : committed.error();
}

// The chosen slots that the rows lack, each in a record of its own to bound a record's size.
std::vector<store::LogEntry> LogOfCopy(const LoneReplica& lone, consensus::Recovered source) {
  const Slot applied = source.applied;
  const consensus::Replica replica(lone.key.replica, std::move(source), {}, 0, {});
  DECREE_CHECK(lone.epoch.record.chosen.front().slot == replica.chosen().Next());
  std::vector<store::LogEntry> entries;
  for (Slot slot = applied.Next(); slot <= replica.chosen(); slot = slot.Next()) {
    consensus::Decree decree = replica.ChosenAt(slot)->decree;
    if (DECREE_BUG(REBUILT_WITHOUT_LOG) && decree.kind == consensus::DecreeKind::kCommandBatch) {
      decree = {};
    }
    entries.push_back({lone.key, {.chosen = {{slot, std::move(decree)}}}});
  }
  entries.push_back({lone.key, lone.epoch.record});
  return entries;
}

}  // namespace

// The shell counts as removed until the end, so that a start deletes an unfinished copy.
Status CopyFromSource(store::Disk& disk, const LoneReplica& lone, const AwaitDisk& await) {
  DECREE_CHECK(lone.source && lone.source->shard != lone.key.shard);
  Catalog catalog(disk);
  const Result<std::optional<ReplicaShell>> original = catalog.LoadShell(*lone.source);
  if (!original) return original.error();
  DECREE_CHECK(original->has_value());
  Result<consensus::Recovered> source = ReadReplica(disk, **original);
  if (!source) return source.error();
  ReplicaShell shell{lone.key, (*original)->genesis, {}, true};
  Status status = catalog.SaveShell(shell);
  if (status) status = Catalogs::RemoveData(disk, lone.key);
  if (status && source->applied) status = CopyRows(disk, *lone.source, lone.key, await);
  if (!status) return status;
  status = await([&](const store::Log::Done& done) {
    disk.log().AppendAll(LogOfCopy(lone, *std::move(source)), done);
  });
  shell.removed = false;
  return status ? catalog.SaveShell(shell) : status;
}

}  // namespace decree::node
