#include "client/cli/commands/node_names.h"

#include <algorithm>
#include <vector>

#include "client/cli/command_tree.h"
#include "kv/base/suggest.h"

namespace decree::cli {
namespace {

// A container that has lost its volume returns under a new ID, and its name then means that one.
bool IsReplaced(const admin::Node& node, const std::vector<admin::Node>& nodes) {
  if (node.state == "up" || node.rpc.empty()) return false;
  return std::ranges::any_of(nodes, [&](const admin::Node& other) {
    return other.id > node.id && !other.removed() && other.name == node.name &&
           other.rpc == node.rpc;
  });
}

}  // namespace

std::optional<std::uint32_t> ResolveNode(Context& context, const std::string& node, int* exit) {
  std::uint32_t id = 0;
  const char* const end = node.data() + node.size();
  const auto parsed = std::from_chars(node.data(), end, id);
  if (parsed.ec == std::errc() && parsed.ptr == end) return id;

  const auto nodes = context.AdminGet<admin::Nodes>("/v1/admin/nodes", exit);
  if (!nodes) return std::nullopt;
  std::vector<std::string> names;
  std::vector<std::string> matching_ids;
  for (const admin::Node& known : nodes->nodes) {
    if (known.removed()) continue;
    names.push_back(known.name);
    if (known.name != node || IsReplaced(known, nodes->nodes)) continue;
    matching_ids.push_back(CellText(known.id));
    id = known.id;
  }
  if (matching_ids.size() == 1) return id;
  if (matching_ids.empty()) {
    const std::string nearest = NearestWord(node, names);
    *exit = context.FailWith(
        kExitUsage, "no node is named '" + Excerpt(node) + "'",
        (nearest.empty() ? "see" : "did you mean '" + nearest + "'? See") + " `decree node list`");
  } else {
    *exit = context.FailWith(
        kExitUsage,
        "nodes " + Joined(matching_ids, ", ") + " are all named '" + Excerpt(node) + "'",
        "give the node's ID");
  }
  return std::nullopt;
}

std::optional<NodeIds> ResolveNodes(Context& context, const std::vector<std::string>& names,
                                    int* exit) {
  NodeIds nodes;
  for (const std::string& name : names) {
    const auto node = ResolveNode(context, name, exit);
    if (!node) return std::nullopt;
    if (!std::ranges::contains(nodes, *node)) nodes.push_back(*node);
  }
  return nodes;
}

std::string JoinIds(const NodeIds& nodes, const char* between) {
  std::string ids;
  for (const std::uint32_t node : nodes) ids += (ids.empty() ? "" : between) + std::to_string(node);
  return ids;
}

}  // namespace decree::cli
