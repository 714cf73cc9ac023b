// What a location must hold, from the history of its backups. It shares no code with pruning.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/backup/memory_location.h"

namespace decree::bulk::test {

class LocationModel {
 public:
  using Step = std::uint64_t;  // orders events, whatever the clocks say

  struct PruneFacts {
    Retention retention;
    Step began = 0;
    std::uint64_t now_ms = 0;  // the latest time that both of its clocks have reached
  };

  LocationModel(Bucket& bucket, const ObjectCipher& cipher)
      : bucket_(bucket), reader_(bucket, cipher) {}

  const std::string& violation() const { return violation_; }  // the first
  Step NextStep() { return ++step_; }
  // From now on, a backup that a prune overlaps may be damaged (see the test).
  void OnClockSetBackDuringRun() { clock_is_sound_ = false; }

  void OnIndexStored(const std::string& name, const Files& files, Step began) {
    const Bucket::Object& object = bucket_.objects.at(name);
    const BackupId id = BackupId::FromName(name).value();
    Backup backup{id, files, began, NextStep(), object.stored_ms};
    const auto index = DecodeIndex(id, object.bytes, reader_.repository.options().cipher);
    for (const IndexFile& file : index.value().shards.front().files) {
      for (const Extent& extent : file.extents) backup.packs.insert(extent.pack.Name());
    }
    // The last look at the packs precedes the write, so a later loss is not the writer's fault.
    for (const std::string& pack : backup.packs) {
      if (lost_.contains(pack) && lost_[pack] > began) backup.damaged = backup.stored;
    }
    backup.punctual = object.stored_ms <= index->upload_started_ms + 12 * kHourMs;
    backups_[name] = std::move(backup);
  }

  void OnConfirmed(const std::string& name, bool takes_over, Step began) {
    const std::size_t at = name.find('-') + 1;
    const std::uint64_t generation = ParseHex64(name.substr(at, 16)).value();
    const std::uint64_t cluster = ParseHex64(name.substr(at + 17, 16)).value();
    bool follows_other = false;
    for (const auto& [other_generation, other] : claims_) {
      if (other.cluster == cluster) follows_other = false;
      if (other.cluster != cluster && other.confirmed < began) follows_other = true;
    }
    Expect(takes_over || !follows_other, name + " buries another cluster's backups");
    const auto claim = claims_.try_emplace(generation, cluster, NextStep()).first;
    Expect(claim->second.cluster == cluster, name + " is the second claim of its generation");
  }

  void OnCommitted(const BackupId& id) {
    const std::string name = id.Name();
    Backup& backup = backups_.at(name);
    backup.committed = true;
    for (const auto& [other_name, other] : backups_) {
      const bool earlier = other.stored < backup.began;
      Expect(!earlier || name < other_name || !clock_is_sound_,
             std::string(name).append(" sorts behind the earlier ").append(other_name));
    }
    for (const auto& [generation, claim] : claims_) {
      Expect(generation <= id.generation || claim.confirmed > backup.stored,
             name + " of a former owner has succeeded");
    }
    CheckReadable(name, backup);
  }

  // By the test, as a lifecycle rule or a bad disk would.
  void OnDamaged(const std::string& object) {
    lost_[object] = NextStep();
    for (auto& [name, backup] : backups_) {
      if (name == object || backup.packs.contains(object)) {
        backup.damaged = std::min(backup.damaged, step_);
      }
    }
  }

  void OnDeleted(const std::string& object, const PruneFacts& prune) {
    if (object.starts_with(kIndexFolder)) CheckExpired(object, prune);
    for (const auto& [name, backup] : backups_) {
      if (!backup.packs.contains(object) || !Exists(name)) continue;
      Expect(backup.stored > prune.began,
             std::string(object).append(" was deleted, but is named by ").append(name));
      CheckReadable(name, backup);
    }
    // A backup that is gone has left a substitute, also if several prunes ran at once.
    for (const auto& [name, backup] : backups_) {
      if (!backup.committed || Exists(name) || !clock_is_sound_) continue;
      const auto is_substitute = [&name, this](const auto& other) {
        return other.first < name && Exists(other.first) &&
               (other.second.damaged != kNever || HasPacks(other.second));
      };
      Expect(std::ranges::any_of(backups_, is_substitute), "nothing intact is newer than " + name);
    }
  }

