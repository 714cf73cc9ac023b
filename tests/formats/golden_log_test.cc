// The log of a disk: segments with records of every type. What no struct shows, the checks of the
// records and which of them count, is as it was if the log opens and gives back what it held.
#include <filesystem>
#include <fstream>

#include "kv/wal/log_format.h"
#include "kv/wal/shard_log.h"
#include "tests/formats/examples.h"
#include "tests/formats/golden_file.h"
#include "tests/store/temp_dir.h"

namespace decree::formats {
namespace {

using consensus::Persist;
using store::LogRecordType;

constexpr std::uint64_t kSegmentBytes = 2048;
constexpr ReplicaKey kKept{ShardId{7}, ReplicaId{3}};
constexpr ReplicaKey kGone{ShardId{8}, ReplicaId{4}};

// A segment as the log writes it, each record in a write of its own.
class Segment {
 public:
  Segment(std::uint64_t sequence, std::uint64_t first)
      : header_{sequence, 0x1234 * sequence, kSegmentBytes, first},
        bytes_(store::EncodeSegmentHeader(header_)) {}

  Segment& Add(LogRecordType type, ReplicaKey key = {}, const std::string& payload = {}) {
    const std::uint64_t offset = bytes_.size();
    const std::size_t begin = store::BeginRecord(bytes_);
    bytes_ += payload;
    const auto length = static_cast<std::uint32_t>(payload.size());
    const auto batch = static_cast<std::uint32_t>(offset);
    store::FinishRecord(bytes_, begin, header_, offset, {key, type, length, batch});
    return *this;
  }
  const std::string& bytes() const { return bytes_; }  // without the zeros that follow

 private:
  store::SegmentHeader header_;
  std::string bytes_;
};

std::vector<consensus::Vote> Votes() {
  return {{Slot{12}, SomeBallot(299), SomeDecree()}, {Slot{13}, SomeBallot(), SomeDecree()}};
}
std::vector<consensus::ChosenDecree> Chosen() { return {{Slot{14}, SomeDecree()}}; }

GoldenFile::Lines WriteSegments() {
  const Persist unneeded{.promised = SomeBallot(9999), .votes = {}, .chosen = {}, .watermark = {}};
  Persist votes{.promised = SomeBallot(), .votes = Votes(), .chosen = {}, .watermark = Slot{10}};
  votes.votes.push_back({Slot{11}, SomeBallot(), SomeDecree()});  // trimmed later
  const Persist chosen{.promised = {}, .votes = {}, .chosen = Chosen(), .watermark = Slot{11}};
  const std::string one = Segment(1, 1)
                              .Add(LogRecordType::kPersist, kKept, Encode(unneeded))
                              .Add(LogRecordType::kEnd)
                              .bytes();
  const std::string two = Segment(2, 1)
                              .Add(LogRecordType::kPersist, kGone, Encode(unneeded))
                              .Add(LogRecordType::kPersist, kKept, Encode(votes))
                              .Add(LogRecordType::kEnd)
                              .bytes();
  const std::string three = Segment(3, 1)
                                .Add(LogRecordType::kPersist, kKept, Encode(chosen))
                                .Add(LogRecordType::kTrim, kKept, Encode(Slot{11}))
                                .Add(LogRecordType::kForget, kGone)
                                .Add(LogRecordType::kTail, {}, Encode(std::uint64_t{2}))
                                .Add(LogRecordType::kMark)
                                .bytes();
  return {{"0000000000000001.log", one},
          {"0000000000000002.log", two},
          {"0000000000000003.log", three}};
}

TEST(GoldenLogTest, SegmentsOfTheFirstReleaseAreReplayed) {
  const store::TempDir dir;
  GoldenFile file("log_segments.txt");
  for (const auto& [name, bytes] : file.All(WriteSegments())) {
    std::ofstream(dir.Sub(name), std::ios::binary) << bytes;
    std::filesystem::resize_file(dir.Sub(name), kSegmentBytes);
  }
  store::FileLogOptions options;
  options.directory = dir.path();
  options.create = false;
  options.segment_bytes = kSegmentBytes;
  const auto log = store::FileLog::Open(std::move(options));
  ASSERT_TRUE(log) << log.error().ToString() << kAdvice;
  EXPECT_EQ((*log)->Replicas(), std::vector{kKept}) << "the other one was forgotten" << kAdvice;
  const auto kept = (*log)->Recover(kKept);
  ASSERT_TRUE(kept) << kept.error().ToString() << kAdvice;
  EXPECT_EQ(kept->promised, SomeBallot()) << "segment 1 is not needed any more" << kAdvice;
  EXPECT_EQ(kept->watermark, Slot{11}) << kAdvice;
  EXPECT_EQ(kept->trimmed, Slot{11}) << kAdvice;
  EXPECT_EQ(Encode(kept->votes), Encode(Votes())) << kAdvice;
  EXPECT_EQ(Encode(kept->chosen), Encode(Chosen())) << kAdvice;
}

}  // namespace
}  // namespace decree::formats
