#include "client/backup/copy/backup_run.h"

#include <algorithm>
#include <deque>
#include <thread>

#include "client/backup/copy/backup_cut.h"
#include "client/bulk/cluster_time.h"
#include "client/bulk/progress.h"
#include "kv/api/backup.h"
#include "kv/base/check.h"
#include "kv/base/hex.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kAtOnce = 4;  // shards; on different nodes, as a rule
constexpr std::chrono::milliseconds kRedraw{100};
constexpr std::chrono::milliseconds kPause{200};  // before another try
constexpr int kMostFailures = 10;                 // of copies, in the middle of their files
constexpr int kMostFailedCuts = 5;                // in a row; each one pauses transactions
constexpr int kTriesInTwoSteps = 3;
constexpr int kTriesOfASurvivor = 3;
constexpr std::chrono::seconds kPauseAfterFailedCut{1};
constexpr std::chrono::seconds kCopyKeepAliveInterval{3};

// Long enough to be renewed in every shard through an election.
std::chrono::milliseconds FenceDuration(std::uint32_t shards, int failed_cuts) {
  const std::uint64_t first_ms = 4000 + std::uint64_t{4} * shards;
  return std::chrono::milliseconds(std::min(first_ms << failed_cuts, txn::kMaxFenceMs));
}

// The newest first.
std::vector<ShardAtDepth> SelfAndAncestors(ShardAtDepth shard, std::uint32_t roots) {
  ShardRange range = RangeOf({shard.id, 0}, roots);
  std::vector<ShardAtDepth> lineage = {{range.shard, 0}};
  while (range.depth < shard.depth) {
    range = range.HalfOf(shard.id);
    lineage.insert(lineage.begin(), {range.shard, range.depth});
  }
  DECREE_CHECK(lineage.front() == shard);
  return lineage;
}

}  // namespace

BackupRun::BackupRun(const CopyRequest& request, client::NodeCaller& calls, const Client& db,
                     BackupSink& sink, const ShardRanges& ranges)
    : request_(request),
      db_(db),
      calls_(calls),
      backend_(*detail::BackendOf(db)),
      sink_(sink),
      ids_(ranges.All()),
      roots_(ranges.roots()),
      shards_(static_cast<std::uint32_t>(ids_.size())) {
  const auto failed = std::make_shared<FailedSources>();
  for (std::uint32_t shard = 0; shard < shards_; ++shard) {
    sources_.push_back({sink.NodeOfBase(shard), failed});
  }
}

Result<CopyReport> BackupRun::Run(const ShardMap* reachable) {
  DECREE_CHECK(reachable == nullptr || sink_.reads_rows());  // it compares the slots of replicas
  const auto report = [this](bool finished) {
    request_.progress({"backup", done_, shards_, finished, {}, bytes_read_.load()});
  };
  report(false);
  Status copied;
  {
    const PeriodicJob redraw(kRedraw, [&] { report(false); });
    copied = reachable ? CopyWhatIsLeft(*reachable) : CopyAll();
  }
  if (!copied) return Interrupted() ? GivenUp() : copied.error();
  report(true);
  report_.bytes_read = bytes_read_;
  report_.damaged = sources_.front().failed->damaged();
  return report_;
}

bool BackupRun::HasSplit() {
  const auto map = calls_.FetchMap(request_.timeout);
  return map && (*map)->Ids().size() > shards_;
}

bool BackupRun::stopping() const { return failed_ || Interrupted(); }

Status BackupRun::CopyAll() {
  if (!request_.partial) {
    Status copied = CopyCuts(true);
    if (!report_.instant_missed) return copied;
  }
  const Result<FenceSupport> support = ProbeFences();
  if (!support) return support.error();
  if (*support == FenceSupport::kSupported) return CopyCuts(false);
  Status copied = CopyShards([this](std::uint32_t shard) { return FreezeAndCopy(shard); });
  if (!copied) return copied;
  report_.frozen_ms = WallMsNow();
  report_.whole_transactions = false;
  return {};
}

Status BackupRun::CopyWhatIsLeft(const ShardMap& reachable) {
  const Result<ShardSurvey> survey = SurveyShards(calls_, reachable);
  if (!survey) return survey.error();
  if (survey->leaderless.empty()) return CopyAll();
  report_.whole_transactions = false;
  Status copied = CopyShards([&](std::uint32_t shard) { return CopySurvivor(*survey, shard); });
  if (!copied || report_.gaps.missing.size() < shards_) return copied;
  return Error(Errc::kUnavailable, "no replica of any shard responds");
}

