// Links between nodes, and the port they dial, with TLS.
#include <gtest/gtest.h>

#include <fstream>
#include <future>

#include "tests/net/certificates.h"
#include "tests/net/native_net.h"
#include "tests/net/raw_socket.h"

namespace decree::net {
namespace {

class TlsTest : public testing::Test {
 protected:
  // With the files of one node or client. Node 0: it says that it is none.
  struct Member {
    Member(const TlsFiles& files, std::uint32_t node, Duration handshake = kLongTimeout,
           std::size_t connections = 0)
        : guard(Guard::Open(files).value()) {
      guard->handshake_timeout = handshake;
      net = std::make_unique<Net>(node == 0 ? 0 : 7, node, 0, connections, NativeTuning{},
                                  guard.get(), Duration{0});
    }
    std::unique_ptr<Guard> guard;
    std::unique_ptr<Net> net;
  };

  RpcResponse Ask(Member& from, Member& to, Method method = Method::kRead) {
    RpcRequest request = net::Ask("hello");
    request.method = method;
    return from.net->CallAddress(to.net->address(), request);
  }

  Authority authority_;
};

TEST_F(TlsTest, NodesWithCertificatesOfOneCaWorkTogether) {
  Member a(authority_.Issue("a"), 1), b(authority_.Issue("b"), 2);
  a.net->Knows(2, *b.net);
  std::string body(5 << 20, 'x');
  body[4444444] = 'y';
  EXPECT_EQ(a.net->Call(2, net::Ask(body)).body, "echo:" + body);
  RpcRequest report = net::Ask("between nodes");
  report.method = Method::kReport;
  EXPECT_EQ(a.net->Call(2, report).body, "echo:between nodes");
}

TEST_F(TlsTest, ANodeOfAnotherCaIsNotSpokenWith) {
  Authority other;
  Member a(authority_.Issue("a"), 1), b(other.Issue("b"), 2);
  EXPECT_EQ(Ask(a, b).code, Errc::kUnavailable);
  EXPECT_TRUE(a.net->log.WaitFor("TLS: self-signed certificate in certificate chain"));
  EXPECT_TRUE(b.net->door.requests.empty());
}

TEST_F(TlsTest, ACertificateIsOfTheHostThatWasDialled) {
  Member a(authority_.Issue("a"), 1), b(authority_.Issue("b", "IP:127.0.0.2,DNS:elsewhere"), 2);
  EXPECT_EQ(Ask(a, b).code, Errc::kUnavailable);
  EXPECT_TRUE(a.net->log.WaitFor("TLS: IP address mismatch"));
}

TEST_F(TlsTest, WithoutACertificateNothingIsAnswered) {
  Member stranger(authority_.OnlyCa(), 0), b(authority_.Issue("b"), 2);
  for (const Method method : {Method::kRead, Method::kWatch, Method::kAdmin, Method::kJoin,
                              Method::kGather, Method::kReport}) {
    EXPECT_EQ(Ask(stranger, b, method).code, Errc::kUnauthorized) << static_cast<int>(method);
  }
  EXPECT_TRUE(b.net->door.requests.empty());
}

TEST_F(TlsTest, AClientsCertificateMakesNoNode) {
  const TlsFiles files = authority_.IssueToClient("app");
  Member client(files, 0), b(authority_.Issue("b"), 2);
  EXPECT_EQ(Ask(client, b).code, Errc::kOk);
  EXPECT_EQ(Ask(client, b, Method::kJoin).code, Errc::kUnauthorized);
  EXPECT_EQ(Ask(client, b, Method::kReport).code, Errc::kUnauthorized);
  Member liar(files, 1);
  EXPECT_NE(Ask(liar, b).code, Errc::kOk);
  EXPECT_TRUE(b.net->log.WaitFor("presented no node certificate"));
}

TEST_F(TlsTest, PlainTextGetsACleanEndAndHarmsNobody) {
  Member a(authority_.Issue("a"), 1), b(authority_.Issue("b"), 2);
  a.net->Knows(2, *b.net);
  EXPECT_EQ(a.net->Call(2, net::Ask("before")).code, Errc::kOk);
  RawSocket plain(b.net->port());
  plain.Send(Greeting(7, 1) + std::string(100'000, 'x'));
  plain.FinishSending();
  plain.ReadToEnd();
  EXPECT_TRUE(plain.ended());
  EXPECT_TRUE(b.net->log.WaitFor("TLS handshake failed with 127.0.0.1"));
  EXPECT_EQ(a.net->Call(2, net::Ask("after")).code, Errc::kOk);
}

TEST_F(TlsTest, AHandshakeThatDoesNotComeIsNotWaitedFor) {
  Member b(authority_.Issue("b"), 2, 10ms);
  RawSocket silent(b.net->port());
  silent.ReadToEnd();
  EXPECT_TRUE(silent.ended());
}

TEST_F(TlsTest, ACrowdWithoutHandshakesGivesWayToWhoeverComes) {
  Member a(authority_.Issue("a"), 1), b(authority_.Issue("b"), 2, kLongTimeout, 8);
  std::vector<std::unique_ptr<RawSocket>> crowd;
  crowd.push_back(std::make_unique<RawSocket>(b.net->port()));
  // A connection is idle from the moment its worker takes it, and two workers do that in any
  // order. An answer on a later connection shows that the first one is queued for worker 0.
  Member early(authority_.Issue("early"), 3);
  ASSERT_EQ(Ask(early, b).code, Errc::kOk);
  std::promise<void> taken;
  b.net->runtime().executor(0).Post([&taken] { taken.set_value(); });
  taken.get_future().wait();
  for (int i = 1; i < 8; ++i) crowd.push_back(std::make_unique<RawSocket>(b.net->port()));
  RpcResponse response;
  do {  // until the workers know of the crowd, nobody is idle
    response = Ask(a, b);
  } while (response.code == Errc::kUnavailable);
  EXPECT_EQ(response.body, "echo:hello");
  crowd[0]->ReadToEnd();
  EXPECT_TRUE(crowd[0]->ended());
}

TEST_F(TlsTest, NewCertificatesAreForNewConnections) {
  Authority next;
  const TlsFiles files = authority_.Issue("b");
  Member a(authority_.Issue("a"), 1), b(files, 2);
  a.net->Knows(2, *b.net);
  EXPECT_EQ(a.net->Call(2, net::Ask("before")).code, Errc::kOk);

  std::ofstream(files.cert) << "no certificate";
  const Status broken = b.guard->Reload();
  EXPECT_EQ(broken.error(), Errc::kInvalidArgument);
  EXPECT_NE(broken.error().detail().find(files.cert), std::string::npos);
  Member late(authority_.Issue("late"), 3);
  EXPECT_EQ(Ask(late, b).code, Errc::kOk) << "with the one from before";

  const TlsFiles renewed = next.Issue("b");
  for (const auto& [from, to] :
       {std::pair(renewed.cert, files.cert), std::pair(renewed.key, files.key),
        std::pair(renewed.ca, files.ca)}) {
    std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
  }
  EXPECT_TRUE(b.guard->Reload());
  EXPECT_EQ(a.net->Call(2, net::Ask("still")).code, Errc::kOk) << "a connection that stood stays";
  Member newer(next.Issue("newer"), 4);
  EXPECT_EQ(Ask(newer, b).code, Errc::kOk);
}

TEST_F(TlsTest, AFileThatCannotBeUsedIsNamed) {
  const TlsFiles a = authority_.Issue("a"), b = authority_.Issue("b");
  const std::pair<TlsFiles, std::string> cases[] = {
      {{a.cert, b.key, a.ca}, b.key},     {{a.key, a.key, a.ca}, a.key},
      {{a.cert, "/none", a.ca}, "/none"}, {{a.cert, a.key, "/none"}, "/none"},
      {{a.cert, a.key, a.key}, a.key},
  };
  for (const auto& [files, named] : cases) {
    const auto opened = Guard::Open(files);
    ASSERT_FALSE(opened) << named;
    EXPECT_EQ(opened.error(), Errc::kInvalidArgument);
    EXPECT_NE(opened.error().detail().find("'" + named + "'"), std::string::npos)
        << opened.error().detail();
  }
}

}  // namespace
}  // namespace decree::net
