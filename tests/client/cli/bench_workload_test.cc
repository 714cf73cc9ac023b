// Which records a benchmark asks for, and how.
#include "bench/cluster/load/bench_workload.h"

#include <gtest/gtest.h>

#include <cmath>
#include <map>

namespace decree::cli {
namespace {

constexpr int kDraws = 200'000;

template <class Generator>
std::map<std::uint64_t, double> SharesOf(const Generator& generator) {
  Random random(7);
  std::map<std::uint64_t, double> shares;
  for (int i = 0; i < kDraws; ++i) shares[generator.Draw(random)] += 1.0 / kDraws;
  return shares;
}

TEST(BenchKeysTest, RecordsAreNamedAsYcsbNamesThem) {
  EXPECT_EQ(RecordKey(0), "bench/user6284781860667377211");
  EXPECT_EQ(RecordKey(1), "bench/user8517097267634966620");
}

TEST(BenchKeysTest, ARankIsDrawnInProportionToItsPlace) {
  constexpr std::uint64_t kCount = 1000;
  double sum = 0;
  for (std::uint64_t rank = 1; rank <= kCount; ++rank) sum += std::pow(rank, -0.99);
  auto shares = SharesOf(Zipfian(kCount));
  EXPECT_LT(shares.rbegin()->first, kCount);
  EXPECT_NEAR(shares[0], 1 / sum, 0.005);
  EXPECT_NEAR(shares[1], std::pow(2, -0.99) / sum, 0.005);
  double wanted = 0;
  double drawn = 0;
  for (std::uint64_t rank = 0; rank < 100; ++rank) {
    wanted += std::pow(rank + 1, -0.99) / sum;
    drawn += shares[rank];
  }
  EXPECT_NEAR(drawn, wanted, 0.02) << "the method is an approximation";
}

TEST(BenchKeysTest, FewRanksAreAllDrawnAndNoOthers) {
  EXPECT_EQ(SharesOf(Zipfian(1)).size(), 1u);
  EXPECT_EQ(SharesOf(Zipfian(2)).size(), 2u);
  EXPECT_EQ(SharesOf(Zipfian(3)).size(), 3u);
}

TEST(BenchKeysTest, PopularRecordsLieAnywhere) {
  constexpr std::uint64_t kCount = 10'000;
  const auto shares = SharesOf(ScrambledZipfian(kCount));
  EXPECT_LT(shares.rbegin()->first, kCount);
  EXPECT_GT(shares.size(), kCount / 2) << "most records are asked for";
  EXPECT_NEAR(shares.at(FnvHash(0) % kCount), 1 / 26.469, 0.003);
  EXPECT_NEAR(shares.at(FnvHash(1) % kCount), std::pow(2, -0.99) / 26.469, 0.003);
}

// How often each kind is asked for.
std::map<RequestKind, double> KindsOf(const char* name) {
  BenchRecords records(100);
  Workload workload(*FindMix(name), records, 1);
  std::map<RequestKind, double> kinds;
  for (int i = 0; i < kDraws; ++i) {
    kinds[workload.Request(static_cast<std::uint64_t>(i)).kind] += 1.0 / kDraws;
  }
  return kinds;
}

TEST(WorkloadTest, MixesAreThoseOfYcsb) {
  using enum RequestKind;
  const std::map<const char*, std::map<RequestKind, double>> wanted{
      {"put", {{kUpdate, 1}}},
      {"get", {{kRead, 1}}},
      {"a", {{kRead, 0.5}, {kUpdate, 0.5}}},
      {"b", {{kRead, 0.95}, {kUpdate, 0.05}}},
      {"c", {{kRead, 1}}},
      {"d", {{kRead, 0.95}, {kInsert, 0.05}}},
      {"e", {{kScan, 0.95}, {kInsert, 0.05}}},
      {"f", {{kRead, 0.5}, {kReadModifyWrite, 0.5}}}};
  for (const auto& [name, shares] : wanted) {
    const auto drawn = KindsOf(name);
    ASSERT_EQ(drawn.size(), shares.size()) << name;
    for (const auto& [kind, share] : shares) {
      EXPECT_NEAR(drawn.at(kind), share, 0.01) << name << ": " << NameOf(kind);
    }
  }
  EXPECT_EQ(FindMix("g"), nullptr);
}

TEST(WorkloadTest, TheNumberOfARequestDecidesIt) {
  BenchRecords records(1000);
  Workload one(*FindMix("a"), records, 1);
  Workload same(*FindMix("a"), records, 1);
  Workload other(*FindMix("a"), records, 2);
  int different = 0;
  for (std::uint64_t number = 0; number < 100; ++number) {
    const WorkloadRequest request = one.Request(number);
    EXPECT_EQ(request.record, same.Request(number).record);
    EXPECT_EQ(request.kind, same.Request(number).kind);
    EXPECT_LT(request.record, 1000u);
    different += request.record != other.Request(number).record;
  }
  EXPECT_GT(different, 50) << "another seed asks for other records";
}

TEST(WorkloadTest, ScansReadOneToAHundredRows) {
  BenchRecords records(1000);
  Workload workload(*FindMix("e"), records, 1);
  std::uint32_t least = 1000;
  std::uint32_t most = 0;
  for (std::uint64_t number = 0; number < 10'000; ++number) {
    const WorkloadRequest request = workload.Request(number);
    if (request.kind != RequestKind::kScan) continue;
    least = std::min(least, request.rows);
    most = std::max(most, request.rows);
  }
  EXPECT_EQ(least, 1u);
  EXPECT_EQ(most, 100u);
}

TEST(WorkloadTest, TheNewestAnsweredRecordIsReadMost) {
  BenchRecords records(100);
  Workload workload(*FindMix("d"), records, 1);
  const auto newest = [&] {
    std::map<std::uint64_t, int> reads;
    for (std::uint64_t number = 0; number < 5000; ++number) {
      const WorkloadRequest request = workload.Request(number);
      if (request.kind == RequestKind::kRead) ++reads[request.record];
    }
    EXPECT_EQ(reads.rbegin()->first + 1, records.seen()) << "none that is not there yet";
    return std::max_element(reads.begin(), reads.end(),
                            [](const auto& a, const auto& b) { return a.second < b.second; })
        ->first;
  };
  EXPECT_EQ(newest(), 99u);
  records.Inserted(101);
  EXPECT_EQ(newest(), 99u) << "record 100 is not answered yet";
  records.Inserted(100);
  EXPECT_EQ(newest(), 101u);
}

}  // namespace
}  // namespace decree::cli