  void CheckChoice(std::optional<std::uint64_t> at_ms) {
    const Result<BackupIndex> chosen = reader_.repository.Choose(at_ms);
    const Backup* best = nullptr;
    for (const auto& [name, backup] : backups_) {
      if (!Exists(name) || backup.id.time_ms > at_ms.value_or(kNever)) continue;
      if (best == nullptr || backup.Rank() > best->Rank()) best = &backup;
    }
    if (best == nullptr) return Expect(CodeOf(chosen) == Errc::kNotFound, "chose from nothing");
    Expect(chosen ? chosen->id == best->id : lost_.contains(best->id.Name()),
           "did not choose " + best->id.Name());
  }

  void CheckAllReadable() {
    for (const auto& [name, backup] : backups_) CheckReadable(name, backup);
  }

  // After a prune that ran alone, when all objects were a day old.
  void CheckNoGarbage(const Retention& retention) {
    std::set<std::string> needed;
    std::set<std::pair<std::uint64_t, std::uint64_t>> days;
    bool is_newest = true;
    for (const auto& [name, backup] : backups_) {
      if (!Exists(name)) continue;
      if (lost_.contains(name)) return;  // an unreadable index keeps all packs
      needed.insert(backup.packs.begin(), backup.packs.end());
      const std::chrono::milliseconds age = Elapsed(backup.id.time_ms, bucket_.now_ms);
      const bool has_own_day = age <= retention.keep && !days.contains(backup.Day());
      Expect(std::exchange(is_newest, false) || age <= retention.keep_all || has_own_day,
             name + " has expired, but stays");
      if (backup.committed && backup.punctual && HasPacks(backup)) days.insert(backup.Day());
    }
    for (const std::string& pack : bucket_.Names(kPackFolder)) {
      Expect(needed.contains(pack.substr(0, pack.find(kDamageSuffix))),
             pack + " is garbage, but stays");
    }
    Expect(bucket_.Names("unfinished/").empty(), "a note or a reservation stays");
  }

  void Expect(bool holds, const std::string& otherwise) {
    if (!holds && violation_.empty()) violation_ = otherwise;
  }

 private:
  static constexpr std::uint64_t kNever = UINT64_MAX;

  struct Backup {
    BackupId id;
    Files files;
    Step began = 0;
    Step stored = 0;
    std::uint64_t stored_ms = 0;
    std::set<std::string> packs;
    Step damaged = kNever;   // by the test
    bool committed = false;  // its writer reported success
    bool punctual = false;   // by the clock of the store, it took at most 12 hours

    std::pair<std::uint64_t, std::uint64_t> Day() const { return {id.store, id.time_ms / kDayMs}; }
    std::pair<std::uint64_t, std::uint64_t> Rank() const { return {id.generation, id.order_ms}; }
  };

  struct Confirmation {
    std::uint64_t cluster = 0;
    Step confirmed = 0;
  };

  bool Exists(const std::string& name) const { return bucket_.objects.contains(name); }
  bool HasPacks(const Backup& backup) const {
    return std::ranges::all_of(backup.packs, [this](const auto& pack) { return Exists(pack); });
  }

  void CheckReadable(const std::string& name, const Backup& backup) {
    if (!Exists(name)) return;
    const Result<Files> files = ReadBack(reader_.repository, backup.id);
    if (files) return Expect(*files == backup.files, name + " has other bytes");
    Expect(!backup.committed || backup.damaged != kNever || !clock_is_sound_,
           name + " is damaged: " + files.error().detail());
  }

  void CheckExpired(const std::string& name, const PruneFacts& prune) {
    const Backup& victim = backups_.at(name);
    bool has_successor = false;
    bool day_is_covered = false;
    std::uint64_t last_old_ms = 0;
    for (const auto& [other_name, other] : backups_) {
      const bool old = other.stored_ms + kDayMs <= prune.now_ms;
      if (old) last_old_ms = std::max(last_old_ms, other.id.time_ms);
      if (other_name >= name || other.damaged < prune.began) continue;
      has_successor |= old;
      day_is_covered |= other.Day() == victim.Day();
    }
    const std::uint64_t end_ms =
        prune.retention.unattended ? std::min(prune.now_ms, last_old_ms + kDayMs) : prune.now_ms;
    const std::chrono::milliseconds age = Elapsed(victim.id.time_ms, end_ms);
    Expect(has_successor, name + " was deleted without an intact successor that is a day old");
    Expect(age > prune.retention.keep_all && (age > prune.retention.keep || day_is_covered),
           name + " was deleted, but has not expired");
  }

  Bucket& bucket_;
  const Process reader_;
  std::map<std::string, Backup> backups_;  // all whose index was ever stored, the newest first
  std::map<std::string, Step> lost_;       // objects that the test has damaged
  std::map<std::uint64_t, Confirmation> claims_;  // by generation
  Step step_ = 0;
  bool clock_is_sound_ = true;
  std::string violation_;
};

}  // namespace decree::bulk::test
