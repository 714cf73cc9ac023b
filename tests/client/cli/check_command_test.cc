#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "client/cli/context.h"
#include "tests/client/fake_server.h"

namespace decree::cli {
namespace {

// The map has the shards 0 and 1. The check of a shard in `splits_` comes just after its split.
class CheckCommandTest : public ::testing::Test {
 protected:
  int Check() {
    std::istringstream in;
    Context context(in, out_, err_);
    return RunCli({"--endpoints", server_.address(), "-o", "json", "check"}, context);
  }
  std::vector<std::string> CheckedShards() const {
    const json::value report = json::parse(out_.str());
    std::vector<std::string> shards;
    for (const json::value& shard : report.at("shards").as_array()) {
      const json::value& name = shard.at("shard");
      shards.push_back(name.is_string() ? name.as_string().c_str() : json::serialize(name));
    }
    return shards;
  }

  AdminResponse Answer(const std::string& target) {
    const std::string prefix = "/v1/admin/shards";
    AdminResponse response;
    if (target == prefix) {
      response.status = list_status_;
      response.body = json::serialize(json::object{{"shards", shards_}, {"detail", "no list"}});
      return response;
    }
    const std::string shard =
        target.substr(prefix.size() + 1, target.find(':') - prefix.size() - 1);
    if (splits_.contains(shard)) shards_.emplace_back(json::object{{"id", splits_.at(shard)}});
    json::array replicas{{{"node", 1}, {"digest", "aa"}, {"rows", 1}},
                         {{"node", 2}, {"digest", shard == differs_ ? "bb" : "aa"}, {"rows", 1}}};
    response.body = json::serialize(json::object{{"shard", ToJson(ShardNamed(shard))},
                                                 {"equal", shard != differs_},
                                                 {"replicas", replicas}});
    return response;
  }

  std::map<std::string, int> splits_;  // the child of each parent
  std::string differs_;
  std::uint32_t list_status_ = 200;
  json::array shards_{json::object{{"id", 0}}, json::object{{"id", 1}}};
  std::ostringstream out_;
  std::ostringstream err_;
  test::FakeServer server_{[this](const RpcRequest& request, const auto& respond) {
    respond(test::FakeServer::Ok(request.method == Method::kAdmin
                                     ? Encode(Answer(Decode<AdminRequest>(request.body)->target))
                                     : Encode(server_.OneNodeMap(2))));
  }};
};

TEST_F(CheckCommandTest, ComparesTheChildrenOfSplitsDuringTheCheck) {
  splits_ = {{"1", 3}, {"3", 7}};
  differs_ = "7";
  EXPECT_EQ(Check(), kExitError);
  EXPECT_THAT(CheckedShards(), ::testing::ElementsAre("0", "1", "3", "7", "placement"));
  EXPECT_THAT(err_.str(), ::testing::HasSubstr("shard 7: replicas differ"));
}

TEST_F(CheckCommandTest, SaysSoIfItCannotLookForSplits) {
  list_status_ = 503;
  EXPECT_EQ(Check(), kExitOk);
  EXPECT_THAT(CheckedShards(), ::testing::ElementsAre("0", "1", "placement"));
  EXPECT_THAT(err_.str(), ::testing::HasSubstr("could not look for shards that split"));
}

}  // namespace
}  // namespace decree::cli
