// How a client learns which store a cluster holds. Both are bodies of a client's kGetMap, which
// nodes of release 0.7.0 ignore. Those answer with a map without a store, or refuse the sender.
#pragma once

#include <string_view>

namespace decree {

// Asks for the map with its `store`, which clients of release 0.7.0 could not decode.
inline constexpr std::string_view kMapWithStore = "with store";
// Asks for a map that has only `cluster` and `store`. That needs no token, because a cluster gets
// its tokens back only at the end of its restore.
inline constexpr std::string_view kOnlyStore = "only store";

}  // namespace decree
