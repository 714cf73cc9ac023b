// Backups and prunes of one location in random interleavings, with pauses of up to days around each
// request, crashes, failing requests, wrong clocks and damaged objects.
//
// If the store's clock goes back by hours while a backup or a prune runs, new objects can look old.
// A prune can then damage a backup that is committed after it began. The model still demands that
// no backup from before the prune is damaged, and that none reads back with other bytes.
//
// DECREE_SEED=N replays one seed.
#include <gtest/gtest.h>

#include <cstdlib>

#include "tests/backup/actor_scheduler.h"
#include "tests/backup/location_model.h"
#include "tests/base/scale.h"

namespace decree::bulk::test {
namespace {

// A run has only some of the faults, so that none hides the effects of another.
struct Faults {
  explicit Faults(Random& random) {
    for (double* const chance : {&errors, &crashes, &damage, &own_clocks, &store_clock}) {
      if (random.Chance(0.6)) *chance = 0;
    }
    for (double* const chance : {&pauses, &commit_pauses, &page_pauses, &delete_pauses}) {
      if (random.Chance(0.35)) *chance = 0;
    }
    if (random.Chance(0.7)) both_clocks = 0;
    back_during_runs = random.Chance(0.3);
  }

  // For each request.
  double errors = 0.01;
  double crashes = 0.005;
  double pauses = 0.01;
  double commit_pauses = 0.3;
  double page_pauses = 0.2;
  double delete_pauses = 0.3;
  // For each start of an actor.
  double damage = 0.1;
  double own_clocks = 0.15;
  double store_clock = 0.15;
  double both_clocks = 0.2;  // as at a file:// location
  bool back_during_runs = false;
};

class LocationRun {
 public:
  explicit LocationRun(std::uint64_t seed)
      : random_(seed),
        faults_(random_),
        cipher_(random_.Chance(0.05) ? CipherOf('k') : ObjectCipher()),
        model_(bucket_, cipher_),
        scheduler_([this](std::uint64_t /*now_ms*/) { SetClock(); }) {}

  std::string Run() {
    const std::uint64_t gap_ms = random_.Between(4, 24) * kHourMs;
    std::uint64_t start_ms = 0;
    for (int i = 0; i < 30; ++i) {
      start_ms += random_.Below(random_.Chance(0.2) ? 1000 : gap_ms);
      scheduler_.After(start_ms, [this] { StartActor(); });
    }
    scheduler_.Run();
    model_.CheckAllReadable();
    Recover();
    return model_.violation();
  }

  std::uint64_t commits() const { return commits_; }
  std::uint64_t deletes() const { return deletes_; }
  std::vector<std::string> Objects() const { return bucket_.Names(""); }

 private:
  struct Actor {
    Process process;
    LocationModel::PruneFacts facts;
    Files files;
    bool takes_over = false;
    bool crashed = false;
    bool found_object = false;  // of the running request
  };

  std::uint64_t MachineMs() const { return kFirstMidnightMs + scheduler_.now_ms() + both_ms_; }
  void SetClock() { bucket_.now_ms = MachineMs() + store_ahead_ms_; }

  std::int64_t DrawClockError() {
    const auto size_ms =
        static_cast<std::int64_t>(random_.Below(random_.Chance(0.3)   ? kHourMs
                                                : random_.Chance(0.7) ? 3 * kDayMs
                                                                      : 99 * kDayMs));
    return random_.Chance(0.5) ? size_ms : -size_ms;
  }

  void ChangeClocks() {
    store_ahead_ms_ = random_.Chance(faults_.store_clock) ? std::abs(DrawClockError()) : 0;
    if (random_.Chance(faults_.both_clocks)) {
      const std::int64_t error_ms = random_.Chance(0.5) ? 0 : DrawClockError();
      const bool back_during_run = error_ms < both_ms_ && scheduler_.actors() > 0;
      if (!back_during_run || faults_.back_during_runs) both_ms_ = error_ms;
      if (back_during_run && faults_.back_during_runs) model_.OnClockSetBackDuringRun();
    }
    SetClock();
    latest_ms_ = std::max(latest_ms_, bucket_.now_ms);
  }

