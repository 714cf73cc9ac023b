// What the replicas of a shard say to each other, in the frames that carry it, and the numbers that
// stand for names.
#include "consensus/messages.h"
#include "kv/api/hello.h"
#include "kv/api/rpc.h"
#include "kv/api/watch.h"
#include "kv/base/frame.h"
#include "server/node/common/node_rpc.h"
#include "tests/formats/examples.h"
#include "tests/formats/golden_file.h"

namespace decree::formats {
namespace {

using consensus::Envelope;
using consensus::Message;

std::vector<std::pair<std::string, Message>> SomeMessages() {
  using namespace consensus;
  const Ballot ballot = SomeBallot();
  const Ballot higher = SomeBallot(301);
  return {
      {"PreVote", PreVote{ballot}},
      {"PreVoteReply", PreVoteReply{ballot, true, higher, Slot{9}}},
      {"Prepare", Prepare{ballot, Slot{10}, SomeBallot(299)}},
      {"Promise", Promise{.ballot = ballot,
                          .promised = higher,
                          .chosen = Slot{9},
                          .trimmed = Slot{8},
                          .page = 2,
                          .pages = 3,
                          .slots = {{Slot{10}, true, ballot, SomeDecree()},
                                    {Slot{11}, false, ballot, SomeDecree()}}}},
      {"Accept", Accept{ballot, Slot{7}, Slot{10}, {SomeDecree(), SomeDecree()}, Slot{9}}},
      {"Accepted", Accepted{ballot, higher, Slot{11}, Slot{9}}},
      {"Heartbeat", Heartbeat{ballot, Slot{9}, 17, kThen, 200'000'000, true}},
      {"HeartbeatReply", HeartbeatReply{ballot, higher, 17, Slot{11}, Slot{9}, true, false}},
      {"Learn", Learn{Slot{10}}},
      {"Learned", Learned{Slot{8}, Slot{11}, Slot{10}, {SomeDecree()}}},
      {"Sealed", Sealed{Epoch{2}, Slot{12}, {SomeMember(1), SomeMember(5)}, {SomeMember(6)}}},
      {"TransferNow", TransferNow{ballot}},
  };
}

std::vector<std::pair<std::string, Message>> ReadLeaseMessages() {
  const consensus::Ballot ballot = SomeBallot();
  const consensus::FollowerTime time{77, 5'000'000'000};
  return {{"ReadLeaseRequest", consensus::ReadLeaseRequest{ballot, time}},
          {"ReadLeaseGrant", consensus::ReadLeaseGrant{ballot, time, 190'000'000, Slot{9}}},
          {"ReadLeaseRevoke", consensus::ReadLeaseRevoke{ballot}},
          {"ReadLeaseRelease", consensus::ReadLeaseRelease{ballot, time}}};
}

TEST(GoldenConsensusTest, ReadLeasesKeepTheirEncoding) {
  GoldenFile file("read_leases.txt", kFifthRelease);
  for (const auto& [name, message] : ReadLeaseMessages()) {
    file.Says(name, Envelope{ShardId{3}, SomeMember(1), SomeMember(2), message});
  }
}

std::vector<std::pair<std::string, Message>> ReadIndexMessages() {
  const consensus::ReadIndexRequest request{SomeBallot(), 77, 5};
  return {{"ReadIndexRequest", request},
          {"ReadIndexReply", consensus::ReadIndexReply{request, Slot{9}}}};
}

TEST(GoldenConsensusTest, ReadIndexesKeepTheirEncoding) {
  GoldenFile file("read_index.txt", DECREE_TESTDATA "/formats/v8");
  for (const auto& [name, message] : ReadIndexMessages()) {
    file.Says(name, Envelope{ShardId{3}, SomeMember(1), SomeMember(2), message});
  }
}

TEST(GoldenConsensusTest, ReplicasOfBothReleasesUnderstandEachOther) {
  GoldenFile file("consensus.txt");
  const auto messages = SomeMessages();
  EXPECT_EQ(messages.size() + ReadLeaseMessages().size() + ReadIndexMessages().size(),
            std::variant_size_v<Message>)
      << "a kind of message is not recorded";
  for (const auto& [name, message] : messages) {
    file.Says(name, Envelope{ShardId{3}, SomeMember(1), SomeMember(2), message});
  }
}

template <class T>
std::string FrameOf(FrameType type, const T& body) {
  std::string frame;
  AppendFrame(frame, static_cast<std::uint16_t>(type), Encode(body));
  return frame;
}

template <class T>
void ReadsFrame(GoldenFile& file, const std::string& name, FrameType type, const T& body) {
  const std::string bytes = file.Bytes(name, FrameOf(type, body));
  Frame frame;
  std::size_t consumed = 0;
  ASSERT_EQ(ParseFrame(bytes, &frame, &consumed), FrameState::kComplete) << name << kAdvice;
  EXPECT_EQ(consumed, bytes.size());
  EXPECT_EQ(frame.type, static_cast<std::uint16_t>(type)) << name << kAdvice;
  const Result<T> read = Decode<T>(frame.payload);
  EXPECT_TRUE(read && Encode(*read) == Encode(body)) << name << kAdvice;
}

TEST(GoldenConsensusTest, FramesAreDelimitedAsBefore) {
  GoldenFile file("frames.txt");
  ReadsFrame(file, "Hello", FrameType::kHello, Hello{4, 3, ClusterId{77}, NodeId{2}});
  const RpcRequest request{Method::kRead, ShardId{3}, 2000, "body"};
  ReadsFrame(file, "Request", FrameType::kRequest, std::pair(std::uint64_t{300}, request));
  const RpcResponse response{.code = Errc::kNotFound, .served_by = NodeId{2}, .epoch = Epoch{1}};
  ReadsFrame(file, "Response", FrameType::kResponse, std::pair(std::uint64_t{300}, response));
  const Envelope learn{ShardId{3}, SomeMember(1), SomeMember(2), consensus::Learn{Slot{10}}};
  ReadsFrame(file, "Consensus", FrameType::kConsensus, std::vector{learn, learn});
}

void NumbersOfCalls(GoldenFile& file) {
  {
    using enum Errc;
    file.Says("Errc", std::vector{kOk,           kNotFound,        kPreconditionFailed,
                                  kUnavailable,  kOutcomeUnknown,  kDeadlineExceeded,
                                  kTooLarge,     kInvalidArgument, kSessionExpired,
                                  kShuttingDown, kConflict,        kBusy,
                                  kImpossible,   kCorruption,      kIo,
                                  kNoSpace,      kWrongCluster,    kLocked,
                                  kNotLeader,    kStaleMap,        kCancelled,
                                  kUnauthorized});
  }
  {
    using enum Method;
    file.Says("Method", std::vector{kGetMap,        kWrite,         kRead,          kScan,
                                    kAdmin,         kWatch,         kReadMany,      kBackupSlot,
                                    kBackupOpen,    kBackupRead,    kBackupClose,   kJoin,
                                    kGather,        kReport,        kCreateReplica, kDestroyReplica,
                                    kReplicaStatus, kChangeMembers, kSnapshotOpen,  kSnapshotRead,
                                    kSnapshotClose, kRelay});
  }
  using node::ChangeKind, node::FetchPace;
  file.Says("Consistency", std::vector{Consistency::kLinearizable, Consistency::kStale});
  file.Says("WatchFrom", std::vector{WatchFrom::kNow, WatchFrom::kTime, WatchFrom::kVersion});
  file.Says("KeyEventKind", std::vector{KeyEventKind::kPut, KeyEventKind::kDelete});
  file.Says("FetchPace",
            std::vector{FetchPace{}, FetchPace{IoPriority::kHigh}, FetchPace::Paused()});
  file.Says("Lane", std::vector{IoPriority::kNormal, IoPriority::kHigh, IoPriority::kUrgent});
  file.Says("ChangeKind", std::vector{ChangeKind::kAddLearner, ChangeKind::kRemoveLearner,
                                      ChangeKind::kSeal, ChangeKind::kTransferLeader});
}

void NumbersInLogsAndRows(GoldenFile& file) {
  {
    using enum consensus::DecreeKind;
    file.Says("DecreeKind",
              std::vector{kNoOp, kCommandBatch, kAddLearner, kRemoveLearner, kSeal, kEpochStart});
  }
  {
    using enum CommandKind;
    file.Says("CommandKind", std::vector{kPut, kDelete, kOpenSession, kMark, kPlacement, kBatch,
                                         kClaim, kWatch, kSkip});
  }
  {
    using enum ConditionKind;
    file.Says("ConditionKind", std::vector{kNone, kAbsent, kPresent, kVersionIs, kValueIs});
  }
  {
    using enum rebalance::Stage;
    file.Says("Stage", std::vector{kIntent, kAddLearner, kSnapshot, kCatchUp, kVerify, kSeal,
                                   kActivate, kPublish, kCleanUp, kDone, kRolledBack});
  }
  {
    using enum rebalance::NodeState;
    file.Says("NodeState", std::vector{kUp, kDead, kDraining, kDrained, kRemoved});
  }
  {
    using enum rebalance::MoveCause;
    file.Says("MoveCause", std::vector{kFill, kRepair, kDrain, kBalance, kOperator});
  }
  using rebalance::DiskState;
  file.Says("DiskState", std::vector{DiskState::kOk, DiskState::kFailed});
  file.Says("BatchOpKind",
            std::vector{BatchOpKind::kPut, BatchOpKind::kDelete, BatchOpKind::kCheck});
}

TEST(GoldenConsensusTest, NumbersStandForWhatTheyStoodFor) {
  GoldenFile file("numbers.txt");
  NumbersOfCalls(file);
  NumbersInLogsAndRows(file);
}

}  // namespace
}  // namespace decree::formats
