// Marks that random schedules and whole nodes next to never reach. recovery_test reaches them with
// scripted messages, so decree-sim need not.
#pragma once

#include <array>
#include <string_view>

namespace decree::consensus::testing {

inline constexpr std::array<std::string_view, 1> kMarksOfBareReplicas = {
    "consensus_promise_rendered_anew"};

}  // namespace decree::consensus::testing
