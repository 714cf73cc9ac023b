#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "decree/c.h"
#include "kv/auth/token.h"
#include "server/c_api/errors.h"
#include "server/c_api/settings.h"
#include "tests/store/temp_dir.h"

namespace decree {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr std::uint32_t kCTimeoutMs = 60'000;

class CApiTest : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(Open(), DECREE_OK) << Message(); }
  ~CApiTest() override {
    decree_results_free(results_);
    decree_batch_free(batch_);
    decree_close(db_);
    decree_error_free(error_);
  }

  int Open() {
    const char* const settings[] = {"shards=4", "workers=1", "listen=127.0.0.1:0", nullptr};
    return decree_open(dir_.Sub("data").c_str(), settings, &db_, Out());
  }
  decree_error_t** Out() {
    decree_error_free(error_);
    return &error_;
  }
  std::string Message() const { return decree_error_message(error_); }
  void ExpectInvalid(int code, const std::string& message) {
    EXPECT_EQ(code, DECREE_INVALID_ARGUMENT) << message;
    EXPECT_EQ(decree_error_code(error_), code);
    EXPECT_THAT(Message(), HasSubstr(message));
  }

  int Put(const std::string& key, const std::string& value, decree_write_options_t options = {}) {
    options.struct_size = sizeof options;
    options.timeout_ms = kCTimeoutMs;
    return decree_put(db_, key.data(), key.size(), value.data(), value.size(), &options, &version_,
                      Out());
  }
  // The value, or the name of the error code.
  std::string Get(const std::string& key) {
    const decree_read_options_t options{sizeof options, kCTimeoutMs};
    decree_row_t* row = nullptr;
    const int code = decree_get(db_, key.data(), key.size(), &options, &row, Out());
    if (code != DECREE_OK) return decree_code_name(code);
    std::string value(row->value, row->value_size);
    expires_at_ms_ = row->expires_at_ms;
    decree_row_free(row);
    return value;
  }
  std::vector<std::string> Scan(decree_scan_options_t options) {
    options.struct_size = sizeof options;
    options.timeout_ms = kCTimeoutMs;
    decree_iterator_t* rows = nullptr;
    EXPECT_EQ(decree_scan(db_, &options, &rows, Out()), DECREE_OK) << Message();
    std::vector<std::string> found;
    const decree_row_t* row = nullptr;
    while (decree_iterator_next(rows, &row, Out()) == DECREE_OK && row != nullptr) {
      found.emplace_back(row->key, row->key_size);
      if (row->value != nullptr) found.back().append("=").append(row->value);
    }
    EXPECT_EQ(decree_iterator_next(rows, &row, Out()), DECREE_OK) << Message();
    EXPECT_EQ(row, nullptr);
    decree_iterator_free(rows);
    return found;
  }
  int Execute() {
    const decree_batch_options_t options{sizeof options, kCTimeoutMs};
    decree_results_free(results_);
    return decree_batch_execute(db_, batch_, &options, &results_, Out());
  }

  store::TempDir dir_;
  decree_t* db_ = nullptr;
  decree_error_t* error_ = nullptr;
  decree_batch_t* batch_ = decree_batch_create();
  decree_results_t* results_ = nullptr;
  std::uint64_t version_ = 0;
  std::int64_t expires_at_ms_ = 0;
};

TEST(CApiCodeTest, CodesEqualThoseOfTheCppApi) {
#define EXPECT_CODE(name) EXPECT_STRCASEEQ(decree_code_name(DECREE_##name), #name)
  EXPECT_CODE(OK);
  EXPECT_CODE(NOT_FOUND);
  EXPECT_CODE(PRECONDITION_FAILED);
  EXPECT_CODE(UNAVAILABLE);
  EXPECT_CODE(OUTCOME_UNKNOWN);
  EXPECT_CODE(DEADLINE_EXCEEDED);
  EXPECT_CODE(TOO_LARGE);
  EXPECT_CODE(INVALID_ARGUMENT);
  EXPECT_CODE(SESSION_EXPIRED);
  EXPECT_CODE(SHUTTING_DOWN);
  EXPECT_CODE(CONFLICT);
  EXPECT_CODE(BUSY);
  EXPECT_CODE(IMPOSSIBLE);
  EXPECT_CODE(CORRUPTION);
  EXPECT_CODE(IO);
  EXPECT_CODE(NO_SPACE);
  EXPECT_CODE(WRONG_CLUSTER);
  EXPECT_CODE(LOCKED);
  EXPECT_CODE(NOT_LEADER);
  EXPECT_CODE(STALE_MAP);
  EXPECT_CODE(CANCELLED);
  EXPECT_CODE(UNAUTHORIZED);
  EXPECT_CODE(SNAPSHOT_EXPIRED);
#undef EXPECT_CODE
  EXPECT_STREQ(decree_code_name(256), "unknown_code");
  EXPECT_STREQ(decree_code_name(-1), "unknown_code");
}

