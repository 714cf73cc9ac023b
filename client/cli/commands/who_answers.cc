#include "client/cli/commands/who_answers.h"

#include <future>
#include <iostream>
#include <set>

#include "client/src/transport/node_calls.h"

namespace decree::cli {
namespace {

constexpr std::uint64_t kAnswerMs = 1000;

bool Answers(client::NodeCalls& calls, NodeId node) {
  return calls.Call(node, {Method::kGetMap, {}, kAnswerMs, {}}).code == Errc::kOk;
}

struct Reachability {
  std::size_t voters = 0;  // of the placement group; 0: no node answered
  std::size_t reachable_voters = 0;
  std::string lines;  // one for each node
};

Reachability AskEveryNode(Context& context) {
  const auto options = context.ConnectOptions();
  if (!options) return {};
  auto keys = client::LoadKeys(*options);
  if (!keys) return {};
  client::NodeCalls calls(options->endpoints, *std::move(keys));
  const auto map = calls.FetchMap(std::chrono::milliseconds(kAnswerMs));
  if (!map) return {};
  std::vector<std::future<bool>> answers;
  for (const NodeAddress& node : (*map)->nodes) {
    answers.push_back(std::async(std::launch::async, Answers, std::ref(calls), node.node));
  }
  Reachability found;
  std::set<NodeId> reachable;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const NodeAddress& node = (*map)->nodes[i];
    if (answers[i].get()) reachable.insert(node.node);
    found.lines += "  node " + ToString(node.node) + " at " + Printable(node.rpc) +
                   (reachable.contains(node.node) ? " is reachable\n" : " is unreachable\n");
  }
  for (const ReplicaPlace& replica : (*map)->placement.replicas) {
    if (!replica.voter) continue;
    ++found.voters;
    if (reachable.contains(replica.node)) ++found.reachable_voters;
  }
  return found;
}

}  // namespace

int ReportUnreachable(Context& context, const Error& error) {
  const Reachability found = AskEveryNode(context);
  const std::size_t quorum = found.voters / 2 + 1;
  std::string what = error.ToString();
  std::string next = "a leader may be under election; try again, or raise --timeout";
  std::string details;
  if (found.voters == 0) {
    next =
        "check that a node listens at --endpoints (DECREE_ENDPOINTS), and that --timeout is long "
        "enough";
  } else if (found.reachable_voters < quorum) {
    what = "unavailable: the placement group has no quorum: it needs " + std::to_string(quorum) +
           " of its " + std::to_string(found.voters) + " voters, and " +
           std::to_string(found.reachable_voters) + " can be reached";
    next = "start the unreachable nodes; if they are lost for good, see --recover in decreed(8)";
    details =
        "  " + Printable(error.detail()) + '\n';  // A node names the shards that have stopped.
  }
  context.FailWith(kExitUnreachable, what, next);
  context.err << details << found.lines;
  return kExitUnreachable;
}

}  // namespace decree::cli
