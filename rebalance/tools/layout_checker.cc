#include "rebalance/tools/layout_checker.h"

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>
#include <vector>

#include "rebalance/move/move_members.h"

namespace decree::rebalance {
namespace {

// The monitor may overestimate a size by this factor, and underestimate it by the next.
constexpr double kOverestimate = 1.2;
constexpr double kUnderestimate = 0.95;
constexpr double kBusyLoad = 0.5;
constexpr std::size_t kNowhere = SIZE_MAX;

class LayoutChecker {
 public:
  explicit LayoutChecker(const ClusterTruth& truth)
      : truth_(truth), mark_(truth.state.settings().disk_high_percent / 100.0) {
    std::map<Incarnation, std::size_t> index;
    std::map<Incarnation, double> foreign = truth.foreign_bytes;
    for (const auto& [id, node] : truth.state.nodes()) {
      const bool up = !truth.nodes.at(id).down;
      for (const DiskRecord& disk : node.disks) {
        index[disk.incarnation] = disks_.size();
        const bool stays = up && node.state == NodeState::kUp && disk.use == DiskUse::kInUse;
        disks_.push_back({&node, static_cast<double>(disk.capacity_bytes),
                          foreign[disk.incarnation], up, stays});
      }
    }
    for (const ShardRecord& shard : truth.state.shards()) {
      sizes_.push_back(truth.shards.at(shard.id).disk_bytes());
      std::set<std::size_t>& places = places_.emplace_back();
      for (const ReplicaPlace& place : shard.entry.replicas) places.insert(index.at(place.disk));
    }
    Measure();
  }

  std::optional<std::string> FindFault() const {
    for (std::size_t shard = 0; shard < places_.size(); ++shard) {
      const std::string name = "shard " + ToString(truth_.state.shards()[shard].id) + ": ";
      if (const char* fault = FaultOfLeader(shard)) return name + fault;
      if (const char* fault = FaultOfVotes(shard)) return name + fault;
      for (const std::size_t from : places_[shard]) {
        for (std::size_t to = 0; to < disks_.size(); ++to) {
          const char* fault = FaultOf(shard, from, to);
          if (fault == nullptr) continue;
          return name + fault + ", from node " + ToString(disks_[from].node->id) + " to node " +
                 ToString(disks_[to].node->id) + DescribeLoads();
        }
      }
    }
    return std::nullopt;
  }

  std::optional<bool> HasFewestHighDisks() {
    if (disks_.size() > 5 || places_.size() > 4) return std::nullopt;
    const auto high = [&] {
      return std::ranges::count_if(disks_, [&](const Disk& disk) { return IsHigh(disk); });
    };
    const auto present = high();
    std::set<Places> seen{places_};
    for (std::vector<Places> open{places_}; present > 0 && !open.empty();) {
      places_ = std::move(open.back());
      open.pop_back();
      Measure();
      if (high() < present) return false;
      for (Places& next : Successors()) {
        if (seen.insert(next).second) open.push_back(std::move(next));
      }
    }
    return true;
  }

 private:
  using Places = std::vector<std::set<std::size_t>>;  // the disks of each shard
  struct Disk {
    const NodeRecord* node = nullptr;
    double capacity = 0;
    double foreign = 0;
    bool up = false;
    bool stays = false;
    double data = 0;
    double reserve = 0;
    double replicas = 0;
    double used() const { return foreign + data + reserve; }
  };

  std::string DescribeLoads() const {
    std::string text = "; loads in percent:";
    for (const auto& [id, loads] : loads_)
      text += " " + std::to_string(std::lround(100 * loads.front()));
    return text;
  }

  void Measure() {
    for (Disk& disk : disks_) disk.data = disk.reserve = disk.replicas = 0;
    for (std::size_t shard = 0; shard < places_.size(); ++shard) {
      for (const std::size_t i : places_[shard]) {
        disks_[i].data += sizes_[shard];
        disks_[i].reserve = std::max(disks_[i].reserve, std::min(sizes_[shard], 0x1p30));
        ++disks_[i].replicas;
      }
    }
  }

  // The bytes that a limit allows. Without a set mark, only the last 100 GiB of a disk count.
  double Allowed(const Disk& disk, double share, bool always_capped = false) const {
    const bool capped = always_capped || !truth_.state.settings().disk_high_percent_is_set;
    return disk.capacity -
           (1 - share) * (capped ? std::min(disk.capacity, 100 * 0x1p30) : disk.capacity);
  }

  // The disk's reserve may grow by the size of the replica.
  bool FitsIfMissing(std::size_t shard, std::size_t to) const {
    return disks_[to].used() + 2 * kOverestimate * sizes_[shard] <
           Allowed(disks_[to], 0.93, /*always_capped=*/true);
  }

