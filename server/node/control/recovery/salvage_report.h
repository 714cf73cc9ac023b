// What a salvage tells the operator. The same text is kept beside the damaged files.
#pragma once

#include <string>

#include "server/node/control/recovery/salvage_plan.h"

namespace decree::node {

// A line for each finding, and what follows from it.
std::string DescribeSalvage(const InspectedNode& node, const SalvagePlan& plan);

}  // namespace decree::node
