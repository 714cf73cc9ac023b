#include <gtest/gtest.h>

#include <set>

#include "kv/api/limits.h"
#include "kv/routing/operation.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

TEST_F(CallerTest, FetchesTheMapOnceAndRefusesNothingMeanwhile) {
  const auto a = Start(PutOperation("a"));
  const auto b = Start(GetOperation("b"));
  courier_.on_call = [](const SeenCall& call) {
    return call.request.method == Method::kRead ? Refuses(Errc::kNotFound) : Executes({});
  };
  executor_.RunFor(100ms);
  EXPECT_EQ(courier_.map_calls.size(), 1u);
  EXPECT_EQ(courier_.map_calls[0].node, NodeId{}) << "any node";
  EXPECT_EQ((*a)->code, Errc::kOk);
  EXPECT_EQ((*b)->code, Errc::kNotFound);
}

TEST_F(CallerTest, LimitsAreCheckedBeforeAnythingIsSent) {
  EXPECT_EQ(Do(PutOperation("")).code, Errc::kInvalidArgument);
  EXPECT_EQ(Do(GetOperation(std::string(kMaxKeyBytes + 1, 'k'))).code, Errc::kTooLarge);
  EXPECT_EQ(Do(PutOperation("k", std::string(kMaxValueBytes + 1, 'v'))).code, Errc::kTooLarge);
  Operation cas = PutOperation("k");
  cas.condition = {ConditionKind::kValueIs, 0, std::string(kMaxValueBytes + 1, 'v')};
  EXPECT_EQ(Do(cas).code, Errc::kTooLarge);
  Operation eternal = PutOperation("k");
  eternal.ttl_ms = kMaxTtlMs + 1;
  EXPECT_EQ(Do(eternal).code, Errc::kInvalidArgument);
  EXPECT_TRUE(courier_.calls.empty());
  EXPECT_EQ(Do(PutOperation(std::string(kMaxKeyBytes, 'k'), std::string(kMaxValueBytes, 'v'))).code,
            Errc::kOk);
}

TEST_F(CallerTest, AScanIsAskedOnlyForWhatAKeyCanBeginWith) {
  Operation scan;
  scan.kind = OperationKind::kScan;
  scan.scan.prefix = std::string(std::size_t{17} << 20, 'p');
  EXPECT_EQ(Do(scan).code, Errc::kTooLarge);
  scan.scan.prefix.resize(kMaxKeyBytes + 1);
  EXPECT_EQ(Do(scan).code, Errc::kTooLarge);
  scan.scan.prefix.resize(kMaxKeyBytes);
  scan.scan.after = std::string(kMaxKeyBytes + 1, 'p');
  EXPECT_EQ(Do(scan).code, Errc::kTooLarge);
  EXPECT_TRUE(courier_.calls.empty());
  scan.scan.after.resize(kMaxKeyBytes);
  EXPECT_EQ(Do(scan).code, Errc::kOk);
}

TEST_F(CallerTest, ATimeoutWithoutEndIsATimeoutAllTheSame) {
  Operation patient = GetOperation("k");
  patient.timeout = Duration::max();
  EXPECT_EQ(Do(patient).code, Errc::kOk);
}

TEST_F(CallerTest, UnknownShardIsNotFound) {
  Operation scan;
  scan.kind = OperationKind::kScan;
  scan.shard = ShardId{5};
  EXPECT_EQ(Do(scan).code, Errc::kNotFound);
}

// ---- batches ----

Operation BatchOperation(const std::vector<std::string>& keys) {
  Operation operation;
  operation.kind = OperationKind::kBatch;
  for (const std::string& key : keys) operation.ops.push_back({BatchOpKind::kPut, key, "v", {}, 0});
  return operation;
}

