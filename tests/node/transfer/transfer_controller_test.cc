// Golden traces of what a TransferController does, against scripted members and a staging area in
// memory. DECREE_REWRITE_GOLDEN=1 rewrites them; review the change as a diff.
#include "server/node/transfer/transfer_controller.h"

#include <gtest/gtest.h>

#include <array>
#include <cstdlib>
#include <deque>
#include <fstream>
#include <functional>
#include <map>
#include <sstream>

#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree::node {
namespace {

class ScriptedStaging : public store::Staging {
 public:
  Status Append(const std::string& file, std::uint64_t offset, std::string_view bytes) override {
    if (file == unwritable) return Errc::kNoSpace;
    EXPECT_EQ(offset, sizes[file]) << file;
    EXPECT_EQ(bytes.find_first_not_of('x'), std::string_view::npos) << "damage was written";
    sizes[file] += bytes.size();
    return {};
  }
  Status Link(const std::string& file, const std::string& /*path*/) override {
    if (!linkable.contains(file)) return link_error;
    sizes[file] = linkable[file];
    return {};
  }
  Status KeepOnly(const std::set<std::string>& files) override {
    std::erase_if(sizes, [&](const auto& file) { return !files.contains(file.first); });
    return pruned;
  }
  std::uint64_t Size(const std::string& file) const override {
    return sizes.contains(file) ? sizes.at(file) : 0;
  }
  Status Prepare() override { return verified; }
  Result<std::unique_ptr<store::Engine>> Commit() override { return Errc::kImpossible; }

  std::map<std::string, std::uint64_t> sizes;
  std::map<std::string, std::uint64_t> linkable;
  Errc link_error = Errc::kImpossible;
  std::string unwritable;
  Status pruned;
  Status verified;
};

// The reader is on node 9, and asks node 1 first. A call takes 1 ms.
class TransferControllerTest : public testing::Test {
 protected:
  using State = TransferController::State;

  TransferControllerTest() { gate_.SetRate(0); }

  static SnapshotInfo TwoFiles() { return {7, Slot{40}, {{"a", 100, "A"}, {"b", 200, "B"}}}; }
  static SnapshotInfo Referral() { return {5, Slot{30}, {}, false, {ReplicaId{2}, NodeId{2}}}; }
  static RpcResponse Answer(const SnapshotInfo& info) { return {.body = Encode(info)}; }
  static RpcResponse Refusal(Errc code) { return {.code = code}; }

  void CancelAt(Duration time) {
    After(time, "cancel", [this] { return controller_->Cancel(); });
  }
  void SetPaceAt(Duration time, FetchPace pace) {
    After(time, pace.paused() ? "pause" : "set pace",
          [this, pace] { return controller_->SetPace(pace, now_); });
  }

  void ExpectTrace(const std::string& name) {
    controller_ = std::make_unique<TransferController>(target_, source_, gate_);
    Handle("start", controller_->Start(now_));
    while (!events_.empty() && now_ < Instant() + 100s) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      Handle(event.mapped().first, event.mapped().second());
    }
    EXPECT_EQ(controller_->state(), State::kEnded);
    trace_ << controller_->bytes_done() << " of " << controller_->bytes_total()
           << " bytes; staged:";
    for (const auto& [file, bytes] : staging_.sizes) trace_ << ' ' << file << '=' << bytes;
    trace_ << '\n';
    const std::string path = DECREE_TESTDATA "/transfers/" + name + ".txt";
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
    if (std::getenv("DECREE_REWRITE_GOLDEN") != nullptr) std::ofstream(path) << trace_.str();
    std::ostringstream recorded;
    recorded << std::ifstream(path).rdbuf();
    EXPECT_EQ(trace_.str(), recorded.str());
  }

  TransferController::Target target_{{ShardId{3}, ReplicaId{9}}, NodeId{9}};
  TransferSource source_{{ReplicaId{1}, NodeId{1}}};
  MoveGate gate_;
  ScriptedStaging staging_;
  Status reserved_;
  Duration job_time_ = 1ms;
  std::deque<RpcResponse> opens_{Answer(TwoFiles())};
  // The first answers to reads; the rest succeed. kCorruption stands for a wrong checksum, and
  // kOutcomeUnknown comes when the call's timeout ends.
  std::deque<Errc> reads_;
  std::unique_ptr<TransferController> controller_;

 private:
  using Event = std::function<TransferActions()>;

