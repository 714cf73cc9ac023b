// POST /v1/batch over a real socket.
#include <boost/json.hpp>
#include <string>

#include "kv/api/limits.h"
#include "kv/base/base64.h"
#include "tests/net/http_fixture.h"

namespace decree::net {
namespace {

namespace json = boost::json;

class HttpBatchTest : public HttpTest {
 protected:
  Answer Batch(const std::string& ops, const std::string& query = {}) {
    return Ask("POST", "/v1/batch" + query, {}, "{\"ops\":[" + ops + "]}");
  }
  static json::value Parsed(const Answer& answer) { return json::parse(answer.body); }
  // The detail of a 400.
  std::string WhyNot(const std::string& ops) {
    const Answer answer = Batch(ops);
    EXPECT_EQ(answer.status, 400) << ops << " " << answer.body;
    EXPECT_EQ(answer.Field("Content-Type"), "application/problem+json");
    return std::string(Parsed(answer).at("detail").as_string());
  }
};

TEST_F(HttpBatchTest, EachOperationHasAResult) {
  store.Put("old", "v");
  const Answer answer = Batch(
      R"({"op":"put","key":"a","value":"1"},{"op":"put","key":"old","value":"2","ttl":"30s"},
         {"op":"delete","key":"none"},{"op":"check","key":"other","if_absent":true})");
  EXPECT_EQ(answer.status, 200) << answer.body;
  EXPECT_EQ(answer.Field("Content-Type"), "application/json");
  EXPECT_EQ(answer.Field("Decree-Shard"), "11");
  EXPECT_EQ(answer.Field("Decree-Epoch"), "3");
  EXPECT_EQ(answer.Field("Decree-Node"), "2");
  EXPECT_EQ(Parsed(answer), json::parse(R"({"results":[{"version":"2","created":true},
                {"version":"3","created":false,"expires_at":1030000},
                {"version":null},{"version":null}]})"));
}

TEST_F(HttpBatchTest, ConditionsAndBytesGetToTheLogAsTheyWereWritten) {
  Batch(R"({"op":"put","key_b64":"AP8=","value_b64":"/w==","if_version":"7"},
           {"op":"delete","key":"b","if_version":18446744073709551615},
           {"op":"check","key":"\u00e9","if_version":8},
           {"op":"put","key":"d","value":"","if_absent":false,"ttl":"500ms"})",
        "?timeout=700ms");
  const Operation& sent = store.last;
  EXPECT_EQ(sent.kind, OperationKind::kBatch);
  EXPECT_EQ(sent.timeout, milliseconds(700));
  ASSERT_EQ(sent.ops.size(), 4u);
  EXPECT_EQ(sent.ops[0].key, std::string("\x00\xff", 2));
  EXPECT_EQ(sent.ops[0].value, "\xff");
  EXPECT_EQ(sent.ops[0].condition.kind, ConditionKind::kVersionIs);
  EXPECT_EQ(sent.ops[0].condition.version, 7u);
  EXPECT_EQ(sent.ops[1].kind, BatchOpKind::kDelete);
  EXPECT_EQ(sent.ops[1].condition.version, UINT64_MAX);
  EXPECT_EQ(sent.ops[2].kind, BatchOpKind::kCheck);
  EXPECT_EQ(sent.ops[2].key, "\xc3\xa9");
  EXPECT_EQ(sent.ops[3].condition.kind, ConditionKind::kNone);
  EXPECT_EQ(sent.ops[3].ttl_ms, 500u);
  Batch(R"({"op":"check","key":"none","if_version":"0"})");
  EXPECT_EQ(store.last.ops[0].condition.kind, ConditionKind::kVersionIs);
  EXPECT_EQ(store.last.ops[0].condition.version, 0u) << "it must not be there";
}

TEST_F(HttpBatchTest, AGetHasTheValueOrVersionZero) {
  store.Put("empty", "");
  store.Put("bytes", "\xff");
  const Answer answer = Batch(R"({"op":"get","key":"empty"},{"op":"get","key":"bytes"},
      {"op":"get","key":"none"},{"op":"check","key":"bytes","if_version":2})");
  EXPECT_EQ(Parsed(answer), json::parse(R"({"results":[{"version":"1","value":""},
      {"version":"2","value_b64":"/w=="},{"version":"0"},{"version":"2"}]})"));
}