TEST_F(CallerTest, ABatchIsOneCommandOfItsSessionAtTheShardOfItsKeys) {
  map_ = MapOf({1, 2, 3}, 1, 16);
  courier_.on_call = [](const SeenCall& call) {
    CommandResult done;
    done.ops.resize(call.command().ops.size());
    return Executes(done, call.node);
  };
  const OperationResult done = Do(BatchOperation({"{t}a", "b{t}", "{t}"}));
  EXPECT_EQ(done.code, Errc::kOk);
  EXPECT_EQ(done.command.ops.size(), 3u);
  EXPECT_EQ(done.shard, ShardOf("t", 16));
  const auto sent = courier_.CallsOf(CommandKind::kBatch);
  ASSERT_EQ(sent.size(), 1u);
  EXPECT_EQ(sent[0].request.shard, ShardOf("t", 16));
  EXPECT_EQ(sent[0].command().ops.at(1).key, "b{t}");
  EXPECT_EQ(sent[0].command().session.sequence, 1u);
  EXPECT_TRUE(sent[0].command().key.empty());
}

TEST_F(CallerTest, ABadBatchIsRefusedBeforeAnythingIsSent) {
  Operation twice = BatchOperation({"a", "a"});
  twice.ops[1].condition.kind = ConditionKind::kAbsent;
  EXPECT_EQ(Do(twice).code, Errc::kInvalidArgument);
  EXPECT_EQ(Do(BatchOperation({"a", ""})).code, Errc::kInvalidArgument);
  EXPECT_TRUE(courier_.calls.empty());
}

TEST_F(CallerTest, ABatchThatWasSentAndNotAnsweredMayHaveBeenDone) {
  courier_.on_call = nullptr;
  EXPECT_EQ(Do(BatchOperation({"{t}a", "{t}b"})).code, Errc::kOutcomeUnknown);
  const auto tries = courier_.CallsOf(CommandKind::kBatch);
  ASSERT_GT(tries.size(), 1u);
  for (const SeenCall& each : tries) EXPECT_EQ(each.command().session.sequence, 1u);
}

// ---- routing ----

TEST_F(CallerTest, FollowsTheLeaderHintAtOnceAndRemembersTheLeader) {
  courier_.on_call = courier_.on_open = [](const SeenCall& call) {
    return call.node == NodeId{3} ? Serves(call) : Refuses(Errc::kNotLeader, NodeId{3});
  };
  const OperationResult first = Do(PutOperation("k"));
  EXPECT_EQ(first.code, Errc::kOk);
  EXPECT_EQ(first.node, NodeId{3});
  courier_.calls.clear();
  EXPECT_EQ(Do(GetOperation("k")).node, NodeId{3});
  EXPECT_EQ(courier_.calls.size(), 1u) << "straight to the leader";
}

TEST_F(CallerTest, ReadsLeaveAFollowerWhoseLeaderIsNearer) {
  const NodeId follower = Do(GetOperation("k")).node;
  const NodeId leader{follower.value % 3 + 1};
  courier_.on_call = [leader](const SeenCall& call) {
    auto response = Serves(call);
    if (call.node != leader) response.leader = leader;
    return response;
  };
  Do(GetOperation("k"));
  EXPECT_EQ(Do(GetOperation("k")).node, follower);
  courier_.distances[follower] = 1s;
  Do(GetOperation("k"));
  EXPECT_EQ(Do(GetOperation("k")).node, leader);
}

TEST_F(CallerTest, TellsHowOftenItAskedAndHowOftenItWasSentElsewhere) {
  courier_.on_call = [this](const SeenCall& call) {
    if (courier_.calls.size() == 1) {
      return Refuses(Errc::kNotLeader, NodeId{call.node.value % 3 + 1});
    }
    return courier_.calls.size() == 2 ? Refuses(Errc::kBusy) : Serves(call);
  };
  const OperationResult result = Do(GetOperation("k"));
  EXPECT_EQ(result.code, Errc::kOk);
  EXPECT_EQ(result.attempts, 3u);
  EXPECT_EQ(result.redirects, 1u);
}

TEST_F(CallerTest, HintsThatGoRoundInCirclesAreFollowedOnlyAFewTimes) {
  courier_.on_call = [](const SeenCall& call) {
    return Refuses(Errc::kNotLeader, NodeId{call.node.value % 3 + 1});
  };
  EXPECT_EQ(Do(GetOperation("k")).code, Errc::kUnavailable);
  EXPECT_LT(courier_.calls.size(), 200u) << "five quick ones, then a pause that grows";
  EXPECT_GT(courier_.calls.size(), 20u);
}

