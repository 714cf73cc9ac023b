#include "server/embedded/node_backup.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "client/backup/copy/backup.h"
#include "client/backup/copy/shard_gaps.h"
#include "client/backup/location/location_backup.h"
#include "client/backup/location/owner.h"
#include "client/backup/restore/location_source.h"
#include "client/backup/restore/prefix_restore.h"
#include "client/backup/restore/restore_attempt.h"
#include "kv/base/process_exit.h"
#include "server/embedded/node_access.h"

namespace decree {
namespace {

constexpr std::chrono::milliseconds kFailureCheckInterval{200};

// A node that fails answers its pending calls only when it is destroyed. So the job waits for them
// on a thread of its own, which is then left behind. It must own all that it uses.
template <class T>
Result<T> RunUnlessNodeFails(const std::shared_ptr<NodeGate>& gate,
                             std::function<Result<T>(Client&)> job, bool restorer = false) {
  Client db(MakeLocalBackend(gate, restorer), kBulkTimeout);
  // As every blocking call, this fails after Stop, after a fork and inside a completion handler.
  if (const auto shards = db.ShardCount(); !shards) return shards.error();
  std::packaged_task<Result<T>()> task([db = std::move(db), job = std::move(job)]() mutable {
    const PausableScope pausable(PausableScope::Work::kMaintenance);
    return job(db);
  });
  std::future<Result<T>> ended = task.get_future();
  std::thread thread = StartThread(std::move(task));
  while (ended.wait_for(kFailureCheckInterval) != std::future_status::ready) {
    if (!gate->failed() && !HasMaintenanceEnded()) continue;
    thread.detach();
    if (!gate->failed()) return Error(Errc::kShuttingDown, "the process is exiting");
    return Error(Errc::kOutcomeUnknown, "the node has failed");
  }
  thread.join();
  return ended.get();
}

// Nothing for a directory. A backup that an earlier release wrote under a name that looks remote
// can still be read.
Result<std::optional<objects::Location>> LocationOf(const std::string& target, bool reads) {
  if (target.empty()) return Error(Errc::kInvalidArgument, "the path of the backup is empty");
  const objects::TargetKind kind = objects::ClassifyTarget(target);
  if (kind == objects::TargetKind::kLocation) {
    Result<objects::Location> location = objects::Location::Parse(target);
    if (!location) return location.error();
    return std::optional(*std::move(location));
  }
  std::error_code missing;
  if (kind != objects::TargetKind::kRemote ||
      (reads && std::filesystem::is_directory(target, missing))) {
    return std::optional<objects::Location>();
  }
  return objects::RefuseRemoteTarget(target);
}

Status CheckRestoreOptions(const RestoreOptions& options, bool from_location) {
  const auto bad = [](const char* what) { return Error(Errc::kInvalidArgument, what); };
  if (options.at && !from_location) return bad("`at` needs the URL of a location, not a directory");
  if (options.prefix == "") return bad("`prefix` is empty; leave it unset for a whole restore");
  if (options.overwrite && !options.prefix) return bad("`overwrite` needs `prefix`");
  return {};
}

Result<RestoreSummary> RestoreBackup(bulk::RestoreSource& source, const RestoreOptions& options,
                                     const bulk::RestoreFact& seen, Client& db) {
  const Result<bulk::RestoreReport> done =
      options.prefix
          ? bulk::RestorePrefix({*options.prefix, options.overwrite, kBulkTimeout}, source, db)
          : bulk::AttemptRestore({options.resume, kBulkTimeout}, {seen}, source, db);
  if (!done) return done.error();
  const std::chrono::milliseconds time(source.description().time_ms);
  return RestoreSummary{std::chrono::system_clock::time_point(time), done->records, done->skipped,
                        done->expired};
}

using SourceResult = Result<std::unique_ptr<bulk::RestoreSource>>;

SourceResult OpenDirectory(const std::string& directory, const RestoreOptions& options) {
  SourceResult source = bulk::OpenDirectorySource(directory);
  if (!source || (*source)->description().gaps.empty() || options.accept_loss) return source;
  return Error(Errc::kPreconditionFailed, directory + " is a partial backup: " +
                                              bulk::DescribeGaps((*source)->description().gaps) +
                                              "; set accept_loss to restore what it holds");
}

SourceResult OpenLocation(const objects::Location& location, const RestoreOptions& options,
                          const bulk::RestoreFact& seen, bulk::ScratchOptions scratch) {
  std::optional<std::uint64_t> at_ms;
  if (options.at) {
    const auto at = std::chrono::floor<std::chrono::milliseconds>(options.at->time_since_epoch());
    at_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(at.count(), 0));
  }
  const auto repository = bulk::Repository::Open(location, objects::Access::kRead);
  if (!repository) return repository.error();
  const bool continues = options.resume && !at_ms && seen.phase == RestorePhase::kRestoring;
  const Result<bulk::BackupIndex> index =
      continues ? bulk::ReadIndexOfSource(*repository, seen.backup) : repository->Choose(at_ms);
  if (!index) return index.error();
  if (!options.scratch.empty()) scratch.parent = options.scratch;
  return bulk::MakeLocationSource(*repository, *index, std::move(scratch));
}

}  // namespace

