// What replicas did with chosen decrees, held together at every apply:
//   - equal digests at equal applied slots: one decree, one list of results and one state of the
//     machine a slot, whichever replica applies it, in whichever life; at every kRowsEvery-th slot
//     and at marks also one digest of all rows;
//   - exactly once: a command of a session has one result, however often it was applied, and a
//     version is given out once; a put or add, also of a batch, is executed no more often than
//     clients called it, in whichever sessions, and one with an idempotency key no more than once;
//   - no acknowledged write is lost: what a client was told is the result of a command that was
//     applied at a chosen slot;
//   - splits: a shard writes only its own keys, and has no other row once its sweep has ended. Both
//     halves go on from what the parent had done.
// The writes of a transaction count where its Decide or Resolve executes them (intent_checker.h).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "kv/api/shard_ranges.h"
#include "kv/routing/operation.h"
#include "server/node/common/host_watch.h"
#include "tests/sim/checkers/intent_checker.h"
#include "tests/sim/env/world.h"

namespace decree::sim {

// A write that was executed, as a command or as an operation of a batch. An add or a touch is a
// put of the resulting value.
struct DoneWrite {
  std::uint64_t hash = 0;  // of kind, key and value
  std::uint64_t version = 0;
  bool put = false;
  std::string key;
  bool created = false;  // a put of what was not there
};
std::uint64_t HashOfWrite(bool put, const std::string& key, const std::string& value);

class AppliedChecker {
 public:
  explicit AppliedChecker(World& world) : world_(world), intents_(world) {}
  void SetRoots(std::uint32_t roots) { ranges_ = ShardRanges(roots); }

  // Of every put of one key and value all are told of here, before they begin, or none.
  void Called(const Operation& operation);
  void Applied(ReplicaKey key, const node::AppliedRun& run);
  void Answered(const Operation& operation, const OperationResult& result,
                const std::function<bool(ShardId, Slot)>& chosen);

  // Is told of every write once, when the first replica has applied it.
  std::function<void(ShardId, const DoneWrite&)> on_write;
  std::vector<std::string> TakeWrittenKeys() { return std::exchange(written_keys_, {}); }

  // The replicated time of the write that gave out this version; 0 if there was none.
  WallMs TimeOf(ShardId shard, std::uint64_t version) const {
    const auto write = writes_.find({shard, version});
    return write == writes_.end() ? 0 : write->second.time_ms;
  }

  WallMs TimeOf(const std::string& key, std::uint64_t version) const {
    return TimeOf(ranges_.Locate(key), version);
  }
  IntentChecker& intents() { return intents_; }
  const IntentChecker& intents() const { return intents_; }

  static constexpr std::uint64_t kRowsEvery = 16;
  std::uint64_t slots_compared() const { return slots_compared_; }
  std::uint64_t rows_compared() const { return rows_compared_; }

 private:
  struct SlotFacts {
    std::uint64_t decree = 0;
    std::uint64_t results = 0;
    std::uint64_t machine = 0;  // of its facts, where a run ended here; 0: not seen
    std::string rows;           // digest; empty: not taken
  };
  // A write that was executed: what gave out a version.
  struct Write {
    Slot slot;
    std::uint64_t command = 0;  // hash of kind, key and value, as the client gave them
    std::uint64_t sum = 0;      // hash of what an add answered
    std::pair<std::uint64_t, std::uint64_t> session;
    std::pair<std::uint64_t, std::uint64_t> once;  // name of its idempotency key; 0: none
    WallMs time_ms = 0;                            // replicated
  };
  struct Row {
    ShardId shard;
    std::string value;  // the last one written; it may have expired
  };
  struct Puts {
    std::uint64_t called = 0;
    std::uint64_t executed = 0;
  };
  // client, the version that its opening answered, sequence
  using SessionCommand = std::tuple<ShardId, std::uint64_t, std::uint64_t, std::uint64_t>;

  ShardId LogOf(ShardId shard, Slot slot) const;  // that a replica's slot belongs to
  void Fork(const ShardRange& divided, Slot slot);
  void CheckSwept(ReplicaKey key, const node::AppliedRun& run);
  void CompareSlot(ReplicaKey key, const consensus::ChosenDecree& decree,
                   const store::AppliedSlot& applied);
  void CompareMachine(ReplicaKey key, const node::AppliedRun& run);
  void CompareRows(ReplicaKey key, const node::AppliedRun& run);
  void ReadCommands(ShardId shard, const consensus::ChosenDecree& decree,
                    const store::AppliedSlot& applied);
  void NoteSession(const LoggedCommand& logged);
  void NoteWrites(const LoggedCommand& logged);
  void NoteValue(const LoggedCommand& logged, const BatchOp& op, const BatchOpResult& result,
                 const std::string& sum);
  void NotePut(ShardId shard, const Write& write, const std::string& key);
  void Fail(ReplicaKey key, Slot slot, const std::string& what);

  World& world_;
  IntentChecker intents_;
  ShardRanges ranges_{kMaxShards};  // by the Splits that any replica has applied
  std::map<ShardId, Slot> born_at_;
  std::map<std::string, Row> rows_;  // by key
  std::vector<std::string> written_keys_;
  std::uint64_t slots_compared_ = 0;
  std::uint64_t rows_compared_ = 0;
  std::map<ShardId, WallMs> times_;  // of the last batch
  std::map<std::pair<ShardId, Slot>, SlotFacts> slots_;
  std::map<std::pair<ShardId, std::uint64_t>, Write> writes_;  // by version
  std::map<SessionCommand, std::uint64_t> session_results_;    // hash
  std::map<std::uint64_t, Puts> puts_;                         // by hash of kind, key and value
};

}  // namespace decree::sim
