// Backups made of the rows of a real disk, and what is refused of those that are damaged.
#include "decree/backup.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <map>
#include <set>

#include "client/backup/directory/backup_files.h"
#include "client/backup/directory/backup_manifest.h"
#include "kv/api/shard_map.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"
#include "tests/store/system_call_faults.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

namespace fs = std::filesystem;

constexpr std::uint32_t kShards = 2;

class BackupTest : public testing::Test {
 protected:
  BackupTest() {
    store::FileDiskOptions options;
    options.path = dir_.Sub("data");
    disk_ = *store::OpenFileDisk(options);
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      engines_.push_back(*disk_->OpenRows({ShardId{shard}, ReplicaId{1}}));
      Write(shard, "key" + std::to_string(shard), std::string(10'000, 'x'));
    }
    Write(1, "short", "lived", 1'900'000'000'000);
  }

  void Write(std::uint32_t shard, const std::string& key, const std::string& value,
             WallMs expires_at_ms = 0) {
    store::MachineFacts facts;
    facts.applied = Slot{++slot_};
    keys_[shard].insert(key);
    facts.keys = keys_[shard].size();
    const store::DataRow row{slot_, expires_at_ms, value};
    ASSERT_TRUE(engines_[shard]->Write(
        {store::FactsRow(facts), {store::DataKey(key), store::DataValue(row)}}));
  }

  BackupSource SourceOf(std::uint32_t shard) {
    std::promise<Result<std::shared_ptr<store::SnapshotSource>>> frozen;
    engines_[shard]->Checkpoint([&frozen](auto files) { frozen.set_value(std::move(files)); });
    const std::shared_ptr<store::SnapshotSource> files = *frozen.get_future().get();
    BackupSource source;
    source.node = 5;
    for (const store::SnapshotFile& file : files->files()) {
      source.files.push_back({file.name, file.bytes, backup::ChecksumText(file.checksum)});
    }
    source.read = [this, files](const BackupFile& file, std::uint64_t offset) {
      Result<std::string> bytes = files->Read(file.name, offset, 4096);
      if (file.name.ends_with(".sst") && offset == 0) ++tables_read_;
      if (spoil_ && file.name.ends_with(".sst")) bytes->front() ^= 1;
      return bytes;
    };
    return source;
  }

  BackupOptions Options(const std::string& name) {
    BackupOptions options;
    options.directory = dir_.Sub("backups/" + name);
    options.cluster = 77;
    options.shards = kShards;
    return options;
  }

  void Make(const BackupOptions& options) {
    const auto writer = BackupWriter::Begin(options);
    ASSERT_TRUE(writer) << writer.error().ToString();
    for (std::uint32_t shard = 0; shard < kShards; ++shard) {
      const Status copied = (*writer)->CopyShard(shard, SourceOf(shard));
      ASSERT_TRUE(copied) << copied.error().ToString();
    }
    ASSERT_TRUE((*writer)->Finish());
  }

  // The table of a shard, of which it has one.
  static std::string TableOf(const Backup& backup, std::uint32_t shard) {
    for (const BackupFile& file : backup.manifest().shards[shard].files) {
      if (file.name.ends_with(".sst")) return PathOf(backup, shard, file);
    }
    return {};
  }
  static std::string PathOf(const Backup& backup, std::uint32_t shard, const BackupFile& file) {
    return backup.directory() + "/shard-" + std::to_string(shard) + "/" + file.name;
  }
  static void FlipAByte(const std::string& path) {
    std::fstream file(path, std::ios::binary | std::ios::in | std::ios::out);
    const auto middle = static_cast<std::streamoff>(fs::file_size(path) / 2);
    file.seekg(middle);
    const char byte = static_cast<char>(file.get() ^ 1);
    file.seekp(middle);
    file.put(byte);
  }

  store::TempDir dir_;
  std::unique_ptr<store::Disk> disk_;
  std::vector<std::unique_ptr<store::Engine>> engines_;
  std::uint64_t slot_ = 0;
  std::map<std::uint32_t, std::set<std::string>> keys_;
  int tables_read_ = 0;  // from the source
  bool spoil_ = false;
};

TEST_F(BackupTest, HoldsTheRecordsOfOneSlot) {
  Make(Options("one"));
  const auto backup = Backup::Open(Options("one").directory);
  ASSERT_TRUE(backup) << backup.error().ToString();
  ASSERT_EQ(backup->manifest().shards.size(), kShards);
  EXPECT_EQ(backup->manifest().shards[0].slot, 1u);
  EXPECT_EQ(backup->manifest().shards[1].slot, 3u);
  EXPECT_EQ(backup->manifest().shards[1].node, 5u);
  EXPECT_EQ(backup->manifest().shards[1].lasting.records, 1u);
  EXPECT_EQ(backup->manifest().shards[1].expiring.records, 1u);
  std::vector<std::string> keys;
  ASSERT_TRUE(backup->ForEach(1, [&keys](const BackupRecord& record) {
    keys.emplace_back(record.key);
    EXPECT_EQ(record.expires_at_ms != 0, record.value == "lived");
  }));
  EXPECT_EQ(keys, (std::vector<std::string>{"key1", "short"}));
  for (std::uint32_t shard = 0; shard < kShards; ++shard) EXPECT_TRUE(backup->Verify(shard));
}

// X20. The other half's rows stay in the files until a compaction.
TEST_F(BackupTest, LeavesOutTheKeysThatASplitGaveAway) {
  for (int i = 0; i < 20; ++i) Write(0, "k" + std::to_string(i), "v");
  for (const ShardRange& half : {ShardRange{}.Lower(), ShardRange{}.Upper()}) {
    store::MachineFacts facts;
    facts.applied = Slot{++slot_};
    facts.split = {.range = half, .sweep_from = ""};
    ASSERT_TRUE(engines_[half.shard.value]->Write({store::FactsRow(facts)}));
  }
  std::set<std::string> own = keys_[0];
  std::erase_if(own, [](const std::string& key) { return ShardOf(key, kShards) != ShardId{0}; });
  ASSERT_FALSE(own.empty() || own == keys_[0]);

  BackupOptions options = Options("split");
  options.ranges = {{.id = 0, .depth = 1}, {.id = 1, .depth = 1}};
  Make(options);
  std::set<std::string> found;
  const auto note = [&found](const BackupRecord& record) { found.emplace(record.key); };
  ASSERT_TRUE(Backup::Open(options.directory).value().ForEach(0, note));
  EXPECT_EQ(found, own);
}

TEST_F(BackupTest, AnUnfinishedOneIsNoneAndGoesOn) {
  {
    const auto writer = BackupWriter::Begin(Options("one"));
    ASSERT_TRUE(writer);
    EXPECT_EQ(BackupWriter::Begin(Options("one")).error(), Errc::kLocked);
    ASSERT_TRUE((*writer)->CopyShard(0, SourceOf(0)));
    EXPECT_FALSE((*writer)->Finish()) << "a shard is missing";
  }
  const auto unfinished = Backup::Open(Options("one").directory);
  ASSERT_FALSE(unfinished);
  EXPECT_EQ(unfinished.error(), Errc::kImpossible);
  EXPECT_NE(unfinished.error().detail().find("backup is incomplete"), std::string::npos);
  EXPECT_EQ(Backup::Open(dir_.Sub("nowhere")).error(), Errc::kNotFound);

  tables_read_ = 0;
  const auto again = BackupWriter::Begin(Options("one"));
  ASSERT_TRUE(again);
  ASSERT_TRUE((*again)->CopyShard(0, SourceOf(0)));
  EXPECT_EQ(tables_read_, 0) << "its table was there";
  ASSERT_TRUE((*again)->CopyShard(1, SourceOf(1)));
  ASSERT_TRUE((*again)->Finish());
  EXPECT_TRUE(Backup::Open(Options("one").directory));
}

TEST_F(BackupTest, TheNextOneLinksWhatIsTheSame) {
  Make(Options("one"));
  Write(1, "more", std::string(5000, 'y'));
  tables_read_ = 0;
  Make(Options("two"));
  EXPECT_EQ(tables_read_, 1) << "the new one of shard 1";
  const Backup one = *Backup::Open(Options("one").directory);
  const Backup two = *Backup::Open(Options("two").directory);
  EXPECT_TRUE(fs::equivalent(TableOf(one, 0), TableOf(two, 0)));
  EXPECT_TRUE(two.Verify(0) && two.Verify(1));
  EXPECT_TRUE(one.Verify(0) && one.Verify(1)) << "the first one has not changed";

  BackupOptions full = Options("three");
  full.full = true;
  Make(full);
  EXPECT_FALSE(fs::equivalent(TableOf(one, 0), TableOf(*Backup::Open(full.directory), 0)));
}

TEST_F(BackupTest, ABaseHasToBeOfTheSameCluster) {
  Make(Options("one"));
  BackupOptions other = Options("two");
  other.cluster = 78;
  other.base = Options("one").directory;
  EXPECT_EQ(BackupWriter::Begin(other).error(), Errc::kWrongCluster);
  other.base.clear();
  const auto writer = BackupWriter::Begin(other);
  ASSERT_TRUE(writer);
  EXPECT_EQ((*writer)->base(), "") << "what lies beside it is not taken";
}

TEST_F(BackupTest, DamageOfTheBaseIsNotInherited) {
  Make(Options("one"));
  const Backup one = *Backup::Open(Options("one").directory);
  FlipAByte(TableOf(one, 0));
  Make(Options("two"));
  EXPECT_TRUE(Backup::Open(Options("two").directory)->Verify(0));
  EXPECT_EQ(one.Verify(0).error(), Errc::kCorruption);
}

TEST_F(BackupTest, AFlippedByteOfAnyFileIsFoundAndNamed) {
  Make(Options("one"));
  const Backup backup = *Backup::Open(Options("one").directory);
  ASSERT_GE(backup.manifest().shards[0].files.size(), 3u);
  for (const BackupFile& file : backup.manifest().shards[0].files) {
    if (file.bytes == 0) continue;
    const std::string path = PathOf(backup, 0, file);
    FlipAByte(path);
    const Status damaged = backup.Verify(0);
    ASSERT_FALSE(damaged) << file.name;
    EXPECT_EQ(damaged.error(), Errc::kCorruption);
    EXPECT_NE(damaged.error().detail().find(path), std::string::npos) << damaged.error().detail();
    FlipAByte(path);
    EXPECT_TRUE(backup.Verify(0));
  }
  EXPECT_TRUE(backup.Verify(1));
  fs::remove(TableOf(backup, 1));
  EXPECT_NE(backup.Verify(1).error().detail().find("is missing"), std::string::npos);
}

TEST_F(BackupTest, WhatComesDamagedIsNotTaken) {
  const auto writer = BackupWriter::Begin(Options("one"));
  ASSERT_TRUE(writer);
  spoil_ = true;
  const Status spoilt = (*writer)->CopyShard(0, SourceOf(0));
  ASSERT_FALSE(spoilt);
  EXPECT_EQ(spoilt.error(), Errc::kCorruption);
  spoil_ = false;
  EXPECT_TRUE((*writer)->CopyShard(0, SourceOf(0)));
}

TEST_F(BackupTest, NothingElseIsWrittenOver) {
  Make(Options("one"));
  EXPECT_EQ(BackupWriter::Begin(Options("one")).error(), Errc::kPreconditionFailed);
  fs::create_directories(dir_.Sub("backups/mine"));
  EXPECT_TRUE(BackupWriter::Begin(Options("mine"))) << "an empty one is fine";
  fs::create_directories(dir_.Sub("backups/photos"));
  std::ofstream(dir_.Sub("backups/photos/cat")) << "purr";
  EXPECT_EQ(BackupWriter::Begin(Options("photos")).error(), Errc::kPreconditionFailed);
}

// Stops at the first error. The second copy of a shard keeps the files of the first.
Status CopyTwiceAndFinish(const BackupOptions& options, const std::vector<BackupSource>& sources) {
  const auto writer = BackupWriter::Begin(options);
  if (!writer) return writer.error();
  for (const std::uint32_t shard : {0, 1, 1}) {
    if (Status copied = (*writer)->CopyShard(shard, sources[shard]); !copied) return copied;
  }
  const auto finished = (*writer)->Finish();
  return finished ? Status() : finished.error();
}

TEST_F(BackupTest, EachFailedCallIsReportedAndAFileThatFailedToSyncIsNotKept) {
  Make(Options("base"));
  Write(1, "later", "value");
  const std::vector<BackupSource> sources = {SourceOf(0), SourceOf(1)};
  const BackupOptions options = Options("next");
  const std::string parent = fs::canonical(dir_.Sub("backups"));
  std::set<std::string> names;
  for (int calls = 0;; ++calls) {
    fs::remove_all(options.directory);
    store::SystemCall failed;
    const store::SystemCallFaults faults(store::SystemCallFaults::FailOnce(calls, EIO, failed));
    const Status made = CopyTwiceAndFinish(options, sources);
    if (failed.name.empty()) break;
    SCOPED_TRACE(failed.name + " " + failed.path);
    names.insert(failed.name);
    const bool best_effort = (failed.syncs() && !failed.path.starts_with(parent)) ||
                             failed.path.ends_with(backup::kUnfinished);
    EXPECT_EQ(made.has_value(), best_effort);
    const bool of_shard = failed.path.find("/shard-") != std::string::npos;
    EXPECT_FALSE(failed.syncs() && of_shard && fs::is_regular_file(failed.path));
    EXPECT_TRUE(Backup::Open(options.directory) || CopyTwiceAndFinish(options, sources));
    EXPECT_TRUE(Backup::Open(options.directory).value().Verify(1));
  }
  EXPECT_EQ(names, (std::set<std::string>{"fdatasync", "fsync", "link", "mkdir", "pwrite", "rename",
                                          "sync_file_range", "unlink"}));
}

}  // namespace
}  // namespace decree