TEST_F(CallerTest, WithoutAHintTheNextReplicaIsAskedAfterAPause) {
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kNotLeader); };
  const OperationResult result = Do(GetOperation("k"));
  EXPECT_EQ(result.code, Errc::kUnavailable);
  EXPECT_NE(result.detail.find("has no leader: a quorum of its voters"), std::string::npos)
      << result.detail;
  std::set<NodeId> asked;
  for (const SeenCall& call : courier_.calls) asked.insert(call.node);
  EXPECT_EQ(asked.size(), 3u);
  EXPECT_LT(courier_.calls.size(), 60u) << "the backoff grows to 200 ms";
  for (std::size_t i = 1; i < courier_.calls.size(); ++i) {
    const Duration pause = courier_.calls[i].at - courier_.calls[i - 1].at;
    EXPECT_LE(pause, 200ms + 1ms);
    EXPECT_NE(courier_.calls[i].node, courier_.calls[i - 1].node);
  }
}

TEST_F(CallerTest, UnreachableLeaderIsReplacedByTheNextReplicaWithoutAPause) {
  courier_.on_call = [](const SeenCall& call) {
    return call.node == NodeId{2} ? Serves(call) : Refuses(Errc::kUnavailable);
  };
  const auto read = Start(GetOperation("k"));
  executor_.RunFor(6ms);
  ASSERT_TRUE(read->has_value());
  EXPECT_LE(courier_.calls.size(), 3u);
}

TEST_F(CallerTest, BusyNodeIsAskedAgainAfterAPause) {
  int refusals = 3;
  courier_.on_call = [&](const SeenCall& call) {
    return refusals-- > 0 ? Refuses(Errc::kBusy) : Serves(call);
  };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kOk);
  const auto puts = courier_.CallsOf(CommandKind::kPut);
  ASSERT_EQ(puts.size(), 4u);
  EXPECT_EQ(puts[0].node, puts[3].node);
}

TEST_F(CallerTest, BusyUntilTheDeadlineSaysBusy) {
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kBusy); };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kBusy);
}

TEST_F(CallerTest, Scenario48_StaleMapIsRefreshedThenTheNewHolderAsked) {
  caller_->OfferMap(map_);
  map_ = MapOf({4}, 2);
  courier_.on_call = [](const SeenCall& call) {
    return call.node == NodeId{4} ? Serves(call) : Refuses(Errc::kStaleMap);
  };
  const auto read = Start(GetOperation("k"));
  executor_.RunFor(10ms);
  ASSERT_TRUE(read->has_value());
  EXPECT_EQ((*read)->node, NodeId{4});
  EXPECT_EQ(caller_->map()->version, 2u);
}

TEST_F(CallerTest, StaleMapWithoutANewerOneIsRetriedWithPauses) {
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kStaleMap); };
  EXPECT_EQ(Do(GetOperation("k")).code, Errc::kUnavailable);
  EXPECT_LT(courier_.calls.size(), 60u);
  EXPECT_LT(courier_.map_calls.size(), 60u);
}

TEST_F(CallerTest, NewerMapVersionInAnAnswerIsFetchedOnceInTheBackground) {
  caller_->OfferMap(map_);
  map_ = MapOf({1, 2, 3}, 8);
  courier_.on_call = [](const SeenCall& call) {
    RpcResponse response = Serves(call);
    response.map_version = 8;
    return response;
  };
  for (int i = 0; i < 20; ++i) Start(GetOperation("k" + std::to_string(i)));
  executor_.RunFor(50ms);
  EXPECT_EQ(courier_.map_calls.size(), 1u);
  EXPECT_EQ(caller_->map()->version, 8u);
}

TEST_F(CallerTest, OlderMapsAndMapsOfOtherClustersAreIgnored) {
  caller_->OfferMap(MapOf({1}, 5));
  caller_->OfferMap(MapOf({2}, 4));
  EXPECT_EQ(caller_->map()->version, 5u);
  auto foreign = MapOf({2}, 9);
  foreign->cluster = ClusterId{1};
  caller_->OfferMap(foreign);
  EXPECT_EQ(caller_->map()->version, 5u);
}

