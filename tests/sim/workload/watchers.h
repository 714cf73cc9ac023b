// Clients that watch, each through the door of some node, as over HTTP. They read quickly or
// slowly, go away, or lose their node, and come back to another one with the cursor they had.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/checkers/watch_judge.h"
#include "tests/sim/env/cluster.h"

namespace decree::sim {

class Watchers {
 public:
  Watchers(Cluster& cluster, std::size_t count, std::uint64_t seed);

  void Start();
  // When nothing is written any more and all is mended: everybody is told everything.
  void Finish();
  std::uint64_t judged() const { return judge_.judged(); }

 private:
  struct Watcher {
    WatchJudge::Reader reader;
    std::optional<WallMs> cursor;
    WallMs first_cursor = 0;  // of its start, or of its last reset
    std::shared_ptr<const WatchSpec> watch;  // while it is connected
    std::deque<WatchEntry> unread;
    MachineId door = 0;
    std::shared_ptr<Life> life;  // of its node
    std::uint64_t turn = 0;      // counts connections: late answers to others are none
  };

  void Later(Nanos longest, Task task);
  void Connect(Watcher& watcher);
  void Leave(Watcher& watcher);
  void Ask(Watcher& watcher);
  void OnAnswer(Watcher& watcher, const OperationResult& result);
  void Read(Watcher& watcher);

  Cluster& cluster_;
  World& world_;
  Random random_;
  WatchJudge judge_;
  MachineId last_door_ = 1;
  bool finishing_ = false;
  std::vector<std::unique_ptr<Watcher>> watchers_;
};

}  // namespace decree::sim
