// Deletes of a range: four shards on one node.
#include <set>

#include "kv/api/bulk.h"
#include "kv/api/limits.h"
#include "kv/routing/key_scan.h"
#include "tests/api/caller_fixture.h"

namespace decree {
namespace {

class CallerDeletesTest : public CallerTest {
 protected:
  CallerDeletesTest() {
    map_ = MapOf({1}, 1, 4);
    courier_.on_call = [this](const SeenCall& call) {
      return call.request.method == Method::kWrite ? Write(call) : Scan(call);
    };
  }

  void Fill(int count) {
    for (int i = 0; i < count; ++i) keys_.insert("p/" + std::to_string(i));
  }
  static Operation Delete(const std::string& prefix, Duration timeout = 2s) {
    return ToOperation({.prefix = prefix}, timeout, OperationKind::kDeleteRange);
  }

  std::optional<RpcResponse> Scan(const SeenCall& call) const {
    const auto request = Decode<ScanShardsRequest>(call.request.body).value();
    EXPECT_TRUE(request.keys_only);
    ScanShardsResult result;
    for (const ShardPosition& position : request.shards) {
      ShardPage& page = result.pages.emplace_back();
      for (auto key = keys_.lower_bound(std::max(request.start, position.start));
           key != keys_.end() && !page.next; ++key) {
        if (!key->starts_with(request.prefix) || map_->Locate(*key) != position.shard) continue;
        if (page.rows.size() == request.max_rows_per_shard) page.next = *key;
        if (!page.next) page.rows.push_back({*key, "", 1});
      }
    }
    RpcResponse response = Serves(call);
    response.body = Encode(result);
    return response;
  }

  std::optional<RpcResponse> Write(const SeenCall& call) {
    if (silent_) return std::nullopt;
    if (refusing_.contains(call.request.shard)) return Refuses(Errc::kUnauthorized);
    keys_.erase(vanishing_);
    const Command command = call.command();
    EXPECT_EQ(command.kind, CommandKind::kBatch);
    EXPECT_TRUE(CheckLimits(command));
    EXPECT_TRUE(IsBulk(ViewOf(command)));
    CommandResult result;
    for (const BatchOp& op : command.ops) result.ops.push_back({1, keys_.erase(op.key) > 0});
    return Executes(result, call.node);
  }

  std::set<std::string> keys_;
  std::string vanishing_;  // is deleted by somebody else after the scan
  std::set<ShardId> refusing_;
  bool silent_ = false;
};

TEST_F(CallerDeletesTest, DeletesPageByPageAndTheTimeoutAppliesToEachStep) {
  Fill(10'000);
  keys_.insert({"p", "q"});
  vanishing_ = "p/7";
  courier_.delay = 100ms;
  const OperationResult result = Do(Delete("p/", 350ms));
  EXPECT_EQ(result.code, Errc::kOk) << result.detail;
  EXPECT_EQ(result.count, 9'999u);
  EXPECT_EQ(keys_, (std::set<std::string>{"p", "q"}));
  EXPECT_GT(courier_.calls.back().at, Instant{} + 350ms);
}

TEST_F(CallerDeletesTest, AnEmptyPrefixIsRefusedBeforeAnythingIsSent) {
  EXPECT_EQ(Do(Delete("")).code, Errc::kInvalidArgument);
  EXPECT_TRUE(courier_.calls.empty());
}

TEST_F(CallerDeletesTest, AFailurePartWayIsAnUnknownOutcomeWithTheCount) {
  Fill(100);
  refusing_ = {ShardId{2}};
  const OperationResult partial = Do(Delete("p/"));
  EXPECT_EQ(partial.code, Errc::kOutcomeUnknown);
  EXPECT_EQ(partial.count, 100 - keys_.size());
  EXPECT_NE(partial.detail.find("unauthorized"), std::string::npos) << partial.detail;
  EXPECT_EQ(Do(Delete("p/")).code, Errc::kUnauthorized) << "this time nothing was deleted";
  refusing_.clear();
  EXPECT_EQ(Do(Delete("p/")).count, 100 - partial.count);
}

TEST_F(CallerDeletesTest, CancellingOrClosingEndsItsBatches) {
  Fill(100);
  silent_ = true;
  const auto cancelled = Start(Delete("p/"));
  executor_.RunFor(100ms);
  caller_->Cancel(last_id_);
  EXPECT_EQ(cancelled->value().code, Errc::kOutcomeUnknown);
  EXPECT_EQ(caller_->under_way(), 0u);
  const auto closed = Start(Delete("p/"));
  executor_.RunFor(100ms);
  caller_.reset();
  EXPECT_EQ(closed->value().code, Errc::kOutcomeUnknown);
}

}  // namespace
}  // namespace decree