TEST_F(CApiTest, ASnapshotShowsOneInstantAndMayOutliveItsStore) {
  for (const char* key : {"k1", "k2", "other"}) ASSERT_EQ(Put(key, "old"), DECREE_OK);
  const decree_snapshot_options_t options{sizeof options, kCTimeoutMs, 0, "k", 1, 0};
  decree_snapshot_t* snapshot = nullptr;
  ASSERT_EQ(decree_snapshot_take(db_, &options, &snapshot, Out()), DECREE_OK) << Message();
  for (const char* key : {"k1", "k3"}) ASSERT_EQ(Put(key, "new"), DECREE_OK);

  decree_row_t* row = nullptr;
  EXPECT_EQ(decree_snapshot_get(snapshot, "k3", 2, nullptr, &row, Out()), DECREE_NOT_FOUND);
  ExpectInvalid(decree_snapshot_get(snapshot, "other", 5, nullptr, &row, Out()), "covers only");
  ExpectInvalid(decree_snapshot_get(nullptr, "k1", 2, nullptr, &row, Out()), "snapshot");
  ASSERT_EQ(decree_snapshot_get(snapshot, "k1", 2, nullptr, &row, Out()), DECREE_OK) << Message();
  EXPECT_STREQ(row->value, "old");
  decree_row_free(row);

  const char* const keys[] = {"k3", "k2"};
  const size_t sizes[] = {2, 2};
  ASSERT_EQ(decree_snapshot_multi_get(snapshot, keys, sizes, 2, nullptr, &results_, Out()),
            DECREE_OK);
  EXPECT_EQ(decree_results_at(results_, 0)->value, nullptr);
  EXPECT_STREQ(decree_results_at(results_, 1)->value, "old");

  const decree_scan_options_t range{.struct_size = sizeof range, .prefix = "k", .prefix_size = 1};
  std::uint64_t count = 0;
  EXPECT_EQ(decree_snapshot_count(snapshot, &range, &count, Out()), DECREE_OK) << Message();
  EXPECT_EQ(count, 2U);
  decree_iterator_t* rows = nullptr;
  ASSERT_EQ(decree_snapshot_scan(snapshot, &range, &rows, Out()), DECREE_OK) << Message();
  const decree_row_t* first = nullptr;
  ASSERT_EQ(decree_iterator_next(rows, &first, Out()), DECREE_OK) << Message();
  EXPECT_STREQ(first->value, "old");

  decree_close(std::exchange(db_, nullptr));
  EXPECT_NE(decree_snapshot_count(snapshot, &range, &count, Out()), DECREE_OK);
  decree_snapshot_free(snapshot);
  decree_iterator_free(rows);
}

TEST(CApiCodeTest, ExceptionsBecomeCodes) {
  using c_api::Effect;
  const auto no_memory = []() -> Status { throw std::bad_alloc(); };
  EXPECT_EQ(c_api::Guard(Effect::kNone, nullptr, no_memory), DECREE_BUSY);
  EXPECT_EQ(c_api::Guard(Effect::kWrite, nullptr, no_memory), DECREE_OUTCOME_UNKNOWN);
  decree_error_t* error = nullptr;
  c_api::Guard(Effect::kNone, &error, []() -> Status { throw std::runtime_error("no thread"); });
  EXPECT_STREQ(decree_error_message(error), "io: no thread");
  decree_error_free(error);
}

TEST_F(CApiTest, BinaryKeysAndValuesSurviveAReopen) {
  const std::string key("a\0\xff", 3);
  const std::string value("\0b\0", 3);
  ASSERT_EQ(Put(key, value), DECREE_OK);
  EXPECT_EQ(error_, nullptr);
  ASSERT_EQ(decree_put(db_, "empty", 5, nullptr, 0, nullptr, nullptr, nullptr), DECREE_OK);
  decree_close(db_);
  ASSERT_EQ(Open(), DECREE_OK) << Message();
  EXPECT_EQ(Get(key), value);
  EXPECT_EQ(Get("empty"), "");
  EXPECT_EQ(Get("a"), "not_found");
}

