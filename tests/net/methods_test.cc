// Sends every method of the table as every kind of caller.
#include "kv/api/methods.h"

#include <gtest/gtest.h>

#include <fstream>
#include <memory>
#include <set>
#include <string>

#include "kv/api/call_frame.h"
#include "kv/api/command.h"
#include "server/net/auth/access.h"
#include "tests/net/certificates.h"
#include "tests/net/native_net.h"
#include "tests/net/raw_socket.h"
#include "tests/store/temp_dir.h"

namespace decree::net {
namespace {

// The expected sets hold wire numbers, so that they do not follow a mistake in the table.
class MethodsTest : public testing::Test {
 protected:
  using Numbers = std::set<int>;

  static Numbers Plus(Numbers numbers, const Numbers& more) {
    numbers.insert(more.begin(), more.end());
    return numbers;
  }
  static Numbers Readers() { return {0, 2, 3, 5, 6, 7, 8, 9, 10, 11, 28, 29, 30, 32, 33, 34}; }
  static Numbers Admins() { return Plus(Readers(), {1, 4}); }

  template <class Send>
  static Numbers Admitted(Send send) {
    Numbers admitted;
    for (const MethodTraits& traits : kMethods) {
      RpcRequest request = Ask({});
      request.method = static_cast<Method>(traits.number);
      if (request.method == Method::kWrite) {
        request.body = Encode(Command{.kind = CommandKind::kPut, .key = "a/1"});
      }
      const Errc code = send(request).code;
      EXPECT_TRUE(code == Errc::kOk || code == Errc::kUnauthorized) << traits.name;
      if (code == Errc::kOk) admitted.insert(traits.number);
    }
    return admitted;
  }

  static Numbers AdmittedFrom(Net&& caller, const Net& node) {
    return Admitted(
        [&](const RpcRequest& call) { return caller.CallAddress(node.address(), call); });
  }

  static RpcResponse SendWithToken(const Net& node, const std::string& token,
                                   const RpcRequest& request) {
    std::string bytes = Greeting(0, 0);
    if (!token.empty()) AppendFrame(bytes, kTokenFrame, token);
    AppendCallFrame(bytes, FrameType::kRequest, 1, request);
    RawSocket socket(node.port());
    socket.Send(bytes);
    RpcResponse response{Errc::kUnavailable};
    socket.ReadUntil([&](std::string& held) {
      Frame frame;
      std::uint64_t id = 0;
      for (std::size_t used = 0; ParseFrame(held, &frame, &used) == FrameState::kComplete;) {
        if (frame.type == static_cast<std::uint16_t>(FrameType::kResponse)) {
          return ParseCallFrame(frame.payload, &id, &response);
        }
        held.erase(0, used);
      }
      return false;
    });
    return response;
  }
};

TEST_F(MethodsTest, TokensGiveTheSameRightsBeforeAndAfterTheNodeHasJoined) {
  const store::TempDir directory;
  std::ofstream(directory.Sub("tokens"))
      << ToLine({"r", {Role::kRead}, HashToken("reader")}) << '\n'
      << ToLine({"w", {Role::kWrite}, HashToken("writer")}) << '\n'
      << ToLine({"t", {Role::kWrite, "a/"}, HashToken("tenant")}) << '\n'
      << ToLine({"a", {Role::kAdmin}, HashToken("admin")}) << '\n';
  const auto guard = Guard::Open({}, directory.Sub("tokens")).value();
  guard->SetClusterTokens({});
  for (const std::uint64_t cluster : {0, 7}) {
    const Net node(cluster, 2, 0, 0, {}, guard.get());
    const auto with = [&](const std::string& token) {
      return Admitted([&](const RpcRequest& call) { return SendWithToken(node, token, call); });
    };
    EXPECT_EQ(with(""), Numbers());
    EXPECT_EQ(with("reader"), Readers());
    EXPECT_EQ(with("writer"), Plus(Readers(), {1}));
    EXPECT_EQ(with("tenant"), (Numbers{0, 1, 2, 3, 5, 6, 7, 28, 29, 30, 32, 33, 34}));
    EXPECT_EQ(with("admin"), Admins());
  }
}

TEST_F(MethodsTest, CertificatesTellClientsFromJoiningNodesAndMembers) {
  Authority authority;
  const auto client = Guard::Open(authority.IssueToClient("app")).value();
  const auto peer = Guard::Open(authority.Issue("node")).value();
  peer->handshake_timeout = client->handshake_timeout = kLongTimeout;
  const Net node(7, 2, 0, 0, {}, peer.get());
  EXPECT_EQ(AdmittedFrom(Net(0, 0, 0, 0, {}, client.get()), node), Admins());
  EXPECT_EQ(AdmittedFrom(Net(0, 0, 0, 0, {}, peer.get()), node), Plus(Admins(), {16, 17}));
  EXPECT_EQ(AdmittedFrom(Net(7, 1, 0, 0, {}, peer.get()), node).size(), kMethods.size());
}

TEST_F(MethodsTest, WithoutAuthenticationOnlyMembershipCounts) {
  const Net node(7, 2);
  EXPECT_EQ(AdmittedFrom(Net(0, 0), node), Plus(Admins(), {16, 17}));
  EXPECT_EQ(AdmittedFrom(Net(7, 1), node).size(), kMethods.size());
}

}  // namespace
}  // namespace decree::net
