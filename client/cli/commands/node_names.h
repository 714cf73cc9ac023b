// Arguments that name a node by its ID or by its name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/context.h"

namespace decree::cli {

// A number is always an ID. A name costs one request, and must belong to exactly one node that is
// not removed. Without a value: the error was reported, and `*exit` is set.
std::optional<std::uint32_t> ResolveNode(Context& context, const std::string& node, int* exit);

using NodeIds = std::vector<std::uint32_t>;
// The same for several: each node once, in the given order.
std::optional<NodeIds> ResolveNodes(Context& context, const std::vector<std::string>& names,
                                    int* exit);
std::string JoinIds(const NodeIds& nodes, const char* between);

}  // namespace decree::cli
