#include "rebalance/monitor/link_tracker.h"

#include <algorithm>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::rebalance {
namespace {

// Longer than the peers of a restarted node need to notice that it is back.
constexpr Duration kComplaintUntilCut = 4s;
// A link that fails again stays cut for longer each time, so that leaders do not follow its
// flapping.
constexpr Duration kShortestLinkHold = 2s;
constexpr Duration kLongestLinkHold = 32s;
constexpr Duration kLinkForgivenAfter = 2min;

}  // namespace

bool LinkTracker::OnReport(const NodeReport& report, bool was_silent, Instant now) {
  const NodeId node = report.node.id;
  for (const NodeId peer : report.health.unreachable) {
    if (peer != node) links_.try_emplace({node, peer});
  }
  bool changed = false;
  for (auto& [ends, link] : links_) {
    const auto [from, to] = ends;
    if (from != node && to != node) continue;
    const bool was_cut = link.cut;
    const bool complains =
        from == node ? std::ranges::count(report.health.unreachable, to) > 0 : link.complains;
    if (std::exchange(link.complains, complains) != complains || was_silent) link.since = now;
    DECREE_CHECK(now >= link.since);
    if (!was_cut && complains && to == node && now - link.since >= kComplaintUntilCut) {
      SOMETIMES(link_found_cut);
      const bool relapsed = link.healed_at != kNever && now - link.healed_at < kLinkForgivenAfter;
      link.hold =
          relapsed ? std::clamp(2 * link.hold, kShortestLinkHold, kLongestLinkHold) : Duration();
      link.cut = true;
    } else if (was_cut && !complains && now - link.since >= link.hold) {
      link.cut = false;
      link.healed_at = now;
    }
    changed = changed || link.cut != was_cut;
  }
  std::erase_if(links_, [now](const auto& item) {
    const Link& link = item.second;
    return !link.complains && !link.cut &&
           (link.healed_at == kNever || now - link.healed_at >= kLinkForgivenAfter);
  });
  return changed;
}

std::set<NodeId> LinkTracker::UnreachableNodes(const std::set<NodeId>& alive) const {
  std::map<NodeId, std::set<NodeId>> cut_from;
  for (const auto& [ends, link] : links_) {
    if (!link.cut || !alive.contains(ends.first) || !alive.contains(ends.second)) continue;
    cut_from[ends.first].insert(ends.second);
    cut_from[ends.second].insert(ends.first);
  }
  std::set<NodeId> nodes;
  for (const auto& [node, peers] : cut_from) {
    if (2 * peers.size() > alive.size() - 1) nodes.insert(node);
  }
  return 2 * nodes.size() < alive.size() ? nodes : std::set<NodeId>();
}

bool LinkTracker::IsCut(NodeId from, NodeId to) const {
  const auto link = links_.find({from, to});
  return link != links_.end() && link->second.cut;
}

void LinkTracker::AddTo(ClusterView& view) const {
  if (links_.empty()) return;
  std::set<NodeId> alive;
  for (const auto& [node, reports] : view.alive) {
    if (reports) alive.insert(node);
  }
  for (const auto& [ends, link] : links_) {
    if (link.cut && alive.contains(ends.first) && alive.contains(ends.second))
      view.cut_links.insert(ends);
  }
  view.unreachable = UnreachableNodes(alive);
}

}  // namespace decree::rebalance