  bool IsHigh(const Disk& disk) const {
    return disk.stays && disk.used() > Allowed(disk, mark_) + 1;
  }

  bool Fits(std::size_t shard, std::size_t to, double freed = 0) const {
    const Disk& disk = disks_[to];
    const double size = kOverestimate * sizes_[shard];
    const double after = disk.used() + size - kUnderestimate * freed;
    const double more_reserve =
        std::max(0.0, std::min(size, 0x1p30) - kUnderestimate * disk.reserve);
    return after < Allowed(disk, mark_ - 0.05) && after + more_reserve < Allowed(disk, mark_);
  }

  std::ptrdiff_t OthersInZone(std::size_t shard, std::size_t without, std::size_t disk) const {
    const std::string& zone = disks_[disk].node->zone;
    return std::ranges::count_if(places_[shard], [&](std::size_t i) {
      return i != without && !zone.empty() && disks_[i].node->zone == zone;
    });
  }

  bool MayGo(std::size_t shard, std::size_t from, std::size_t to) const {
    const auto allows = [&](std::size_t i) {
      return i == from || (disks_[i].up && disks_[i].node != disks_[to].node);
    };
    const NodeId leader = truth_.shards.at(truth_.state.shards()[shard].id).leader;
    return from != to && disks_[to].stays && !truth_.IsCut(leader, disks_[to].node->id) &&
           std::ranges::all_of(places_[shard], allows);
  }

  bool MayGoOptionally(std::size_t shard, std::size_t from, std::size_t to) const {
    return disks_[from].up && MayGo(shard, from, to) &&
           OthersInZone(shard, from, to) <= OthersInZone(shard, from, from);
  }

  const char* FaultOf(std::size_t shard, std::size_t from, std::size_t to) const {
    const Disk& source = disks_[from];
    const bool has_quorum = source.up || places_[shard].size() >= 3;
    if (!has_quorum || !MayGo(shard, from, to)) return nullptr;
    if (!source.up && FitsIfMissing(shard, to)) return "a dead replica could be rebuilt";
    const bool relieves = IsHigh(source) && MayGoOptionally(shard, from, to);
    if (!Fits(shard, to))
      return relieves && CanSwap(shard, from, to) ? "a swap would relieve a disk" : nullptr;
    if (!source.stays) return "a dead or draining replica could move";
    if (places_[shard].size() < truth_.state.settings().replicas && MayGo(shard, kNowhere, to))
      return "a replica could be added";
    if (OthersInZone(shard, from, to) < OthersInZone(shard, from, from))
      return "a move would separate zones";
    if (relieves) return "a move would relieve a disk";
    if (!MayGoOptionally(shard, from, to) || !MayLeadAsWell(to, from)) return nullptr;
    if (WantsAllShards(to) != WantsAllShards(from))
      return WantsAllShards(to) && ReadersMayVote(shard) ? "a node with all_shards could have it"
                                                         : nullptr;
    return IsFarFromEven(shard, from, to) ? "a move would balance" : nullptr;
  }

  bool WantsAllShards(std::size_t disk) const {
    return truth_.nodes.at(disks_[disk].node->id).profile.all_shards;
  }
  // Whether one more node with all_shards may vote. They stay a minority if the others allow it.
  bool ReadersMayVote(std::size_t shard) const {
    const std::size_t minority = VotesOf(truth_.state.settings().replicas) / 2;
    std::set<NodeId> others;
    for (std::size_t disk = 0; disk < disks_.size(); ++disk) {
      if (disks_[disk].stays && !WantsAllShards(disk)) others.insert(disks_[disk].node->id);
    }
    const auto votes = [&](const ReplicaPlace& place) {
      return place.voter && truth_.nodes.at(place.node).profile.all_shards;
    };
    return minority == 0 || others.size() <= minority ||
           std::cmp_less(std::ranges::count_if(truth_.state.shards()[shard].entry.replicas, votes),
                         minority);
  }
  // A shard keeps its last voter that is fit to lead. With more replicas, that rarely decides.
  bool MayLeadAsWell(std::size_t to, std::size_t from) const {
    const NodeId target = disks_[to].node->id;
    const bool unfit = truth_.cut_link.contains(target) ||
                       truth_.nodes.at(target).sync > truth_.nodes.at(disks_[from].node->id).sync;
    return !unfit || truth_.state.settings().replicas > 2;
  }

  // A disk cannot take a snapshot beyond 94 %, and replicas of about equal size gain nothing.
  bool CanSwap(std::size_t large, std::size_t from, std::size_t to) const {
    for (std::size_t small = 0; small < places_.size(); ++small) {
      if (!places_[small].contains(to) || sizes_[large] < 1.6 * sizes_[small] || IsHigh(disks_[to]))
        continue;
      const bool fits_first =
          disks_[from].used() + kOverestimate * sizes_[small] < Allowed(disks_[from], 0.94);
      if (fits_first && MayGoOptionally(small, to, from) && Fits(large, to, sizes_[small]))
        return true;
    }
    return false;
  }

