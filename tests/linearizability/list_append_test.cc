#include "tests/linearizability/list_append.h"

#include <gtest/gtest.h>

#include <utility>

#include "kv/base/random.h"

namespace decree::linearizability {
namespace {

class ListAppendTest : public testing::Test {
 protected:
  using Reads = std::map<std::string, List>;
  using Appends = std::map<std::string, std::uint64_t>;

  // It overlaps all others, until the test says otherwise.
  ListTransaction& Add(Reads reads, Appends appends, Outcome outcome = Outcome::kCommitted) {
    history_.push_back({"T" + std::to_string(history_.size() + 1), outcome, 1, 100,
                        std::move(reads), std::move(appends)});
    return history_.back();
  }
  void AddLaterRead(Reads reads) {
    ListTransaction& read = Add(std::move(reads), {});
    read.called = 100 * history_.size();
    read.answered = read.called + 1;
  }
  void ExpectAnomaly(const std::string& words) const {
    const std::string anomaly = FindListAnomaly(history_);
    EXPECT_NE(anomaly.find(words), std::string::npos) << "found: " << anomaly;
  }

  std::vector<ListTransaction> history_;
};

TEST_F(ListAppendTest, AcceptsSerialExecutionsWithOverlapsAbortsAndUnknownOutcomes) {
  Random random(7);
  Reads store;
  for (std::uint64_t i = 1; i <= 600; ++i) {
    const auto outcome = static_cast<Outcome>(random.Below(3));
    const bool applied =
        outcome == Outcome::kCommitted || (outcome == Outcome::kUnknown && random.Chance(0.5));
    ListTransaction& transaction = Add({}, {}, outcome);
    transaction.called = 100 + 10 * i - random.Below(50);
    transaction.answered = 100 + 10 * i + random.Below(50);
    for (const char* key : {"a", "b", "c", "d"}) {
      if (random.Chance(0.4)) transaction.reads[key] = store[key];
      if (!random.Chance(0.3)) continue;
      transaction.appends[key] = i;
      if (applied) store[key].push_back(i);
    }
  }
  EXPECT_EQ(FindListAnomaly(history_), "");
}

TEST_F(ListAppendTest, FindsAWriteCycle) {
  Add({}, {{"x", 1}, {"y", 1}});
  Add({}, {{"x", 2}, {"y", 2}});
  AddLaterRead({{"x", {1, 2}}, {"y", {2, 1}}});
  ExpectAnomaly("dependency cycle: T1 -(ww x)-> T2 -(ww y)-> T1");
}

TEST_F(ListAppendTest, FindsCircularInformationFlow) {
  Add({{"y", {2}}}, {{"x", 1}});
  Add({{"x", {1}}}, {{"y", 2}});
  ExpectAnomaly("dependency cycle: T1 -(wr x)-> T2 -(wr y)-> T1");
}

TEST_F(ListAppendTest, FindsAReadOfHalfATransaction) {
  Add({}, {{"x", 1}, {"y", 1}});
  Add({{"x", {1}}, {"y", {}}}, {});
  ExpectAnomaly("dependency cycle: T1 -(wr x)-> T2 -(rw y)-> T1");
}

TEST_F(ListAppendTest, FindsWriteSkew) {
  Add({{"y", {}}}, {{"x", 1}});
  Add({{"x", {}}}, {{"y", 2}});
  AddLaterRead({{"x", {1}}, {"y", {2}}});
  ExpectAnomaly("dependency cycle: T1 -(rw y)-> T2 -(rw x)-> T1");
}

TEST_F(ListAppendTest, FindsAStaleReadOnlyThroughRealTime) {
  Add({}, {{"x", 1}});
  Add({{"x", {1}}}, {});
  Add({{"x", {}}}, {});
  EXPECT_EQ(FindListAnomaly(history_), "");
  AddLaterRead({{"x", {}}});
  ExpectAnomaly("-(real time)-> T4 -(rw x)-> T1");
}

TEST_F(ListAppendTest, FindsAnAbortedRead) {
  Add({}, {{"x", 1}}, Outcome::kAborted);
  Add({{"x", {1}}}, {});
  ExpectAnomaly("aborted read: T2 read 1 in x");
}

TEST_F(ListAppendTest, FindsADuplicatedAppend) {
  Add({}, {{"x", 1}});
  Add({{"x", {1, 1}}}, {});
  ExpectAnomaly("duplicated append");
}

TEST_F(ListAppendTest, FindsALostAppend) {
  Add({}, {{"x", 1}});
  Add({}, {{"x", 2}});
  AddLaterRead({{"x", {2}}});
  ExpectAnomaly("lost append: 1 of T1 is not in x");
}

TEST_F(ListAppendTest, FindsAnElementThatWasNeverAppended) {
  Add({{"x", {9}}}, {});
  ExpectAnomaly("never appended");
}

TEST_F(ListAppendTest, FindsAReadOfItsOwnLaterAppend) {
  Add({{"x", {1}}}, {{"x", 1}});
  ExpectAnomaly("future read");
}

TEST_F(ListAppendTest, FindsReadsThatDisagreeOnTheOrder) {
  Add({}, {{"x", 1}});
  Add({}, {{"x", 2}});
  Add({{"x", {1, 2}}}, {});
  Add({{"x", {2}}}, {});
  ExpectAnomaly("incompatible orders");
}

TEST_F(ListAppendTest, AnUnknownOutcomeMayTakeEffectLateOrNever) {
  Add({{"y", {5}}}, {{"x", 1}}, Outcome::kUnknown);
  Add({}, {{"x", 2}}, Outcome::kUnknown);
  AddLaterRead({{"x", {}}});
  AddLaterRead({{"x", {2}}});
  EXPECT_EQ(FindListAnomaly(history_), "");
}

TEST_F(ListAppendTest, AnUnknownOutcomeMustBeAtomic) {
  Add({}, {{"x", 1}, {"y", 1}}, Outcome::kUnknown);
  AddLaterRead({{"x", {1}}});
  AddLaterRead({{"y", {}}});
  ExpectAnomaly("dependency cycle");
}

}  // namespace
}  // namespace decree::linearizability
