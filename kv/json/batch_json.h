// One operation of a batch in JSON, as POST /v1/batch and `decree batch` take it. The name of the
// operation may have any case, and a field that is null counts as absent.
#pragma once

#include <boost/json/value.hpp>
#include <cstddef>
#include <cstdint>
#include <string>

#include "kv/api/command.h"

namespace decree {

// What to do with an unknown field that is null. HTTP and files have always differed in this.
enum class UnknownNulls : std::uint8_t { kRefuse, kIgnore };

// kInvalidArgument names the operation by `index`, and its field. Sizes are not checked.
Result<BatchOp> ParseBatchOp(const boost::json::value& value, std::size_t index,
                             UnknownNulls unknown_nulls);

std::string JsonTypeName(const boost::json::value& value);  // such as "a string"

// Removes the quotes of an ETag. Any other text is returned as it is.
inline std::string VersionInEtag(std::string_view text) {
  const bool quoted = text.size() > 2 && text.starts_with('"') && text.ends_with('"');
  return std::string(quoted ? text.substr(1, text.size() - 2) : text);
}

}  // namespace decree
