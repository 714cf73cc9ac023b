#include "server/node/replica/log_batcher.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "tests/node/replica/host_cluster.h"

namespace decree::node {
namespace {

class RecordingLog : public store::Log {
 public:
  void Append(ReplicaKey /*key*/, consensus::Persist /*record*/, Done /*done*/) override {
    ADD_FAILURE() << "a record was appended on its own";
  }
  void AppendAll(std::vector<store::LogEntry> entries, Done done) override {
    sizes.push_back(entries.size());
    reports.push_back(std::move(done));
  }
  void Trim(ReplicaKey /*key*/, Slot /*slot*/) override {}
  void Forget(ReplicaKey /*key*/) override {}
  Result<consensus::Recovered> Recover(ReplicaKey /*key*/) override { return Errc::kImpossible; }
  std::vector<ReplicaKey> Replicas() override { return {}; }
  std::optional<ReplicaKey> OldestPin() override { return std::nullopt; }

  std::vector<std::size_t> sizes;
  std::vector<Done> reports;
};

struct RecordingListener final : LogBatcher::Listener {
  bool closed() const override { return is_closed; }
  void OnPersisted(consensus::PersistId id, std::vector<consensus::Outgoing>& /*after*/,
                   const Status& status) override {
    (status ? durable : failed).push_back(id);
  }

  bool is_closed = false;
  std::vector<consensus::PersistId> durable;
  std::vector<consensus::PersistId> failed;
};

class LogBatcherTest : public testing::Test {
 protected:
  using Ids = std::vector<consensus::PersistId>;

  void Append(RecordingLog& log, const std::shared_ptr<RecordingListener>& listener,
              consensus::PersistId id) {
    store::LogEntry entry;
    entry.record.id = id;
    batcher_.Append(log, std::move(entry), {}, listener);
  }

  VirtualExecutor executor_;
  LogBatcher batcher_{executor_};
  RecordingLog log_;
  std::shared_ptr<RecordingListener> a_ = std::make_shared<RecordingListener>();
  std::shared_ptr<RecordingListener> b_ = std::make_shared<RecordingListener>();
};

TEST_F(LogBatcherTest, EachLogGetsTheRecordsOfATurnInOneCall) {
  RecordingLog other;
  Append(log_, a_, 1);
  Append(other, b_, 7);
  Append(log_, a_, 2);
  executor_.RunFor(1ms);
  ASSERT_EQ(log_.sizes, std::vector<std::size_t>{2});
  ASSERT_EQ(other.sizes, std::vector<std::size_t>{1});
  EXPECT_TRUE(a_->durable.empty());
  log_.reports[0]({});
  other.reports[0](Error(Errc::kIo, "the sync failed"));
  executor_.RunFor(1ms);
  EXPECT_EQ(a_->durable, (Ids{1, 2}));
  EXPECT_EQ(b_->failed, Ids{7});
  EXPECT_TRUE(b_->durable.empty());
}

TEST_F(LogBatcherTest, RecordsOfAReplicaThatClosedDuringTheTurnAreNotWritten) {
  Append(log_, a_, 1);
  Append(log_, b_, 7);
  a_->is_closed = true;
  executor_.RunFor(1ms);
  ASSERT_EQ(log_.sizes, std::vector<std::size_t>{1});
  log_.reports[0]({});
  Append(log_, a_, 2);
  executor_.RunFor(1ms);
  EXPECT_EQ(b_->durable, Ids{7});
  EXPECT_EQ(log_.sizes.size(), 1U);
}

TEST_F(LogBatcherTest, AReplicaThatClosedBeforeTheSyncIsNotCalled) {
  Append(log_, a_, 1);
  executor_.RunFor(1ms);
  a_->is_closed = true;
  log_.reports.at(0)({});
  executor_.RunFor(1ms);
  EXPECT_TRUE(a_->durable.empty());
}

}  // namespace
}  // namespace decree::node