Status BackupRun::CopySurvivor(const ShardSurvey& survey, std::uint32_t shard) {
  const ShardMap& map = survey.reachable;
  for (int failures = 0; !survey.leaderless.contains(shard) && failures < kMostFailures;
       ++failures) {
    const auto frozen = FrozenFiles::Open(calls_, map, ids_[shard], sources_[shard]);
    if (stopping()) return GivenUp();
    if (!frozen && frozen.error() == Errc::kConflict) return frozen.error();
    if (!frozen && !FrozenFiles::CheckLeader(calls_, map, ids_[shard])) break;
    if (!frozen) continue;
    const Outcome outcome = Copy(shard, **frozen);
    if (!outcome.source_failed) return outcome.status;
  }
  return CopyStale(map, shard);
}

// If no member has the shard, any node may: one that the map does not list yet, or one that missed
// the split which created the shard.
Status BackupRun::CopyStale(const ShardMap& map, std::uint32_t shard) {
  std::deque<NodeId> members;
  for (const ReplicaPlace& place : map.Find(ids_[shard].id)->replicas)
    members.push_back(place.node);
  std::deque<NodeId> all;
  for (const NodeAddress& address : map.nodes) all.push_back(address.node);
  const Outcome of_members = CopyNewestReplica(shard, ids_[shard], members);
  if (!of_members.status && of_members.status.error() == Errc::kConflict) return of_members.status;
  Outcome outcome = of_members;
  for (const ShardAtDepth source : SelfAndAncestors(ids_[shard], roots_)) {
    if (outcome.source_failed) outcome = CopyNewestReplica(shard, source, all);
  }
  if (!outcome.status && !outcome.source_failed) return outcome.status;
  const std::lock_guard lock(report_mutex_);
  (outcome.status ? report_.gaps.stale : report_.gaps.missing).insert(shard);
  if (!outcome.status && !members.empty()) {
    report_.refusals[ids_[shard].id.value] = of_members.status.error().ToString();
  }
  return {};
}

// A replica's slot is known only once it is copied. Later ones open only if they are ahead of it.
BackupRun::Outcome BackupRun::CopyNewestReplica(std::uint32_t shard, ShardAtDepth source,
                                                std::deque<NodeId> nodes) {
  std::optional<ShardRange> part;
  if (source != ids_[shard]) part = RangeOf(ids_[shard], roots_);
  std::optional<NodeId> copied;
  Status last = Error(Errc::kUnavailable);
  for (int failures = 0; !nodes.empty(); nodes.pop_front()) {
    const Slot at_least{copied ? sink_.SlotOf(shard) + 1 : 0};
    const auto frozen = FrozenFiles::OpenStale(calls_, source, nodes.front(), at_least);
    if (stopping()) return {GivenUp()};
    if (!frozen) {
      if (last || last.error() != Errc::kConflict) last = frozen.error();  // or it has split
      continue;
    }
    const Outcome outcome = Copy(shard, **frozen, part);
    last = outcome.status;
    if (!last && (!outcome.source_failed || stopping())) return {last};
    if (!last && ++failures < kTriesOfASurvivor) nodes.push_back(nodes.front());
    if (!last && copied) nodes.push_back(*copied);  // its files were overwritten
    copied = last ? std::optional(nodes.front()) : std::nullopt;
  }
  return copied ? Outcome{} : Outcome{last, true};
}

Result<FenceSupport> BackupRun::ProbeFences() {
  const auto deadline = std::chrono::steady_clock::now() + kShardOpenTimeout;
  while (true) {
    Result<FenceSupport> support = BackupFence::Probe(backend_);
    if (support || Interrupted() || std::chrono::steady_clock::now() > deadline) return support;
    std::this_thread::sleep_for(kPause);
  }
}

Status BackupRun::CopyCuts(bool from_snapshot) {
  int failed_cuts = 0;
  int failed_copies = 0;
  while (true) {
    // The writes between the two steps may be more than the nodes can remember.
    const bool two_steps = failed_cuts < kTriesInTwoSteps;
    report_.one_instant = from_snapshot && two_steps;
    if (from_snapshot && !two_steps) {
      report_.instant_missed = true;
      return Error(Errc::kUnavailable, "cannot cut all shards at one instant");
    }
    const std::size_t refusals = sources_.front().failed->refusals().size();
    BackupCut cut(calls_, ids_, sources_, two_steps);
    Status frozen = report_.one_instant ? cut.FreezeOneInstant(db_)
                                 : cut.Freeze(backend_, FenceDuration(shards_, failed_cuts));
    report_.paused += cut.paused();
    if (!frozen) {
      if (Status left = AvoidDamagedReplicas(); !left) return left;
      // Each replica is found damaged only once, so these attempts end without being counted.
      const bool found_damage = sources_.front().failed->refusals().size() > refusals;
      if (found_damage && frozen.error() == Errc::kCorruption) continue;
      // Before it set a fence, the cut has already waited long for a shard.
      const bool fenced = cut.pinned() || cut.paused().count() > 0;
      if (!fenced || Interrupted() || ++failed_cuts == kMostFailedCuts) return frozen;
      if (HasSplit()) return frozen;
      std::this_thread::sleep_for(kPauseAfterFailedCut);
      continue;
    }
    failed_cuts = 0;
    report_.frozen_ms = cut.frozen_ms();
    std::atomic<bool> source_failed{false};
    Status copied = CopyShards([&](std::uint32_t shard) {
      const Outcome outcome = Copy(shard, *cut.Files(shard));
      cut.Release(shard);
      if (outcome.source_failed) source_failed = true;
      return outcome.status;
    });
    if (copied || !source_failed || Interrupted() || ++failed_copies == kMostFailures) {
      return copied;
    }
  }
}