Status BackUpNode(const std::shared_ptr<NodeGate>& gate, const std::string& target,
                  NodeBackupOptions options) {
  const auto location = LocationOf(target, false);
  if (!location) return location.error();
  if (options.take_over && !*location) {
    return Error(Errc::kInvalidArgument, "`take_over` needs the URL of a location");
  }
  return RunUnlessNodeFails<void>(gate, [=, location = *location](Client& db) -> Status {
    LocalNodeCaller calls(*gate);
    const Result<bulk::ClusterStore> store = bulk::ReadClusterStore(db, kBulkTimeout);
    if (!store) return store.error();
    if (!StoreStatus{.restore = store->restore.phase}.admits_clients()) {
      return Error(Errc::kUnavailable, "cannot back up the store while a restore is unfinished");
    }
    if (!location) {
      const bulk::BackupRequest request{
          .options = {.directory = target, .full = options.full, .store = store->metadata},
          .timeout = kBulkTimeout};
      const auto done = bulk::BackUp(request, calls, db);
      return done ? Status() : done.error();
    }
    const auto repository = bulk::Repository::Open(*location, objects::Access::kCreate);
    if (!repository) return repository.error();
    const auto done = bulk::BackUpToLocation(*repository,
                                             {.full = options.full,
                                              .take_over = options.take_over,
                                              .timeout = kBulkTimeout,
                                              .store = store->metadata},
                                             calls, db);
    return done ? Status() : done.error();
  });
}

Result<RestoreSummary> RestoreNode(const std::shared_ptr<NodeGate>& gate, const std::string& source,
                                   const RestoreOptions& options, NodeId node,
                                   const std::vector<std::string>& data_directories) {
  const auto location = LocationOf(source, true);
  if (!location) return location.error();
  const Status valid = CheckRestoreOptions(options, location->has_value());
  if (!valid) return valid.error();
  const auto restore = [=, location = *location](Client& db) -> Result<RestoreSummary> {
    const Result<bulk::ClusterStore> store =
        options.prefix ? bulk::ClusterStore() : bulk::ReadClusterStore(db, kBulkTimeout);
    if (!store) return store.error();
    LocalNodeCaller calls(*gate);
    const SourceResult opened =
        location ? OpenLocation(*location, options, store->restore,
                                bulk::ScratchOfNode(calls, node, data_directories))
                 : OpenDirectory(source, options);
    return opened ? RestoreBackup(**opened, options, store->restore, db) : opened.error();
  };
  return RunUnlessNodeFails<RestoreSummary>(gate, restore, /*restorer=*/!options.prefix);
}

Status CreateBackupLocation(const std::string& url) {
  const Result<objects::Location> location = objects::Location::Parse(url);
  if (!location) return location.error();
  const auto repository = bulk::Repository::Open(*location, objects::Access::kCreate);
  return repository ? bulk::CreateLocation(*repository) : repository.error();
}

Status AbandonRestoreOfNode(const std::shared_ptr<NodeGate>& gate) {
  const auto abandon = [](Client& db) -> Status {
    const Result<bulk::ClusterStore> store = bulk::ReadClusterStore(db, kBulkTimeout);
    return store ? bulk::AbandonRestore(store->restore, db, kBulkTimeout) : store.error();
  };
  return RunUnlessNodeFails<void>(gate, abandon, /*restorer=*/true);
}

}  // namespace decree
