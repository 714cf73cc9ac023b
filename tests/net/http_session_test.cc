// Sessions and the header Decree-Cluster, in front of a fake node.
#include <gtest/gtest.h>

#include "kv/api/implicit_session.h"
#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

class HttpSessionTest : public HttpTest {
 protected:
  HttpSessionTest() { door.cluster_id = 0xab; }

  static std::string IdIn(const Answer& answer) {
    const std::string name = R"("session":")";
    const std::string rest = answer.body.substr(answer.body.find(name)).substr(name.size());
    return rest.substr(0, rest.find('"'));
  }
  Answer PutIn(const std::string& id, const std::string& fields = {}) {
    return Ask("PUT", "/v1/kv/a?sequence=1&session=" + id, fields);
  }

  // Computed from the description in docs/internals/storage-formats.md.
  const std::string id_ = "00000000000003840123456789abcdef01234567b54276b8";
  const std::uint64_t client_ = 0x5620c27ec2183355;
  const std::string batch_ = R"({"ops":[{"op":"put","key":"a","value":"1"}]})";
};

TEST_F(HttpSessionTest, EveryKindOfWriteCarriesTheSession) {
  const auto expect = [this](std::uint64_t sequence, std::uint64_t oldest) {
    EXPECT_EQ(Encode(store.last.session),
              Encode(SessionRef{client_, sequence, oldest, ImplicitlyOpened(900)}));
  };
  EXPECT_EQ(Ask("PUT", "/v1/kv/a?sequence=3&session=" + id_).status, 201);
  expect(3, 3);
  EXPECT_EQ(Ask("DELETE", "/v1/kv/a?sequence=4&oldest=2&session=" + id_).status, 204);
  expect(4, 2);
  EXPECT_EQ(Ask("POST", "/v1/batch?sequence=5&oldest=4&session=" + id_, "", batch_).status, 200);
  expect(5, 4);
}

TEST_F(HttpSessionTest, ANewSessionNeedsNoShard) {
  const std::string id = IdIn(Ask("POST", "/v1/sessions"));
  EXPECT_NE(IdIn(Ask("POST", "/v1/sessions")), id);
  EXPECT_EQ(door.operations, 0U);
  EXPECT_EQ(PutIn(id).status, 201);
}

TEST_F(HttpSessionTest, BadInputRunsNothing) {
  const std::string in = "session=" + id_;
  for (const std::string& query :
       std::vector<std::string>{in, "sequence=1", "oldest=1", "session=&sequence=1",
                                in + "0&sequence=1", "sequence=1&session=" + std::string(48, 'x'),
                                in + "&sequence=0", in + "&sequence=", in + "&sequence=-1",
                                in + "&sequence=1x", in + "&sequence=18446744073709551616",
                                in + "&sequence=1&oldest=2", in + "&sequence=1&oldest=0"}) {
    EXPECT_EQ(Ask("PUT", "/v1/kv/a?" + query).status, 400) << query;
    EXPECT_EQ(Ask("POST", "/v1/batch?" + query, "", batch_).status, 400) << query;
  }
  EXPECT_EQ(PutIn(id_, "Idempotency-Key: a\r\n").status, 400);
  EXPECT_EQ(PutIn(id_, "If-Match: \"1\", \"2\"\r\n").status, 400);
  EXPECT_EQ(Ask("GET", "/v1/kv/a?sequence=1&" + in).status, 400);
  EXPECT_EQ(Ask("DELETE", "/v1/kv?prefix=a&sequence=1&" + in).status, 400);
  EXPECT_EQ(Ask("POST", "/v1/sessions?ttl=1s").status, 400);
  EXPECT_EQ(Ask("POST", "/v1/sessions", "", "x").status, 400);
  EXPECT_EQ(Ask("GET", "/v1/sessions").status, 405);
  EXPECT_EQ(door.operations, 0U);
}

TEST_F(HttpSessionTest, ANodeThatIsNotReadyIssuesNone) {
  door.is_ready = false;
  EXPECT_EQ(Ask("POST", "/v1/sessions").status, 503);
  EXPECT_EQ(door.operations, 0U);
}

TEST_F(HttpSessionTest, ASessionOfAnotherClusterIsReplaced) {
  door.cluster_id = 0xac;
  const Answer refused = PutIn(id_);
  EXPECT_EQ(refused.status, 409);
  EXPECT_EQ(door.operations, 0U);
  EXPECT_EQ(PutIn(IdIn(refused)).status, 201);
}

TEST_F(HttpSessionTest, TheReplacementHasTheIssueTimeThatTheShardAskedFor) {
  door.on_operate = [](std::size_t, const Operation&, const OperationCallback& done) {
    done({.code = Errc::kSessionExpired, .command = {.version = 0x1234}});
  };
  for (const Answer& refused :
       {PutIn(id_), Ask("POST", "/v1/batch?sequence=1&session=" + id_, "", batch_)}) {
    EXPECT_EQ(refused.status, 409);
    EXPECT_TRUE(IdIn(refused).starts_with("0000000000001234")) << refused.body;
  }
}

TEST_F(HttpSessionTest, AnExpectedClusterIsCheckedOnceTheNodeHasOne) {
  const auto get = [this](const std::string& cluster) {
    return Ask("GET", "/v1/kv/a", "decree-cluster: " + cluster + "\r\n");
  };
  EXPECT_EQ(get("00000000000000AB").status, 404);
  EXPECT_EQ(get("00000000000000ac").status, 421);
  EXPECT_EQ(get("00000000000000ac").Field("Decree-Cluster"), "00000000000000ab");
  for (const char* bad : {"", "ab", "0x000000000000ab"}) EXPECT_EQ(get(bad).status, 400) << bad;
  door.cluster_id = 0;
  EXPECT_EQ(get("00000000000000ab").status, 503);
  EXPECT_EQ(Ask("GET", "/livez").Field("Decree-Cluster"), std::nullopt);
  EXPECT_EQ(door.operations, 1U);
}

TEST_F(HttpSessionTest, TheOwnerOfASessionMayBeAPrefix) {
  EXPECT_EQ(PutIn("00000000000003840123456789abcdef012345672bf35442").status, 201);
  EXPECT_EQ(store.last.session.client, 0x8e14beae558daec9U);
}

TEST_F(HttpSessionTest, AnIdempotencyKeyCanNameAWriteOfASession) {
  const auto put = [this](const std::string& fields, const char* value = "v") {
    std::string key = "decree-repeat." + fields;
    key.resize(256, '-');
    return Ask("PUT", "/v1/kv/a", "Idempotency-Key: " + key + "\r\n", value).status;
  };
  const std::string head = "PUT.8f241a3ba4156c5f029226999d28b73b917bc3304f75d1d6501b936079eb25cb.";
  const std::string whole = head + "3." + id_ + ".";
  for (std::size_t size = 0; size < whole.size(); ++size)
    EXPECT_EQ(put(whole.substr(0, size)), 400) << size;
  EXPECT_EQ(put(head + "0." + id_ + "."), 400);
  EXPECT_EQ(put(whole, "other"), 422);
  EXPECT_EQ(door.operations, 0U);
  EXPECT_EQ(put(whole), 201);
  EXPECT_EQ(Encode(store.last.session), Encode(SessionRef{client_, 3, 1, ImplicitlyOpened(900)}));
  EXPECT_EQ(store.last.idempotency_key, "");
}

}  // namespace
}  // namespace decree::net
