// The transition system: real shards and coordinators, driven as server/node/txn drives them, over
// a network that delays, reorders, loses and duplicates. A shard's log is taken as given; the model
// in tests/model checks that.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "tests/txn/model/coordinators.h"
#include "tests/txn/model/history.h"
#include "tests/txn/model/shards.h"
#include "tests/txn/model/snapshot_reader.h"

namespace decree::txn::model {

inline constexpr std::uint8_t kAllResolved = 0xFF;

struct ClientState {
  std::uint8_t started = 0;    // attempts of a batch, or plain requests
  bool maybe_applied = false;  // a request of it got no answer
  bool done = false;
};

struct State {
  std::array<Id, kShards> shards{};
  Id history = 0;
  // These two are sorted in descending order, so that 0, which is none, comes last.
  std::array<Id, 4> coordinators{};
  std::array<std::uint16_t, 16> network{};  // messages for whose answer no coordinator waits
  std::array<ClientState, kMaxClients> clients{};
  // How many intents each attempt has had in each shard, while a Prepare of it may still arrive.
  std::array<std::array<std::uint8_t, kShards>, kAttemptIds> prepared{};
  // For each commit, a bit for every participant that the home knows to have resolved it.
  std::array<std::uint8_t, kAttemptIds> resolved{};
  std::uint32_t faults = 0;  // that are left
  SnapshotState snapshot = {};
};
static_assert(std::has_unique_object_representations_v<State>, "states are compared as bytes");

struct Action {
  enum class Kind : std::uint8_t {
    // `subject` is a client.
    kSend,
    kPlainRequest,
    // `subject` is an index of State::coordinators, and `item` one of its calls.
    kRetry,
    kGiveUp,
    kCrash,
    kDeliver,
    kTimeOut,
    kRefuse,
    kDuplicate,
    // `subject` is an index of State::network.
    kDeliverLate,
    kDeliverCopy,
    // `subject` is a shard, and `item` one of its intents or decisions.
    kQuery,
    kDelayQuery,
    kResolveAtHome,
    kForget,
    kTick,
    kSplit,
    kSnapshotStep,
  };
  Kind kind = Kind::kSend;
  std::uint8_t subject = 0;
  std::uint8_t item = 0;
  std::uint8_t participant = 0;  // of kResolveAtHome: an index of Decision::prepares
};

// A broken property is thrown as a CheckFailure, like a failed assertion of the product.
class Model {
 public:
  explicit Model(Scope scope);
  Model(const Model&) = delete;
  Model& operator=(const Model&) = delete;

  State Initial();
  void ListActions(const State& state, std::vector<Action>& actions) const;
  // False: the action waits for a lock, and the state is to be discarded.
  bool Apply(State& state, Action action);
  // The readable keys agree with a serial order, and recovery alone can end every transaction.
  void Check(const State& state);

  std::string Describe(const State& state, Action action) const;
  std::string Describe(const State& state) const;
  // The kinds of answers that clients have got, such as "batch 0: ok".
  std::set<std::string> Outcomes() const;

 private:
  using ShardIds = std::array<Id, kShards>;

  void ListClientActions(const State& state, std::vector<Action>& actions) const;
  void ListCoordinatorActions(const State& state, std::vector<Action>& actions) const;
  void ListShardActions(const State& state, std::vector<Action>& actions) const;
  bool HasAttemptsLeft(const State& state, std::size_t client) const;
  bool IsWaiting(const State& state, std::size_t client) const;
  bool HasSplit(const State& state) const { return shards_[state.shards[kParent]].depth != 0; }
  bool IsTwin(const State& state, std::size_t shard) const {
    return scope_.splits && shard == kChild && !HasSplit(state);
  }

  bool ApplyToCoordinator(State& state, Action action);
  void ApplyToShard(State& state, Action action);
  void SetShard(State& state, std::size_t number, Id shard);
  void Send(State& state, std::size_t client);
  bool PlainRequest(State& state, std::size_t client);
  void Begin(State& state, std::size_t index);
  void GiveUp(State& state, std::size_t index);
  void CarryOut(State& state, std::size_t index, const Coordinators::Transition& transition);
  void Respond(State& state, std::size_t client, Id answer);
  void CheckVersions(const State& state, std::size_t client, const CommandResult& result) const;
  // Returns the answer; 0: the message waits for a lock.
  Id Deliver(State& state, Id message);
  Id QueryOf(const Attempt& attempt, std::size_t asker);
  void Normalize(State& state);
  bool Recovers(ShardIds shards);

  const Scope scope_;
  Messages messages_;
  Shards shards_{scope_, messages_};
  Coordinators coordinators_{scope_, messages_};
  Histories histories_{messages_};
  SnapshotReader snapshots_{scope_, messages_, shards_, histories_};
  const Id unavailable_ = messages_.AddAnswer(Error(Errc::kUnavailable));
  const Id unknown_ = messages_.AddAnswer(Error(Errc::kOutcomeUnknown));

  struct Request {
    Id ops = 0;
    Id message = 0;  // of a plain request, or of a batch that is within one shard until the split
  };
  std::vector<std::vector<Request>> requests_;  // by client; those with batches come first
  std::array<bool, kShards> is_home_{};
  Memo<Id> queries_;
  Memo<Id> resolves_;      // by the answer of a Query and the asker
  Memo<Id> home_steps_;    // by shard state, decision and participant
  Memo<Id> combinations_;  // numbers the combinations of shard states that have been checked
  Id last_combination_ = 0;
  Memo<bool> explained_;
  std::set<std::pair<std::size_t, Errc>> outcomes_;
};

}  // namespace decree::txn::model
