#include "kv/dial/dialer.h"

#include <gmock/gmock.h>

#include <condition_variable>
#include <future>
#include <map>

#include "client/src/transport/io_loop.h"

namespace decree::client {
namespace {

// Lookups of a name block until the test sets its answer.
class MockNameServer {
 public:
  Result<IpAddresses> Lookup(const std::string& host) {
    std::unique_lock lock(mutex_);
    ++lookups_[host];
    changed_.wait(lock, [&] { return closed_ || answers_.contains(host); });
    return closed_ ? IpAddresses() : answers_.at(host);
  }
  void Set(const std::string& host, const Result<IpAddresses>& answer) {
    const std::lock_guard lock(mutex_);
    answers_.insert_or_assign(host, answer);
    changed_.notify_all();
  }
  void Hang(const std::string& host) {
    const std::lock_guard lock(mutex_);
    answers_.erase(host);
  }
  void Close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    changed_.notify_all();
  }
  int lookups(const std::string& host) {
    const std::lock_guard lock(mutex_);
    return lookups_[host];
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, Result<IpAddresses>> answers_;
  std::map<std::string, int> lookups_;
  bool closed_ = false;
};

class DialerTest : public ::testing::Test {
 protected:
  using Tcp = boost::asio::ip::tcp;

  DialerTest() { UseTimeout(60s); }
  ~DialerTest() override {
    loop_->Post([this] { dialer_.reset(); });
    loop_->Stop();  // with lookups that still hang
    names_->Close();
  }

  void UseTimeout(Duration timeout) {
    loop_->Post([this, timeout] {
      dialer_ = std::make_unique<Dialer>(*loop_, loop_->io(), resolver_, timeout);
    });
  }
  // The address that was connected, or the error.
  std::string Dial(const std::string& host) {
    const auto outcome = std::make_shared<std::promise<std::string>>();
    loop_->Post([this, host, outcome] {
      dialer_->Dial(host, port_, [outcome](Result<Dialer::Socket> socket) {
        outcome->set_value(socket ? socket->remote_endpoint().address().to_string()
                                  : socket.error().detail());
      });
    });
    return outcome->get_future().get();
  }
  Tcp::acceptor Listen(const char* address, std::uint16_t port) {
    return {io_, {boost::asio::ip::make_address(address), port}};
  }
  // With a full backlog, the kernel drops further connection attempts.
  std::pair<Tcp::acceptor, Tcp::socket> ListenSilently(const char* address) {
    std::pair silent(Listen(address, port_), Tcp::socket(io_));
    silent.first.listen(0);
    silent.second.connect(silent.first.local_endpoint());
    return silent;
  }

  boost::asio::io_context io_;
  Tcp::acceptor server_ = Listen("127.0.0.1", 0);
  std::uint16_t port_ = server_.local_endpoint().port();
  std::shared_ptr<MockNameServer> names_ = std::make_shared<MockNameServer>();
  std::shared_ptr<Resolver> resolver_ = std::make_shared<Resolver>(
      [names = names_](const std::string& host) { return names->Lookup(host); });
  std::shared_ptr<IoLoop> loop_ = IoLoop::Start();
  std::unique_ptr<Dialer> dialer_;
};

TEST_F(DialerTest, ANumericAddressNeedsNoLookup) {
  EXPECT_EQ(Dial("127.0.0.1"), "127.0.0.1");
  EXPECT_EQ(names_->lookups("127.0.0.1"), 0);
}

TEST_F(DialerTest, AHangingLookupDelaysNoOtherName) {
  resolver_->Refresh("slow", [](const Status&) {});
  names_->Set("fast", IpAddresses{"127.0.0.1"});
  EXPECT_EQ(Dial("fast"), "127.0.0.1");
}

TEST_F(DialerTest, DialsShareOneLookupWhoseLateAnswerIsKept) {
  UseTimeout(5ms);
  for (int i = 0; i < 3; ++i) {
    EXPECT_THAT(Dial("late"), ::testing::HasSubstr("cannot resolve late: timed out"));
  }
  const auto answered = std::make_shared<std::promise<void>>();
  resolver_->Refresh("late", [answered](const Status&) { answered->set_value(); });
  names_->Set("late", IpAddresses{"127.0.0.1"});
  answered->get_future().wait();
  EXPECT_EQ(names_->lookups("late"), 1);
  names_->Hang("late");
  UseTimeout(60s);
  EXPECT_EQ(Dial("late"), "127.0.0.1");
}

TEST_F(DialerTest, AFailedLookupFallsBackToTheLastKnownAddresses) {
  const Error failure(Errc::kUnavailable, "no such name");
  names_->Set("node", failure);
  EXPECT_EQ(Dial("node"), "cannot resolve node: no such name");
  names_->Set("node", IpAddresses{"127.0.0.1"});
  EXPECT_EQ(Dial("node"), "127.0.0.1");
  names_->Set("node", failure);
  EXPECT_EQ(Dial("node"), "127.0.0.1");
}

TEST_F(DialerTest, ANewAnswerReplacesTheKnownAddresses) {
  const Tcp::acceptor moved = Listen("127.0.0.2", port_);
  names_->Set("node", IpAddresses{"127.0.0.1"});
  EXPECT_EQ(Dial("node"), "127.0.0.1");
  names_->Set("node", IpAddresses{"127.0.0.2"});
  Dial("node");  // on a loaded machine, the answer may be too late for this one
  while (resolver_->LastKnown("node") != IpAddresses{"127.0.0.2"}) std::this_thread::yield();
  EXPECT_EQ(Dial("node"), "127.0.0.2");
}

TEST_F(DialerTest, SilentAndRefusingAddressesDoNotHideTheOthers) {
  const auto silent = ListenSilently("127.0.0.2");
  const Tcp::socket refusing(io_, Tcp::endpoint(boost::asio::ip::make_address("127.0.0.3"), port_));
  names_->Set("node", IpAddresses{"127.0.0.2", "127.0.0.3", "127.0.0.1"});
  EXPECT_EQ(Dial("node"), "127.0.0.1");
}

TEST_F(DialerTest, ASilentAddressTimesOut) {
  const auto silent = ListenSilently("127.0.0.2");
  UseTimeout(5ms);
  EXPECT_EQ(Dial("127.0.0.2"), "Connection timed out");
}

TEST_F(DialerTest, TheNextDialStartsAfterTheAddressThatConnected) {
  const Tcp::acceptor other = Listen("127.0.0.2", port_);
  names_->Set("node", IpAddresses{"127.0.0.2", "127.0.0.1"});
  EXPECT_EQ(Dial("node"), "127.0.0.2");
  EXPECT_EQ(Dial("node"), "127.0.0.1");
  EXPECT_EQ(Dial("node"), "127.0.0.2");
}

}  // namespace
}  // namespace decree::client
