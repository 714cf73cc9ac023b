// How a listening port closes.
#include "server/net/acceptor.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>

#include "server/net/acceptor_impl.h"
#include "server/net/auth/guard.h"
#include "tests/net/certificates.h"
#include "tests/net/raw_socket.h"

namespace decree::net {
namespace {

// With TLS, a client that sends nothing stays in its handshake for as long as the test wants.
class AcceptorStopTest : public testing::Test {
 protected:
  AcceptorStopTest() {
    guard_->handshake_timeout = 1h;
    acceptor_->Start([](const Acceptor::Accepted&) {});
    runtime_.Start();
  }
  ~AcceptorStopTest() override { runtime_.Stop(); }

  std::uint16_t port() const { return acceptor_->bound().port; }

  // Returns once the acceptor has begun to stop.
  std::future<void> Stop(Duration grace) {
    acceptor_->Stop(grace, [this] { stopped_.set_value(); });
    std::promise<void> begun;
    runtime_.executor(0).Post([&begun] { begun.set_value(); });
    begun.get_future().wait();
    return stopped_.get_future();
  }

 private:
  Authority authority_;
  std::unique_ptr<Guard> guard_ = Guard::Open(authority_.Issue("node")).value();
  Runtime runtime_{{.workers = 2}};
  std::unique_ptr<Acceptor> acceptor_ =
      Acceptor::Bind(runtime_, "127.0.0.1:0", {}, 0, guard_.get()).value();
  std::promise<void> stopped_;
};

TEST_F(AcceptorStopTest, RefusesNewConnectionsWhileAHandshakeFinishes) {
  auto in_handshake = std::make_unique<RawSocket>(port());
  ASSERT_TRUE(in_handshake->connected());
  const std::future<void> stopped = Stop(1h);
  EXPECT_FALSE(RawSocket(port()).connected());
  EXPECT_EQ(stopped.wait_for(50ms), std::future_status::timeout);
  in_handshake.reset();
  EXPECT_EQ(stopped.wait_for(60s), std::future_status::ready);
}

TEST_F(AcceptorStopTest, WaitsForAHandshakeNoLongerThanTheGrace) {
  const RawSocket in_handshake(port());
  ASSERT_TRUE(in_handshake.connected());
  EXPECT_EQ(Stop(20ms).wait_for(60s), std::future_status::ready);
}

}  // namespace
}  // namespace decree::net
