#include "client/backup/directory/backup_manifest.h"

#include <gtest/gtest.h>

#include "kv/base/frame.h"
#include "kv/base/hex.h"

namespace decree::backup {
namespace {

BackupManifest Example() {
  BackupManifest manifest{0x0123456789abcdef, 1'700'000'000'123, {}};
  for (std::uint32_t i = 0; i < 2; ++i) {
    BackupShard shard;
    shard.shard = i;
    shard.slot = 12 + i;
    shard.node = 3;
    shard.lasting.Add("key", std::to_string(i));
    shard.files = {{"CURRENT", 16, ToHex64(7)}, {"000012.sst", 4096, ToHex64(UINT64_MAX)}};
    manifest.shards.push_back(shard);
  }
  manifest.shards[1].expiring.Add("short", "lived");
  return manifest;
}

// With a check that is right, whatever the rest says.
std::string Checked(const std::string& body) {
  return body + "check " + ToHex64(Hash64(body)) + "\n";
}

std::string Body(const BackupManifest& manifest) {
  const std::string text = ToText(manifest);
  return text.substr(0, text.rfind("check "));
}

std::string Replaced(std::string text, const std::string& from, const std::string& to) {
  return text.replace(text.find(from), from.size(), to);
}

TEST(BackupManifestTest, NamesTheRangesOnceAShardHasSplit) {
  BackupManifest manifest = Example();
  EXPECT_EQ(FromText(ToText(manifest))->shards[1].range, (BackupRange{1, 0}));
  manifest.shards[0].range = {0, 1};
  manifest.shards[1].range = {5, 3};
  manifest.gaps.stale = {1};
  EXPECT_TRUE(ToText(manifest).starts_with("decree backup\nformat 4\n"));
  const auto read = FromText(ToText(manifest));
  ASSERT_TRUE(read) << read.error().ToString();
  EXPECT_EQ(read->shards[1].range, (BackupRange{5, 3}));
  EXPECT_EQ(read->GapsById().stale, std::set<std::uint32_t>{5});
}

TEST(BackupManifestTest, ReadsWhatItWrote) {
  const BackupManifest manifest = Example();
  const auto read = FromText(ToText(manifest));
  ASSERT_TRUE(read) << read.error().ToString();
  EXPECT_EQ(ToText(*read), ToText(manifest));
  EXPECT_EQ(read->cluster, manifest.cluster);
  EXPECT_EQ(read->shards[1].slot, 13u);
  EXPECT_EQ(read->shards[1].expiring, manifest.shards[1].expiring);
  EXPECT_EQ(read->shards[0].files[1].checksum, "ffffffffffffffff");
}

TEST(BackupManifestTest, KeepsTheMetadataOfItsStore) {
  BackupManifest manifest = Example();
  manifest.shards[1].range = {5, 3};
  for (const StoreMetadata& store :
       {StoreMetadata{7}, StoreMetadata{manifest.cluster, UINT64_MAX},
        StoreMetadata{manifest.cluster, 0, std::string("\0 -\n\xff", 5)},
        StoreMetadata{7, 2, "-"}}) {
    manifest.store = store;
    EXPECT_TRUE(ToText(manifest).starts_with("decree backup\nformat 5\n"));
    const BackupManifest read = FromText(ToText(manifest)).value();
    EXPECT_EQ(read.store, store);
    EXPECT_EQ(read.shards[1].range, (BackupRange{5, 3}));
  }
  EXPECT_FALSE(FromText(Checked(Replaced(Body(manifest), "settings LQ==", "settings L?=="))));
}

TEST(BackupManifestTest, AnEarlierFormatIsGeneration0OfAStoreNamedAfterItsCluster) {
  const BackupManifest read = FromText(ToText(Example())).value();
  EXPECT_EQ(read.store, StoreMetadata{Example().cluster});
  EXPECT_TRUE(ToText(read).starts_with("decree backup\nformat 1\n"));
}

TEST(BackupManifestTest, EveryFlippedBitAndEveryCutIsFound) {
  const std::string text = ToText(Example());
  for (std::size_t i = 0; i < text.size(); ++i) {
    std::string damaged = text;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    const auto flipped = FromText(damaged);
    ASSERT_FALSE(flipped) << "byte " << i;
    EXPECT_EQ(flipped.error(), Errc::kCorruption);
    EXPECT_FALSE(FromText(text.substr(0, i))) << "cut at " << i;
  }
}

TEST(BackupManifestTest, ConvertedLineEndingsAreNamed) {
  std::string converted;
  for (const char c : ToText(Example())) converted += c == '\n' ? "\r\n" : std::string(1, c);
  const auto read = FromText(converted);
  ASSERT_FALSE(read);
  EXPECT_EQ(read.error(), Errc::kCorruption);
  EXPECT_NE(read.error().detail().find("CRLF"), std::string::npos) << read.error().detail();
}

TEST(BackupManifestTest, ALaterFormatIsNoDamage) {
  const auto later = FromText(Checked(Replaced(Body(Example()), "format 1", "format 6")));
  ASSERT_FALSE(later);
  EXPECT_EQ(later.error(), Errc::kImpossible);
  EXPECT_NE(later.error().detail().find("format 6"), std::string::npos);
}

TEST(BackupManifestTest, APartialBackupHasAFormatThatNoReleaseReads) {
  BackupManifest manifest = Example();
  manifest.gaps = {.stale = {1}, .missing = {0}};
  const std::string body = Body(manifest);
  EXPECT_NE(body.find("\nformat 3\n"), std::string::npos);
  EXPECT_NE(body.find("\nstale 1 1\nmissing 1 0\nshard 0 "), std::string::npos);
  EXPECT_EQ(ToText(FromText(Checked(body)).value()), ToText(manifest));
  for (const char* wrong : {"stale 1 99", "stale 2 1 1", "stale 2 1", "stale"}) {
    EXPECT_FALSE(FromText(Checked(Replaced(body, "stale 1 1", wrong)))) << wrong;
  }
}

TEST(BackupManifestTest, WhatMakesNoSenseIsRefusedThoughItsCheckIsRight) {
  const std::string body = Body(Example());
  ASSERT_TRUE(FromText(Checked(body)));
  EXPECT_FALSE(FromText(Checked(Replaced(body, "000012.sst", "../012.sst")))) << "leads outside";
  EXPECT_FALSE(FromText(Checked(Replaced(body, "shard 1", "shard 2")))) << "a shard is missing";
  EXPECT_FALSE(FromText(Checked(Replaced(body, "shards 2", "shards 3"))));
  EXPECT_FALSE(FromText(Checked(Replaced(body, "shards 2", "shards 1")))) << "more than it says";
  EXPECT_FALSE(FromText(Checked(Replaced(body, "decree backup", "decree something"))));
}

TEST(RecordTotalsTest, TellRecordsApartButNotTheirOrder) {
  const auto of = [](std::initializer_list<std::pair<const char*, const char*>> records) {
    RecordTotals totals;
    for (const auto& [key, value] : records) totals.Add(key, value);
    return totals;
  };
  EXPECT_EQ(of({{"a", "1"}, {"b", "2"}}), of({{"b", "2"}, {"a", "1"}}));
  EXPECT_NE(of({{"a", "1"}, {"b", "2"}}), of({{"a", "2"}, {"b", "1"}}));
  EXPECT_NE(of({{"ab", "c"}}), of({{"a", "bc"}}));
  EXPECT_NE(of({{"a", "1"}, {"a", "1"}}), of({{"b", "1"}, {"b", "1"}}));
  RecordTotals sum = of({{"a", "1"}});
  sum.Add(of({{"b", "2"}}));
  EXPECT_EQ(sum, of({{"a", "1"}, {"b", "2"}}));
}

}  // namespace
}  // namespace decree::backup
