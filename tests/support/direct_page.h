// A direct scan as one value.
#pragma once

#include <optional>
#include <string>

#include "server/node/read/direct_reader.h"

namespace decree::node {

inline std::optional<ScanResult> DirectPage(const DirectReader& reader, const KeyRange& range) {
  ScanResult page;
  const std::optional<bool> complete = reader.Scan(range, [&](const ScanRowView& row) {
    page.rows.push_back({std::string(row.key), std::string(row.value), row.version});
  });
  if (!complete) return std::nullopt;
  page.complete = *complete;
  return page;
}

}  // namespace decree::node
