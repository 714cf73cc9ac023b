#include "server/node/control/reporting/new_node_readiness.h"

#include <algorithm>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/check.h"

namespace decree::node {

void NewNodeReadiness::Start(bool has_just_joined) {
  if (DECREE_BUG(NEW_NODE_READY_AT_ONCE)) return;
  is_new_ = has_just_joined || std::ranges::any_of(catalogs_.Working(), &Catalog::IsNewNode);
  if (has_just_joined) Save();
  CheckLater(5s);
}

// Otherwise a node that nobody probes would still be new at a restart, months later.
void NewNodeReadiness::CheckLater(Duration delay) {
  if (!is_new_ || node_.stopping) return;
  node_.RunAfter(delay, [this, delay] {
    if (!is_new_ || node_.stopping) return;
    Check([this, delay](const Status&) { CheckLater(std::min<Duration>(2 * delay, 60s)); });
  });
}

void NewNodeReadiness::Check(StrictReadiness::Done done) {
  DECREE_CHECK(is_new_);
  check_.Check([this, done = std::move(done)](const Status& status) {
    if (!status) {
      return done(Error(Errc::kUnavailable,
                        "this node is new, and the cluster could not lose another one yet: " +
                            status.error().detail()));
    }
    if (std::exchange(is_new_, false) && !node_.stopping) Save();
    done({});
  });
}

// After a failure, the next start is at worst judged by the other rule.
void NewNodeReadiness::Save() {
  catalogs_.WriteAll(
      catalogs_.Working(), [is_new = is_new_](Catalog& disk) { return disk.SaveNewNode(is_new); },
      [](const Catalogs::Outcomes& /*outcomes*/) {});
}

}  // namespace decree::node
