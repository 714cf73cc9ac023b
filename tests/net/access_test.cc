// Tokens at both doors: what each role and prefix lets through.
#include "server/net/auth/access.h"

#include <fstream>

#include "kv/api/backup.h"
#include "kv/api/command.h"
#include "kv/api/read_many.h"
#include "kv/api/watch.h"
#include "kv/routing/idempotency.h"
#include "tests/net/http_fixture.h"
#include "tests/net/native_net.h"
#include "tests/store/temp_dir.h"

namespace decree::net {
namespace {

TEST(PageTest, TheAdvertisedNameIsOfThisNodeThoughItHasADot) {
  HttpRequest request;
  request.page = "node-1.decree:4780";
  EXPECT_TRUE(RefusalToPage(request, ""));
  EXPECT_TRUE(RefusalToPage(request, "node-2.decree:4780"));
  EXPECT_FALSE(RefusalToPage(request, "node-1.decree:4780"));
}

class AuthFile {
 public:
  AuthFile() {
    Write({{"reader", {Role::kRead}},
           {"writer", {Role::kWrite}},
           {"boss", {Role::kAdmin}},
           {"limited", {Role::kWrite, "a/"}}});
  }
  // Each one's token is his name.
  void Write(const std::vector<std::pair<std::string, Access>>& people) const {
    std::ofstream file(path());
    file << "# who may do what\n\n";
    for (const auto& [name, access] : people) {
      file << ToLine({name, access, HashToken(name)}) << "\n";
    }
  }
  std::string path() const { return folder_.path() + "/tokens"; }

 private:
  store::TempDir folder_;
};

class HttpAccessTest : public HttpTest {
 protected:
  HttpAccessTest() {
    guard = Guard::Open({}, tokens_.path(), log_.sink()).value();
    guard->SetClusterTokens({});
  }
  int Code(const std::string& token, const std::string& method, const std::string& target,
           const std::string& body = "{}") {
    return Ask(method, target, "Authorization: Bearer " + token + "\r\n", body).status;
  }

