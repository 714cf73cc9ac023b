// Client::Watch, of an embedded node and over the network.
#include <gtest/gtest.h>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/use_future.hpp>
#include <future>
#include <set>

#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

using namespace std::chrono_literals;
using Kind = WatchEvent::Kind;

class ClientWatchTest : public ::testing::TestWithParam<bool> {
 protected:
  ClientWatchTest() {
    NodeOptions options;
    options.dirs = {dir_.path()};
    options.listen = "127.0.0.1:0";
    options.shards = 8;
    auto node = Node::Open(std::move(options));
    EXPECT_TRUE(node) << node.error().ToString();
    node_ = std::move(*node);
  }
  Client NewClient() {
    if (!GetParam()) return node_->client();
    return Client::Connect("decree://127.0.0.1:" + std::to_string(node_->rpc_port())).value();
  }
  static std::string Words(const Result<WatchEvent>& event) {
    if (!event) return std::string(ErrcName(event.error().code()));
    if (event->kind == Kind::kReset) return "reset";
    if (event->kind == Kind::kSynced) return "synced";
    return (event->kind == Kind::kPut ? "+" : "-") + event->key + event->value;
  }

  store::TempDir dir_;
  std::unique_ptr<Node> node_;
};

INSTANTIATE_TEST_SUITE_P(Backends, ClientWatchTest, ::testing::Bool(), [](const auto& info) {
  return std::string(info.param ? "Remote" : "Embedded");
});

TEST_P(ClientWatchTest, SeesWhateverIsWrittenOnceItHasBegun) {
  Client db = NewClient();
  ASSERT_TRUE(db.Put("{t}a", "before"));
  auto watch = db.Watch({.prefix = "{t}"});
  ASSERT_TRUE(watch) << watch.error().ToString();
  const Result<Version> put = db.Put("{t}a", "1");
  ASSERT_TRUE(db.Put("other", "x"));
  ASSERT_TRUE(db.Del("{t}a"));
  ASSERT_TRUE(db.Batch(WriteBatch().Put("{t}b", "2").Put("{t}c", "3")));
  const auto first = watch->Next(20s);
  EXPECT_EQ(Words(first), "+{t}a1");
  EXPECT_EQ(first->version, *put);
  for (const char* words : {"-{t}a", "+{t}b2", "+{t}c3"}) EXPECT_EQ(Words(watch->Next(20s)), words);
  EXPECT_EQ(Words(watch->Next(1ms)), "deadline_exceeded");
  ASSERT_TRUE(db.Put("{t}d", "4"));
  EXPECT_EQ(Words(watch->Next(20s)), "+{t}d4") << "a wait that was given up loses nothing";
}

TEST_P(ClientWatchTest, BeginsWithTheCurrentValues) {
  Client db = NewClient();
  for (const char* key : {"c/2", "c/1", "d"}) ASSERT_TRUE(db.Put(key, "v", {.ttl = 1h}));
  auto watch = db.Watch({.prefix = "c/", .initial = true});
  ASSERT_TRUE(watch) << watch.error().ToString();
  const auto first = watch->Next(20s);
  ASSERT_EQ(Words(first), "+c/1v");
  EXPECT_TRUE(first->expires_at);
  for (const char* words : {"+c/2v", "synced"}) EXPECT_EQ(Words(watch->Next(20s)), words);
  ASSERT_TRUE(db.Del("c/1"));
  EXPECT_EQ(Words(watch->Next(20s)), "-c/1");
}

TEST_P(ClientWatchTest, TellsAnExpiryOfOneKeyFromADelete) {
  Client db = NewClient();
  EXPECT_EQ(db.Watch({.prefix = "a", .key = "a"}).error(), Errc::kInvalidArgument);
  auto watch = db.Watch({.key = "{t}a"});
  ASSERT_TRUE(watch) << watch.error().ToString();
  ASSERT_TRUE(db.Put("{t}ab", "longer"));
  ASSERT_TRUE(db.Put("{t}a", "1"));
  ASSERT_TRUE(db.Del("{t}a"));
  ASSERT_TRUE(db.Put("{t}a", "2", {.ttl = 1ms}));
  for (const char* words : {"+{t}a1", "-{t}a", "+{t}a2 expires", "-{t}a expired"}) {
    const auto event = watch->Next(20s);
    ASSERT_TRUE(event);
    EXPECT_EQ(Words(event) + (event->expires_at ? " expires" : "") +
                  (event->expired ? " expired" : ""),
              words);
  }
}