  static std::string Text(const Status& status) {
    return std::string(ErrcName(status ? Errc::kOk : status.error().code()));
  }
  static std::string Text(IoPriority priority) {
    return std::array{"", ", high", ", urgent"}.at(static_cast<std::size_t>(priority));
  }
  static Duration Delay(const RpcRequest& request, Errc code) {
    return code == Errc::kOutcomeUnknown ? 1ms * static_cast<int>(request.timeout_ms) : 1ms;
  }

  void After(Duration delay, std::string name, Event event) {
    events_.emplace(now_ + delay, std::pair(std::move(name), std::move(event)));
  }

  void Handle(const std::string& event, TransferActions actions) {
    constexpr std::array kStates{"idle",    "opening", "pruning", "reserving", "filling",
                                 "linking", "copying", "failing", "verifying", "ended"};
    trace_ << (now_ - Instant()) / 1ms << " ms: " << event << " -> "
           << kStates.at(static_cast<std::size_t>(controller_->state())) << '\n';
    for (TransferAction& action : actions) {
      trace_ << "  ";
      std::visit([this](const auto& one) { Do(one); }, action);
      trace_ << '\n';
    }
    if (!actions.empty() && std::holds_alternative<transfer::Reserve>(actions.back())) {
      Handle("reserved " + Text(reserved_), controller_->OnReserved(reserved_));
    }
  }

  void Do(const transfer::Open& call) {
    const SnapshotOpen open = Decode<SnapshotOpen>(call.request.body).value();
    trace_ << "open at node " << call.to.value << (open.here ? ", no referral" : "")
           << ", from slot " << open.at_least.value << ", timeout " << call.request.timeout_ms;
    ASSERT_FALSE(opens_.empty());
    const RpcResponse response = opens_.front();
    opens_.pop_front();
    After(Delay(call.request, response.code), "opened " + std::string(ErrcName(response.code)),
          [this, response] { return controller_->OnOpened(response, now_); });
  }

  void Do(const transfer::Read& call) {
    const SnapshotRead read = Decode<SnapshotRead>(call.request.body).value();
    trace_ << "read chunk " << call.chunk << " at node " << call.to.value << ": " << read.file
           << ' ' << read.offset << '+' << read.size << Text(read.priority) << ", timeout "
           << call.request.timeout_ms;
    const Errc code = reads_.empty() ? Errc::kOk : reads_.front();
    if (!reads_.empty()) reads_.pop_front();
    RpcResponse response{.code = code == Errc::kCorruption ? Errc::kOk : code};
    const std::string bytes(read.size, 'x');
    for (int i = 0; i < 64; i += 8) response.body += static_cast<char>(Hash64(bytes) >> i);
    response.body += bytes;
    if (code == Errc::kCorruption) response.body.back() = '?';
    After(Delay(call.request, code),
          "chunk " + std::to_string(call.chunk) + ' ' + std::string(ErrcName(response.code)),
          [this, chunk = call.chunk, response] {
            return controller_->OnChunk(chunk, response, now_);
          });
  }

  void Do(const transfer::Notify& call) {
    if (call.request.method == Method::kSnapshotRead) {
      trace_ << "keep " << Decode<SnapshotRead>(call.request.body).value().id << " open";
    } else if (const auto id = Decode<SnapshotClose>(call.request.body).value().id; id != 0) {
      trace_ << "close " << id;
    } else {
      trace_ << "report damage";
    }
    trace_ << " at node " << call.to.value;
  }

  void Do(const transfer::ChunkTimer& timer) {
    trace_ << "wait " << (timer.at - now_) / 1ms << " ms with chunk " << timer.chunk;
    After(timer.at - now_, "timer of chunk " + std::to_string(timer.chunk),
          [this, timer] { return controller_->OnChunkTimer(timer.chunk, now_); });
  }

  void Do(const transfer::KeepAliveTimer& timer) {
    trace_ << "set the keep-alive timer";
    After(timer.at - now_, "keep-alive", [this] { return controller_->OnKeepAliveTimer(now_); });
  }

  void Do(const StagingJob& job) {
    const std::string name =
        std::array{"prune", "fill", "link", "write", "verify"}.at(job.work.index());
    trace_ << name;
    if (const auto* link = std::get_if<StagingJob::Link>(&job.work)) trace_ << ' ' << link->path;
    if (const auto* write = std::get_if<StagingJob::Write>(&job.work)) {
      for (const ChunkWindow::Chunk& chunk : write->chunks) trace_ << " chunk " << chunk.number;
    }
    trace_ << Text(job.priority);
    const StagingResult result = RunStagingJob(job, staging_);
    After(job_time_, name + ' ' + Text(result.status),
          [this, job, result] { return controller_->OnJobDone(job, result, now_); });
  }

