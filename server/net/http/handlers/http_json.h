// Bytes in the JSON of answers.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "kv/base/base64.h"
#include "kv/base/utf8.h"

namespace decree::net {

// Under the name, or in base64 under the name with _b64 where they are no UTF-8.
inline void AddText(boost::json::object& object, const std::string& name,
                    const std::string& bytes) {
  if (IsUtf8(bytes)) {
    object[name] = bytes;
  } else {
    object[name + "_b64"] = ToBase64(bytes);
  }
}

}  // namespace decree::net
