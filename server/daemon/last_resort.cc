#include "server/daemon/last_resort.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <mutex>
#include <utility>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "server/daemon/orphaned_locks.h"
#include "server/node/control/recovery/last_resort_copy.h"

namespace decree {
namespace {

// Far above a survey of the most shards that a cluster can have.
constexpr std::uint64_t kMaxSurveyBytes = std::uint64_t{16} << 20;

Error NoData(const std::string& dir) {
  return {Errc::kInvalidArgument, dir + " contains no node data to recover; check --data"};
}

Result<std::unique_ptr<store::Disk>> OpenExisting(const std::string& dir) {
  // Opening would make an empty one of it.
  if (!store::MayExist(*store::SystemFiles(), dir + "/IDENTITY")) return NoData(dir);
  store::FileDiskOptions options;
  options.path = dir;
  return store::OpenFileDisk(std::move(options));
}

// Of a log's thread.
struct Outcome {
  std::mutex mutex;
  Status status;
};

Status BlockUntilDone(const std::function<void(store::Log::Done)>& start) {
  const auto outcome = std::make_shared<std::promise<Status>>();
  std::future<Status> status = outcome->get_future();
  start([outcome](Status done) { outcome->set_value(std::move(done)); });
  return status.get();
}

Status Write(std::unique_ptr<store::Disk> disk, const std::vector<node::LoneReplica>& lone) {
  for (const node::LoneReplica& each : lone) {
    if (!each.source) continue;
    if (Status copied = node::CopyFromSource(*disk, each, BlockUntilDone); !copied) return copied;
  }
  Outcome outcome;
  node::GoOnAlone(*disk, lone, [&outcome](Status status) {
    const std::lock_guard lock(outcome.mutex);
    if (!status) outcome.status = std::move(status);
  });
  disk.reset();  // writes what is queued first
  return outcome.status;
}

// Surveys can be compared only if they answer the same question.
std::string QuestionOf(ClusterId cluster, const node::Loss& loss) {
  const auto listed = [](const auto& ids) { return Encode(std::vector(ids.begin(), ids.end())); };
  return Encode(cluster) + listed(loss.nodes) + listed(loss.left) +
         (loss.only ? listed(*loss.only) : "");
}

// Leaves ours in the folder; all that are there then. None is ever changed: another node may have
// acted on it.
Result<std::vector<node::Survey>> Exchange(const std::string& folder, const std::string& question,
                                           const node::Survey& ours) {
  if (folder.empty()) return std::vector{ours};
  using Answer = std::pair<std::string, node::Survey>;
  constexpr char kSuffix[] = ".survey";
  store::Files& files = *store::SystemFiles();
  if (Status made = store::MakeDirectories(files, folder); !made) return made.error();
  const std::string own = folder + "/node-" + ToString(ours.node) + kSuffix;
  const std::string told = Encode(Answer{question, ours});
  const auto before = store::ReadWholeFile(files, own, kMaxSurveyBytes);
  if (!before && before.error() == Errc::kCorruption) return before.error();
  if (before && *before != told) {
    return Error(Errc::kConflict, own +
                                      " was written with different options, or this node has run "
                                      "or been recovered since; if recovery is incomplete, repeat "
                                      "it on all surviving nodes with a new --surveys directory");
  }
  if (Status written = store::ReplaceFile(files, own, told); !written) return written.error();
  const auto names = files.List(folder);
  if (!names) return names.error();
  std::vector<node::Survey> all;
  for (const std::string& name : *names) {
    if (!name.ends_with(kSuffix)) continue;
    const auto bytes = store::ReadWholeFile(files, folder + "/" + name, kMaxSurveyBytes);
    if (!bytes) return bytes.error();
    auto answer = Decode<Answer>(*bytes);
    if (answer && answer->first == question) all.push_back(std::move(answer->second));
  }
  return all;
}

}  // namespace

Result<Recovery> RecoverAlone(const std::vector<std::string>& dirs, node::Loss loss,
                              const std::string& surveys, bool write) {
  loss.now_ms = static_cast<WallMs>(std::chrono::system_clock::now().time_since_epoch() / 1ms);
  Recovery recovery;
  node::Survey survey;
  // All are read before any is written: what fails leaves everything as it was.
  std::vector<std::pair<std::unique_ptr<store::Disk>, std::vector<node::LoneReplica>>> disks;
  for (const std::string& dir : dirs) {
    auto disk = OpenExisting(dir);
    if (!disk) return disk.error();
    const auto identity = node::Catalog(**disk).LoadIdentity();
    if (!identity) return identity.error();
    if (!*identity) return NoData(dir);
    recovery.node = survey.node = (*identity)->node;
    recovery.cluster = (*identity)->cluster;
    if (loss.nodes.contains(recovery.node) || !loss.left.contains(recovery.node)) {
      return Error(Errc::kInvalidArgument,
                   "node " + ToString(recovery.node) + " is this node; list it in --left");
    }
    if (Status added = node::AddToSurvey(**disk, loss, survey); !added) return added.error();
    disks.emplace_back().first = *std::move(disk);
  }
  auto left = Exchange(surveys, QuestionOf(recovery.cluster, loss), survey);
  if (!left) return left.error();
  loss.surveys = *std::move(left);
  recovery.unheard = node::Unheard(loss);
  if (!recovery.unheard.empty()) return recovery;
  recovery.missing = node::FindMissing(loss);
  for (auto& [disk, lone] : disks) {
    auto found = node::FindLone(*disk, loss);
    if (!found) return found.error();
    lone = *std::move(found);
    recovery.lone.insert(recovery.lone.end(), lone.begin(), lone.end());
    const std::vector<node::HeldLocks> locks = node::FindHeldLocks(*disk, loss);
    recovery.locks.insert(recovery.locks.end(), locks.begin(), locks.end());
    for (const node::LoneReplica& copy : lone) {
      for (node::HeldLocks held : locks) {
        if (!copy.source || held.shard != copy.source->shard) continue;
        held.shard = copy.key.shard;
        recovery.locks.push_back(std::move(held));
      }
    }
  }
  if (write) {
    if (Status saved = SaveOrphanedLocks(dirs.front(), recovery.locks); !saved)
      return saved.error();
  }
  std::sort(recovery.lone.begin(), recovery.lone.end(),
            [](const auto& a, const auto& b) { return a.key < b.key; });
  for (auto& [disk, lone] : disks) {
    if (!write) break;
    if (const Status written = Write(std::move(disk), lone); !written) return written.error();
  }
  return recovery;
}

}  // namespace decree
