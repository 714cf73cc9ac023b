// The get of a store and of a snapshot.
#pragma once

#include <cstddef>
#include <string>
#include <utility>

#include "server/c_api/arguments.h"
#include "server/c_api/errors.h"
#include "server/c_api/handles.h"

namespace decree::c_api {

// `source` is a Client or a Snapshot.
template <class Source>
Status GetOwnedRow(const Source& source, const char* key, std::size_t key_size,
                   const decree_read_options_t* options, decree_row_t** row) {
  if (row == nullptr) return NullArgument("row");
  const auto name = ToKey(key, key_size);
  if (!name) return name.error();
  const auto read = ToOptions(options);
  if (!read) return read.error();
  auto found = source.Get(*name, *read);
  if (!found) return found.error();
  *row =
      new OwnedRow(std::string(*name), std::move(found->value), found->version, found->expires_at);
  return {};
}

}  // namespace decree::c_api