  void Do(const transfer::Reserve& reserve) { trace_ << "reserve " << reserve.bytes << " bytes"; }
  void Do(const transfer::Consume& consume) { trace_ << "consume " << consume.bytes << " bytes"; }
  void Do(const transfer::Finish& finish) { trace_ << "finish " << Text(finish.status); }
  void Do(const transfer::Discard& /*discard*/) {
    trace_ << "discard the files";
    staging_.sizes.clear();
  }

  Instant now_;
  std::multimap<Instant, std::pair<std::string, Event>> events_;
  std::ostringstream trace_;
};

// ---- ways to succeed ----

TEST_F(TransferControllerTest, CopiesChunksFromAnotherNode) {
  opens_ = {Answer({7, Slot{40}, {{"a", 600'000}, {"empty", 0}, {"b", 300'000}}})};
  ExpectTrace("remote");
  EXPECT_EQ(controller_->source().at_least(), Slot{40});
}

TEST_F(TransferControllerTest, SmallFilesComeWithTheFirstAnswer) {
  SnapshotInfo info = TwoFiles();
  info.contents = {std::string(100, 'x'), std::string(200, 'x')};
  opens_ = {Answer(info)};
  ExpectTrace("inline");
}

TEST_F(TransferControllerTest, FollowsAReferral) {
  opens_.push_front(Answer(Referral()));
  ExpectTrace("referral");
  EXPECT_EQ(controller_->source().asked_first(), ReplicaId{1});
  EXPECT_EQ(controller_->source().member().id, ReplicaId{2});
}

TEST_F(TransferControllerTest, TheFirstMemberServesIfTheFollowerRefuses) {
  opens_ = {Answer(Referral()), Refusal(Errc::kUnavailable), Answer(TwoFiles())};
  ExpectTrace("referral_refused");
}

TEST_F(TransferControllerTest, ResumesOnlyFilesWithTheSameChecksum) {
  target_.earlier = {{{"a", 100, "A"}, {"b", 200, "other"}, {"c", 50, "C"}}};
  staging_.sizes = {{"a", 60}, {"b", 200}, {"c", 50}};
  ExpectTrace("resume");
}

TEST_F(TransferControllerTest, AsksAgainForAChunkWithABadChecksum) {
  reads_ = {Errc::kCorruption};
  ExpectTrace("bad_checksum");
}

TEST_F(TransferControllerTest, ABusySourceUsesUpNoTries) {
  reads_.assign(6, Errc::kBusy);
  ExpectTrace("busy_source");
}

TEST_F(TransferControllerTest, WaitsForTheRateLimit) {
  gate_.SetRate(1000);
  SetPaceAt(0ms, {IoPriority::kHigh});
  ExpectTrace("rate_limit");
}

TEST_F(TransferControllerTest, AVoterIsUrgent) {
  gate_.SetRate(1000);
  SnapshotInfo info = TwoFiles();
  info.reader_votes = true;
  opens_ = {Answer(info)};
  ExpectTrace("voter");
}

TEST_F(TransferControllerTest, KeepsBothMembersOpenDuringAPause) {
  opens_.push_front(Answer(Referral()));
  SetPaceAt(4ms, FetchPace::Paused());
  SetPaceAt(30s, {});
  ExpectTrace("pause");
}

// ---- a source on the same node ----

class LocalTransferTest : public TransferControllerTest {
 protected:
  LocalTransferTest() {
    target_.node = NodeId{1};
    SnapshotInfo info = TwoFiles();
    info.directory = "checkpoint";
    opens_ = {Answer(info)};
    staging_.linkable = {{"a", 100}};
  }
};

TEST_F(LocalTransferTest, LinksEachFile) {
  staging_.linkable["b"] = 200;
  ExpectTrace("local");
}

TEST_F(LocalTransferTest, CopiesWhatCannotBeLinked) { ExpectTrace("link_impossible"); }

TEST_F(LocalTransferTest, FailsIfALinkFails) {
  staging_.link_error = Errc::kIo;
  ExpectTrace("link_fails");
}

// ---- ways to fail ----

TEST_F(TransferControllerTest, AnOpenThatTimesOutKeepsTheEarlierFiles) {
  source_.shard_bytes = 8 << 20;
  target_.earlier = {{{"c", 50, "C"}}};
  staging_.sizes = {{"c", 20}};
  opens_ = {Refusal(Errc::kOutcomeUnknown)};
  ExpectTrace("open_timeout");
  EXPECT_TRUE(controller_->source().timed_out());
  EXPECT_EQ(controller_->staged_files().at(0).name, "c");
}

