#include "tests/sim/workload/watchers.h"

#include <algorithm>
#include <utility>

namespace decree::sim {
namespace {

constexpr Nanos kLongestStay = 8 * kSeconds;
constexpr Nanos kLongestAway = 4 * kSeconds;
constexpr Nanos kLongestPause = 500 * kMillis;  // of who reads slowly
constexpr Nanos kLastWords = 60 * kSeconds;

}  // namespace

Watchers::Watchers(Cluster& cluster, std::size_t count, std::uint64_t seed)
    : cluster_(cluster),
      world_(cluster.world()),
      random_(seed),
      judge_(world_, cluster.cells()) {
  if (count == 0) return;
  cluster.network().core_checker().TellOfWrites(
      [this](ShardId, const DoneWrite& write) { judge_.Wrote(cluster_.CellOf(write.key), write); });
  const std::vector<std::string> prefixes = {"", "", "k", "ttl", "{pair1}"};
  for (std::size_t i = 0; i < count; ++i) {
    watchers_.push_back(std::make_unique<Watcher>());
    watchers_.back()->reader.prefix = prefixes[random_.Below(prefixes.size())];
    watchers_.back()->reader.name = "watcher" + std::to_string(i + 1);
    WatchJudge::Reader& reader = watchers_.back()->reader;
    reader.initial = random_.Chance(0.5);
    reader.exact = reader.prefix == "k" && random_.Chance(0.5);
    if (reader.exact) reader.prefix = "k1";
  }
}

void Watchers::Later(Nanos longest, Task task) {
  const auto delay = static_cast<Nanos>(random_.Below(static_cast<std::uint64_t>(longest)));
  world_.At(world_.now() + delay, EventKind::kClient, nullptr, 0, std::move(task));
}

void Watchers::Start() {
  for (const auto& watcher : watchers_) Connect(*watcher);
}

void Watchers::Connect(Watcher& watcher) {
  const std::uint64_t turn = ++watcher.turn;
  if (const auto door = cluster_.AnyUp(random_)) {
    watcher.door = *door;
    watcher.life = cluster_.node(*door).life();
    WatchJudge::Reader& reader = watcher.reader;
    // Initial values are most at risk during faults, so some start afresh instead of resuming.
    if (reader.initial && !finishing_ && random_.Chance(0.5)) {
      watcher.cursor.reset();
      reader.told.clear();
    }
    reader.resumed = true;
    const auto kind = reader.exact ? WatchScope::Kind::kKey : WatchScope::Kind::kPrefix;
    watcher.watch.emplace(WatchScope{reader.prefix, kind, reader.initial}, watcher.cursor,
                          cluster_.options().shards);
    Ask(watcher);
  }
  Later(kLongestStay, [this, &watcher, turn] {
    const bool well = watcher.watch && watcher.life->alive;
    if (watcher.turn == turn && !(finishing_ && well)) Leave(watcher);
  });
}

void Watchers::Leave(Watcher& watcher) {
  watcher.watch.reset();
  const std::uint64_t turn = ++watcher.turn;
  Later(finishing_ ? kLongestPause : kLongestAway, [this, &watcher, turn] {
    if (watcher.turn == turn) Connect(watcher);
  });
}

void Watchers::Ask(Watcher& watcher) {
  while (auto poll = watcher.watch->Next()) {
    const ShardId shard = poll->shard;
    const auto done = [this, &watcher, turn = watcher.turn, life = watcher.life,
                       shard](OperationResult result) {
      if (life->alive && watcher.turn == turn) OnAnswer(watcher, shard, std::move(result));
    };
    cluster_.Start(watcher.door, ToOperation(std::move(*poll), kWatchPollTimeout), done);
  }
}

void Watchers::OnAnswer(Watcher& watcher, ShardId shard, OperationResult result) {
  if (result.ranges) {
    watcher.watch->Follow(shard, *result.ranges);
  } else if (result.code == Errc::kOk) {
    const Status taken = watcher.watch->TakeResult(shard, std::move(result));
    if (!taken) world_.Fail(watcher.reader.name + ": " + taken.error().ToString());
  } else if (MayAskAgain(result.code)) {
    watcher.watch->Missed(shard);
  } else {
    return Leave(watcher);
  }
  if (watcher.watch->started() && watcher.reader.told.empty()) judge_.Begins(watcher.reader);
  if (watcher.watch->started()) watcher.cursor = watcher.watch->cursor();
  Read(watcher);
}

void Watchers::Read(Watcher& watcher) {
  std::uint64_t most = random_.Chance(0.2) ? random_.Below(5) : UINT64_MAX;
  for (; most > 0; --most) {
    const auto item = watcher.watch->TakeItem();
    if (!item) return Ask(watcher);
    judge_.Took(watcher.reader, *item);
    watcher.cursor = watcher.watch->cursor();
    const bool breaks_off = watcher.reader.syncing && !finishing_ && random_.Chance(0.02);
    if (breaks_off) return Leave(watcher);
  }
  Later(kLongestPause, [this, &watcher, turn = watcher.turn] {
    if (watcher.turn == turn && watcher.life->alive) Read(watcher);
  });
}

void Watchers::Finish() {
  finishing_ = true;
  const auto told_all = [this] {
    return std::all_of(watchers_.begin(), watchers_.end(), [this](const auto& watcher) {
      return !watcher->reader.told.empty() && judge_.Owed(watcher->reader).empty();
    });
  };
  if (world_.RunUntil(told_all, kLastWords)) return;
  for (const auto& watcher : watchers_) {
    const std::string owed = judge_.Owed(watcher->reader);
    const std::string what = watcher->reader.told.empty() ? "anything at all" : owed;
    if (!what.empty()) {
      world_.Fail("the watch of " + watcher->reader.name + " was never told of " + what);
    }
  }
}

}  // namespace decree::sim
