// What is said of stored bytes that are sound, but of a format that this program does not know:
// they are no damage, and the version that wrote them reads them.
#pragma once

#include <cstdint>
#include <string>

#include "decree/result.h"

namespace decree {

inline Error UnknownFormat(const std::string& what, std::uint64_t found, std::uint64_t known) {
  return Error(Errc::kImpossible, what + " has format " + std::to_string(found) +
                                      ", this build supports format " + std::to_string(known) +
                                      ": " + (found > known ? "a newer" : "an older") +
                                      " Decree wrote it; open it with that version");
}

}  // namespace decree