  AuthFile tokens_;
  LogLines log_;
};

TEST_F(HttpAccessTest, WithoutATokenOnlyHealthAndThePageAnswer) {
  for (const char* target : {"/livez", "/readyz", "/ui/"}) {
    EXPECT_EQ(Ask("GET", target).status, 200) << target;
  }
  EXPECT_EQ(Ask("GET", "/").status, 308);
  for (const char* target : {"/v1/kv/k", "/v1/kv", "/v1/watch", "/v1/admin/cluster", "/metrics",
                             "/version", "/openapi.json", "/no/such", "/livez/", "//livez"}) {
    const Answer answer = Ask("GET", target);
    EXPECT_EQ(answer.status, 401) << target;
    EXPECT_EQ(answer.Field("WWW-Authenticate"), "Bearer realm=\"decree\"") << target;
  }
  EXPECT_EQ(Ask("PUT", "/v1/kv/k", "", "v").status, 401);
  EXPECT_EQ(Ask("POST", "/v1/batch", "", "{}").status, 401);
  EXPECT_EQ(Ask("GET", "/v1/kv/k", "Authorization: Basic cmVhZGVy\r\n").status, 401);
  EXPECT_EQ(door.operations, 0u);
}

TEST_F(HttpAccessTest, ARoleTakesInThoseBelowIt) {
  store.Put("k", "v");
  const std::tuple<const char*, const char*, int, int, int> cases[] = {
      {"GET", "/v1/kv/k", 200, 200, 200},         {"GET", "/v1/admin/cluster", 200, 200, 200},
      {"GET", "/metrics", 200, 200, 200},         {"PUT", "/v1/kv/k", 403, 200, 200},
      {"POST", "/v1/batch", 403, 400, 400},       {"PATCH", "/v1/admin/settings", 403, 403, 200},
      {"POST", "/v1/admin/moves", 403, 403, 200}, {"DELETE", "/v1/admin/moves/1", 403, 403, 200},
      {"DELETE", "/v1/kv/gone", 403, 204, 204},   {"GET", "/v1/admin/tokens", 403, 403, 200},
  };
  for (const auto& [method, target, reader, writer, boss] : cases) {
    EXPECT_EQ(Code("reader", method, target), reader) << method << " " << target;
    EXPECT_EQ(Code("writer", method, target), writer) << method << " " << target;
    EXPECT_EQ(Code("boss", method, target), boss) << method << " " << target;
  }
}

TEST_F(HttpAccessTest, APrefixIsAllThatIsSeen) {
  for (const char* key : {"a/1", "a/2", "b/1", "a"}) store.Put(key, "v");
  EXPECT_EQ(Code("limited", "GET", "/v1/kv/a%2F1"), 200);
  EXPECT_EQ(Code("limited", "GET", "/v1/kv/b%2F1"), 403);
  EXPECT_EQ(Code("limited", "GET", "/v1/kv/a"), 403);
  EXPECT_EQ(Code("limited", "PUT", "/v1/kv/b%2F1"), 403);
  EXPECT_EQ(Code("limited", "GET", "/v1/kv?prefix=b"), 403);
  EXPECT_EQ(Code("limited", "GET", "/v1/watch?prefix=b"), 403);
  EXPECT_EQ(Code("limited", "GET", "/v1/admin/cluster"), 403);
  EXPECT_EQ(Code("limited", "GET", "/metrics"), 403);
  const std::string fields = "Authorization: bearer limited\r\n";
  for (const char* target : {"/v1/kv", "/v1/kv?prefix=a", "/v1/kv?prefix=a/", "/v1/kv?start=a"}) {
    const std::string body = Ask("GET", target, fields).body;
    EXPECT_NE(body.find("a/1"), std::string::npos) << body;
    EXPECT_NE(body.find("a/2"), std::string::npos) << body;
    EXPECT_EQ(body.find("b/1"), std::string::npos) << body;
    EXPECT_EQ(body.find("\"a\""), std::string::npos) << body;
  }
  const std::string mixed =
      R"({"ops":[{"op":"put","key":"a/3","value":""},{"op":"delete","key":"b/1"}]})";
  EXPECT_EQ(Code("limited", "POST", "/v1/batch", mixed), 403);
}

TEST_F(HttpAccessTest, ADeleteByPrefixRemovesNoForeignKey) {
  for (const char* key : {"a/1", "a/2", "ab", "b/1"}) store.Put(key, "v");
  EXPECT_EQ(Code("reader", "DELETE", "/v1/kv?prefix=a"), 403);
  EXPECT_EQ(Code("limited", "DELETE", "/v1/kv?prefix=b"), 403);
  EXPECT_EQ(Code("limited", "DELETE", "/v1/kv?prefix="), 400);
  const std::string limited = "Authorization: Bearer limited\r\n";
  EXPECT_EQ(Ask("GET", "/v1/kv?count=true", limited).body, R"({"count":2})");
  EXPECT_EQ(Ask("DELETE", "/v1/kv?prefix=a", limited).body, R"({"deleted":2})");
  EXPECT_EQ(Code("reader", "GET", "/v1/kv/ab"), 200);
}

TEST_F(HttpAccessTest, AReaderMaySendOnlyGetsAndChecks) {
  const std::string reads =
      R"({"ops":[{"op":"get","key":"a"},{"op":"check","key":"b","if_absent":true})";
  for (const char* write :
       {R"({"op":"put","key":"c","value":""})", R"({"op":"delete","key":"c"})",
        R"({"op":"add","key":"c","delta":0})", R"({"op":"touch","key":"c","ttl":"1s"})"}) {
    EXPECT_EQ(Code("reader", "POST", "/v1/batch", reads + "," + write + "]}"), 403) << write;
  }
  const std::string once = "Authorization: Bearer reader\r\nIdempotency-Key: k\r\n";
  EXPECT_EQ(Ask("POST", "/v1/batch", once, reads + "]}").status, 403);
  EXPECT_EQ(Code("limited", "POST", "/v1/batch", reads + "]}"), 403);
  EXPECT_EQ(door.operations, 0U);
  EXPECT_EQ(Code("reader", "POST", "/v1/batch", reads + "]}"), 200);
}

TEST_F(HttpAccessTest, UnknownTokensAreCountedAndKnownOnesAreNotHeldUp) {
  for (std::uint32_t i = 0; i < FailureLimit::kAllowed; ++i) {
    EXPECT_EQ(Code("guess", "GET", "/v1/kv/k"), 401);
  }
  const Answer answer = Ask("GET", "/v1/kv/k", "Authorization: Bearer guess\r\n");
  EXPECT_EQ(answer.status, 429);
  EXPECT_TRUE(answer.Field("Retry-After"));
  EXPECT_EQ(answer.Field("Connection"), "close");
  EXPECT_EQ(Code("reader", "GET", "/metrics"), 200);
  EXPECT_TRUE(log_.WaitFor("an unknown token from 127.0.0.1"));
}

TEST_F(HttpAccessTest, ABodyThatWouldBeRefusedIsNotWaitedFor) {
  for (const char* more : {"", "Expect: 100-continue\r\n"}) {
    const std::string header = "PUT /v1/kv/k HTTP/1.1\r\nHost: t\r\nContent-Length: 1000000\r\n";
    const auto answers = Exchange(header + more + "\r\n", 1);
    ASSERT_EQ(answers.size(), 1u);
    EXPECT_EQ(answers[0].status, 401);
    EXPECT_EQ(answers[0].Field("Connection"), "close");
  }
}

TEST_F(HttpAccessTest, TokensAreReadAgain) {
  EXPECT_EQ(Code("reader", "GET", "/metrics"), 200);
  tokens_.Write({{"newcomer", {Role::kRead}}});
  EXPECT_TRUE(guard->Reload());
  EXPECT_EQ(Code("reader", "GET", "/metrics"), 401);
  EXPECT_EQ(Code("newcomer", "GET", "/metrics"), 200);
  std::ofstream(tokens_.path(), std::ios::app) << "nonsense\n";
  const Status broken = guard->Reload();
  EXPECT_NE(broken.error().detail().find("line 4"), std::string::npos) << broken.error().detail();
  EXPECT_EQ(Code("newcomer", "GET", "/metrics"), 200);
}

TEST_F(HttpAccessTest, TokensOfTheClusterCountBesideThoseOfTheFile) {
  guard->SetClusterTokens({{"team", {Role::kWrite, "a/"}, HashToken("shared")},
                           {"reader", {Role::kAdmin}, HashToken("reader")}});
  EXPECT_EQ(Code("shared", "PUT", "/v1/kv/a%2F1"), 201);
  EXPECT_EQ(Code("shared", "PUT", "/v1/kv/b"), 403);
  EXPECT_EQ(Code("writer", "PUT", "/v1/kv/b"), 201);
  EXPECT_EQ(Code("reader", "PUT", "/v1/kv/b"), 403) << "what this node was told itself goes first";
  EXPECT_TRUE(guard->Reload());
  EXPECT_EQ(Code("shared", "GET", "/v1/kv/a%2F1"), 200);
  guard->SetClusterTokens({});
  EXPECT_EQ(Code("shared", "GET", "/v1/kv/a%2F1"), 401);
  EXPECT_EQ(Code("writer", "GET", "/v1/kv/b"), 200);
}

// A client that is told that its token is unknown gives up.
TEST_F(HttpAccessTest, ANodeThatHasYetToHearOfTheClustersTokensSaysSo) {
  guard = Guard::Open({}, tokens_.path(), log_.sink()).value();
  for (std::uint32_t i = 0; i <= FailureLimit::kAllowed; ++i) {
    EXPECT_EQ(Code("shared", "GET", "/metrics"), 503);
  }
  EXPECT_EQ(Code("reader", "GET", "/metrics"), 200) << "the file's count at once";
  EXPECT_EQ(Ask("GET", "/metrics").status, 401);
  guard->SetClusterTokens({{"team", {Role::kRead}, HashToken("shared")}});
  EXPECT_EQ(Code("shared", "GET", "/metrics"), 200);
  EXPECT_EQ(Code("guess", "GET", "/metrics"), 401);
}

TEST(GuardTest, NoTokenOpensOrClosesADoor) {
  const auto open = Guard::Open({}).value();
  open->SetClusterTokens({{"team", {Role::kRead}, HashToken("shared")}});
  EXPECT_FALSE(open->closed());
  EXPECT_EQ(open->Without({}).role, Role::kAdmin);
}

TEST(FailureLimitTest, APeriodBeginsAnewAndAddressesAreBounded) {
  FailureLimit limit;
  EXPECT_EQ(limit.Count("a", Instant{0}), 1u);
  EXPECT_EQ(limit.Count("a", Instant{1}), 2u);
  EXPECT_EQ(limit.Count("b", Instant{1}), 1u);
  EXPECT_EQ(limit.Count("a", Instant{0} + FailureLimit::kPeriod), 1u);
  for (std::size_t i = 0; i <= FailureLimit::kAddresses; ++i) {
    limit.Count(std::to_string(i), Instant{2} + FailureLimit::kPeriod);
  }
  EXPECT_EQ(limit.Count("a", Instant{3} + FailureLimit::kPeriod), 1u) << "forgotten";
}

// ---- native ----

template <class Body>
RpcRequest Request(Method method, const Body& body) {
  return {method, ShardId{1}, 1000, Encode(body)};
}

RpcRequest Write(CommandKind kind, const std::string& key) {
  Command command;
  command.kind = kind;
  command.key = key;
  return Request(Method::kWrite, command);
}

bool May(const Access& access, RpcRequest request) { return WhyNot(access, request).empty(); }

TEST(NativeAccessTest, ARoleTakesInThoseBelowIt) {
  const RpcRequest read = Request(Method::kRead, ReadRequest{"k"});
  const RpcRequest write = Write(CommandKind::kPut, "k");
  const RpcRequest look = Request(Method::kAdmin, AdminRequest{"GET", "/v1/admin/moves", ""});
  const RpcRequest change = Request(Method::kAdmin, AdminRequest{"POST", "/v1/admin/moves", ""});
  const RpcRequest names = Request(Method::kAdmin, AdminRequest{"GET", "/v1/admin/tokens", ""});
  const RpcRequest backup = Request(Method::kBackupOpen, BackupOpen{});
  const std::tuple<Role, bool, bool, bool, bool, bool> cases[] = {
      {Role::kNone, false, false, false, false, false},
      {Role::kRead, true, false, true, false, true},
      {Role::kWrite, true, true, true, false, true},
      {Role::kAdmin, true, true, true, true, true},
  };
  for (const auto& [role, reads, writes, looks, changes, saves] : cases) {
    EXPECT_EQ(May({role}, read), reads) << RoleName(role);
    EXPECT_EQ(May({role}, write), writes) << RoleName(role);
    EXPECT_EQ(May({role}, look), looks) << RoleName(role);
    EXPECT_EQ(May({role}, change), changes) << RoleName(role);
    EXPECT_EQ(May({role}, Write(CommandKind::kSkip, "")), changes) << RoleName(role);
    EXPECT_EQ(May({role}, names), changes) << RoleName(role);
    EXPECT_EQ(May({role}, backup), saves) << RoleName(role);
  }
}

TEST(NativeAccessTest, AnIdempotencyKeyIsOfItsTenantAsOverHttp) {
  Operation batch;
  batch.idempotency_key = "order-1";
  Command claim;
  claim.kind = CommandKind::kClaim;
  claim.once = TokenOf(ClaimOf(batch));
  const auto named = [&](const std::string& prefix) {
    RpcRequest request = Request(Method::kWrite, claim);
    EXPECT_EQ(WhyNot({Role::kWrite, prefix}, request), "");
    return Decode<Command>(request.body)->once->name_low;
  };
  EXPECT_NE(named("a/"), named("b/"));
  batch.tenant = "a/";
  EXPECT_EQ(named("a/"), TokenOf(ClaimOf(batch))->name_low);
}

TEST(NativeAccessTest, AReaderMaySendOnlyABatchThatStoresNothing) {
  const Access reader{Role::kRead, "a/"};
  const Command reads{.kind = CommandKind::kCrossShardBatch,
                      .ops = {{BatchOpKind::kGet, "a/1"}, {BatchOpKind::kCheck, "a/2"}}};
  EXPECT_TRUE(May(reader, Request(Method::kWrite, reads)));
  EXPECT_FALSE(May({Role::kNone}, Request(Method::kWrite, reads)));
  std::vector<Command> refused(5, reads);
  refused[0].ops[1].kind = BatchOpKind::kTouch;
  refused[1].ops[0].key = "b";
  refused[2].session.client = 7;
  refused[3].once = OnceToken{};
  refused[4].kind = CommandKind::kTransactionStep;
  for (const Command& command : refused)
    EXPECT_FALSE(May(reader, Request(Method::kWrite, command)));
}

TEST(NativeAccessTest, APrefixIsAllThatIsSeen) {
  const Access access{Role::kWrite, "a/"};
  EXPECT_TRUE(May(access, Request(Method::kRead, ReadRequest{"a/1"})));
  EXPECT_FALSE(May(access, Request(Method::kRead, ReadRequest{"b"})));
  EXPECT_TRUE(May(access, Request(Method::kReadMany, ReadManyRequest{{"a/1", "a/2"}})));
  EXPECT_FALSE(May(access, Request(Method::kReadMany, ReadManyRequest{{"a/1", "b"}})));
  EXPECT_TRUE(May(access, Write(CommandKind::kPut, "a/1")));
  EXPECT_FALSE(May(access, Write(CommandKind::kDelete, "b")));
  EXPECT_TRUE(May(access, Write(CommandKind::kOpenSession, "")));
  EXPECT_FALSE(May(access, Write(CommandKind::kMark, "")));
  Command batch;
  batch.kind = CommandKind::kBatch;
  batch.ops = {{BatchOpKind::kPut, "a/1"}, {BatchOpKind::kCheck, "a/2"}};
  EXPECT_TRUE(May(access, Request(Method::kWrite, batch)));
  batch.ops[1].key = "b";
  EXPECT_FALSE(May(access, Request(Method::kWrite, batch)));
  EXPECT_FALSE(May(access, Request(Method::kAdmin, AdminRequest{"GET", "/v1/admin/moves", ""})));
  EXPECT_FALSE(May(access, Request(Method::kBackupOpen, BackupOpen{})));
  EXPECT_TRUE(May(access, {Method::kGetMap, {}, 1000, {}}));

  RpcRequest scan = Request(Method::kScan, ScanRequest{"a"});
  EXPECT_EQ(WhyNot(access, scan), "");
  EXPECT_EQ(Decode<ScanRequest>(scan.body)->prefix, "a/");
  EXPECT_FALSE(May(access, Request(Method::kScan, ScanRequest{"b"})));
  RpcRequest shards = Request(Method::kScanShards, ScanShardsRequest{.start = "0"});
  EXPECT_EQ(WhyNot(access, shards), "");
  EXPECT_EQ(Decode<ScanShardsRequest>(shards.body)->prefix, "a/");
  EXPECT_FALSE(May(access, Request(Method::kScanShards, ScanShardsRequest{.prefix = "b"})));
  RpcRequest watch = Request(Method::kWatch, WatchRequest{});
  EXPECT_EQ(WhyNot(access, watch), "");
  EXPECT_EQ(Decode<WatchRequest>(watch.body)->prefix, "a/");
}

class NativeTokenTest : public testing::Test {
 protected:
  NativeTokenTest() { guard_->SetClusterTokens({}); }
  // The codes of reads that follow each other on one connection.
  RpcResponse Read(RawSocket& socket, const std::string& key = "k") {
    std::string payload, bytes;
    Writer(payload).Varint(1);
    AppendEncoded(payload, Request(Method::kRead, ReadRequest{key}));
    AppendFrame(bytes, static_cast<std::uint16_t>(FrameType::kRequest), payload);
    socket.Send(bytes);
    RpcResponse response;
    socket.ReadUntil([&](std::string& held) {
      Frame frame;
      std::size_t used = 0;
      while (ParseFrame(held, &frame, &used) == FrameState::kComplete) {
        const bool answer = frame.type == static_cast<std::uint16_t>(FrameType::kResponse);
        Reader reader(frame.payload);
        reader.Varint();
        if (answer) Get(reader, response);
        held.erase(0, used);
        if (answer) return true;
      }
      return false;
    });
    return response;
  }
  static std::string Hello(const std::string& token) {
    std::string bytes = Greeting(0, 0);
    if (!token.empty()) AppendFrame(bytes, kTokenFrame, token);
    return bytes;
  }

