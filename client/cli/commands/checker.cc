#include "client/cli/commands/checker.h"

#include <algorithm>
#include <set>

#include "client/bulk/admin_call.h"
#include "client/cli/command_tree.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

// "node 1: ab12.., node 2: cd34.."
std::string DigestsOf(const admin::Check& answer) {
  std::vector<std::string> digests;
  for (const admin::CheckedReplica& replica : answer.replicas) {
    digests.push_back("node " + CellText(replica.node) + ": " + CellText(replica.digest));
  }
  return Joined(digests, ", ");
}

bool Differ(const admin::Check& answer) {
  std::set<std::string> digests;
  for (const admin::CheckedReplica& replica : answer.replicas) {
    if (replica.digest) digests.insert(*replica.digest);
  }
  return digests.size() > 1;
}

bool HasUnreadableDigest(const admin::CheckedReplica& replica) {
  return replica.digest && replica.digest->starts_with("unreadable: ");
}

// Whether the check is incomplete, and every replica that it waits for makes progress.
bool IsCheckProgressing(const admin::Check& answer) {
  bool progressing = false;
  for (const admin::CheckedReplica& replica : answer.replicas) {
    if (replica.digest || replica.problem) continue;
    if (!replica.reading) return false;
    progressing = true;
  }
  return progressing;
}

// "node 3 is dead", or who did not say in time.
std::vector<std::string> WhoIsMissing(const admin::Check& answer) {
  std::vector<std::string> missing;
  for (const admin::CheckedReplica& replica : answer.replicas) {
    if (replica.digest || replica.reading) continue;
    const std::string node = "node " + CellText(replica.node);
    if (!replica.problem) {
      missing.push_back(node + " did not answer in time");
    } else {
      missing.push_back((replica.problem->contains(node) ? "" : node + ": ") + *replica.problem);
    }
  }
  return missing;
}

void ReadKeyCounts(ShardCheck& check) {
  if (const auto& mismatch = check.answer.key_count_mismatch) {
    check.mismatch = mismatch->detail;
    check.advice = mismatch->advice;
  }
  if (check.shard == "placement") return;  // it has no keys
  for (const admin::CheckedReplica& replica : check.answer.replicas) {
    check.uncounted |= replica.digest && !replica.rows;
  }
}

Result<ShardCheck> RequestShardCheck(Client& db, const std::string& shard,
                                     std::chrono::milliseconds timeout) {
  const auto reply = db.Admin("POST", "/v1/admin/shards/" + shard + ":check", {}, timeout);
  if (!reply) return reply.error();
  ShardCheck check;
  check.shard = shard;
  check.status = reply->status;
  if (reply->status >= 400) {
    const admin::Problem problem = bulk::ProblemOf(*reply);
    check.answer.json = ToJson(problem);
    check.problem = problem.detail;
    return check;
  }
  auto answer = ParseJson<admin::Check>(reply->body);
  if (!answer) return answer.error();
  check.answer = *std::move(answer);
  ReadKeyCounts(check);
  const bool differ = Differ(check.answer);
  check.different = differ || std::ranges::any_of(check.answer.replicas, HasUnreadableDigest);
  check.equal = !check.different && check.answer.equal;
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
