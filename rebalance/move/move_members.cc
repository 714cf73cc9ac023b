#include "rebalance/move/move_members.h"

#include <algorithm>
#include <span>
#include <tuple>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/mark.h"

namespace decree::rebalance {
namespace {

// How many of `members`, apart from `member` itself, are in its zone.
std::size_t ZoneMates(const consensus::Member& member, std::span<const consensus::Member> members,
                      const NodeZones& zones) {
  const auto zone = zones.find(member.node);
  if (zone == zones.end()) return 0;
  return static_cast<std::size_t>(std::ranges::count_if(members, [&](const auto& other) {
    const auto theirs = zones.find(other.node);
    return other.id != member.id && theirs != zones.end() && theirs->second == zone->second;
  }));
}

// The first `votes` of `able` vote. Of a crowded zone the last voter gives its vote up, which is
// never the leader, as that comes first. False: no exchange would help.
bool ExchangeVote(std::vector<consensus::Member>& able, std::size_t votes, const NodeZones& zones) {
  const std::span voters = std::span(able).first(votes);
  for (std::size_t i = votes; i-- > 0;) {
    for (consensus::Member& learner : std::span(able).subspan(votes)) {
      const auto mates = [&](const consensus::Member& m) { return ZoneMates(m, voters, zones); };
      if (mates(learner) >= mates(voters[i])) continue;
      SOMETIMES(move_gives_a_vote_to_another_zone);
      std::swap(voters[i], learner);
      return true;
    }
  }
  return false;
}

// As there, the last voter that can gives its vote up.
void GiveVotesToReaders(std::vector<consensus::Member>& able, std::size_t votes,
                        const MemberFacts& facts) {
  const std::span voters = std::span(able).first(votes);
  for (consensus::Member& learner : std::span(able).subspan(votes)) {
    if (!facts.all_shards.contains(learner.node) || facts.maintained.contains(learner.node))
      continue;
    for (std::size_t i = votes; i-- > 0;) {
      if (facts.all_shards.contains(voters[i].node)) continue;
      const std::size_t mates = ZoneMates(voters[i], voters, facts.zones);
      std::swap(voters[i], learner);
      if (ZoneMates(voters[i], voters, facts.zones) <= mates) break;
      std::swap(voters[i], learner);
    }
  }
}

// The last voters of the minority give their votes up, and those that want all shards last of all.
void LimitMinority(std::vector<consensus::Member>& able, std::size_t votes,
                   const MemberFacts& facts) {
  const std::span voters = std::span(able).first(votes);
  const auto in_minority = [&](const auto& member) { return facts.minority.contains(member.node); };
  for (consensus::Member& learner : std::span(able).subspan(votes)) {
    if (std::cmp_less_equal(std::ranges::count_if(voters, in_minority), votes / 2)) return;
    if (in_minority(learner)) continue;
    std::swap(learner, *std::ranges::max_element(voters, {}, [&](const consensus::Member& voter) {
                return std::tuple(in_minority(voter), !facts.all_shards.contains(voter.node),
                                  &voter);
              }));
  }
}

}  // namespace

std::set<NodeId> MinorityNodes(const PlacementState& state, const std::set<NodeId>& all_shards,
                               std::size_t replicas) {
  for (const bool with_readers : {VotesOf(replicas) > 1, false}) {
    std::set<NodeId> minority;
    std::size_t others = 0;
    for (const auto& [id, node] : state.nodes()) {
      if (node.state == NodeState::kRemoved) continue;
      if (node.ephemeral || (with_readers && all_shards.contains(id))) {
        minority.insert(id);
      } else if (node.state == NodeState::kUp &&
                 std::ranges::any_of(node.disks, &DiskRecord::takes_replicas)) {
        ++others;
      }
    }
    if (others > VotesOf(replicas) / 2 && !DECREE_BUG(MINORITY_IGNORED)) return minority;
  }
  return {};
}

std::size_t LargestZone(const std::vector<consensus::Member>& members, const NodeZones& zones) {
  std::size_t largest = 0;
  for (const consensus::Member& member : members) {
    largest = std::max(largest, 1 + ZoneMates(member, members, zones));
  }
  return largest;
}

NextMembers MembersAfter(const MoveRecord& move, const consensus::Config& config,
                         const MemberFacts& facts) {
  std::vector<consensus::Member> able;  // in the order in which they get a vote
  std::vector<consensus::Member> lagging;
  for (const consensus::Member& voter : config.voters) {
    if (voter.id == move.source.replica) continue;
    (facts.dead.contains(voter.id) ? lagging : able).push_back(voter);
  }
  const auto leader = std::find_if(able.begin(), able.end(), [&](const consensus::Member& voter) {
    return voter.id == facts.leader;
  });
  if (leader != able.end()) std::rotate(able.begin(), leader, leader + 1);
  const consensus::Member target{move.target.replica, move.target.node};
  if (!move.sheds()) (facts.caught_up.contains(target.id) ? able : lagging).push_back(target);
  for (const consensus::Member& learner : config.learners) {
    if (learner.id == move.source.replica || learner.id == target.id) continue;
    (facts.caught_up.contains(learner.id) ? able : lagging).push_back(learner);
  }
  // A Seal takes no vote from a living voter without giving another one, unless copies are shed.
  const std::size_t least = move.sheds() ? 1 : config.voters.size();
  const std::size_t wanted = std::max<std::size_t>(facts.wanted, least);
  const std::size_t votes = VotesOf(std::min(wanted, able.size()));
  while (!DECREE_BUG(VOTES_IGNORE_ZONES) && ExchangeVote(able, votes, facts.zones)) {
  }
  GiveVotesToReaders(able, votes, facts);
  LimitMinority(able, votes, facts);
  if (votes == 1 && !DECREE_BUG(MAINTENANCE_KEEPS_VOTE)) {
    const auto in_service = std::ranges::find_if(
        able, [&](const auto& member) { return !facts.maintained.contains(member.node); });
    if (in_service != able.end()) std::iter_swap(able.begin(), in_service);
  }
  NextMembers next;
  next.voters.assign(able.begin(), able.begin() + static_cast<std::ptrdiff_t>(votes));
  next.learners.assign(able.begin() + static_cast<std::ptrdiff_t>(votes), able.end());
  next.learners.insert(next.learners.end(), lagging.begin(), lagging.end());
  std::sort(next.voters.begin(), next.voters.end());
  std::sort(next.learners.begin(), next.learners.end());
  return next;
}

}  // namespace decree::rebalance