  AuthFile tokens_;
  std::unique_ptr<Guard> guard_ = Guard::Open({}, tokens_.path()).value();
  Net node_{7, 2, 0, 0, {}, guard_.get()};
};

TEST_F(NativeTokenTest, AClientShowsItsTokenAfterItsHello) {
  for (const auto& [token, code] :
       {std::pair("", Errc::kUnauthorized), std::pair("guess", Errc::kUnauthorized),
        std::pair("reader", Errc::kOk)}) {
    RawSocket client(node_.port());
    client.Send(Hello(token));
    const RpcResponse response = Read(client);
    EXPECT_EQ(response.code, code) << token << ": " << response.detail;
  }
}

TEST_F(NativeTokenTest, ATokenThatIsTakenBackEndsWhereItIsInUse) {
  RawSocket client(node_.port());
  client.Send(Hello("reader"));
  EXPECT_EQ(Read(client).code, Errc::kOk);
  tokens_.Write({{"boss", {Role::kAdmin}}});
  EXPECT_TRUE(guard_->Reload());
  EXPECT_EQ(Read(client).code, Errc::kUnauthorized);
}

TEST_F(NativeTokenTest, ATokenOfTheClusterComesAndGoesOnAStandingConnection) {
  guard_ = Guard::Open({}, tokens_.path()).value();
  Net node{7, 2, 0, 0, {}, guard_.get()};
  RawSocket client(node.port());
  client.Send(Hello("shared"));
  EXPECT_EQ(Read(client).code, Errc::kUnavailable) << "this node has yet to hear of all";
  guard_->SetClusterTokens({{"team", {Role::kRead}, HashToken("shared")}});
  EXPECT_EQ(Read(client).code, Errc::kOk);
  EXPECT_EQ(Read(client, std::string(1 << 20, 'k')).code, Errc::kOk) << "with room for more";
  guard_->SetClusterTokens({});
  EXPECT_EQ(Read(client).code, Errc::kUnauthorized);
}

TEST_F(NativeTokenTest, ManyUnknownTokensEndTheConnection) {
  RawSocket client(node_.port());
  std::string bytes = Greeting(0, 0);
  for (std::uint32_t i = 0; i <= FailureLimit::kAllowed; ++i) AppendFrame(bytes, kTokenFrame, "x");
  client.Send(bytes);
  client.ReadToEnd();
  EXPECT_TRUE(client.ended());
}

TEST_F(NativeTokenTest, RoomForLargeFramesIsMadeForThoseWhoAreKnown) {
  const std::string large(1 << 20, 'k');
  RawSocket client(node_.port());
  client.Send(Hello("reader"));
  EXPECT_EQ(Read(client, large).code, Errc::kOk);
  RawSocket stranger(node_.port());
  stranger.Send(Hello(""));
  Read(stranger, large);
  EXPECT_TRUE(node_.log.WaitFor("a frame above the size limit"));
}

TEST_F(NativeTokenTest, ATokenMakesNoNode) {
  RawSocket liar(node_.port());
  liar.Send(Greeting(7, 1));
  liar.ReadToEnd();
  EXPECT_TRUE(liar.ended());
  EXPECT_TRUE(node_.log.WaitFor("presented no node certificate"));
}

}  // namespace
}  // namespace decree::net
