#include "server/node/control/catalogs.h"

#include <gtest/gtest.h>

#include "tests/support/mem_disk.h"

namespace decree::node {
namespace {

class CatalogsTest : public testing::Test {
 protected:
  Result<Resident> Create(ReplicaKey key, const store::Disk& disk) {
    return catalogs_.Create(ReplicaShell{key, {}, MoveId{1}}, disk.incarnation(),
                            [](const store::Disk&) { return Status(); });
  }

  store::MemDisk first_{store::MemDiskOptions{}};
  store::MemDisk second_{store::MemDiskOptions{}};
  Catalogs catalogs_{{&first_, &second_}};
};

// A request to create the replica may be long on its way (seed 3125484705).
TEST_F(CatalogsTest, ABuriedReplicaStaysBuriedWhicheverDiskIsTakenOut) {
  const ReplicaKey key{ShardId{7}, ReplicaId{4}};
  ASSERT_TRUE(Create(key, second_));
  const Result<Catalog*> home = catalogs_.Bury(key);
  ASSERT_TRUE(home);
  ASSERT_TRUE((*home)->DropShell(key));
  EXPECT_TRUE(catalogs_.TakeOut(first_));
  EXPECT_EQ(Create(key, second_).error(), Errc::kImpossible);
  EXPECT_TRUE(Create({ShardId{7}, ReplicaId{5}}, second_));
}

}  // namespace
}  // namespace decree::node
