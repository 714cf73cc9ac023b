// Reads the heads of many data rows at once, without waiting for the disk.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>

#include "kv/api/payload.h"
#include "kv/engine/engine.h"

namespace decree::store {

// Visits the heads that it could read, in any order. From the thread that writes the rows.
void TryReadHeads(const Engine& rows, std::span<const std::string> row_keys,
                  const std::function<void(std::size_t index, const RowHead&)>& visit);

}  // namespace decree::store