TEST_F(HttpBatchTest, DeltasAndTtlsReachTheLog) {
  Batch(R"({"op":"add","key":"a","delta":-9223372036854775808},
           {"op":"add","key":"b","delta":"9223372036854775807","ttl":"1s"},
           {"op":"touch","key":"c","ttl":"2s"},{"op":"touch","key":"d","ttl":"never"})");
  const std::vector<BatchOp> expected{{BatchOpKind::kAdd, "a", "-9223372036854775808"},
                                      {BatchOpKind::kAdd, "b", "9223372036854775807", {}, 1000},
                                      {BatchOpKind::kTouch, "c", "", {}, 2000},
                                      {BatchOpKind::kTouch, "d"}};
  EXPECT_EQ(Encode(store.last.ops), Encode(expected));
}

TEST_F(HttpBatchTest, OnlyTheFailureOfOneOperationHasAnIndex) {
  door.on_operate = [](std::size_t, const Operation& operation, const OperationCallback& done) {
    OperationResult result;
    result.code = Errc::kImpossible;
    result.detail = operation.ops.size() == 2 ? "operation 1: not a number" : "format level";
    if (operation.ops.size() == 2) result.command = FailedResult(result.code, "", 7);
    result.command.ops.resize(operation.ops.size() - 1);
    done(std::move(result));
  };
  const std::string add = R"({"op":"add","key":"a","delta":1})";
  EXPECT_EQ(Parsed(Batch(R"({"op":"get","key":"b"},)" + add)).at("op"), 1);
  EXPECT_FALSE(Parsed(Batch(add)).as_object().contains("op"));
}

TEST_F(HttpBatchTest, AnIdempotencyKeyIsPassedOn) {
  const std::string body = R"({"ops":[{"op":"put","key":"a","value":"1"}]})";
  EXPECT_EQ(Ask("POST", "/v1/batch", "Idempotency-Key: k\r\n", body).status, 200);
  EXPECT_EQ(store.last.idempotency_key, "k");
  EXPECT_EQ(Ask("POST", "/v1/batch", "Idempotency-Key:\r\n", body).status, 400);
}

TEST_F(HttpBatchTest, ABodyThatSaysItIsNoJsonIs415) {
  const auto ask = [this](const std::string& type) {
    return Ask("POST", "/v1/batch", "Content-Type: " + type + "\r\n",
               R"({"ops":[{"op":"delete","key":"a"}]})")
        .status;
  };
  for (const char* wrong : {"application/xml", "text/html; charset=utf-8", "image/png",
                            "multipart/form-data; boundary=x", "json"}) {
    EXPECT_EQ(ask(wrong), 415) << wrong;
  }
  for (const char* right :
       {"application/json", "Application/JSON;charset=UTF-8", "application/x-www-form-urlencoded",
        "text/plain;charset=UTF-8", "application/vnd.decree+json"}) {
    EXPECT_EQ(ask(right), 200) << right;
  }
}

TEST_F(HttpBatchTest, AFalseConditionIs412AndNamesOperationAndVersion) {
  store.Put("k", "v");
  const Answer failed =
      Batch(R"({"op":"put","key":"a","value":"1"},{"op":"check","key":"k","if_version":"9"})");
  EXPECT_EQ(failed.status, 412);
  EXPECT_EQ(failed.Field("Content-Type"), "application/problem+json");
  EXPECT_EQ(failed.Field("Decree-Shard"), "11");
  const json::value problem = Parsed(failed);
  EXPECT_EQ(problem.at("op"), 1);
  EXPECT_EQ(problem.at("version"), "1") << "a string";
  EXPECT_EQ(problem.at("code"), "precondition_failed");
  EXPECT_EQ(problem.at("outcome"), "not_applied");
  EXPECT_EQ(Ask("GET", "/v1/kv/a").status, 404);
  const json::value absent =
      Parsed(Batch(R"({"op":"put","key":"none","value":"1","if_version":"9"})"));
  EXPECT_EQ(absent.at("op"), 0);
  EXPECT_TRUE(absent.at("version").is_null());
}