TEST_P(ClientWatchTest, GoesOnWhereAnotherEnded) {
  Client db = NewClient();
  std::uint64_t cursor = 0;
  {
    auto watch = db.Watch();
    ASSERT_TRUE(watch);
    ASSERT_TRUE(db.Put("a", "1"));
    EXPECT_EQ(Words(watch->Next(20s)), "+a1");
    cursor = watch->cursor();
  }
  std::set<std::string> written;
  for (int i = 0; i < 40; ++i) {
    const std::string key = "k" + std::to_string(i);
    ASSERT_TRUE(db.Put(key, ""));
    written.insert("+" + key);
  }
  auto watch = NewClient().Watch({.cursor = cursor});
  ASSERT_TRUE(watch) << "it needs its client no more";
  while (!written.empty()) {
    const auto event = watch->Next(20s);
    ASSERT_TRUE(event) << event.error().ToString();
    ASSERT_NE(event->kind, Kind::kReset);
    written.erase(Words(event));
  }
}

TEST_P(ClientWatchTest, SaysWhatItCannotGoOnFrom) {
  auto watch = NewClient().Watch({.cursor = 1});
  ASSERT_TRUE(watch);
  EXPECT_EQ(Words(watch->Next(20s)), "reset");
  ASSERT_TRUE(NewClient().Put("a", "1"));
  EXPECT_EQ(Words(watch->Next(20s)), "+a1");
  EXPECT_EQ(NewClient().Watch({.prefix = std::string(2000, 'p')}).error(), Errc::kTooLarge);
}

TEST_P(ClientWatchTest, TakesAnyCompletionToken) {
  Client db = NewClient();
  auto watch = db.AsyncWatch({.prefix = "k"}, boost::asio::use_future).get();
  ASSERT_TRUE(watch);
  auto next = watch->AsyncNext(boost::asio::use_future);
  auto after = watch->AsyncNext(boost::asio::use_future);
  ASSERT_TRUE(db.Put("k", "1"));
  ASSERT_TRUE(db.Put("k", "2"));
  EXPECT_EQ(Words(next.get()), "+k1");
  EXPECT_EQ(Words(after.get()), "+k2");

  boost::asio::cancellation_signal cancel;
  std::promise<std::string> answer;
  watch->AsyncNext(boost::asio::bind_cancellation_slot(
      cancel.slot(), [&](const Result<WatchEvent>& event) { answer.set_value(Words(event)); }));
  cancel.emit(boost::asio::cancellation_type::all);
  EXPECT_EQ(answer.get_future().get(), "cancelled");
  ASSERT_TRUE(db.Put("k", "3"));
  EXPECT_EQ(Words(watch->Next(20s)), "+k3");
}

TEST_P(ClientWatchTest, WhoWaitsIsAnsweredWhenTheStreamEnds) {
  auto watch = std::make_unique<Result<WatchStream>>(NewClient().Watch());
  ASSERT_TRUE(*watch);
  auto next = (*watch)->AsyncNext(boost::asio::use_future);
  watch.reset();
  EXPECT_EQ(Words(next.get()), "cancelled");
}

// One that waits keeps no node from stopping.
TEST_P(ClientWatchTest, TheNodeStopsUnderIt) {
  auto watch = NewClient().Watch();
  ASSERT_TRUE(watch);
  const auto begun = std::chrono::steady_clock::now();
  node_->Stop(60s);
  EXPECT_LT(std::chrono::steady_clock::now() - begun, 50s);
  EXPECT_FALSE(watch->Next(1ms));
}

}  // namespace
}  // namespace decree