TEST_F(TransferControllerTest, AFullSourceIsUnavailable) {
  opens_ = {Refusal(Errc::kNoSpace)};
  ExpectTrace("source_full");
}

TEST_F(TransferControllerTest, FollowsNoSecondReferral) {
  opens_ = {Answer(Referral()), Answer(Referral())};
  ExpectTrace("second_referral");
}

TEST_F(TransferControllerTest, FailsIfPruningFails) {
  target_.earlier.emplace();
  staging_.pruned = Errc::kIo;
  ExpectTrace("prune_fails");
}

TEST_F(TransferControllerTest, FailsWithoutSpace) {
  reserved_ = Errc::kNoSpace;
  ExpectTrace("no_space");
}

TEST_F(TransferControllerTest, AFailedWriteDiscardsTheFiles) {
  staging_.unwritable = "b";
  ExpectTrace("write_fails");
}

TEST_F(TransferControllerTest, LengthensItsTimeoutAndThenGivesUp) {
  reads_.assign(10, Errc::kOutcomeUnknown);
  ExpectTrace("chunk_timeouts");
}

TEST_F(TransferControllerTest, GivesUpSoonerOnAFollowerAndReportsItsDamage) {
  opens_ = {Answer(Referral()), Answer({7, Slot{40}, {{"a", 100}}})};
  reads_.assign(10, Errc::kCorruption);
  ExpectTrace("bad_checksums_of_follower");
}

TEST_F(TransferControllerTest, WaitsForItsWritesWhenTheSourceIsGone) {
  job_time_ = 10ms;
  reads_ = {Errc::kOk, Errc::kNotFound};
  ExpectTrace("source_gone");
}

TEST_F(TransferControllerTest, DiscardsFilesThatTheEngineRefuses) {
  staging_.verified = Errc::kCorruption;
  ExpectTrace("verify_fails");
}

TEST_F(TransferControllerTest, ClosesWhatOpensAfterACancel) {
  CancelAt(0ms);
  ExpectTrace("cancel_opening");
}

TEST_F(TransferControllerTest, IgnoresAnswersAfterACancel) {
  job_time_ = 10ms;
  CancelAt(13ms);
  ExpectTrace("cancel_copying");
}

// ---- single steps ----

TEST_F(TransferControllerTest, RejectsMalformedListsOfFiles) {
  const std::vector<SnapshotInfo> lists{
      {.id = 7},
      {.id = 7, .files = {{"a", 1}, {"a", 2}}},
      {.id = 7, .files = {{"a", 1}, {"b", 1}}, .contents = {"x"}},
      {.id = 7, .files = {{"a", 2}}, .contents = {"x"}},
  };
  for (const SnapshotInfo& info : lists) {
    TransferController controller(target_, source_, gate_);
    controller.Start({});
    const TransferActions actions = controller.OnOpened(Answer(info), {});
    ASSERT_EQ(actions.size(), 3U);  // the report of damage, the result, and the close
    EXPECT_EQ(std::get<transfer::Finish>(actions[1]).status.error(), Errc::kCorruption);
  }
}

TEST_F(TransferControllerTest, TheSumOfSizesDoesNotWrapAround) {
  TransferController controller(target_, source_, gate_);
  controller.Start({});
  const SnapshotInfo info{.id = 7, .files = {{"a", UINT64_MAX}, {"b", 2}}};
  const TransferActions actions = controller.OnOpened(Answer(info), {});
  EXPECT_EQ(std::get<transfer::Reserve>(actions.back()).bytes, UINT64_MAX);
}

TEST_F(TransferControllerTest, AFileWithoutAChecksumIsNotResumed) {
  const SnapshotInfo info{.id = 7, .files = {{"a", 1}, {"b", 1, "B"}}};
  EXPECT_EQ(StagingPlan(info, info.files).Prune().keep, std::set<std::string>{"b"});
}

TEST_F(TransferControllerTest, AnEventThatWasNotAskedForFailsACheck) {
  TransferController controller(target_, source_, gate_);
  controller.Start({});
  EXPECT_THROW(controller.Start({}), CheckFailure);
  EXPECT_THROW(controller.OnReserved({}), CheckFailure);
  EXPECT_THROW(controller.OnChunk(1, {}, {}), CheckFailure);
  EXPECT_THROW(controller.OnJobDone({}, {}, {}), CheckFailure);
}

}  // namespace
}  // namespace decree::node