TEST_F(HttpBatchTest, WhatIsWrongIsNamedByIndexAndField) {
  const std::string good = R"({"op":"put","key":"a","value":"1"},)";
  const std::pair<const char*, const char*> wrong[] = {
      {R"({"op":"put","key":"b"})", "put requires a \"value\""},
      {R"({"op":"delete","key":"b","value":"x"})", "\"value\" is only valid for put"},
      {R"({"op":"check","key":"b","if_absent":true,"ttl":"1s"})",
       "\"ttl\" is only valid for put, add and touch"},
      {R"({"op":"get","key":"b","if_version":"1"})", "get does not accept a condition"},
      {R"({"op":"add","key":"b"})", "add requires a \"delta\""},
      {R"({"op":"add","key":"b","delta":1.5})", "\"delta\" must be a signed 64-bit integer"},
      {R"({"op":"add","key":"b","delta":"1x"})", "\"delta\" must be a signed"},
      {R"({"op":"add","key":"b","delta":9223372036854775808})", "\"delta\" must be a signed"},
      {R"({"op":"add","key":"b","delta":1,"ttl":"never"})",
       "the ttl \"never\" is only valid for touch"},
      {R"({"op":"delete","key":"b","delta":1})", "\"delta\" is only valid for add"},
      {R"({"op":"touch","key":"b"})", "touch requires a \"ttl\""},
      {R"({"op":"touch","key":"b","ttl":"1s","if_absent":true})", "touch does not accept"},
      {R"({"op":"delete","key":"b","if_absent":true})", "delete does not accept \"if_absent\""},
      {R"({"op":"check","key":"b"})", "check requires exactly one of"},
      {R"({"op":"check","key":"b","if_absent":false})", "check requires exactly one of"},
      {R"({"op":"put","key":"b","value":"x","if_absent":true,"if_version":"3"})",
       "\"if_version\" and \"if_absent\" cannot be combined"},
      {R"({"op":"incr","key":"b"})",
       "\"op\" must be put, delete, check, get, add, touch or check_range"},
      {R"({"key":"b","value":"x"})", "\"op\" must be put"},
      {R"({"op":7,"key":"b"})", "\"op\" must be put"},
      {R"({"op":"put","value":"x"})", "missing field \"key\""},
      {R"({"op":"put","key":"","value":"x"})", "the key is empty"},
      {R"({"op":"put","key":7,"value":"x"})", "\"key\" must be a string"},
      {R"({"op":"put","key":"b","key_b64":"Yg==","value":"x"})", "\"key\" and \"key_b64\" cannot"},
      {R"({"op":"put","key":"b","value":"x","value_b64":"eA=="})",
       "\"value\" and \"value_b64\" cannot"},
      {R"({"op":"put","key":"b","value_b64":"?"})", "\"value_b64\" is not valid base64"},
      {R"({"op":"put","key":"b","value":null})", "put requires a \"value\""},
      {R"({"op":"put","key":"b","value":"x","if_version":"1x"})",
       "\"if_version\" must be a non-negative"},
      {R"({"op":"put","key":"b","value":"x","if_version":-1})",
       "\"if_version\" must be a non-negative"},
      {R"({"op":"put","key":"b","value":"x","if_version":1.5})",
       "\"if_version\" must be a non-negative"},
      {R"({"op":"put","key":"b","value":"x","if_absent":"yes"})", "\"if_absent\" must be true or"},
      {R"({"op":"put","key":"b","value":"x","ttl":30})", "\"ttl\" must be a string such as"},
      {R"({"op":"put","key":"b","value":"x","ttl":"0s"})", "\"ttl\" must be a duration"},
      {R"({"op":"put","key":"b","value":"x","vlaue":"x"})", "unknown field \"vlaue\""},
      {"[]", "expected a JSON object"}};
  for (const auto& [op, why] : wrong) {
    const std::string detail = WhyNot(good + op);
    EXPECT_TRUE(detail.starts_with("operation 1: " + std::string(why))) << detail;
  }
  const std::string longest(kMaxKeyBytes + 1, 'k');
  EXPECT_TRUE(WhyNot(R"({"op":"delete","key":")" + longest + "\"}").starts_with("operation 0: "));
}

