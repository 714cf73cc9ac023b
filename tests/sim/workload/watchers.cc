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
    // Most go where the last one went, so that they share its feeds.
    if (!cluster_.node(last_door_).up() || random_.Chance(0.3)) last_door_ = *door;
    watcher.door = last_door_;
    watcher.life = cluster_.node(last_door_).life();
    WatchJudge::Reader& reader = watcher.reader;
    // Initial values are most at risk during faults, so some start afresh instead of resuming.
    if (reader.initial && !finishing_ && random_.Chance(0.5)) {
      watcher.cursor.reset();
      reader.told.clear();
    }
    if (reader.initial && !watcher.cursor) judge_.AsksForValues(reader);
    const auto kind = reader.exact ? WatchScope::Kind::kKey : WatchScope::Kind::kPrefix;
    watcher.watch = std::make_shared<WatchSpec>(
        WatchSpec{{reader.prefix, kind, reader.initial}, watcher.cursor});
    watcher.unread.clear();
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
  const auto done = [this, &watcher, turn = watcher.turn,
                     life = watcher.life](const OperationResult& result) {
    if (life->alive && watcher.turn == turn) OnAnswer(watcher, result);
  };
  cluster_.Start(
      watcher.door,
      {.kind = OperationKind::kWatch, .watch = watcher.watch, .timeout = kWatchBeginTimeout}, done);
}

void Watchers::OnAnswer(Watcher& watcher, const OperationResult& result) {
  if (result.detail.ends_with("moved backwards"))
    world_.Fail(watcher.reader.name + ": " + result.detail);
  if (result.code != Errc::kOk) return Leave(watcher);
  if (watcher.reader.told.empty()) {
    judge_.Begins(watcher.reader);
    watcher.first_cursor = result.watch.cursor;
  }
  watcher.unread.assign(result.watch.entries.begin(), result.watch.entries.end());
  if (watcher.unread.empty()) watcher.cursor = result.watch.cursor;
  Read(watcher);
}

void Watchers::Read(Watcher& watcher) {
  std::uint64_t most = random_.Chance(0.2) ? random_.Below(5) : UINT64_MAX;
  for (; most > 0; --most) {
    if (watcher.unread.empty()) return Ask(watcher);
    const WatchItem& item = *watcher.unread.front().item;
    // A write from just before the watch began may come too, but is not owed. The judge does not
    // know the versions of expiries, so those count once the cursor has moved.
    const bool owed = item.version > watcher.reader.told.at(cluster_.CellOf(item.key)) &&
                      !(item.expiry.expired && watcher.cursor == watcher.first_cursor);
    if (item.kind == WatchItemKind::kReset) watcher.first_cursor = watcher.unread.front().cursor;
    judge_.Took(watcher.reader, item);
    if (owed && item.time_ms != 0 && item.time_ms < watcher.cursor.value_or(0) / kCursorTags) {
      world_.Fail(watcher.reader.name + " had a cursor that skips the event of " + item.key);
    }
    watcher.cursor = watcher.unread.front().cursor;
    watcher.unread.pop_front();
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
