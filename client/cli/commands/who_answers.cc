#include "client/cli/commands/who_answers.h"

#include <future>
#include <iostream>

#include "client/src/transport/node_calls.h"

namespace decree::cli {
namespace {

constexpr std::uint64_t kAnswerMs = 1000;

bool Answers(client::NodeCalls& calls, NodeId node) {
  return calls.Call(node, {Method::kGetMap, {}, kAnswerMs, {}}).code == Errc::kOk;
}

}  // namespace

void TellWhoAnswers(Context& context) {
  const auto options = context.ConnectOptions();
  if (!options) return;
  auto keys = client::LoadKeys(*options);
  if (!keys) return;
  client::NodeCalls calls(options->endpoints, *std::move(keys));
  const auto map = calls.FetchMap(std::chrono::milliseconds(kAnswerMs));
  if (!map) return;  // nobody does
  std::vector<std::future<bool>> answers;
  for (const NodeAddress& node : (*map)->nodes) {
    answers.push_back(std::async(std::launch::async, Answers, std::ref(calls), node.node));
  }
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const NodeAddress& node = (*map)->nodes[i];
    context.err << "  node " << ToString(node.node) << " at " << Printable(node.rpc)
                << (answers[i].get() ? " is reachable\n" : " is unreachable\n");
  }
}

}  // namespace decree::cli