TEST_F(CApiTest, WritesHonourConditionsTtlAndIdempotencyKeys) {
  EXPECT_EQ(Put("k", "0", {.flags = DECREE_IF_PRESENT}), DECREE_PRECONDITION_FAILED);
  ASSERT_EQ(Put("k", "1", {.flags = DECREE_IF_ABSENT, .ttl_ms = 3'600'000}), DECREE_OK);
  const std::uint64_t first = version_;
  EXPECT_EQ(Put("k", "2", {.flags = DECREE_IF_ABSENT}), DECREE_PRECONDITION_FAILED);
  EXPECT_EQ(decree_error_version(error_), first);
  EXPECT_EQ(version_, 0U);
  EXPECT_EQ(Get("k"), "1");
  EXPECT_GT(expires_at_ms_, 0);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(Put("k", "3", {.if_version = first, .idempotency_key = "once"}), DECREE_OK);
  }
  const decree_write_options_t stale{.struct_size = sizeof stale, .if_version = first};
  int deleted = -1;
  EXPECT_EQ(decree_delete(db_, "k", 1, &stale, &deleted, Out()), DECREE_PRECONDITION_FAILED);
  for (const int existed : {1, 0}) {
    EXPECT_EQ(decree_delete(db_, "k", 1, nullptr, &deleted, Out()), DECREE_OK);
    EXPECT_EQ(deleted, existed);
  }
  EXPECT_EQ(Put("k", "4", {.flags = DECREE_IF_VERSION, .if_version = 0}), DECREE_OK);
  EXPECT_EQ(Put("k", "5", {.flags = DECREE_IF_VERSION, .if_version = 0}),
            DECREE_PRECONDITION_FAILED);
  EXPECT_EQ(Put("k", "6", {.if_version = 0}), DECREE_OK);
}

TEST_F(CApiTest, ScansByPrefixAndRangeInBothDirections) {
  for (const char* key : {"a", "b1", "b2", "b3", "c"}) ASSERT_EQ(Put(key, "v"), DECREE_OK);
  EXPECT_THAT(Scan({.prefix = "b", .prefix_size = 1, .page_rows = 2}),
              ElementsAre("b1=v", "b2=v", "b3=v"));
  EXPECT_THAT(Scan({.flags = DECREE_REVERSE | DECREE_KEYS_ONLY,
                    .start = "a",
                    .start_size = 1,
                    .end = "b3",
                    .end_size = 2,
                    .page_rows = 1}),
              ElementsAre("b2", "b1", "a"));
  EXPECT_THAT(Scan({.prefix = "x", .prefix_size = 1}), ElementsAre());
}

TEST_F(CApiTest, AnIteratorThatOutlivesItsStoreKeepsFailing) {
  for (const char* key : {"a", "b"}) ASSERT_EQ(Put(key, "v"), DECREE_OK);
  const decree_scan_options_t options{.struct_size = sizeof options, .page_rows = 1};
  decree_iterator_t* rows = nullptr;
  ASSERT_EQ(decree_scan(db_, &options, &rows, Out()), DECREE_OK);
  decree_close(std::exchange(db_, nullptr));
  const decree_row_t* row = nullptr;
  EXPECT_EQ(decree_iterator_next(rows, &row, Out()), DECREE_OK);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(decree_iterator_next(rows, &row, Out()), DECREE_SHUTTING_DOWN);
    EXPECT_EQ(row, nullptr);
  }
  decree_iterator_free(rows);
}

