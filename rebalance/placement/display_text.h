// Plain wording for the reasons, outcomes and refusals of the planner and the placement group.
//
// Those texts are stored in replicated rows, and replicas of different releases must write the
// same bytes. They are therefore never changed at their source, only translated for display.
#pragma once

#include <string>
#include <string_view>

namespace decree::rebalance {

// Translates each known clause of `stored` and copies the rest unchanged. A clause starts at the
// beginning or after ", ", ": ", "; " or " (", so nested reasons are translated too. The result is
// for people: do not store, parse or translate it again. Thread-safe.
std::string DisplayText(std::string_view stored);

}  // namespace decree::rebalance