TEST_F(CallerTest, AClusterBelowTheOldestLevelIsRefusedUntilItIsFinalized) {
  FormatLevel level = kOldestLevel - 1;
  courier_.on_map = [&](const SeenCall&) {
    return RpcResponse{.body = Encode(*map_), .info = {{.format_level = level}}};
  };
  const OperationResult refused = Do(PutOperation("k"));
  EXPECT_EQ(refused.code, Errc::kImpossible);
  EXPECT_NE(refused.detail.find("decree upgrade finalize"), std::string::npos) << refused.detail;
  EXPECT_TRUE(courier_.calls.empty());
  const auto waiting = Start(PutOperation("k"));
  executor_.RunFor(100ms);
  level = kOldestLevel;
  executor_.RunFor(1s);
  EXPECT_EQ(waiting->value().code, Errc::kOk);
}

TEST_F(CallerTest, StaleReadsAreSpreadOverTheReplicas) {
  std::set<NodeId> asked;
  for (int i = 0; i < 40; ++i) {
    asked.insert(Do(GetOperation("k", Consistency::kStale)).node);
  }
  EXPECT_EQ(asked.size(), 3u);
}

TEST_F(CallerTest, RequestCarriesTheTimeThatIsLeft) {
  int calls = 0;
  courier_.on_call = [&](const SeenCall& call) -> std::optional<RpcResponse> {
    if (++calls == 1) return std::nullopt;
    return Serves(call);
  };
  Do(GetOperation("k"));
  ASSERT_EQ(courier_.calls.size(), 2u);
  EXPECT_EQ(courier_.calls[0].request.timeout_ms, 1999u);  // 1 ms went into the map
  EXPECT_EQ(courier_.calls[1].request.timeout_ms, 1399u);  // and 600 ms into the lost attempt
}

// ---- what an answer, or none, means ----

TEST_F(CallerTest, Scenario45_UnansweredAttemptIsRepeatedElsewhereUnderTheSameSequence) {
  int attempts = 0;
  courier_.on_call = [&](const SeenCall& call) -> std::optional<RpcResponse> {
    if (++attempts == 1) return std::nullopt;
    CommandResult result;
    result.version = 5;
    return Executes(result, call.node);
  };
  const OperationResult result = Do(PutOperation("k"));
  EXPECT_EQ(result.code, Errc::kOk);
  EXPECT_EQ(result.command.version, 5u);
  const auto puts = courier_.CallsOf(CommandKind::kPut);
  ASSERT_EQ(puts.size(), 2u);
  EXPECT_NE(puts[0].node, puts[1].node);
  EXPECT_EQ(puts[0].command().session.sequence, puts[1].command().session.sequence);
  EXPECT_EQ(puts[1].at - puts[0].at, Duration(600ms));
}

TEST_F(CallerTest, LateAnswerOfAnEarlierAttemptCounts) {
  courier_.on_call = nullptr;
  const auto put = Start(PutOperation("k"));
  executor_.RunFor(1s);
  ASSERT_GE(courier_.CallsOf(CommandKind::kPut).size(), 2u);
  CommandResult result;
  result.version = 12;
  courier_.CallsOf(CommandKind::kPut)[0].reply(Executes(result));
  ASSERT_TRUE(put->has_value());
  EXPECT_EQ((*put)->command.version, 12u);
  courier_.CallsOf(CommandKind::kPut)[1].reply(Executes(result));  // nobody is called twice
}

TEST_F(CallerTest, HintToANodeThatIsSilentIsNotFollowed) {
  caller_->OfferMap(map_);
  courier_.on_call = [](const SeenCall& call) -> std::optional<RpcResponse> {
    if (call.node == NodeId{1}) return std::nullopt;
    if (call.node == NodeId{2}) return Refuses(Errc::kNotLeader, NodeId{1});
    return Serves(call);
  };
  for (int i = 0; i < 6; ++i) {
    courier_.calls.clear();
    EXPECT_EQ(Do(GetOperation("k")).code, Errc::kOk);
    int to_the_silent = 0;
    for (const SeenCall& call : courier_.calls) to_the_silent += call.node == NodeId{1};
    EXPECT_LE(to_the_silent, 1);
  }
}

TEST_F(CallerTest, WriteWithoutAnAnswerIsUnknownAndAReadUnavailable) {
  courier_.on_call = nullptr;
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kOutcomeUnknown);
  EXPECT_EQ(Do(GetOperation("k")).code, Errc::kUnavailable);
}

