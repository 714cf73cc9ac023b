#include "decree/client.h"

#include <gtest/gtest.h>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/deferred.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_future.hpp>
#include <future>
#include <optional>
#include <ranges>

#include "tests/client/fake_store.h"
#include "tests/client/two_threads.h"

namespace decree {
namespace {

using namespace std::chrono_literals;

class ClientTest : public ::testing::Test {
 protected:
  Client Connect(std::chrono::milliseconds timeout = 60s) {
    ClientOptions options;
    options.endpoints = {store_.address()};
    options.timeout = timeout;
    auto client = Client::Connect(options);
    EXPECT_TRUE(client) << client.error().ToString();
    return std::move(*client);
  }

  test::FakeStore store_;
};

TEST_F(ClientTest, WritesReadsAndDeletes) {
  Client db = Connect();
  const auto put = db.Put("k", "v1");
  ASSERT_TRUE(put) << put.error().ToString();
  EXPECT_GT(put->value, 0u);
  const auto got = db.Get("k");
  ASSERT_TRUE(got) << got.error().ToString();
  EXPECT_EQ(got->value, "v1");
  EXPECT_TRUE(*db.Del("k"));
  EXPECT_FALSE(*db.Del("k"));
  EXPECT_EQ(db.Get("k").error(), Errc::kNotFound);
}

TEST_F(ClientTest, AFailedConditionNamesThePresentVersion) {
  Client db = Connect();
  ASSERT_TRUE(db.Put("k", "v1"));
  const auto again = db.PutIfAbsent("k", "v2");
  ASSERT_FALSE(again);
  EXPECT_EQ(again.error(), Errc::kPreconditionFailed);
  EXPECT_NE(again.error().detail().find("version 2"), std::string::npos);
  EXPECT_EQ(again.error().present(), Version{2});
}

TEST_F(ClientTest, WritesOnlyWhatIsThere) {
  Client db = Connect();
  const auto none = db.Put("k", "v1", {.if_present = true});
  EXPECT_EQ(none.error(), Errc::kPreconditionFailed);
  EXPECT_EQ(none.error().present(), Version{});
  EXPECT_EQ(db.Del("k", {.if_present = true}).error(), Errc::kPreconditionFailed);
  ASSERT_TRUE(db.Put("k", "v1"));
  ASSERT_TRUE(db.Put("k", "v2", {.if_present = true}));
  EXPECT_EQ(db.Get("k")->value, "v2");
}

TEST_F(ClientTest, ABatchAnswersWithAVersionForEachOperation) {
  Client db = Connect();
  ASSERT_TRUE(db.Put("{t}old", "v"));
  const Version seen{store_.version};
  WriteBatch batch;
  batch.Put("{t}a", "1").PutIfAbsent("{t}b", "2").Del("{t}none").Check("{t}old", seen);
  batch.Check("{t}other", Version{});
  const auto done = db.Batch(batch);
  ASSERT_TRUE(done) << done.error().ToString();
  EXPECT_EQ(*done, (std::vector<Version>{{seen.value + 1}, {seen.value + 2}, {0}, seen, {0}}));
  EXPECT_EQ(store_.rows["{t}a"] + store_.rows["{t}b"], "12");
  EXPECT_EQ(batch.size(), 5u) << "it is not used up";
  const auto later = db.AsyncBatch(WriteBatch().Del("{t}a"), boost::asio::use_future).get();
  ASSERT_TRUE(later);
  EXPECT_EQ(later->at(0), Version{store_.version});
  EXPECT_FALSE(store_.rows.contains("{t}a"));
}

TEST_F(ClientTest, ABatchOfWhichOneConditionIsFalseNamesTheOperation) {
  Client db = Connect();
  ASSERT_TRUE(db.Put("{t}k", "v"));
  const Version present{store_.version};
  WriteBatch batch;
  batch.Put("{t}a", "1").Del("{t}k", {.if_version = Version{present.value + 1}});
  const auto failed = db.Batch(batch);
  ASSERT_FALSE(failed);
  EXPECT_EQ(failed.error(), Errc::kPreconditionFailed);
  EXPECT_NE(failed.error().detail().find("operation 1: the key is at version"), std::string::npos)
      << failed.error().detail();
  EXPECT_FALSE(store_.rows.contains("{t}a"));
}

TEST_F(ClientTest, ABatchThatMakesNoSenseIsNotSent) {
  Client db = Connect();
  store_.swallow_writes = true;
  const auto code = [&db](const WriteBatch& batch) { return db.Batch(batch).error().code(); };
  EXPECT_EQ(code(WriteBatch().PutIfAbsent("a", "1").Del("a")), Errc::kInvalidArgument);
  EXPECT_EQ(code(WriteBatch().Put("", "1")), Errc::kInvalidArgument);
  EXPECT_EQ(code(WriteBatch().Del("a", {.ttl = 1s})), Errc::kInvalidArgument);
  EXPECT_EQ(code(WriteBatch().Put("a", "1", {.timeout = 1s})), Errc::kInvalidArgument);
  EXPECT_EQ(code(WriteBatch().Put("a", "1", {.idempotency_key = "k"})), Errc::kInvalidArgument);
  EXPECT_EQ(code(WriteBatch().PutIfAbsent("a", "1", {.if_version = Version{1}})),
            Errc::kInvalidArgument);
  EXPECT_EQ(code(WriteBatch().Put("a", std::string(kMaxValueBytes + 1, 'v'))), Errc::kTooLarge);
  EXPECT_EQ(code(WriteBatch().Add("a", 1).Touch("a", 1s)), Errc::kInvalidArgument) << "a key twice";
  EXPECT_EQ(code(WriteBatch().Touch("a", -1s)), Errc::kInvalidArgument);
}

TEST_F(ClientTest, RefusesBadArgumentsWithoutSendingThem) {
  Client db = Connect();
  EXPECT_EQ(db.Put("", "v").error(), Errc::kInvalidArgument);
  EXPECT_EQ(db.Put(std::string(kMaxKeyBytes + 1, 'k'), "v").error(), Errc::kTooLarge);
  EXPECT_EQ(db.Put("k", std::string(kMaxValueBytes + 1, 'v')).error(), Errc::kTooLarge);
  WriteOptions both;
  both.if_absent = true;
  both.if_version = Version{1};
  EXPECT_EQ(db.Put("k", "v", both).error(), Errc::kInvalidArgument);
  EXPECT_EQ(db.Put("k", "v", {.if_absent = true, .if_present = true}).error(),
            Errc::kInvalidArgument);
  EXPECT_EQ(db.Cas("k", "a", "b", both).error(), Errc::kInvalidArgument);
  EXPECT_EQ(store_.version, 0u);
}

TEST_F(ClientTest, ADeadlineThatHasPassedSendsNothing) {
  const Client db = Connect();
  EXPECT_EQ(db.Put("k", "v", {.timeout = -1s}).error(), Errc::kDeadlineExceeded);
  EXPECT_EQ(db.Admin("POST", "/v1/admin/plan", {}, -1s).error(), Errc::kDeadlineExceeded);
  EXPECT_FALSE(db.MultiWrite({{"k", "v"}}, {.timeout = -1s}).at(0));
  EXPECT_EQ(db.Scan({.read = {.timeout = -1s}}).error(), Errc::kDeadlineExceeded);
  EXPECT_EQ(db.Watch({.timeout = -1s}).error(), Errc::kDeadlineExceeded);
  EXPECT_EQ(db.ShardCount({.timeout = -1s}).error(), Errc::kDeadlineExceeded);
  EXPECT_EQ(store_.version, 0u);
}

TEST_F(ClientTest, AnIdempotencyKeyIsTakenWholeOrRefused) {
  const std::string longest(IdempotencyKey::kMaxBytes, 'k');
  const IdempotencyKey key = IdempotencyKey(longest);
  EXPECT_EQ(key.view(), longest);
  EXPECT_NE(IdempotencyKey(longest + "kk").view(), longest) << "it is not cut to another key";
  EXPECT_EQ(Connect().Put("k", "v", {.idempotency_key = longest + "kk"}).error(),
            Errc::kInvalidArgument);
}

TEST_F(ClientTest, AdminCarriesStatusLocationAndBody) {
  Client db = Connect();
  const auto reply = db.Admin("POST", "/v1/admin/moves", "{}");
  ASSERT_TRUE(reply) << reply.error().ToString();
  EXPECT_EQ(reply->status, 202u);
  EXPECT_EQ(reply->location, "/elsewhere");
  EXPECT_EQ(reply->body, R"({"echo":"POST /v1/admin/moves"})");
}

TEST(EndpointsTest, EachIsOneAddress) {
  for (const char* bad : {"a:1,b:1", "a b:1", "a%2Db:1"}) {
    EXPECT_EQ(Client::Connect(ClientOptions{.endpoints = {bad}}).error(), Errc::kInvalidArgument)
        << bad;
  }
}

TEST_F(ClientTest, AdministersAsynchronously) {
  Client db = Connect();
  const AdminCall call{.method = "GET", .target = "/v1/admin/cluster"};
  const auto reply = db.AsyncAdmin(call, boost::asio::use_future).get();
  ASSERT_TRUE(reply) << reply.error().ToString();
  EXPECT_EQ(reply->body, R"({"echo":"GET /v1/admin/cluster"})");
  EXPECT_EQ(*db.AsyncShardCount(boost::asio::use_future).get(), 4u);
}

// The backend of this client never answers.
TEST(CancelTest, AnAdministrativeCallIsGivenUp) {
  boost::asio::thread_pool pool(1);
  Client db(std::make_shared<test::TwoThreads>(pool, nullptr), 5s);
  const auto give_up = [&db](const char* method) {
    boost::asio::cancellation_signal signal;
    std::promise<Errc> done;
    const auto take = [&](Result<AdminReply> reply) { done.set_value(reply.error().code()); };
    db.AsyncAdmin(AdminCall{.method = method, .target = "/v1/admin/moves"},
                  boost::asio::bind_cancellation_slot(signal.slot(), take));
    signal.emit(boost::asio::cancellation_type::terminal);
    return done.get_future().get();
  };
  EXPECT_EQ(give_up("GET"), Errc::kCancelled);
  EXPECT_EQ(give_up("POST"), Errc::kOutcomeUnknown);
}

TEST_F(ClientTest, ScansAllShardsInKeyOrderPageByPage) {
  Client db = Connect();
  for (int i = 10; i < 40; ++i) ASSERT_TRUE(db.Put("k" + std::to_string(i), "v"));
  ScanOptions options;
  options.limit = 7;
  std::vector<std::string> keys;
  for (bool complete = false; !complete;) {
    const auto page = db.Scan(options);
    ASSERT_TRUE(page) << page.error().ToString();
    for (const Row& row : page->rows) keys.push_back(row.key);
    options.after = keys.back();
    complete = page->complete;
  }
  ASSERT_EQ(keys.size(), 30u);
  for (int i = 0; i < 30; ++i) EXPECT_EQ(keys[i], "k" + std::to_string(10 + i));
  EXPECT_EQ(db.Scan({.start = "k12", .end = "k14", .keys_only = true})->rows.size(), 2u);
  EXPECT_EQ(db.Scan({.limit = 0}).error(), Errc::kInvalidArgument);
  EXPECT_EQ(db.ScanShard(0, {.start = "k"}).error(), Errc::kInvalidArgument);
}

TEST_F(ClientTest, RowsAreARangeOverAllPages) {
  static_assert(std::ranges::input_range<RowRange>);
  std::optional<Client> db = Connect();
  for (int i = 10; i < 40; ++i) ASSERT_TRUE(db->Put("k" + std::to_string(i), "v"));
  RowRange rows = db->Rows({.start = "k12", .limit = 7});
  db.reset();  // the range needs it no more
  std::vector<std::string> keys;
  for (Result<Row>& row : rows) {
    ASSERT_TRUE(row) << row.error().ToString();
    keys.push_back(std::move(row->key));
  }
  ASSERT_EQ(keys.size(), 28u);
  for (int i = 0; i < 28; ++i) EXPECT_EQ(keys[i], "k" + std::to_string(12 + i));
  EXPECT_TRUE(rows.begin() == rows.end());
}

TEST_F(ClientTest, ARangeOfRowsEndsWithItsError) {
  Client db = Connect();
  std::vector<Error> errors;
  for (const Result<Row>& row : db.Rows({.limit = 0})) errors.push_back(row.error());
  ASSERT_EQ(errors.size(), 1u);
  EXPECT_EQ(errors.front(), Errc::kInvalidArgument);
  for (const Result<Row>& row : db.Rows({.prefix = "nothing"})) FAIL() << row->key;
}

TEST_F(ClientTest, AScanCanBeCancelledAndEndsWithItsClient) {
  store_.swallow_scans = true;
  Client db = Connect();
  boost::asio::io_context context;
  boost::asio::cancellation_signal signal;
  std::optional<Errc> cancelled;
  db.AsyncScan({}, boost::asio::bind_executor(
                       context, boost::asio::bind_cancellation_slot(
                                    signal.slot(), [&](Result<ScanPage> page) {
                                      cancelled = page ? Errc::kOk : page.error().code();
                                    })));
  store_.AwaitSwallowed(4);
  signal.emit(boost::asio::cancellation_type::terminal);
  context.run();
  EXPECT_EQ(cancelled, Errc::kCancelled);
  std::future<Result<ScanPage>> pending;
  {
    Client short_lived = Connect();
    pending = short_lived.AsyncScan({}, boost::asio::use_future);
    store_.AwaitSwallowed(8);
  }
  EXPECT_EQ(pending.get().error(), Errc::kCancelled);
}

TEST_F(ClientTest, ShardCountComesFromTheMap) { EXPECT_EQ(*Connect().ShardCount(), 4u); }

TEST_F(ClientTest, NobodyThereIsUnavailableWithinTheTimeout) {
  const std::string address = store_.address();
  store_.Leave();
  Client db = *Client::Connect("decree://" + address + "/?timeout=200ms");
  const auto started = std::chrono::steady_clock::now();
  const auto got = db.Get("k");
  ASSERT_FALSE(got);
  EXPECT_EQ(got.error(), Errc::kUnavailable) << got.error().ToString();
  EXPECT_EQ(db.Admin("GET", "/x").error(), Errc::kUnavailable);
  EXPECT_LT(std::chrono::steady_clock::now() - started, 5s);
}

TEST_F(ClientTest, AWriteWithoutAnAnswerIsOutcomeUnknown) {
  store_.swallow_writes = true;
  Client db = Connect(300ms);
  EXPECT_EQ(db.Put("k", "v").error(), Errc::kOutcomeUnknown);
}

TEST_F(ClientTest, AWriteThatCrossesWithTheEndOfItsConnectionIsSentAgain) {
  Client db = Connect();
  ASSERT_TRUE(db.Put("k", "v1"));
  store_.hang_up = true;
  const auto put = db.Put("k", "v2");
  ASSERT_TRUE(put) << put.error().ToString();
  EXPECT_FALSE(store_.hang_up);
  EXPECT_EQ(db.Get("k")->value, "v2");
}

TEST_F(ClientTest, TakesAFuture) {
  Client db = Connect();
  std::future<Result<Version>> put = db.AsyncPut("k", "v", boost::asio::use_future);
  ASSERT_TRUE(put.get());
  EXPECT_EQ(db.AsyncGet("k", boost::asio::use_future).get()->value, "v");
}

TEST_F(ClientTest, RunsHandlersOnTheirExecutorAndKeepsItRunning) {
  Client db = Connect();
  ASSERT_TRUE(db.Put("k", "v"));
  boost::asio::io_context io;
  std::thread::id handled_on;
  db.AsyncGet("k", boost::asio::bind_executor(io, [&](Result<Value> value) {
                EXPECT_EQ(value->value, "v");
                handled_on = std::this_thread::get_id();
              }));
  io.run();  // returns at once unless the pending call counts as work
  EXPECT_EQ(handled_on, std::this_thread::get_id());
}

TEST_F(ClientTest, TakesMoveOnlyHandlers) {
  Client db = Connect();
  std::promise<bool> done;
  auto owned = std::make_unique<int>(5);
  db.AsyncPut("k", "v", [owned = std::move(owned), &done](Result<Version> version) {
    done.set_value(version && *owned == 5);
  });
  EXPECT_TRUE(done.get_future().get());
}

TEST_F(ClientTest, ALazyTokenStartsNothingUntilItIsCalled) {
  Client db = Connect();
  auto later = db.AsyncPut("k", "v", boost::asio::deferred);
  ASSERT_TRUE(db.Put("other", "x"));
  EXPECT_FALSE(store_.rows.contains("k"));
  EXPECT_TRUE(std::move(later)(boost::asio::use_future).get());
  EXPECT_EQ(db.Get("k")->value, "v");
}

TEST_F(ClientTest, ACancellationSignalEndsTheCall) {
  store_.swallow_reads = true;
  Client db = Connect();
  boost::asio::cancellation_signal signal;
  std::promise<Errc> done;
  db.AsyncGet("k", boost::asio::bind_cancellation_slot(signal.slot(), [&](Result<Value> value) {
                done.set_value(value.error().code());
              }));
  store_.AwaitSwallowed();
  signal.emit(boost::asio::cancellation_type::terminal);
  EXPECT_EQ(done.get_future().get(), Errc::kCancelled);
}

TEST_F(ClientTest, TheDestructorAnswersWhatIsPending) {
  store_.swallow_writes = true;
  store_.swallow_reads = true;
  Errc read = Errc::kOk;
  Errc write = Errc::kOk;
  {
    Client db = Connect();
    db.AsyncGet("k", [&](Result<Value> value) { read = value.error().code(); });
    db.AsyncPut("k", "v", [&](Result<Version> version) { write = version.error().code(); });
    store_.AwaitSwallowed(2);
  }
  EXPECT_EQ(read, Errc::kCancelled);
  EXPECT_EQ(write, Errc::kOutcomeUnknown);
}

TEST_F(ClientTest, MayBeDestroyedInsideItsOwnHandler) {
  auto db = std::make_unique<Client>(Connect());
  std::promise<Errc> second;
  std::promise<void> first;
  Client& client = *db;
  client.AsyncPut("k", "v", [&](Result<Version>) {
    store_.swallow_reads = true;
    db->AsyncGet("k", [&](Result<Value> value) { second.set_value(value.error().code()); });
    db.reset();
    first.set_value();
  });
  first.get_future().wait();
  EXPECT_EQ(second.get_future().get(), Errc::kCancelled);
}

TEST_F(ClientTest, ABlockingCallInsideAHandlerIsRefusedRatherThanStuck) {
  Client db = Connect();
  std::promise<Errc> inside;
  db.AsyncPut("k", "v", [&](Result<Version>) { inside.set_value(db.Get("k").error().code()); });
  EXPECT_EQ(inside.get_future().get(), Errc::kInvalidArgument);
}

TEST_F(ClientTest, ABlockingCallOfAnotherClientInsideAHandlerIsRefusedToo) {
  Client db = Connect();
  Client other = Connect();
  std::promise<Errc> inside;
  db.AsyncPut("k", "v", [&](Result<Version>) { inside.set_value(other.Get("k").error().code()); });
  EXPECT_EQ(inside.get_future().get(), Errc::kInvalidArgument);
}

TEST_F(ClientTest, HandlersMayDestroyEachOthersClients) {
  auto a = std::make_unique<Client>(Connect());
  auto b = std::make_unique<Client>(Connect());
  std::promise<void> a_inside, b_inside, a_done, b_done;
  auto a_ready = a_inside.get_future().share();
  auto b_ready = b_inside.get_future().share();
  a->AsyncPut("k", "v", [&](Result<Version>) {
    a_inside.set_value();
    b_ready.wait();
    b.reset();
    a_done.set_value();
  });
  b->AsyncPut("k", "v", [&](Result<Version>) {
    b_inside.set_value();
    a_ready.wait();
    a.reset();
    b_done.set_value();
  });
  a_done.get_future().wait();
  b_done.get_future().wait();
}

TEST_F(ClientTest, AnotherClusterAtADeadNodesAddressIsPassedOver) {
  test::FakeServer stranger([](const RpcRequest&, const test::FakeServer::Respond&) {},
                            ClusterId{88});
  store_.neighbour = stranger.address();
  ASSERT_TRUE(Connect().Put("k", "v"));
  for (int i = 0; i < 8; ++i) {  // which replica is asked first is drawn
    Client db = Connect();
    EXPECT_EQ(db.Get("k").value().value, "v");
    EXPECT_TRUE(db.Admin("GET", "/x"));
  }
}

TEST_F(ClientTest, ServesManyThreadsAtOnce) {
  Client db = Connect();
  std::vector<std::thread> threads;
  std::atomic<int> good{0};
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 100; ++i) {
        const std::string key = std::to_string(t) + "/" + std::to_string(i);
        if (db.Put(key, key) && db.Get(key)->value == key) ++good;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(good, 400);
}

TEST(OptionsTest, FieldsStandInTheOrderOfTheContract) {
  const WriteOptions write{.timeout = 1s, .ttl = 2s, .if_version = Version{3}};
  const ReadOptions read{.timeout = 1s, .consistency = Consistency::kStale};
  EXPECT_EQ(write.ttl, 2s);
  EXPECT_EQ(read.timeout, 1s);
}

}  // namespace
}  // namespace decree
