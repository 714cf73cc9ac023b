// Bytes in the JSON of requests and answers.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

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

// Some editors begin a UTF-8 file with this mark, and a parser may ignore it (RFC 8259, 8.1).
inline std::string_view WithoutByteOrderMark(std::string_view body) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  return body.starts_with(kMark) ? body.substr(kMark.size()) : body;
}

}  // namespace decree::net