TEST_F(HttpBatchTest, ABodyThatIsNoBatchIs400) {
  const std::string deep = std::string(5'000, '[') + std::string(5'000, ']');
  for (const std::string& body :
       {std::string(), std::string("no JSON"), std::string("[]"), std::string("{}"),
        std::string(R"({"ops":{}})"),
        std::string(R"({"ops":[{"op":"delete","key":"a"}],"more":1})"),
        std::string("{\"ops\":[{\"op\":\"delete\",\"key\":\"\xff\"}]}"),
        "{\"ops\":" + deep + "}"}) {
    EXPECT_EQ(Ask("POST", "/v1/batch", {}, body).status, 400) << body.substr(0, 60);
  }
  EXPECT_EQ(Batch(R"({"op":"delete","key":"a"})", "?ttl=3s").status, 400);
  EXPECT_EQ(Batch(R"({"op":"delete","key":"a"})", "?timeout=0").status, 400);
  EXPECT_EQ(store.last.kind, OperationKind::kGet) << "nothing of it was sent";
}

TEST_F(HttpBatchTest, OtherMethodsAre405) {
  for (const char* method : {"GET", "PUT", "DELETE", "PATCH"}) {
    const Answer answer = Ask(method, "/v1/batch");
    EXPECT_EQ(answer.status, 405) << method;
    EXPECT_EQ(answer.Field("Allow"), "POST") << method;
  }
}

TEST_F(HttpBatchTest, ABodyWithoutALengthIs411) {
  EXPECT_EQ(Exchange("POST /v1/batch HTTP/1.1\r\nHost: t\r\n\r\n", 1)[0].status, 411);
}

TEST_F(HttpBatchTest, ErrorsOfTheShardHaveTheirStatus) {
  const std::pair<Errc, int> statuses[] = {{Errc::kImpossible, 422},
                                           {Errc::kBusy, 429},
                                           {Errc::kUnavailable, 503},
                                           {Errc::kOutcomeUnknown, 504}};
  for (const auto& [code, status] : statuses) {
    store.forced = code;
    const Answer answer = Batch(R"({"op":"delete","key":"a"})");
    EXPECT_EQ(answer.status, status);
    EXPECT_EQ(Parsed(answer).at("outcome"), status == 504 ? "unknown" : "not_applied");
    EXPECT_EQ(answer.Field("Retry-After").has_value(), status == 429 || status == 503);
  }
}

// The largest batch there is gets through as base64, and a body of 4 MiB does anywhere but there.
TEST_F(HttpBatchTest, ItsBodyMayBeFourMebibytes) {
  const std::string value = ToBase64(std::string(kMaxValueBytes, '\xff'));
  const auto put = [&value](const char* key) {
    return std::string(R"({"op":"put","key":")") + key + R"(","value_b64":")" + value + "\"}";
  };
  const std::string two = put("a") + "," + put("b");
  ASSERT_GT(two.size(), tuning.limits.body_bytes);
  EXPECT_EQ(Batch(two).status, 200);
  EXPECT_EQ(store.last.ops.at(1).value.size(), kMaxValueBytes);
  const std::string over(kBatchBodyBytes + 1, ' ');
  EXPECT_EQ(Ask("POST", "/v1/batch", {}, over).status, 413);
  EXPECT_EQ(Ask("POST", "/v1/batch?timeout=1s", {}, std::string(kBatchBodyBytes, ' ')).status, 400)
      << "no JSON, but none too many";
  EXPECT_EQ(Ask("PUT", "/v1/kv/k", {}, std::string(kMaxValueBytes + 1, 'v')).status, 413);
  EXPECT_EQ(Ask("POST", "/v1/admin/moves", {}, std::string(kMaxValueBytes + 1, ' ')).status, 413);
}

}  // namespace
}  // namespace decree::net