TEST_F(CallerTest, WriteThatEveryoneCertainlyRefusedIsUnavailable) {
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kUnavailable); };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kUnavailable);
}

TEST_F(CallerTest, NodeThatStopsMayHaveExecutedTheWrite) {
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kShuttingDown); };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kOutcomeUnknown);
  EXPECT_EQ(Do(GetOperation("k")).code, Errc::kUnavailable);
}

TEST_F(CallerTest, OneUnknownAttemptTaintsTheCertainOnesAfterIt) {
  int attempts = 0;
  courier_.on_call = [&](const SeenCall&) {
    return Refuses(++attempts == 1 ? Errc::kOutcomeUnknown : Errc::kUnavailable);
  };
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kOutcomeUnknown);
  EXPECT_GT(attempts, 3);
}

TEST_F(CallerTest, FinalRefusalIsToldWithItsDetail) {
  courier_.on_call = [](const SeenCall&) {
    RpcResponse response = Refuses(Errc::kImpossible);
    response.detail = "because";
    return response;
  };
  const OperationResult result = Do(PutOperation("k"));
  EXPECT_EQ(result.code, Errc::kImpossible);
  EXPECT_EQ(result.detail, "because");
  EXPECT_EQ(courier_.CallsOf(CommandKind::kPut).size(), 1u);
}

TEST_F(CallerTest, ARefusalNamesTheNodeAndTheEpochItKnows) {
  const auto refuse = [this](Errc code) {
    courier_.on_call = [code](const SeenCall&) {
      RpcResponse response = Refuses(code);
      response.served_by = NodeId{2};
      response.epoch = Epoch{7};
      return response;
    };
  };
  for (const Errc code : {Errc::kNotFound, Errc::kNotLeader, Errc::kUnavailable}) {
    refuse(code);
    const OperationResult result = Do(GetOperation("k"));
    EXPECT_EQ(result.shard, ShardId{0}) << ErrcName(code);
    EXPECT_EQ(result.node, NodeId{2}) << ErrcName(code);
    EXPECT_EQ(result.epoch, Epoch{7}) << ErrcName(code);
  }
  courier_.on_open = courier_.on_call;
  EXPECT_EQ(Do(PutOperation("k")).epoch, Epoch{7}) << "the session could not be opened";
}

TEST_F(CallerTest, WhereNobodyAnsweredNothingIsClaimed) {
  courier_.on_call = nullptr;
  const OperationResult silent = Do(GetOperation("k"));
  EXPECT_EQ(silent.node, NodeId{});
  EXPECT_EQ(silent.epoch, Epoch{});
  EXPECT_EQ(silent.shard, ShardId{0});
  EXPECT_EQ(Do(GetOperation("")).shard, std::nullopt) << "no key, no shard";
}

TEST_F(CallerTest, ResultFromTheLogIsToldAsItIs) {
  courier_.on_call = [](const SeenCall& call) {
    CommandResult result;
    result.code = Errc::kPreconditionFailed;
    result.version = 3;
    return Executes(result, call.node);
  };
  const OperationResult result = Do(PutOperation("k"));
  EXPECT_EQ(result.code, Errc::kPreconditionFailed);
  EXPECT_EQ(result.command.version, 3u);
}

TEST_F(CallerTest, MalformedAnswerIsAnError) {
  courier_.on_call = [](const SeenCall&) {
    RpcResponse response;
    response.body = "\xff";
    return response;
  };
  EXPECT_EQ(Do(GetOperation("k")).code, Errc::kCorruption);
  EXPECT_EQ(Do(PutOperation("k")).code, Errc::kOutcomeUnknown);
}

TEST_F(CallerTest, WithoutAMapNothingIsSentAndThatIsSaid) {
  courier_.on_map = [](const SeenCall&) { return Refuses(Errc::kUnavailable); };
  const OperationResult result = Do(PutOperation("k"));
  EXPECT_EQ(result.code, Errc::kUnavailable);
  EXPECT_TRUE(courier_.calls.empty());
  EXPECT_LT(courier_.map_calls.size(), 60u);
}

