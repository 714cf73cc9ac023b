#include "client/backup/location/owner.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"

namespace decree::bulk {
namespace {

using Action = Ownership::Action;
using Mode = Ownership::Mode;

constexpr std::string_view kCreatedName = "owners/created";
constexpr std::string_view kClaimPrefix = "owners/claim-";
constexpr std::string_view kHeartbeatPrefix = "owners/heartbeat-";
constexpr std::size_t kMaxHeartbeatBytes = 256;
constexpr std::chrono::milliseconds kDefaultIntervalOf070 = std::chrono::minutes(5);
constexpr int kMaxClaimRounds = 12;  // a claim takes three

// Ascending, so that a listing of several pages cannot miss both a claim and the one that replaces
// it.
std::string NameOf(const Claim& claim) {
  return std::string(kClaimPrefix) + ToHex64(claim.generation) + '-' + ToHex64(claim.cluster) +
         (claim.confirmed ? "-confirmed" : "-proposed");
}

std::optional<Claim> ClaimFromName(std::string_view name) {
  if (!name.starts_with(kClaimPrefix)) return std::nullopt;
  const std::string_view rest = name.substr(kClaimPrefix.size());
  if (rest.size() <= 2 * kHex64Digits) return std::nullopt;
  const Claim claim{ParseHex64(rest.substr(0, kHex64Digits)).value_or(0),
                    ParseHex64(rest.substr(kHex64Digits + 1, kHex64Digits)).value_or(0),
                    rest.ends_with("-confirmed")};
  const bool possible = claim.generation > 0 && claim.generation <= kMaxGeneration;
  return possible && NameOf(claim) == name ? std::optional(claim) : std::nullopt;
}

std::string HeartbeatName(std::uint64_t cluster) {
  return std::string(kHeartbeatPrefix) + ToHex64(cluster);
}

Status PutHeartbeat(const Repository& repository, std::uint64_t cluster,
                    std::chrono::milliseconds period) {
  const std::string random = ToHex64(repository.options().new_upload_id().low);
  return repository.store().Put(HeartbeatName(cluster),
                                std::to_string(period.count()) + ' ' + random + '\n');
}

// A damaged heartbeat must not pass for a released one.
std::chrono::milliseconds PeriodOf(std::string_view heartbeat) {
  std::uint32_t period_ms = 0;
  const std::string_view digits = heartbeat.substr(0, heartbeat.find(' '));
  const auto [end, error] = std::from_chars(digits.begin(), digits.end(), period_ms);
  const bool intact = error == std::errc() && end == digits.end() &&
                      heartbeat.size() == digits.size() + kHex64Digits + 2;
  return intact ? std::chrono::milliseconds(period_ms) : kMaxHeartbeatPeriod;
}

Error OwnedByAnother(const Repository& repository, const Claim& owner, std::uint64_t cluster) {
  return {Errc::kWrongCluster,
          repository.name() + " belongs to cluster " + ToHex64(owner.cluster) + " (generation " +
              std::to_string(owner.generation) + "), not to " + ToHex64(cluster) +
              "; restore its newest backup if this cluster is to have its data. Then make one "
              "backup with --take-over, or choose another location"};
}

// What one look at a location has found. Each call adds to the view.
struct Survey {
  Status ReadClaims(const Repository& repository);
  Status ReadBackups(const Repository& repository);
  Status ReadSignsOfLife(const Repository& repository, std::uint64_t now_ms,
                         std::chrono::milliseconds backup_interval);

