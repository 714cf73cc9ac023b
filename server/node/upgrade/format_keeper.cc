#include "server/node/upgrade/format_keeper.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {
namespace {

// Requests may overlap, and the lower level may come second.
Status RaiseDisk(Catalog& catalog, const RaiseFormat& raise) {
  const Status raised = catalog.disk().RaiseFormatLevel(std::max(raise.directories, raise.cluster));
  if (!raised) return raised.error();
  const Result<FormatLevel> saved = catalog.LoadFormatLevel();
  if (!saved) return saved.error();
  return raise.cluster > *saved ? catalog.SaveFormatLevel(raise.cluster) : Status();
}

}  // namespace

void FormatKeeper::Use(NodeLevels levels) {
  node_.format_level = std::max<FormatLevel>(node_.format_level, levels.cluster);
  node_.directory_level = std::max(node_.directory_level, levels.directories);
  DECREE_CHECK(node_.directory_level >= node_.format_level);
  node_.transport->RequireFormatLevel(node_.directory_level);
}

void FormatKeeper::Handle(const RpcRequest& request, RpcReply reply) {
  const auto answer = [this, reply = std::move(reply)](const Status& raised) {
    reply(raised ? Success(Encode(node_.config.newest_format_level)) : Refusal(raised.error()));
  };
  const Result<RaiseFormat> raise = DecodeRequest<Method::kRaiseFormat>(request);
  raise ? Raise(*raise, answer) : answer(Error(Errc::kInvalidArgument, "malformed request body"));
}

void FormatKeeper::Raise(const RaiseFormat& raise, std::function<void(const Status&)> done) {
  const FormatLevel level = std::max(raise.directories, raise.cluster);
  if (level > node_.config.newest_format_level) {
    return done(
        Error(Errc::kImpossible, "format level " + std::to_string(level) + " is not supported"));
  }
  const std::vector<Catalog*> working = catalogs_.Working();
  if (working.empty()) return done(Error(Errc::kIo, "this node has no working disk"));
  if (level <= node_.format_level) return done({});
  catalogs_.WriteAll(
      working, [raise](Catalog& catalog) { return RaiseDisk(catalog, raise); },
      [this, level, reached = raise.cluster,
       done = std::move(done)](const Catalogs::Outcomes& outcomes) {
        for (const Catalogs::Outcome& outcome : outcomes) {
          if (!outcome.status) return done(outcome.status);
        }
        const bool rises = reached > node_.format_level;
        Use({level, reached});
        if (!rises) return done({});
        node_.Log(LogLevel::kInfo, "the cluster's format level is now " + std::to_string(reached));
        done({});
      });
}

}  // namespace decree::node