TEST_F(CallerTest, NoTimeAtAllIsDeadlineExceeded) {
  courier_.on_open = nullptr;
  courier_.on_call = nullptr;
  caller_->OfferMap(map_);
  Operation put = PutOperation("k");
  put.timeout = 1ms;
  EXPECT_EQ(Do(put).code, Errc::kDeadlineExceeded);
}

// ---- the end ----

TEST_F(CallerTest, CancelTellsWhetherTheWriteWasSent) {
  courier_.on_call = nullptr;
  const auto waiting = Start(PutOperation("k"));
  caller_->Cancel(last_id_);
  EXPECT_EQ((*waiting)->code, Errc::kCancelled);
  const auto sent = Start(PutOperation("k"));
  executor_.RunFor(100ms);
  caller_->Cancel(last_id_);
  EXPECT_EQ((*sent)->code, Errc::kOutcomeUnknown);
  const auto read = Start(GetOperation("k"));
  executor_.RunFor(100ms);
  caller_->Cancel(last_id_);
  EXPECT_EQ((*read)->code, Errc::kCancelled);
  caller_->Cancel(last_id_);
}

TEST_F(CallerTest, DestructionAnswersEverythingOnceAndNothingLater) {
  courier_.on_call = nullptr;
  const auto sent = Start(PutOperation("k"));
  executor_.RunFor(100ms);
  const auto fresh = Start(GetOperation("k"));
  const auto refused = Start(PutOperation(""));
  std::optional<Errc> refreshed;
  caller_->RefreshMap(1s, [&](Errc code) { refreshed = code; });
  caller_.reset();
  EXPECT_EQ((*sent)->code, Errc::kOutcomeUnknown);
  EXPECT_EQ((*fresh)->code, Errc::kCancelled);
  EXPECT_TRUE(refused->has_value());
  EXPECT_EQ(refreshed, Errc::kCancelled);
  for (const SeenCall& call : courier_.calls) call.reply(Executes({}));
  executor_.RunFor(5s);
}

TEST_F(CallerTest, CallbackMayDestroyTheCaller) {
  caller_->Start(PutOperation("a"), [this](OperationResult) { caller_.reset(); });
  const auto other = Start(PutOperation("b"));
  executor_.RunFor(3s);
  EXPECT_EQ(caller_, nullptr);
  EXPECT_TRUE(other->has_value());
}

TEST_F(CallerTest, CallbackMayStartTheNextOperation) {
  int left = 100;
  std::function<void(OperationResult)> next = [&](OperationResult result) {
    EXPECT_EQ(result.code, Errc::kOk);
    if (--left > 0) caller_->Start(PutOperation("k"), next);
  };
  caller_->Start(PutOperation("k"), next);
  executor_.RunFor(3s);
  EXPECT_EQ(left, 0);
}

TEST_F(CallerTest, AnsweredOperationsLeaveNoTasksBehind) {
  for (int i = 0; i < 1000; ++i) Start(PutOperation("k"));
  executor_.RunFor(50ms);
  EXPECT_LE(executor_.pending(), 3u);
  executor_.RunFor(10s);
  EXPECT_EQ(executor_.pending(), 0u);
}

TEST_F(CallerTest, AWriteThatIsAlwaysRefusedEndsWithAKnownOutcome) {
  caller_->OfferMap(MapOf({1}));
  ASSERT_EQ(Do(PutOperation("k")).code, Errc::kOk);
  courier_.delay = 20ms;
  courier_.on_call = [](const SeenCall&) { return Refuses(Errc::kUnavailable); };
  for (int i = 0; i < 50; ++i) EXPECT_EQ(Do(PutOperation("k")).code, Errc::kUnavailable);
}

TEST_F(CallerTest, TooManyOperationsAreRefusedAtTheDoor) {
  courier_.on_map = nullptr;
  std::map<Errc, int> answers;
  for (int i = 0; i < 65'536 + 10; ++i) {
    caller_->Start(GetOperation("k"), [&](OperationResult result) { ++answers[result.code]; });
  }
  executor_.RunFor(3s);
  EXPECT_EQ(answers[Errc::kBusy], 10);
  EXPECT_EQ(answers[Errc::kUnavailable], 65'536);
}

}  // namespace
}  // namespace decree