TEST_F(CApiTest, ABatchReturnsAResultForEachOperation) {
  for (const char* key : {"del", "get", "add", "touch", "check"}) {
    ASSERT_EQ(Put(key, "5"), DECREE_OK);
  }
  decree_batch_put(batch_, "put", 3, "v", 1, nullptr);
  decree_batch_delete(batch_, "del", 3, nullptr);
  decree_batch_check(batch_, "check", 5, version_);
  decree_batch_get(batch_, "get", 3);
  decree_batch_get(batch_, "missing", 7);
  decree_batch_add(batch_, "add", 3, -7, nullptr);
  decree_batch_touch(batch_, "touch", 5, 3'600'000, nullptr);
  ASSERT_EQ(Execute(), DECREE_OK) << Message();
  ASSERT_EQ(decree_results_count(results_), 7U);
  EXPECT_STREQ(decree_results_at(results_, 0)->key, "put");
  EXPECT_NE(decree_results_at(results_, 0)->version, 0U);
  EXPECT_EQ(decree_results_at(results_, 2)->version, version_);
  EXPECT_STREQ(decree_results_at(results_, 3)->value, "5");
  EXPECT_EQ(decree_results_at(results_, 4)->value, nullptr);
  EXPECT_STREQ(decree_results_at(results_, 5)->value, "-2");
  EXPECT_EQ(decree_results_at(results_, 7), nullptr);
  EXPECT_EQ(Get("put"), "v");
  EXPECT_EQ(Get("del"), "not_found");
  EXPECT_EQ(Get("touch"), "5");
  EXPECT_GT(expires_at_ms_, 0);

  ASSERT_EQ(Put("check", "6"), DECREE_OK);
  EXPECT_EQ(Execute(), DECREE_PRECONDITION_FAILED);
  EXPECT_THAT(Message(), HasSubstr("operation 2"));
  EXPECT_EQ(results_, nullptr);
  EXPECT_EQ(Get("add"), "-2");
}

TEST_F(CApiTest, ABatchWithARejectedOperationChangesNothing) {
  EXPECT_EQ(decree_batch_put(batch_, "a", 1, "v", 1, nullptr), DECREE_OK);
  EXPECT_EQ(decree_batch_check(batch_, nullptr, 1, 0), DECREE_INVALID_ARGUMENT);
  EXPECT_EQ(decree_batch_put(batch_, "b", 1, "v", 1, nullptr), DECREE_INVALID_ARGUMENT);
  ExpectInvalid(Execute(), "operation 1: key must not be NULL");
  EXPECT_EQ(Get("a"), "not_found");
}

TEST_F(CApiTest, NullArgumentsAreErrors) {
  decree_t* other = db_;
  ExpectInvalid(decree_open(nullptr, nullptr, &other, Out()), "directory must not be NULL");
  EXPECT_EQ(other, nullptr);
  ExpectInvalid(decree_open(dir_.Sub("x").c_str(), nullptr, nullptr, Out()), "db must");
  ExpectInvalid(decree_connect(nullptr, &other, Out()), "uri must");
  ExpectInvalid(decree_connect("", nullptr, Out()), "db must");
  decree_row_t* row = nullptr;
  ExpectInvalid(decree_get(nullptr, "k", 1, nullptr, &row, Out()), "db must");
  ExpectInvalid(decree_get(db_, nullptr, 1, nullptr, &row, Out()), "key must");
  ExpectInvalid(decree_get(db_, nullptr, 0, nullptr, &row, Out()), "key is empty");
  ExpectInvalid(decree_get(db_, "k", 1, nullptr, nullptr, Out()), "row must");
  ExpectInvalid(decree_put(nullptr, "k", 1, "v", 1, nullptr, nullptr, Out()), "db must");
  ExpectInvalid(decree_put(db_, "k", 1, nullptr, 1, nullptr, nullptr, Out()), "value must");
  ExpectInvalid(decree_delete(nullptr, "k", 1, nullptr, nullptr, Out()), "db must");
  decree_iterator_t* rows = nullptr;
  ExpectInvalid(decree_scan(nullptr, nullptr, &rows, Out()), "db must");
  ExpectInvalid(decree_scan(db_, nullptr, nullptr, Out()), "iterator must");
  ExpectInvalid(decree_iterator_next(nullptr, nullptr, Out()), "iterator must");
  ExpectInvalid(decree_batch_execute(nullptr, batch_, nullptr, nullptr, Out()), "db must");
  ExpectInvalid(decree_batch_execute(db_, nullptr, nullptr, nullptr, Out()), "batch must");
  EXPECT_EQ(decree_batch_get(nullptr, "k", 1), DECREE_INVALID_ARGUMENT);
  EXPECT_EQ(decree_results_at(nullptr, 0), nullptr);
  EXPECT_EQ(decree_listen_port(nullptr), 0);
  decree_row_free(nullptr);
  decree_iterator_free(nullptr);
  decree_batch_free(nullptr);
}

