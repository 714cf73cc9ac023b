// Whole lifetimes of instances that share a location, as with --restore-if-new: deploys that
// overlap, test copies, crash loops and paused owners, while the location is slow, down, full or
// damaged. An instance's data is the text of all its writes, so a lost write shows in a prefix.
//
// DECREE_SEED=N replays one seed.
#include <gtest/gtest.h>

#include <cstdlib>
#include <deque>
#include <set>

#include "client/backup/location/take_over.h"
#include "tests/backup/actor_scheduler.h"
#include "tests/backup/memory_location.h"
#include "tests/base/scale.h"

namespace decree::bulk::test {
namespace {

constexpr std::uint64_t kPeriodMs = 4000;  // of heartbeats and backups
constexpr std::chrono::milliseconds kPeriod(kPeriodMs);
constexpr std::uint64_t kRunMs = 200'000;

class Lifetimes {
 public:
  explicit Lifetimes(std::uint64_t seed)
      : random_(seed),
        scheduler_([this](std::uint64_t now_ms) { bucket_.now_ms = kFirstMidnightMs + now_ms; }) {}

  std::string Run() {
    Expect(CreateLocation(reader_.repository).has_value(), "cannot create the location");
    for (std::uint64_t at_ms = 0; at_ms < kRunMs;) {
      scheduler_.After(at_ms, [this] { StartInstance(); });
      at_ms += random_.Below(random_.Chance(0.4) ? 30 : 50'000);
    }
    for (std::uint64_t faults = random_.Below(6); faults > 0; --faults) {
      scheduler_.After(random_.Below(kRunMs), [this] { StartFault(); });
    }
    scheduler_.Run();
    CheckListedBackups();
    // Once all have ended, a new instance gets the location.
    down_until_ms_ = full_until_ms_ = slow_until_ms_ = 0;
    scheduler_.After(0, [this] {
      scheduler_.Start([this] {
        Instance& last = instances_.emplace_back(bucket_, instances_.size() + 1);
        last.ends_ms = Now() + 30'000;
        Expect(Claim(last), "the last instance cannot claim");
      });
    });
    scheduler_.Run();
    return violation_;
  }

  std::uint64_t handovers() const { return handovers_; }

 private:
  struct Instance {
    Instance(Bucket& bucket, std::uint64_t id) : process(bucket, {}, id, 10), id(id) {}

    Process process;
    const std::uint64_t id;
    std::uint64_t ends_ms = 0;
    std::uint64_t paused_until_ms = 0;
    bool crashes = false;
    bool stopping = false;
    bool beats = false;
    // It has been paused, has crashed or is releasing the location. No other may be displaced.
    bool replaceable = false;
    std::uint64_t generation = 0;
    StoreMetadata store;
    Files files;
  };

  std::uint64_t Now() const { return scheduler_.now_ms(); }
  void Expect(bool holds, const std::string& otherwise) {
    if (!holds && violation_.empty()) violation_ = otherwise;
  }

  void StartFault() {
    const std::uint64_t until_ms = Now() + random_.Below(40'000);
    const std::uint64_t kind = random_.Below(5);
    if (kind == 0) down_until_ms_ = until_ms;
    if (kind == 1) full_until_ms_ = until_ms;
    if (kind == 2) slow_until_ms_ = until_ms;
    if (kind == 3 && !owners_.empty()) {
      Instance& owner = instances_[owners_.rbegin()->second - 1];
      owner.paused_until_ms = until_ms;
      owner.replaceable = true;
    }
    if (kind == 4 && !owners_.empty()) {
      const Result<BackupIndex> newest = reader_.repository.Choose({});
      if (!newest) return;
      const Extent& extent = newest->shards[0].files[0].extents[0];
      bucket_.objects.at(extent.pack.Name()).bytes.at(extent.offset) = '#';
      damaged_ms_.try_emplace(extent.pack, bucket_.now_ms);
    }
  }

  Status Before(Instance& instance, Request request, const std::string& name) {
    const bool slow = Now() < slow_until_ms_ && name.starts_with(kPackFolder);
    scheduler_.Sleep(1 + random_.Below(slow ? 3000 : 40));
    if (request == Request::kPut && name.starts_with(kIndexFolder) && random_.Chance(0.01)) {
      instance.paused_until_ms = Now() + random_.Below(40'000);
      instance.replaceable = true;
    }
    if (Now() < instance.paused_until_ms) scheduler_.Sleep(instance.paused_until_ms - Now());
    if (Now() < down_until_ms_ || (instance.crashes && Now() >= instance.ends_ms)) {
      return Errc::kUnavailable;
    }
    const bool full = Now() < full_until_ms_ && request == Request::kPut;
    return full && !name.starts_with(kOwnerFolder) ? Status(Errc::kNoSpace) : Status();
  }

  void OnPut(Instance& instance, const std::string& name) {
    if (name.starts_with(kIndexFolder)) contents_[name] = instance.files;
    if (!name.ends_with("-confirmed")) return;
    const std::uint64_t generation = ParseHex64(name.substr(name.find('-') + 1, 16)).value();
    Expect(owners_.try_emplace(generation, instance.id).first->second == instance.id,
           name + " is the second claim of its generation");
    const auto former = owners_.find(generation);
    if (former == owners_.begin()) return;
    const Instance& owner = instances_[std::prev(former)->second - 1];
    const bool ended = Now() >= owner.ends_ms && (owner.crashes || !owner.beats);
    Expect(&owner == &instance || owner.replaceable || ended, name + " displaces a running owner");
  }

  void StartInstance() {
    Instance& instance = instances_.emplace_back(bucket_, instances_.size() + 1);
    instance.ends_ms = Now() + random_.Below(random_.Chance(0.2) ? 3000 : 70'000);
    instance.crashes = random_.Chance(0.4);
    MemoryStore& store = *instance.process.store;
    store.page_size = random_.Chance(0.2) ? 8 : 1000;
    store.before = std::bind_front(&Lifetimes::Before, this, std::ref(instance));
    store.after = [this, &instance](Request request, const std::string& name) {
      if (request == Request::kPut) OnPut(instance, name);
      return Status();
    };
    scheduler_.Start([this, &instance] { Live(instance); });
  }

  bool Claim(Instance& instance) {
    Claimant claimant({instance.id}, kPeriod);
    for (; Now() < instance.ends_ms; scheduler_.Sleep(1000)) {
      const Result<ClaimProgress> step = claimant.Step(instance.process.repository);
      instance.generation = step ? step->generation.value_or(0) : 0;
      if (instance.generation != 0) return true;
    }
    return false;
  }

  void Beat(Instance& instance) {
    while (!instance.stopping) {
      const auto beat = Heartbeat(instance.process.repository, {instance.id}, kPeriod);
      if (CodeOf(beat) == Errc::kWrongCluster) break;
      scheduler_.Sleep(kPeriodMs);
    }
    instance.beats = false;
  }

  bool Restore(Instance& instance) {
    const Repository& repository = instance.process.repository;
    const Result<BackupIndex> index = repository.Choose({});
    if (CodeOf(index) == Errc::kNotFound) return true;
    const Result<Files> files = index ? ReadBack(repository, index->id) : index.error();
    if (!files) return false;
    instance.files = *files;
    instance.store = index->store;
    if (!TakeOver(repository, *index, instance.id)) return false;
    Expect(instance.files["writes"].starts_with(saved_), "a successful backup's writes are lost");
    ++handovers_;
    return true;
  }

  void WriteAndBackUp(Instance& instance) {
    const Repository& repository = instance.process.repository;
    instance.files["writes"] += std::to_string(instance.id) + ' ';
    instance.files[std::to_string(random_.Below(4)) + ".sst"] = ToHex64(random_.Next());
    const std::uint64_t began_ms = bucket_.now_ms;
    const auto index =
        BackUp(repository, instance.files, {.cluster = instance.id, .store = instance.store});
    if (CodeOf(index) == Errc::kNoSpace) (void)Prune(repository, {.discard_unfinished = true});
    if (!index) return;
    Expect(index->id.generation == instance.generation, "a backup has another generation");
    if (instance.files["writes"].size() > saved_.size()) saved_ = instance.files["writes"];
    index->ForEachExtent([&](const Extent& extent) {
      const auto damaged = damaged_ms_.find(extent.pack);
      Expect(damaged == damaged_ms_.end() || damaged->second >= began_ms ||
                 reader_.repository.ReadExtent(extent).has_value(),
             "a backup reuses a pack that was damaged before it began");
    });
  }

  void Live(Instance& instance) {
    if (!Claim(instance)) return;
    instance.beats = true;
    scheduler_.After(0, [&] { scheduler_.Start([&] { Beat(instance); }); });
    bool restored = false;
    while (Now() < instance.ends_ms) {
      if (restored) WriteAndBackUp(instance);
      if (!restored) restored = Restore(instance);
      scheduler_.Sleep(kPeriodMs);
    }
    if (restored) WriteAndBackUp(instance);
    instance.stopping = true;
    while (instance.beats) scheduler_.Sleep(500);
    (void)Release(instance.process.repository, instance.id);
  }

  // What a listing calls intact restores exactly, unless no later backup has reread its damage.
  void CheckListedBackups() {
    const Repository& repository = reader_.repository;
    const PackListing packs = repository.ListPacks().value();
    const BackupListing listing = repository.ListBackups().value();
    for (const ListedBackup& backup : listing.backups) {
      const BackupIndex index = repository.ReadIndex(backup).value();
      bool damaged = false;
      index.ForEachExtent([&](const Extent& each) { damaged |= damaged_ms_.contains(each.pack); });
      const std::string name = backup.id.Name();
      Expect(damaged || CheckPacks(index, packs), name + " is listed as lost without a cause");
      const Result<Files> files = ReadBack(repository, backup.id);
      Expect(files ? *files == contents_.at(name) : damaged, name + " does not restore");
    }
  }

  Random random_;
  Bucket bucket_;
  const Process reader_{bucket_};
  ActorScheduler scheduler_;
  std::deque<Instance> instances_;                 // by ID, from 1
  std::map<std::uint64_t, std::uint64_t> owners_;  // by generation
  std::map<std::string, Files> contents_;          // by the name of the index
  std::map<PackId, std::uint64_t> damaged_ms_;
  std::string saved_;  // the writes of all successful backups
  std::uint64_t down_until_ms_ = 0;
  std::uint64_t full_until_ms_ = 0;
  std::uint64_t slow_until_ms_ = 0;
  std::uint64_t handovers_ = 0;
  std::string violation_;
};

TEST(LocationLifetimesTest, NoOwnerIsDisplacedAndNoSavedWriteIsLost) {
  const char* const chosen = std::getenv("DECREE_SEED");  // NOLINT(concurrency-mt-unsafe)
  const std::uint64_t first = chosen != nullptr ? std::strtoull(chosen, nullptr, 10) : 1;
  const std::uint64_t seeds = chosen != nullptr ? 1 : decree::test::Scaled(20);
  std::uint64_t handovers = 0;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    Lifetimes run(seed);
    ASSERT_EQ(run.Run(), "") << "replay with DECREE_SEED=" << seed;
    handovers += run.handovers();
  }
  if (seeds < 20) return;
  EXPECT_GT(handovers, seeds);
}

}  // namespace
}  // namespace decree::bulk::test
