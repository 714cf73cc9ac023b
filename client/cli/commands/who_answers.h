// What is left to ask when a cluster has no majority: each node whether it is there.
#pragma once

#include "client/cli/context.h"

namespace decree::cli {

// Reports that the placement group did not answer: whether it has a quorum, and which of the nodes
// that somebody still knows of can be reached. Returns the exit status.
int ReportUnreachable(Context& context, const Error& error);

// As Context::AdminGet, with that report if no placement leader answers.
template <class Resource>
std::optional<Parsed<Resource>> AskPlacementLeader(Context& context, const char* target,
                                                   int* exit) {
  const auto reply = context.db().Admin("GET", target, {}, context.timeout());
  if ((reply ? ExitOfStatus(reply->status) : ExitOf(reply.error().code())) != kExitUnreachable) {
    return context.AdminAnswer<Resource>(reply, exit);
  }
  *exit = ReportUnreachable(
      context, reply ? Error(Errc::kUnavailable, bulk::ProblemOf(*reply).detail) : reply.error());
  return std::nullopt;
}

}  // namespace decree::cli
