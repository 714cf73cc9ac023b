// With its control files, a disk tells a log or metadata that has lost its end from a crash.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/fs/control_file.h"
#include "kv/wal/log_format.h"
#include "tests/store/temp_dir.h"
#include "tests/store/test_disk.h"

namespace decree::store {
namespace {

class FileDiskControlTest : public testing::Test {
 protected:
  Result<std::unique_ptr<Disk>> TryOpen() {
    FileDiskOptions options;
    options.path = data_;
    options.segment_bytes = 1 << 14;
    return OpenFileDisk(options);
  }
  std::string Refusal() {
    const auto disk = TryOpen();
    return disk ? "it opens" : disk.error().ToString();
  }
  // The last by name among the files whose paths contain `part`.
  std::string Newest(const std::string& directory, const std::string& part) const {
    std::string newest;
    for (const auto& file : std::filesystem::directory_iterator(data_ + "/" + directory)) {
      if (file.path().string().find(part) != std::string::npos)
        newest = std::max(newest, file.path().string());
    }
    return newest;
  }
  static std::string Read(const std::string& path) {
    return ReadWholeFile(*SystemFiles(), path).value();
  }
  static void Overwrite(const std::string& path, const std::string& bytes) {
    std::ofstream(path, std::ios::binary) << bytes;
  }
  void Vote(Disk& disk, int count) {
    for (int i = 0; i < count; ++i) {
      const consensus::Persist vote = VoteRecord(++slot_, 1, std::string(500, 'v'));
      ASSERT_TRUE(AppendAndWait(disk.log(), Key(1, 1), vote));
    }
  }

  TempDir dir_;
  const std::string data_ = dir_.Sub("data");
  std::uint64_t slot_ = 0;
};

TEST_F(FileDiskControlTest, TheNewestSegmentMustExist) {
  Vote(*TryOpen().value(), 40);
  const std::string segment = Newest("log", ".log");
  std::filesystem::remove(segment);
  EXPECT_THAT(Refusal(), testing::HasSubstr(segment + ": log segment is missing"));
}

TEST_F(FileDiskControlTest, TheNewestSegmentMustHaveEveryReportedRecord) {
  auto disk = TryOpen().value();
  Vote(*disk, 2);
  const std::string segment = Newest("log", ".log");
  const std::string older = Read(segment);
  Vote(*disk, 1);
  disk.reset();
  Overwrite(segment, older);
  EXPECT_THAT(Refusal(), testing::HasSubstr(segment + ": damaged or missing record"));
}

TEST_F(FileDiskControlTest, DamageThatHidesTheTailDoesNotBlameAnObsoleteSegment) {
  auto disk = TryOpen().value();
  const std::string obsolete = Newest("log", ".log");
  while (Newest("log", ".log") == obsolete) Vote(*disk, 1);
  disk->log().Trim(Key(1, 1), Slot{slot_});
  Vote(*disk, 3);
  disk.reset();
  const std::string segment = Newest("log", ".log");
  std::filesystem::remove(obsolete);
  ASSERT_EQ(Refusal(), "it opens");
  std::string damaged = Read(segment);
  damaged.at(kSegmentHeaderBytes + kRecordHeaderBytes) ^= 1;
  Overwrite(segment, damaged);
  EXPECT_THAT(Refusal(), testing::HasSubstr(segment + ": damaged"));
}

TEST_F(FileDiskControlTest, ARunningLogDoesNotRecoverAReplicaFromADamagedSegment) {
  const auto disk = TryOpen().value();
  for (const int votes : {3, 40}) {  // the current segment, and a complete one
    Vote(*disk, votes);
    const std::string segment = data_ + "/log/0000000000000001.log";
    const std::string whole = Read(segment);
    std::string damaged = whole;
    damaged.at(1000) ^= 1;
    Overwrite(segment, damaged);
    EXPECT_THAT(DescribeLog(disk->log(), Key(1, 1)), testing::HasSubstr("!corruption: " + segment));
    Overwrite(segment, whole);
    EXPECT_EQ(disk->log().Recover(Key(1, 1)).value().votes.size(), slot_);
  }
}

TEST_F(FileDiskControlTest, TheLossOfASpareOrPreparedSegmentIsHarmless) {
  auto disk = TryOpen().value();
  for (int round = 0; round < 200; ++round) {
    const std::string current = Newest("log", ".log");
    disk->log().Trim(Key(1, 1), Slot{slot_});
    Vote(*disk, 1);
    if (round % 30 != 29) continue;
    for (const auto& file : std::filesystem::directory_iterator(data_ + "/log")) {
      std::error_code gone;
      if (file.path() < current || file.path().extension() == ".tmp")
        std::filesystem::remove(file, gone);
    }
  }
  disk.reset();
  EXPECT_EQ(Refusal(), "it opens");
}

TEST_F(FileDiskControlTest, CutMetadataOpensWholeOrNotAtAll) {
  ASSERT_TRUE(TryOpen().value()->PutMeta("flushed", "1"));
  ASSERT_TRUE(TryOpen().value()->PutMeta("logged", "2"));
  const std::string saved = dir_.Sub("saved");
  const auto copy = [](const std::string& from, const std::string& to) {
    std::filesystem::remove_all(to);
    std::filesystem::copy(from, to, std::filesystem::copy_options::recursive);
  };
  copy(data_ + "/meta", saved);
  for (const std::string& file : {Newest("meta", "MANIFEST-"), Newest("meta", ".log")}) {
    for (std::uintmax_t bytes = 0; bytes < std::filesystem::file_size(file); bytes += 7) {
      std::filesystem::resize_file(file, bytes);
      if (const auto disk = TryOpen()) {
        EXPECT_EQ((*disk)->ListMeta("").value().size(), 2U) << file << " " << bytes;
      } else {
        EXPECT_THAT(disk.error().detail(), testing::HasSubstr(data_ + "/meta"));
      }
      copy(saved, data_ + "/meta");
    }
  }
}

TEST_F(FileDiskControlTest, ADamagedControlFileKnowsNothing) {
  const std::string path = dir_.Sub("control");
  Files& files = *SystemFiles();
  ASSERT_TRUE(ControlFile::Open(files, path, {3, 258}));
  const std::string whole = Read(path);
  EXPECT_EQ(whole.substr(0, 24), std::string("DCRCTL1\0\3\0\0\0\0\0\0\0\2\1\0\0\0\0\0\0", 24));
  EXPECT_EQ(ControlFile::Read(files, path).value(), (ControlRecord{3, 258}));
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string damaged = whole;
    damaged[at] ^= 1;
    Overwrite(path, damaged);
    EXPECT_EQ(ControlFile::Read(files, path).value(), ControlRecord());
  }
}

}  // namespace
}  // namespace decree::store
