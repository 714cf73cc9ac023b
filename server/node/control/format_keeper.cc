#include "server/node/control/format_keeper.h"

#include <algorithm>
#include <string>

#include "kv/base/check.h"

namespace decree::node {

void FormatKeeper::Use(FormatLevel level) {
  DECREE_CHECK(level >= node_.format_level);
  node_.format_level = level;
  node_.transport->RequireFormatLevel(level);
}

RpcResponse FormatKeeper::Handle(const RpcRequest& request) {
  const Result<RaiseFormat> raise = Decode<RaiseFormat>(request.body);
  const Status raised =
      raise ? Raise(*raise) : Error(Errc::kInvalidArgument, "malformed request body");
  RpcResponse response;
  if (raised) {
    response.body = Encode(node_.config.newest_format_level);
  } else {
    response.code = raised.error().code();
    response.detail = raised.error().detail();
  }
  return response;
}

Status FormatKeeper::Raise(const RaiseFormat& raise) {
  const FormatLevel level = std::max(raise.directories, raise.cluster);
  if (level > node_.config.newest_format_level) {
    return Error(Errc::kImpossible, "format level " + std::to_string(level) + " is not supported");
  }
  const std::vector<Catalog*> working = catalogs_.Working();
  if (working.empty()) return Error(Errc::kIo, "this node has no working disk");
  const bool reached = raise.cluster > node_.format_level;
  for (Catalog* catalog : working) {
    Status raised = catalog->disk().RaiseFormatLevel(level);
    if (raised && reached) raised = catalog->SaveFormatLevel(raise.cluster);
    if (!raised) return raised;
  }
  if (!reached) return {};
  Use(raise.cluster);
  node_.Log(LogLevel::kInfo, "the cluster's format level is now " + std::to_string(raise.cluster));
  return {};
}

}  // namespace decree::node