  std::vector<objects::ObjectInfo> objects;  // in kOwnerFolder
  BackupListing listing;
  OwnershipView view;
};

Status Survey::ReadClaims(const Repository& repository) {
  auto listed = repository.store().List(std::string(kOwnerFolder));
  if (!listed) return listed.error();
  objects = *std::move(listed);
  for (const objects::ObjectInfo& object : objects) {
    const std::optional<Claim> claim = ClaimFromName(object.name);
    view.created |= claim || object.name == kCreatedName;
    if (claim) view.claims.push_back(*claim);
  }
  return {};
}

Status Survey::ReadBackups(const Repository& repository) {
  Result<BackupListing> listed = repository.ListBackups();
  if (!listed) return listed.error();
  listing = *std::move(listed);
  if (listing.backups.empty()) return {};
  const BackupId& newest = listing.backups.front().id;
  view.newest_backup = Claim{newest.generation, newest.cluster};
  view.created = true;
  return {};
}

Status Survey::ReadSignsOfLife(const Repository& repository, std::uint64_t now_ms,
                               std::chrono::milliseconds backup_interval) {
  const auto age_of = [&](const std::string& name) {
    const auto listed = std::ranges::find(objects, name, &objects::ObjectInfo::name);
    return Elapsed(listed == objects.end() ? now_ms : listed->stored_ms, now_ms);
  };
  for (Claim& claim : view.claims) claim.age = age_of(NameOf(claim));
  const std::optional<Claim> owner = view.Owner();
  if (!owner) return {};
  if (owner->generation == 0) {
    // Release 0.7.0 writes only backups. Its interval is ours, or else shows in the last two.
    const std::vector<ListedBackup>& backups = listing.backups;
    const std::uint64_t previous_ms = backups[backups.size() > 1 ? 1 : 0].stored_ms;
    const auto gap = std::min(Elapsed(previous_ms, backups[0].stored_ms), kDefaultIntervalOf070);
    view.heartbeat = {std::max({backup_interval, HeartbeatPeriod(backup_interval), gap}),
                      backups[0].id.upload.low, Elapsed(backups[0].stored_ms, now_ms)};
    return {};
  }
  const std::string name = HeartbeatName(owner->cluster);
  const Result<std::string> text = repository.store().Get(name, 0, kMaxHeartbeatBytes);
  if (!text) return text.error() == Errc::kNotFound ? Status() : text.error();
  view.heartbeat = {PeriodOf(*text), Hash64(*text), age_of(name)};
  return {};
}

// Each start on an empty disk leaves a claim. A failure here only leaves them to the next claim.
void RemoveFormerOwners(const Repository& repository, const Survey& survey,
                        std::uint64_t generation) {
  std::set<std::string> current;
  for (const Claim& claim : survey.view.claims) {
    if (claim.generation < generation) continue;
    current.insert({NameOf(claim), HeartbeatName(claim.cluster)});
  }
  for (const objects::ObjectInfo& object : survey.objects) {
    const bool known = ClaimFromName(object.name) || object.name.starts_with(kHeartbeatPrefix);
    if (known && !current.contains(object.name) && !repository.store().Delete(object.name)) return;
  }
}

// Carries out the decisions of an Ownership, until one needs no write.
class ClaimRun {
 public:
  // Without a `period` it writes no heartbeat.
  ClaimRun(const Repository& repository, Ownership& ownership,
           std::optional<std::chrono::milliseconds> period,
           std::chrono::milliseconds backup_interval = {})
      : repository_(repository),
        ownership_(ownership),
        period_(period),
        backup_interval_(backup_interval) {}

  Result<Ownership::Decision> Run();  // kRefuse becomes an error
  BackupListing TakeListing() { return std::move(survey_.listing); }

 private:
  Status Look();
  Status PrepareConfirmation();
  Status Write(const Ownership::Decision& decision);