  void Damage() {
    const std::vector<std::string> names = Objects();
    if (names.empty()) return;
    const std::string& name = names[random_.Below(names.size())];
    if (name.starts_with(kOwnerFolder)) return;
    if (name.starts_with(kPackFolder)) {
      bucket_.objects.erase(name);
    } else {
      ++bucket_.objects[name].bytes[20];
    }
    model_.OnDamaged(name);
  }

  void StartActor() {
    if (!model_.violation().empty()) return;
    ChangeClocks();
    if (random_.Chance(faults_.damage)) Damage();
    scheduler_.Start([this] {
      Actor actor{Process(bucket_, cipher_, random_.Next(), pack_bytes_),
                  {.began = model_.NextStep()}};
      const std::int64_t own_ms = random_.Chance(faults_.own_clocks) ? DrawClockError() : 0;
      actor.process.skew_ms = [this, own_ms] { return own_ms - store_ahead_ms_; };
      MemoryStore& store = *actor.process.store;
      store.page_size = random_.Between(1, 6);
      store.before = std::bind_front(&LocationRun::Before, this, std::ref(actor));
      store.after = std::bind_front(&LocationRun::After, this, std::ref(actor));
      random_.Chance(0.55) ? RunBackup(actor) : RunPrune(actor);
      model_.CheckChoice(std::nullopt);
      model_.CheckChoice(MachineMs() - random_.Below(4 * kDayMs));
    });
  }

  // Files come and go, and old content returns. Both clusters draw from the same.
  void ChangeFiles() {
    for (std::uint64_t changes = random_.Below(4); changes > 0; --changes) {
      const std::string name = std::to_string(random_.Below(3)) + ".sst";
      files_[name] = "table " + std::to_string(random_.Below(12));
    }
    if (random_.Chance(0.5)) files_["MANIFEST"] = std::string(random_.Below(5), 'm');
  }

  void RunBackup(Actor& actor) {
    ChangeFiles();
    actor.files = files_;
    const bool stranger = random_.Chance(0.1);
    const UploadOptions options{stranger ? 3 - cluster_ : cluster_,
                                random_.Chance(0.1),
                                random_.Chance(0.3),
                                {.id = one_store_ ? 7U : 0U}};
    actor.takes_over = options.take_over;
    const std::int64_t ahead_ms = random_.Chance(faults_.own_clocks) ? DrawClockError() : 0;
    const auto index = BackUp(actor.process.repository, actor.files, options, ahead_ms);
    if (!index || actor.crashed) return;
    ++commits_;
    model_.OnCommitted(index->id);
  }

  void RunPrune(Actor& actor) {
    actor.facts.retention = {std::chrono::hours(random_.Chance(0.7) ? 24 : 48),
                             std::chrono::days(random_.Between(0, 5)), random_.Chance(0.4),
                             random_.Chance(0.3)};
    (void)Prune(actor.process.repository, actor.facts.retention);
  }

  Status Pause(Actor& actor, double chance) {
    const bool is_long = random_.Chance(chance);
    scheduler_.Sleep(random_.Below(!is_long              ? 2000
                                   : random_.Chance(0.3) ? 13 * kHourMs
                                                         : 4 * kDayMs));
    actor.crashed |= random_.Chance(faults_.crashes / 2);
    if (actor.crashed || random_.Chance(faults_.errors / 2)) return Errc::kUnavailable;
    return {};
  }

  Status Before(Actor& actor, Request request, const std::string& name) {
    const bool of_index = name.starts_with(kIndexFolder);
    double chance = faults_.pauses;
    if (request == Request::kPut && of_index) chance += faults_.commit_pauses;
    if (request == Request::kDelete) chance += faults_.delete_pauses;
    if (request == Request::kListPage && of_index && actor.files.empty()) {
      chance += faults_.page_pauses;
    }
    Status status = actor.crashed ? Status(Errc::kUnavailable) : Pause(actor, chance);
    actor.found_object = bucket_.objects.contains(name);
    return status;
  }

