#include "server/node/control/state/catalogs.h"

#include <gtest/gtest.h>

#include "tests/support/mem_disk.h"

namespace decree::node {
namespace {

class CatalogsTest : public testing::Test {
 protected:
  // The result is kOutcomeUnknown until the call has ended.
  const Result<Resident>& Create(ReplicaKey key, const store::Disk& disk) {
    created_ = Errc::kOutcomeUnknown;
    catalogs_.Create(
        ReplicaShell{key, {}, MoveId{1}}, disk.incarnation(),
        [](const store::Disk&) { return Status(); },
        [this](const Result<Resident>& result) { created_ = result; });
    return created_;
  }
  const Result<Catalog*>& Bury(ReplicaKey key) {
    buried_ = Errc::kOutcomeUnknown;
    catalogs_.Bury(key, [this](const Result<Catalog*>& result) { buried_ = result; });
    return buried_;
  }
  static store::MemDiskOptions Options(std::uint64_t incarnation) {
    store::MemDiskOptions options;
    options.incarnation = Incarnation{incarnation};
    return options;
  }

  store::MemDisk first_{Options(1)};
  store::MemDisk second_{Options(2)};
  Catalogs catalogs_{{&first_, &second_}, [](const Task& task) { task(); }};
  Result<Resident> created_ = Errc::kOutcomeUnknown;
  Result<Catalog*> buried_ = Errc::kOutcomeUnknown;
};

// A request to create the replica may be long on its way (seed 3125484705).
TEST_F(CatalogsTest, ABuriedReplicaStaysBuriedWhicheverDiskIsTakenOut) {
  const ReplicaKey key{ShardId{7}, ReplicaId{4}};
  ASSERT_TRUE(Create(key, second_));
  const Result<Catalog*> home = Bury(key);
  ASSERT_TRUE(home);
  ASSERT_TRUE((*home)->DropShell(key));
  EXPECT_TRUE(catalogs_.TakeOut(first_));
  EXPECT_EQ(Create(key, second_).error(), Errc::kImpossible);
  EXPECT_TRUE(Create({ShardId{7}, ReplicaId{5}}, second_));
}

TEST_F(CatalogsTest, NoOtherDiskHasTheTombstoneBeforeTheShellIsMarked) {
  const ReplicaKey key{ShardId{7}, ReplicaId{4}};
  ASSERT_TRUE(Create(key, second_));
  second_.HoldMetadataJobs(true);
  const Result<Catalog*>& home = Bury(key);
  EXPECT_TRUE(catalogs_.Changing(key));
  EXPECT_EQ(catalogs_.Tombstone(key.shard), ReplicaId{});
  first_.HoldMetadataJobs(true);
  second_.HoldMetadataJobs(false);
  ASSERT_FALSE(home) << "the first disk has no tombstone yet";
  first_.HoldMetadataJobs(false);
  ASSERT_TRUE(home);
  EXPECT_EQ(&(*home)->disk(), &second_);
  EXPECT_EQ(*Catalog(first_).LoadTombstone(key.shard), key.replica);
  EXPECT_FALSE(catalogs_.Changing(key));
}

TEST_F(CatalogsTest, OverlappingBurialsLeaveTheHigherTombstone) {
  first_.HoldMetadataJobs(true);
  Bury({ShardId{7}, ReplicaId{5}});
  Bury({ShardId{7}, ReplicaId{4}});
  first_.HoldMetadataJobs(false);
  EXPECT_EQ(*Catalog(first_).LoadTombstone(ShardId{7}), ReplicaId{5});
}

TEST_F(CatalogsTest, AWriteFailsIfItsDiskIsTakenOutMeanwhile) {
  const ReplicaKey key{ShardId{7}, ReplicaId{4}};
  first_.HoldMetadataJobs(true);
  const Result<Resident>& created = Create(key, first_);
  catalogs_.TakeOut(first_);
  first_.HoldMetadataJobs(false);
  ASSERT_FALSE(created);
  EXPECT_EQ(created.error(), Errc::kUnavailable);
  EXPECT_FALSE(catalogs_.Changing(key));
}

}  // namespace
}  // namespace decree::node