  // Even after receiving it four times over, the target would have less than half of the source's
  // replicas and bytes. Load is the earlier goal, so a leader may have to stay, and a node that is
  // busy, or busier than the source, takes no more.
  bool IsFarFromEven(std::size_t shard, std::size_t from, std::size_t to) const {
    const Disk& source = disks_[from];
    const Disk& target = disks_[to];
    const double load = loads_.at(target.node->id).front();
    const double half = target.capacity / source.capacity / 2;
    return truth_.shards.at(truth_.state.shards()[shard].id).leader != source.node->id &&
           load < kBusyLoad && load <= loads_.at(source.node->id).front() && source.replicas > 4 &&
           target.replicas + 4 < half * source.replicas &&
           target.data + 4 * sizes_[shard] < half * source.data;
  }

  // The planner evens out work among the nodes that stay. That need not relieve a node while one
  // shard alone is too much for its leader, which raises the mean.
  bool CanShedLoad(NodeId node) const {
    const auto fits = [&](const auto& shard) {
      const NodeId leader = shard.second.leader;
      return !leader || shard.second.ops_per_s < truth_.nodes.at(leader).max_ops_per_s;
    };
    const auto stays = [&](const Disk& disk) { return disk.node->id == node && disk.stays; };
    return loads_.at(node).front() > 1 && std::ranges::all_of(truth_.shards, fits) &&
           std::ranges::any_of(disks_, stays);
  }

  const char* FaultOfLeader(std::size_t shard) const {
    const ShardRecord& record = truth_.state.shards()[shard];
    const ModelledShard& modelled = truth_.shards.at(record.id);
    if (!modelled.leader) return nullptr;
    const ModelledNode& leader = truth_.nodes.at(modelled.leader);
    for (const std::size_t i : places_[shard]) {
      const NodeId id = disks_[i].node->id;
      const ModelledNode& node = truth_.nodes.at(id);
      if (!disks_[i].stays || disks_[i].used() >= disks_[i].capacity ||
          !std::ranges::find(record.entry.replicas, id, &ReplicaPlace::node)->voter)
        continue;
      if (truth_.cut_link.contains(id)) continue;  // leaders avoid it
      if (leader.sync > 20 * node.sync) return "a slow node leads";
      const double load_after = loads_.at(id).front() + modelled.ops_per_s / node.max_ops_per_s;
      if (CanShedLoad(modelled.leader) && load_after < kBusyLoad && node.sync <= leader.sync)
        return "an overloaded node leads";
    }
    return nullptr;
  }

  // Only where no zone, and no node that is down or leaving, could be the reason.
  const char* FaultOfVotes(std::size_t shard) const {
    const auto is_plain = [&](std::size_t i) {
      return disks_[i].stays && disks_[i].node->zone.empty();
    };
    if (!std::ranges::all_of(places_[shard], is_plain)) return nullptr;
    bool lacks = false;
    bool spare = false;
    for (const ReplicaPlace& place : truth_.state.shards()[shard].entry.replicas) {
      const bool wants = truth_.nodes.at(place.node).profile.all_shards;
      lacks = lacks || (wants && !place.voter);
      spare = spare || (!wants && place.voter);
    }
    return lacks && spare && ReadersMayVote(shard) ? "a node with all_shards could vote" : nullptr;
  }

  std::vector<Places> Successors() const {
    std::vector<Places> successors;
    for (std::size_t shard = 0; shard < places_.size(); ++shard) {
      for (const std::size_t from : places_[shard]) {
        for (std::size_t to = 0; to < disks_.size(); ++to) {
          if (!MayGoOptionally(shard, from, to) || !Fits(shard, to)) continue;
          std::set<std::size_t>& changed = successors.emplace_back(places_)[shard];
          changed.erase(from);
          changed.insert(to);
        }
      }
    }
    return successors;
  }

  const ClusterTruth& truth_;
  const std::map<NodeId, std::vector<double>> loads_ = truth_.WorkerLoads();
  const double mark_;
  std::vector<Disk> disks_;
  std::vector<double> sizes_;
  Places places_;
};

}  // namespace

std::optional<std::string> FindLayoutFault(const ClusterTruth& truth) {
  return LayoutChecker(truth).FindFault();
}

std::optional<bool> HasFewestHighDisks(const ClusterTruth& truth) {
  return LayoutChecker(truth).HasFewestHighDisks();
}

}  // namespace decree::rebalance