TEST_F(CApiTest, BadOptionsAndSizesAreErrors) {
  const decree_write_options_t no_size{};
  ExpectInvalid(decree_put(db_, "k", 1, "v", 1, &no_size, nullptr, Out()), "struct_size");
  ExpectInvalid(Put("k", "v", {.flags = DECREE_REVERSE}), "flags 8");
  ExpectInvalid(Put("k", "v", {.flags = DECREE_IF_ABSENT, .if_version = 1}), "exclusive");
  ExpectInvalid(Put("k", "v", {.ttl_ms = UINT64_MAX}), "ttl_ms");
  EXPECT_EQ(decree_put(db_, "k", 1, "v", SIZE_MAX, nullptr, nullptr, Out()), DECREE_TOO_LARGE);
  EXPECT_EQ(Put(std::string(kMaxKeyBytes + 1, 'k'), "v"), DECREE_TOO_LARGE);
  const decree_scan_options_t pages{.struct_size = sizeof pages, .page_rows = 10'001};
  decree_iterator_t* rows = nullptr;
  ExpectInvalid(decree_scan(db_, &pages, &rows, Out()), "page_rows");
  EXPECT_EQ(Execute(), DECREE_OK) << "an empty batch is no error";
  EXPECT_EQ(Get("k"), "not_found");
}

TEST_F(CApiTest, OptionsOfANewerHeaderWorkUnlessTheyUseANewField) {
  struct Newer {
    decree_write_options_t known;
    std::uint64_t added;
  };
  const Newer unused{{sizeof(Newer), kCTimeoutMs}, 0};
  EXPECT_EQ(decree_put(db_, "k", 1, "v", 1, &unused.known, nullptr, Out()), DECREE_OK);
  const Newer used{{sizeof(Newer)}, 1};
  ExpectInvalid(decree_put(db_, "k", 1, "v", 1, &used.known, nullptr, Out()), "newer library");
}

TEST_F(CApiTest, OpenExplainsBadSettingsAndADirectoryInUse) {
  decree_t* other = nullptr;
  const auto open = [&](const char* setting) {
    const char* const settings[] = {setting, nullptr};
    return decree_open(dir_.Sub("other").c_str(), settings, &other, Out());
  };
  ExpectInvalid(open("shards"), "expected name=value");
  ExpectInvalid(open("shard=4"), "unknown name");
  ExpectInvalid(open("shards=-4"), "unsigned integer");
  ExpectInvalid(open("shards=4294967300"), "unsigned integer");
  ExpectInvalid(open("shards=3"), "shards");
  ExpectInvalid(open("leases=maybe"), "true or false");
  ExpectInvalid(open("memory=much"), "such as 512MiB");
  ExpectInvalid(open("join_timeout=soon"), "duration");
  ExpectInvalid(open("join="), "the value is empty");
  ExpectInvalid(open("dirs="), "the value is empty");
  ExpectInvalid(open("heartbeat-ms=200"), "half of the minimum election timeout");
  ExpectInvalid(open("log-level=debug"), "unknown name");
  ExpectInvalid(decree_open("", nullptr, &other, Out()), "empty");
  EXPECT_EQ(decree_open(dir_.Sub("data").c_str(), nullptr, &other, Out()), DECREE_LOCKED);
}

TEST_F(CApiTest, SettingsMayBeSpelledLikeTheFlagsOfTheDaemon) {
  const char* const settings[] = {"leases=on",    "insecure=on",  "memory=512MiB", "format-level=7",
                                  "data=/second", "join=a:1,b:2", nullptr};
  const auto options = c_api::ParseSettings("/first", settings);
  ASSERT_TRUE(options) << options.error();
  EXPECT_TRUE(options->leases);
  EXPECT_TRUE(options->insecure);
  EXPECT_EQ(options->memory_bytes, std::uint64_t{512} << 20);
  EXPECT_EQ(options->format_level, 7U);
  EXPECT_EQ(options->dirs, (std::vector<std::string>{"/first", "/second"}));
  EXPECT_EQ(options->join, (std::vector<std::string>{"a:1", "b:2"}));
  const char* const with_unit[] = {"memory_bytes=1GiB", nullptr};
  EXPECT_EQ(c_api::ParseSettings("/d", with_unit)->memory_bytes, std::uint64_t{1} << 30);
}

TEST_F(CApiTest, AStoreOpensWithTheTimingAndTheHttpSettingsOfTheDaemon) {
  const char* const settings[] = {"heartbeat-ms=200",
                                  "election_min_ms=2000",
                                  "election-max-ms=4000",
                                  "lease-ms=1500",
                                  "lease-drift-ppm=20000",
                                  "sleep-after-ms=0",
                                  "compare-every-s=60",
                                  "admin-http=127.0.0.1:0",
                                  "allowed-hosts=a.b,c.d",
                                  "cors-origins=https://a.b",
                                  "shards=1",
                                  nullptr};
  const auto options = c_api::ParseSettings("/d", settings);
  ASSERT_TRUE(options) << options.error();
  EXPECT_EQ(options->heartbeat, std::chrono::milliseconds(200));
  EXPECT_EQ(options->election_min, std::chrono::seconds(2));
  EXPECT_EQ(options->compare_every, std::chrono::minutes(1));
  EXPECT_EQ(options->allowed_hosts, (std::vector<std::string>{"a.b", "c.d"}));
  decree_t* other = nullptr;
  ASSERT_EQ(decree_open(dir_.Sub("other").c_str(), settings, &other, Out()), DECREE_OK)
      << Message();
  EXPECT_EQ(decree_put(other, "k", 1, "v", 1, nullptr, nullptr, Out()), DECREE_OK) << Message();
  decree_close(other);
}

TEST_F(CApiTest, AClientReachesAListeningStore) {
  const std::string uri =
      "decree://127.0.0.1:" + std::to_string(decree_listen_port(db_)) + "/?timeout=60s";
  decree_t* client = nullptr;
  ASSERT_EQ(decree_connect(uri.c_str(), &client, Out()), DECREE_OK) << Message();
  EXPECT_EQ(decree_put(client, "k", 1, "v", 1, nullptr, nullptr, Out()), DECREE_OK) << Message();
  decree_close(client);
  EXPECT_EQ(Get("k"), "v");
}

TEST_F(CApiTest, ATransactionReadsRangesAndItsOwnWrites) {
  ASSERT_EQ(Put("a", "1"), DECREE_OK);
  ASSERT_EQ(Put("b", "2", {.ttl_ms = 3'600'000}), DECREE_OK);
  const auto function = [](decree_transaction_t* txn, void* rows) {
    decree_transaction_delete(txn, "a", 1);
    decree_transaction_put(txn, "b", 1, "3", 1, DECREE_KEEP_TTL);
    decree_transaction_put(txn, "c", 1, "4", 1, 0);
    decree_row_t* row = nullptr;
    EXPECT_EQ(decree_transaction_get(txn, "a", 1, &row), DECREE_NOT_FOUND);
    std::uint64_t count = 0;
    decree_transaction_count(txn, nullptr, &count);
    EXPECT_EQ(count, 2U);
    const decree_scan_options_t first{.struct_size = sizeof first, .page_rows = 1};
    return decree_transaction_scan(txn, &first, static_cast<decree_results_t**>(rows));
  };
  ASSERT_EQ(decree_transact(db_, function, static_cast<void*>(&results_), kCTimeoutMs, Out()),
            DECREE_OK)
      << Message();
  ASSERT_EQ(decree_results_count(results_), 1U);
  EXPECT_STREQ(decree_results_at(results_, 0)->value, "3");
  EXPECT_THAT(Scan({}), ElementsAre("b=3", "c=4"));
  Get("b");
  EXPECT_NE(expires_at_ms_, 0);
}

TEST_F(CApiTest, ACounterGetsItsTtlOnceAndATransactionIncrementsAndTouches) {
  const decree_write_options_t if_new{
      .struct_size = sizeof if_new, .flags = DECREE_TTL_IF_NEW, .ttl_ms = 3'600'000};
  ASSERT_EQ(Put("old", "1"), DECREE_OK);
  decree_batch_add(batch_, "old", 3, 1, &if_new);
  decree_batch_add(batch_, "new", 3, 1, &if_new);
  ASSERT_EQ(decree_batch_execute(db_, batch_, nullptr, &results_, Out()), DECREE_OK) << Message();
  EXPECT_EQ(Get("old"), "2");
  EXPECT_EQ(expires_at_ms_, 0);
  const auto function = [](decree_transaction_t* txn, void* /*context*/) {
    decree_transaction_increment(txn, "new", 3, 5);
    return decree_transaction_touch(txn, "old", 3, 3'600'000);
  };
  ASSERT_EQ(decree_transact(db_, function, nullptr, kCTimeoutMs, Out()), DECREE_OK) << Message();
  for (const auto& [key, value] : {std::pair("old", "2"), std::pair("new", "6")}) {
    EXPECT_EQ(Get(key), value);
    EXPECT_NE(expires_at_ms_, 0);
  }
}

TEST_F(CApiTest, AnErrorEndsATransactionAlthoughItsReadsHaveChanged) {
  const auto function = [](decree_transaction_t* txn, void* db) -> int {
    std::uint64_t keys = 0;
    decree_transaction_count(txn, nullptr, &keys);
    if (keys > 0) return DECREE_OK;
    decree_put(static_cast<decree_t*>(db), "k", 1, "v", 1, nullptr, nullptr, nullptr);
    return DECREE_NOT_FOUND;
  };
  EXPECT_EQ(decree_transact(db_, function, db_, kCTimeoutMs, Out()), DECREE_NOT_FOUND);
}

TEST_F(CApiTest, AnIgnoredErrorFailsTheTransaction) {
  const auto function = [](decree_transaction_t* txn, void*) -> int {
    decree_transaction_put(txn, "a", 1, "1", 1, 0);
    decree_transaction_put(txn, nullptr, 1, "1", 1, 0);
    return DECREE_OK;
  };
  ExpectInvalid(decree_transact(db_, function, nullptr, kCTimeoutMs, Out()), "key");
  EXPECT_EQ(Get("a"), "not_found");
}

TEST_F(CApiTest, ReadsItsAuthFileAgain) {
  const std::string file = dir_.Sub("tokens");
  const auto allow = [&file](const std::string& token) {
    std::ofstream(file) << "app write " << ToText(HashToken(token)) << "\n";
  };
  allow("old");
  const std::string auth_file = "auth_file=" + file;
  const char* const settings[] = {"shards=1", "listen=127.0.0.1:0", auth_file.c_str(), nullptr};
  decree_close(std::exchange(db_, nullptr));
  ASSERT_EQ(decree_open(dir_.Sub("guarded").c_str(), settings, &db_, Out()), DECREE_OK)
      << Message();
  const auto connect = [this](const std::string& token) {
    ClientOptions options;
    options.endpoints = {"127.0.0.1:" + std::to_string(decree_listen_port(db_))};
    options.timeout = std::chrono::milliseconds(kCTimeoutMs);
    options.token = token;
    return Client::Connect(options).value();
  };
  allow("new");
  const Client old = connect("old");
  EXPECT_TRUE(old.Put("k", "v"));
  ASSERT_EQ(decree_read_keys_again(db_, Out()), DECREE_OK) << Message();
  EXPECT_EQ(old.Get("k").error(), Errc::kUnauthorized);
  std::ofstream(file) << "damaged\n";
  ExpectInvalid(decree_read_keys_again(db_, Out()), file);
  EXPECT_TRUE(connect("new").Get("k"));
  ExpectInvalid(decree_read_keys_again(nullptr, Out()), "db");
}

TEST_F(CApiTest, BacksUpAndRestores) {
  const std::string backup = dir_.Sub("backup");
  ASSERT_EQ(decree_wait_ready(db_, kCTimeoutMs, Out()), DECREE_OK) << Message();
  ASSERT_EQ(Put("a", "1"), DECREE_OK);
  ASSERT_EQ(decree_backup(db_, backup.c_str(), Out()), DECREE_OK) << Message();
  const decree_write_options_t options{sizeof options, kCTimeoutMs};
  ASSERT_EQ(decree_delete(db_, "a", 1, &options, nullptr, Out()), DECREE_OK);
  ASSERT_EQ(decree_restore(db_, backup.c_str(), Out()), DECREE_OK) << Message();
  EXPECT_EQ(Get("a"), "1");
  EXPECT_EQ(decree_restore_with_flags(db_, backup.c_str(), DECREE_RESUME, Out()), DECREE_OK);
  ExpectInvalid(decree_backup(db_, nullptr, Out()), "directory");
}

}  // namespace
}  // namespace decree
