#include "kv/api/hello.h"

#include <algorithm>
#include <string>

namespace decree {
namespace {

std::string Spoken(const Hello& hello) {
  const std::string newest = std::to_string(hello.newest);
  if (hello.oldest == hello.newest) return "protocol " + newest;
  return "protocols " + std::to_string(hello.oldest) + " to " + newest;
}

}  // namespace

Result<std::uint64_t> CommonProtocol(const Hello& ours, const Hello& theirs) {
  const std::uint64_t common = std::min(ours.newest, theirs.newest);
  if (common >= std::max(ours.oldest, theirs.oldest)) return common;
  const char* step = ours.newest < theirs.newest ? "upgrade this build" : "upgrade the peer";
  if (theirs.node && theirs.newest < kOldestProtocol) {
    step = "upgrade its cluster: stop all of its nodes, and then start all with this release";
  }
  return Error(Errc::kImpossible, "the peer supports " + Spoken(theirs) + ", this build supports " +
                                      Spoken(ours) + "; " + step);
}

}  // namespace decree