  Status After(Actor& actor, Request request, const std::string& name) {
    if (request == Request::kPut && name.starts_with(kIndexFolder)) {
      model_.OnIndexStored(name, actor.files, actor.facts.began);
    }
    if (request == Request::kPut && name.ends_with("-confirmed")) {
      model_.OnConfirmed(name, actor.takes_over, actor.facts.began);
      cluster_ = name.ends_with("1-confirmed") ? 1 : 2;
    }
    const bool pack_write = request == Request::kPut && name.starts_with(kPackFolder);
    if (pack_write && random_.Chance(faults_.errors)) bucket_.objects.erase(name);  // yet confirmed
    if (request == Request::kDelete && actor.found_object && !name.starts_with(kOwnerFolder)) {
      ++deletes_;
      model_.OnDeleted(name, actor.facts);
    }
    const std::uint64_t store_ms = bucket_.now_ms;
    Status status = Pause(actor, faults_.pauses);
    if (request == Request::kNow) {
      const std::uint64_t own_ms = actor.process.repository.options().now_ms() + 15 * kMinuteMs;
      actor.facts.now_ms = std::max(actor.facts.now_ms, std::min(store_ms, own_ms));
    }
    return status;
  }

  // Once the faults have ended, a backup succeeds, and a prune removes all garbage.
  void Recover() {
    const Process process(bucket_, cipher_, random_.Next());
    bucket_.now_ms = std::max(bucket_.now_ms, latest_ms_) + 4 * kDayMs;
    for (const auto& [name, object] : bucket_.objects) {
      bucket_.now_ms = std::max(bucket_.now_ms, object.stored_ms);
    }
    const LocationModel::Step began = model_.NextStep();
    const auto index = BackUp(process.repository, files_, {cluster_, false, true});
    if (!index) return model_.Expect(false, "the last backup fails: " + index.error().ToString());
    model_.OnIndexStored(index->id.Name(), files_, began);
    model_.OnCommitted(index->id);
    bucket_.now_ms += kDayMs;
    const Retention retention{.keep = std::chrono::days(random_.Between(1, 12))};
    model_.Expect(Prune(process.repository, retention).has_value(), "the last prune fails");
    model_.CheckNoGarbage(retention);
    model_.CheckAllReadable();
    model_.Expect(ReadBack(process.repository, index->id).has_value(), "the last backup is lost");
  }

  Random random_;
  const Faults faults_;
  const ObjectCipher cipher_;
  const std::size_t pack_bytes_ = random_.Chance(0.5) ? 10 : kPackBytes;
  const bool one_store_ = random_.Chance(0.5);  // both clusters are of it
  Bucket bucket_;
  LocationModel model_;
  ActorScheduler scheduler_;
  std::int64_t both_ms_ = 0;  // the error of the store's and the machines' clocks
  std::int64_t store_ahead_ms_ = 0;
  std::uint64_t latest_ms_ = 0;
  Files files_{{"CURRENT", "current"}};
  std::uint64_t cluster_ = 1;
  std::uint64_t commits_ = 0;
  std::uint64_t deletes_ = 0;
};

TEST(LocationRandomTest, NoInterleavingDamagesAKeptBackup) {
  const char* const chosen = std::getenv("DECREE_SEED");  // NOLINT(concurrency-mt-unsafe)
  const std::uint64_t first = chosen != nullptr ? std::strtoull(chosen, nullptr, 10) : 1;
  const std::uint64_t seeds = chosen != nullptr ? 1 : decree::test::Scaled(150);
  std::uint64_t commits = 0;
  std::uint64_t deletes = 0;
  for (std::uint64_t seed = first; seed < first + seeds; ++seed) {
    LocationRun run(seed);
    ASSERT_EQ(run.Run(), "") << "replay with DECREE_SEED=" << seed;
    commits += run.commits();
    deletes += run.deletes();
  }
  if (seeds < 20) return;
  EXPECT_GT(commits, 5 * seeds);
  EXPECT_GT(deletes, 3 * seeds);
}

TEST(LocationRandomTest, ASeedDeterminesItsRun) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    LocationRun first(seed);
    LocationRun second(seed);
    EXPECT_EQ(first.Run(), second.Run());
    EXPECT_EQ(first.Objects(), second.Objects());
  }
}

}  // namespace
}  // namespace decree::bulk::test
