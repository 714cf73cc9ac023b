#include "client/cli/commands/checker.h"

#include <algorithm>
#include <set>

#include "client/cli/command_tree.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

// "node 1: ab12.., node 2: cd34.."
std::string DigestsOf(const json::value& answer) {
  std::string text;
  for (const json::value& replica : List(answer, "replicas")) {
    if (!text.empty()) text += ", ";
    text += "node " + Field(replica, "node") + ": " + Field(replica, "digest");
  }
  return text.empty() ? json::serialize(answer) : text;
}

bool Differ(const json::value& answer) {
  std::set<std::string> digests;
  for (const json::value& replica : List(answer, "replicas")) {
    if (Field(replica, "digest") != "-") digests.insert(Field(replica, "digest"));
  }
  return digests.size() > 1;
}

bool HasUnreadableDigest(const json::value& replica) {
  return Field(replica, "digest").starts_with("unreadable: ");
}

bool IsReadingRows(const json::value& replica) { return At(replica, "reading") == true; }

// Whether the check is incomplete, and every replica that it waits for makes progress.
bool IsCheckProgressing(const json::value& answer) {
  bool progressing = false;
  for (const json::value& replica : List(answer, "replicas")) {
    if (Field(replica, "digest") != "-" || Field(replica, "problem") != "-") continue;
    if (!IsReadingRows(replica)) return false;
    progressing = true;
  }
  return progressing;
}

// "node 3 is dead", or who did not say in time.
std::vector<std::string> WhoIsMissing(const json::value& answer) {
  std::vector<std::string> missing;
  for (const json::value& replica : List(answer, "replicas")) {
    if (Field(replica, "digest") != "-" || IsReadingRows(replica)) continue;
    const std::string node = "node " + Field(replica, "node");
    const std::string why = Field(replica, "problem");
    if (why == "-") {
      missing.push_back(node + " did not answer in time");
    } else {
      missing.push_back(why.find(node) == std::string::npos ? node + ": " + why : why);
    }
  }
  return missing;
}

void ReadKeyCounts(ShardCheck& check) {
  if (const json::value& mismatch = At(check.answer, "key_count_mismatch"); mismatch.is_object()) {
    check.mismatch = Field(mismatch, "detail");
    check.advice = Field(mismatch, "advice");
  }
  if (check.shard == "placement") return;  // it has no keys
  for (const json::value& replica : List(check.answer, "replicas")) {
    check.uncounted |= Field(replica, "digest") != "-" && Field(replica, "rows") == "-";
  }
}

Result<ShardCheck> RequestShardCheck(Client& db, const std::string& shard,
                                     std::chrono::milliseconds timeout) {
  const auto reply = db.Admin("POST", "/v1/admin/shards/" + shard + ":check", {}, timeout);
  if (!reply) return reply.error();
  boost::system::error_code bad;
  ShardCheck check;
  check.shard = shard;
  check.status = reply->status;
  check.answer = json::parse(reply->body, bad);
  if (bad || reply->status >= 400) {
    check.problem = bad ? reply->body : Field(check.answer, "detail");
    return check;
  }
  ReadKeyCounts(check);
  const json::value& equal = At(check.answer, "equal");
  const bool differ = Differ(check.answer);
  check.different =
      differ || std::ranges::any_of(List(check.answer, "replicas"), HasUnreadableDigest);
  check.equal = !check.different && equal.is_bool() && equal.get_bool();
  if (check.equal) return check;
  if (!check.different) check.missing = WhoIsMissing(check.answer);
  check.problem = check.different
                      ? (differ ? "replicas differ: " : "damaged files: ") + DigestsOf(check.answer)
                      : "not all replicas were compared: " + Joined(check.missing, ", ");
  return check;
}

}  // namespace

Result<ShardCheck> CheckShard(Client& db, const std::string& shard,
                              std::chrono::milliseconds timeout) {
  while (true) {
    Result<ShardCheck> check = RequestShardCheck(db, shard, timeout);
    if (!check || !IsCheckProgressing(check->answer)) return check;
    if (Interrupted()) return GivenUp();
  }
}

}  // namespace decree::cli