  const Repository& repository_;
  Ownership& ownership_;
  const std::optional<std::chrono::milliseconds> period_;
  const std::chrono::milliseconds backup_interval_;
  Survey survey_;
};

Status ClaimRun::Look() {
  const bool succeeds = ownership_.mode() == Mode::kSucceed;
  survey_ = {};
  if (Status read = survey_.ReadClaims(repository_); !read) return read;
  if (Status read = survey_.ReadBackups(repository_); !read) return read;
  if (!succeeds || !survey_.view.created) return {};  // a missing directory has no clock
  const Result<std::uint64_t> now_ms = repository_.CheckClocks();
  if (!now_ms) return now_ms.error();
  return survey_.ReadSignsOfLife(repository_, *now_ms, backup_interval_);
}

// The heartbeat precedes the confirmation, so that no claimant finds the owner without one.
Status ClaimRun::PrepareConfirmation() {
  const std::vector<ListedBackup>& backups = survey_.listing.backups;
  if (!backups.empty() && backups.back().id.generation == 0) {
    Status marked = repository_.store().Put(std::string(kFormatMarkName), FormatMark());
    if (!marked) return marked;
  }
  return period_ ? PutHeartbeat(repository_, ownership_.cluster().id, *period_) : Status();
}

Status ClaimRun::Write(const Ownership::Decision& decision) {
  if (decision.generation > kMaxGeneration) {
    return Error(Errc::kCorruption, repository_.name() + " has no generation left to claim");
  }
  const bool confirms = decision.action == Action::kConfirm;
  Status ready = confirms ? PrepareConfirmation() : repository_.CheckKey(survey_.listing);
  if (!ready) return ready;
  return repository_.store().Put(NameOf({decision.generation, decision.cluster, confirms}), "\n");
}

Result<Ownership::Decision> ClaimRun::Run() {
  bool claimed = false;
  for (int round = 0; round < kMaxClaimRounds; ++round) {
    if (const Status looked = Look(); !looked) return looked.error();
    const Ownership::Decision decision =
        ownership_.Decide(survey_.view, repository_.options().steady_now());
    if (decision.action == Action::kRefuse) {
      return OwnedByAnother(repository_, {decision.generation, decision.cluster},
                            ownership_.cluster().id);
    }
    if (decision.action != Action::kPropose && decision.action != Action::kConfirm) {
      if (claimed && decision.action == Action::kOwn) {
        RemoveFormerOwners(repository_, survey_, decision.generation);
      }
      return decision;
    }
    if (const Status written = Write(decision); !written) return written.error();
    claimed = decision.action == Action::kConfirm;
  }
  return Error(Errc::kConflict, "other clusters keep claiming " + repository_.name());
}

std::string WaitMessage(const Repository& repository, const Ownership::Decision& decision) {
  if (decision.action == Action::kAwaitCreation) {
    return repository.name() +
           " is no backup location. Check the URL. For a new store, create it with `decree backups "
           "init URL`";
  }
  const std::string cluster = "waiting for cluster " + ToHex64(decision.cluster);
  if (decision.action == Action::kAwaitRival) {
    return cluster + ", which is claiming " + repository.name() + " too";
  }
  return cluster + ", which owns " + repository.name() + ", to stop or to miss three " +
         (decision.generation == 0 ? "backups" : "heartbeats") +
         ". For a test copy, use `decree restore` and another location";
}

}  // namespace

Status CreateLocation(const Repository& repository) {
  const Result<BackupListing> listing = repository.ListBackups();
  if (!listing) return listing.error();
  if (Status right = repository.CheckKey(*listing); !right) return right;
  return repository.store().Put(std::string(kCreatedName), "Decree backup location\n");
}

Result<bool> IsCreated(const Repository& repository) {
  Survey survey;
  if (const Status read = survey.ReadClaims(repository); !read) return read.error();
  if (const Status read = survey.ReadBackups(repository); !read) return read.error();
  return survey.view.created;
}

Claimant::Claimant(const ClaimingCluster& cluster, std::chrono::milliseconds backup_interval)
    : backup_interval_(backup_interval), ownership_(cluster, Mode::kSucceed) {}

Result<ClaimProgress> Claimant::Step(const Repository& repository) {
  const Result<Ownership::Decision> decision =
      ClaimRun(repository, ownership_, HeartbeatPeriod(backup_interval_), backup_interval_).Run();
  if (!decision) {
    ownership_.OnError();
    return decision.error();
  }
  if (decision->action == Action::kOwn) return ClaimProgress{decision->generation, 0, {}};
  return ClaimProgress{std::nullopt, decision->cluster, WaitMessage(repository, *decision)};
}

// The indexes are many, so they are listed only if the claims do not show this owner.
Result<std::uint64_t> Heartbeat(const Repository& repository, const ClaimingCluster& cluster,
                                std::chrono::milliseconds period) {
  Survey survey;
  if (const Status read = survey.ReadClaims(repository); !read) return read.error();
  Result<Ownership::Decision> decision =
      Ownership(cluster, Mode::kContinue).Decide(survey.view, {});
  if (decision->action != Action::kOwn) {
    Ownership ownership(cluster, Mode::kContinue);
    decision = ClaimRun(repository, ownership, period).Run();
    if (!decision) return decision.error();
  }
  if (const Status put = PutHeartbeat(repository, cluster.id, period); !put) return put.error();
  return decision->generation;
}

Status Release(const Repository& repository, std::uint64_t cluster) {
  Survey survey;
  if (Status read = survey.ReadClaims(repository); !read) return read;
  const std::optional<Claim> owner = survey.view.Owner();
  return owner && owner->cluster == cluster ? PutHeartbeat(repository, cluster, {}) : Status();
}

Result<OwnedLocation> Acquire(const Repository& repository, const ClaimingCluster& cluster,
                              bool take_over) {
  Ownership ownership(cluster, take_over ? Mode::kTakeOver : Mode::kContinue);
  ClaimRun run(repository, ownership, std::nullopt);
  const Result<Ownership::Decision> decision = run.Run();
  if (!decision) return decision.error();
  return OwnedLocation{decision->generation, run.TakeListing()};
}

Status CheckOwner(const Repository& repository, const BackupId& backup) {
  Survey survey;
  if (Status read = survey.ReadClaims(repository); !read) return read;
  const std::optional<Claim> owner = survey.view.Owner();
  if (!owner || owner->generation <= backup.generation || DECREE_BUG(FORMER_OWNER_COMMITS)) {
    return {};
  }
  if (owner->cluster != backup.cluster) return OwnedByAnother(repository, *owner, backup.cluster);
  return Error(Errc::kConflict, repository.name() + " was claimed again during the backup");
}

}  // namespace decree::bulk
