// The simulated file system as the product's log and disk see it.
#pragma once

#include <memory>

#include "kv/fs/files.h"
#include "tests/sim/storage/sim_fs.h"

namespace decree::sim {

std::shared_ptr<store::Files> MakeSimFiles(std::shared_ptr<SimFs> fs);

}  // namespace decree::sim
