#include "server/daemon/orphaned_locks.h"

#include <chrono>
#include <memory>
#include <utility>

#include "kv/fs/posix_file.h"
#include "kv/routing/router.h"
#include "server/node/node_core.h"

namespace decree {
namespace {

constexpr char kOrphanedLocksFile[] = "/ORPHANED_LOCKS";
// The shard may have to wait until other survivors are started.
constexpr Duration kOrphanReleaseTimeout = std::chrono::hours(1);

using Orphans = std::vector<std::pair<ShardId, txn::AttemptId>>;

void AbortOrphans(const Orphans& orphans, Router& router, const std::function<void()>& all_done) {
  const auto left = std::make_shared<std::size_t>(orphans.size());
  for (const auto& [shard, attempt] : orphans) {
    const Command abort = txn::StepCommand(txn::Resolve{attempt, std::nullopt});
    router.Start(ShardCall(shard, Method::kWrite, Encode(abort), kOrphanReleaseTimeout),
                 [left, all_done](const OperationResult& result) {
                   const bool aborted =
                       result.code == Errc::kOk && result.command.code == Errc::kOk;
                   if (aborted && --*left == 0) all_done();
                 });
  }
}

}  // namespace

Status SaveOrphanedLocks(const std::string& dir, const std::vector<node::HeldLocks>& locks) {
  Orphans orphans;
  for (const node::HeldLocks& held : locks) {
    if (held.orphaned) orphans.emplace_back(held.shard, held.attempt);
  }
  if (orphans.empty()) return {};
  return store::ReplaceFile(*store::SystemFiles(), dir + kOrphanedLocksFile, Encode(orphans));
}

Status ReleaseOrphanedLocks(const std::string& dir, net::Server& server) {
  const std::string path = dir + kOrphanedLocksFile;
  if (!store::MayExist(*store::SystemFiles(), path)) return {};
  const Result<std::string> bytes = store::ReadWholeFile(*store::SystemFiles(), path);
  if (!bytes) return bytes.error();
  Result<Orphans> orphans = Decode<Orphans>(*bytes);
  if (!orphans) return Error(Errc::kCorruption, path + " is damaged; repeat the recovery");
  const auto all_done = [path, log = server.log()] {
    log(LogLevel::kWarn, "released the locks of transactions whose home shard is lost");
    // If it stays, the next start repeats aborts that change nothing.
    [[maybe_unused]] const Status removed = store::SystemFiles()->RemoveFile(path);
  };
  server.executor(0).Post([&server, all_done, all = *std::move(orphans)] {
    AbortOrphans(all, server.core().router(0), all_done);
  });
  return {};
}

}  // namespace decree