// Asks for another source of each shard that a node has refused. kCorruption: one has none left.
Status BackupRun::AvoidDamagedReplicas() {
  FailedSources& failed = *sources_.front().failed;
  const Refusals refusals = failed.refusals();
  if (refusals.empty()) return {};
  const auto map = calls_.FetchMap(request_.timeout);
  if (!map) return {};  // the next cut reports that
  for (std::uint32_t shard = 0; shard < shards_; ++shard) {
    const auto first = refusals.lower_bound({ids_[shard].id, NodeId{}});
    if (first == refusals.end() || first->first.first != ids_[shard].id) continue;
    const Result<NodeId> other = FrozenFiles::FindUndamaged(**map, ids_[shard].id, failed);
    if (!other && other.error() == Errc::kCorruption) return other.error();
    NodeId& wanted = sources_[shard].wanted;
    if (other && refusals.contains({ids_[shard].id, wanted})) wanted = *other;
  }
  return {};
}

Status BackupRun::CopyShards(const std::function<Status(std::uint32_t)>& copy) {
  done_ = 0;
  failed_ = false;
  Status first;
  const Status ended = ForEachShard(shards_, kAtOnce, [&](std::uint32_t shard) {
    Status copied = Interrupted() ? Status(GivenUp()) : copy(shard);
    if (copied) ++done_;
    if (!copied && !failed_.exchange(true)) first = copied;  // the others end with kCancelled
    return copied;
  });
  return ended ? ended : first;
}

Status BackupRun::FreezeAndCopy(std::uint32_t shard) {
  for (int failures = 1;; ++failures) {
    const auto frozen =
        FrozenFiles::OpenWithin(calls_, ids_[shard], sources_[shard], kShardOpenTimeout);
    if (!frozen) return frozen.error();
    const Outcome outcome = Copy(shard, **frozen);
    if (!outcome.source_failed || stopping() || failures == kMostFailures) return outcome.status;
    std::this_thread::sleep_for(kPause);
  }
}

// A shard can split between the request for its files and their checkpoint, which then holds only
// half of its keys. The cut of a read snapshot also fixes the shard's range.
Status BackupRun::CheckNotSplit(std::uint32_t shard) {
  if (sink_.reads_rows() || report_.one_instant) return {};
  const auto map = calls_.FetchMap(request_.timeout);
  return map ? FrozenFiles::CheckLeader(calls_, **map, ids_[shard]) : map.error();
}

BackupRun::Outcome BackupRun::Copy(std::uint32_t shard, FrozenFiles& frozen,
                                   const std::optional<ShardRange>& part) {
  if (Status whole = CheckNotSplit(shard); !whole) return {whole, whole.error() != Errc::kConflict};
  Outcome outcome;
  BackupSource source;
  source.node = frozen.node().value;
  for (const FrozenFile& file : frozen.files()) {
    source.files.push_back({file.name, file.bytes, ToHex(file.checksum)});
  }
  const std::string range = part ? Encode(*part) : "";
  if (part) source.files.push_back({kRangeFile, range.size(), {}});
  source.read = [this, &frozen, &outcome, &range](const BackupFile& file, std::uint64_t offset) {
    if (stopping()) return Result<std::string>(GivenUp());
    if (file.name == kRangeFile) return Result<std::string>(range.substr(offset));
    Result<std::string> bytes = frozen.Read(file.name, offset);
    outcome.source_failed = !bytes;
    if (bytes) bytes_read_ += bytes->size();
    return bytes;
  };
  // Checking the files of the base or of an earlier attempt reads nothing from the node, and can
  // take longer than the minute for which it keeps unread files.
  const PeriodicJob keep_alive(kCopyKeepAliveInterval, [&frozen] { frozen.KeepAlive(); });
  outcome.status = sink_.CopyShard(shard, source);
  if (!outcome.status && outcome.status.error() == Errc::kCorruption) {
    if (Status whole = frozen.AskForDamage(); !whole) outcome.status = std::move(whole);
  }
  // Damaged bytes may be its disk's: another replica has others.
  if (!outcome.status && (outcome.status.error() == Errc::kCorruption || frozen.unreadable())) {
    outcome.source_failed = true;
    sources_[shard].failed->AddDamage(frozen.node(), ids_[shard].id);
  }
  if (outcome.source_failed) sources_[shard].failed->Add(frozen.node());
  return outcome;
}

}  // namespace decree::bulk
