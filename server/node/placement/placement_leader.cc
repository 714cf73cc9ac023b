#include "server/node/placement/placement_leader.h"

#include <algorithm>
#include <utility>

#include "kv/base/mark.h"
#include "kv/base/period.h"
#include "rebalance/placement/display_text.h"

namespace decree::node {
namespace {

constexpr Duration kTick = 100ms;
constexpr Duration kReplanEvery = 1s;
constexpr Duration kReplanIdleEvery = 10s;
// A node is called dead, and moves to it are given up, after this many suspect windows of silence.
// Its replicas are replaced much later (settings.dead_node_delay_s).
constexpr int kDeadAfterWindows = 4;
// A shard's next leader is known by its first report: some may pass meanwhile.
constexpr int kReportsOfASwitch = 4;
constexpr int kFirstReport = 2;  // times report_every: nodes learn first who leads
constexpr std::size_t kPlanLimit = 256;
// Of a plan that is shown: it may be approved, by a single decree of far less than 1 MiB.
constexpr std::size_t kShownMoves = 5'000;
constexpr std::size_t kShownReasons = 10'000;
constexpr int kLoadTransfersATime = 16;
constexpr Duration kLoadSettles = 15s;
// Nodes report at different moments, so any change of the load looks uneven at first.
constexpr Duration kLoadPersists = 3s;
// Before copies move for it: far more than transfers take to even out what they can.
constexpr Duration kLoadLasts = 60s;
constexpr Duration kPlacedFor = 10min;
constexpr Duration kApprovedTransfer = 30s;  // so long it is tried again
constexpr Duration kBetweenApproved = 25ms;

using rebalance::NodeState;
using Seconds = std::chrono::duration<double>;

// A node that is there to serve: up, or not yet empty; and nobody has declared it dead.
bool IsExpected(const rebalance::NodeRecord& node) {
  const bool serves = node.state == NodeState::kUp || node.state == NodeState::kDraining;
  return serves && !node.dead();
}

// Within a twentieth: some file systems take from the whole for themselves as they fill. 0 is what
// is said of one that does not answer.
bool SameSize(std::uint64_t a, std::uint64_t b) {
  return b == 0 || std::max(a, b) - std::min(a, b) <= std::max(a, b) / 20;
}

// So that leaderships are spread in a quarter of a minute, however many shards there are.
int TransfersATime(std::size_t shards) { return std::max(4, static_cast<int>(shards / 16)); }

bool SameRegistration(const rebalance::NodeRecord& known, const rebalance::NodeRecord& said) {
  const bool name = said.name.empty() || said.name == known.name;
  if (!name || said.rpc != known.rpc || said.http != known.http || said.zone != known.zone) {
    return false;
  }
  const auto tells = [](const rebalance::NodeRecord& node, const rebalance::DiskRecord& disk) {
    return std::any_of(node.disks.begin(), node.disks.end(), [&](const auto& d) {
      return d.incarnation == disk.incarnation && d.state == disk.state &&
             SameSize(d.capacity_bytes, disk.capacity_bytes);
    });
  };
  // A disk that is not told of any more did not open, or was emptied: it is failed.
  return std::all_of(said.disks.begin(), said.disks.end(),
                     [&](const auto& disk) { return tells(known, disk); }) &&
         std::all_of(known.disks.begin(), known.disks.end(), [&](const auto& disk) {
           return disk.state == rebalance::DiskState::kFailed || tells(said, disk);
         });
}

}  // namespace

void PlacementLeader::Start() {
  if (running_) return;
  running_ = true;
  started_ = port_->executor().Now();
  heard_.clear();
  led_.clear();
  seen_.clear();
  proposing_state_.clear();
  reconciler_.Reset();
  proposing_moves_ = 0;
  planned_at_ = {};
  idle_since_.reset();
  load_transfers_at_ = {};
  load_transfers_wanted_since_ = kNever;
  load_uneven_since_.reset();
  lasting_ops_.clear();
  splits_ = {};
  turns_.clear();
  turns_for_ = {};
  scope_.Cancel();
  Tick();
}

void PlacementLeader::Stop() {
  running_ = false;
  scope_.Cancel();
  reconciler_.Reset();
  heard_.clear();
  placed_.clear();
}

void PlacementLeader::LeaderWasPlaced(ShardId shard) { placed_[shard] = port_->executor().Now(); }

bool PlacementLeader::IsPlaced(ShardId shard) const {
  const auto placed = placed_.find(shard);
  return placed != placed_.end() && port_->executor().Now() - placed->second < kPlacedFor;
}

void PlacementLeader::Tick() {
  Task next = scope_.Guard([this] { Tick(); });  // first, because the work may call Stop
  if (port_->state()) {
    NoteNewNodes();
    ForgetRemovedNodes();
    CheckLiveness();
    FinishDrains();
    StartMoves();
  }
  port_->executor().RunAt(NextPeriod(port_->executor().Now(), kTick), std::move(next));
}

// ---- who is there ----

void PlacementLeader::OnReport(NodeReport report) {
  const NodeId node = report.node.id;
  if (!running_ || !port_->state()) return;
  CheckRegistration(report);
  if (!port_->state() || !port_->state()->Node(node)) return;
  // Thousands of shards are looked up in it, for everybody who asks how they are.
  if (!std::ranges::is_sorted(report.replicas, {}, &ReplicaReport::key)) {
    std::ranges::sort(report.replicas, {}, &ReplicaReport::key);
  }
  Heard& heard = heard_[node];
  const bool changed = heard.report.replicas != report.replicas;
  if (changed) {
    idle_since_.reset();
    RememberLeaders(heard);
  }
  heard = {std::move(report), port_->executor().Now()};
  reconciler_.OnReport(heard.report, changed);
}

// Call before a report is dropped, or replaced by one with other replicas.
void PlacementLeader::RememberLeaders(const Heard& heard) {
  for (const ReplicaReport& replica : heard.report.replicas) {
    if (replica.leader) led_[replica.key.shard] = std::max(led_[replica.key.shard], heard.at);
  }
}

// A node that came back, perhaps with other addresses or a new disk, registers by its report.
// So does one that joined by a decree which was lost with the placement group's majority.
void PlacementLeader::CheckRegistration(const NodeReport& report) {
  const NodeId node = report.node.id;
  const rebalance::NodeRecord* known = port_->state()->Node(node);
  if (known ? known->state == NodeState::kRemoved : !port_->state()->recovered()) return;
  if (known && !known->dead() && SameRegistration(*known, report.node)) return;
  if (std::exchange(proposing_state_[node], true)) return;
  port_->Propose(rebalance::RegisterNode{report.node},
                 [this, node](CommandResult) { proposing_state_[node] = false; });
}

std::optional<Duration> PlacementLeader::SilenceOf(NodeId node) const {
  if (!running_) return std::nullopt;
  const Instant now = port_->executor().Now();
  if (const auto heard = heard_.find(node); heard != heard_.end()) return now - heard->second.at;
  const auto seen = seen_.find(node);
  return seen == seen_.end() ? Duration::zero() : now - seen->second;
}

// A node that joined while this leader leads has been silent since then, not since Start.
void PlacementLeader::NoteNewNodes() {
  for (const auto& [id, node] : port_->state()->nodes()) {
    seen_.try_emplace(id, port_->executor().Now());
  }
}

void PlacementLeader::ForgetRemovedNodes() {
  std::erase_if(heard_, [this](const auto& heard) {
    const rebalance::NodeRecord* node = port_->state()->Node(heard.first);
    const bool removed = !node || node->state == NodeState::kRemoved;
    if (removed) RememberLeaders(heard.second);
    return removed;
  });
}

bool PlacementLeader::Alive(NodeId node) const {
  const auto silence = SilenceOf(node);
  return heard_.count(node) && silence && *silence <= port_->config().suspect_after;
}

bool PlacementLeader::LedLately(ShardId shard) const {
  const auto led = led_.find(shard);
  Instant last = led == led_.end() ? started_ : std::max(started_, led->second);
  for (const auto& [id, heard] : heard_) {
    const auto replicas = std::ranges::equal_range(
        heard.report.replicas, shard, {}, [](const ReplicaReport& r) { return r.key.shard; });
    if (std::ranges::any_of(replicas, &ReplicaReport::leader)) last = std::max(last, heard.at);
  }
  return port_->executor().Now() - last <= kReportsOfASwitch * port_->config().report_every;
}

bool PlacementLeader::Silent(NodeId node) const {
  const auto silence = SilenceOf(node);
  return silence && *silence > port_->config().suspect_after * kDeadAfterWindows;
}

std::vector<NodeId> PlacementLeader::Suspects() const {
  std::vector<NodeId> suspects;
  if (!port_->state()) return suspects;
  for (const auto& [id, node] : port_->state()->nodes()) {
    const auto silence = SilenceOf(id);
    const bool silent = silence && *silence > port_->config().suspect_after;
    if (silent && node.state != NodeState::kRemoved) suspects.push_back(id);
  }
  return suspects;
}

std::vector<NodeId> PlacementLeader::Unheard() const {
  std::vector<NodeId> unheard;
  for (const auto& [id, node] : port_->state()->nodes()) {
    if (IsExpected(node) && !Alive(id)) unheard.push_back(id);
  }
  return unheard;
}

bool PlacementLeader::AwaitsFirstReports() const {
  const Duration due = kFirstReport * port_->config().report_every;
  const std::vector<NodeId> unheard = Unheard();
  return std::any_of(unheard.begin(), unheard.end(), [&](NodeId node) {
    const auto silence = SilenceOf(node);
    return !heard_.contains(node) && silence && *silence <= due;
  });
}

void PlacementLeader::CheckLiveness() {
  for (const auto& [id, node] : port_->state()->nodes()) {
    if (!IsExpected(node) || proposing_state_[id] || !Silent(id)) continue;
    SOMETIMES(node_declared_dead);
    const Duration silence = *SilenceOf(id);
    SetState(id, NodeState::kDead, "no report for " + std::to_string(silence / 1s) + " s");
  }
}

void PlacementLeader::SetState(NodeId node, NodeState state, std::string reason) {
  proposing_state_[node] = true;
  port_->Propose(rebalance::SetNodeState{node, state, std::move(reason)},
                 [this, node](CommandResult) { proposing_state_[node] = false; });
}

// " after 12 s"; empty if this replica did not see the drain begin.
std::string PlacementLeader::DrainTime(NodeId node) const {
  const std::optional<WallMs> began = port_->state()->DrainBegan(node);
  if (!began) return {};
  const WallMs took = port_->Time() - std::min(port_->Time(), *began);
  return " after " + std::to_string(took / 1000) + " s";
}

void PlacementLeader::FinishDrains() {
  for (const auto& [id, node] : port_->state()->nodes()) {
    if (node.state != NodeState::kDraining || proposing_state_[id]) continue;
    if (port_->state()->HoldsReplicas(id)) continue;
    SetState(id, NodeState::kDrained, "nothing is left on it" + DrainTime(id));
  }
}

// ---- what to move ----

// Whether so much time has gone by since the moment that a decree noted: by what this leader saw
// itself, or by replicated time, which a new leader has in common with the old one.
bool PlacementLeader::Passed(WallMs since, Duration seen, Duration delay) const {
  const auto delay_ms = static_cast<WallMs>(delay / milliseconds(1));
  return seen > delay || port_->Time() > since + delay_ms;
}

rebalance::ClusterView PlacementLeader::View() const {
  rebalance::ClusterView view;
  view.state = port_->state();
  view.time_ms = port_->Time();
  const auto delay = std::chrono::seconds(view.state->settings().dead_node_delay_s);
  for (const auto& [id, node] : view.state->nodes()) {
    view.alive[id] = Alive(id);
    const bool maintained = node.maintained(port_->Time());
    if (maintained) view.maintained.insert(id);
    view.dead_for_good[id] =
        !maintained && node.dead() && Passed(node.dead_since_ms, *SilenceOf(id), delay);
    for (const rebalance::DiskRecord& disk : node.disks) {
      const bool missing = disk.missing_since_ms != 0;
      if (missing && !Passed(disk.missing_since_ms, Duration::zero(), delay)) {
        view.awaited_disks.insert(disk.incarnation);
      }
    }
    const auto heard = heard_.find(id);
    if (heard == heard_.end()) continue;
    const NodeSplitReport& split = heard->second.report.split;
    if (Alive(id)) view.workers += split.workers;
    if (!split.old_client.empty()) view.old_client = split.old_client;
    for (const DiskReport& disk : heard->second.report.disks) {
      view.disk_used_bytes[disk.incarnation] = disk.used_bytes;
    }
    for (const PeerRoundTrip& link : heard->second.report.latencies.peers) {
      view.round_trips[{id, link.peer}] = std::chrono::microseconds(link.round_trip_us);
    }
  }
  const Instant now = port_->executor().Now();
  for (const auto& [shard, at] : placed_) {
    if (IsPlaced(shard)) view.placed_leaders.insert(shard);
  }
  view.load_lasts = load_uneven_since_ && now - *load_uneven_since_ >= kLoadLasts;
  AddLoads(view);
  for (const ShardId shard : port_->Findings().differing) view.differing.insert(shard);
  return view;
}

// What a node said that is silent now counts for sizes only, where nobody else knows them: who
// leads is what the living say. Two of them may say that they do, one in the former epoch. The rows
// of a learner may still be on their way.
void PlacementLeader::AddLoads(rebalance::ClusterView& view) const {
  std::map<ShardId, Epoch> led;                // in which epoch the leader leads
  std::map<ShardId, std::uint64_t> otherwise;  // bytes, as the others say
  for (const auto& [id, heard] : heard_) {
    const bool alive = Alive(id);
    for (const ReplicaReport& replica : heard.report.replicas) {
      if (view.state->Shard(replica.key.shard) == nullptr) continue;  // a twin
      rebalance::ShardLoad& load = view.loads[replica.key.shard];
      const bool whole = alive && replica.voter;
      std::uint64_t& bytes = whole ? load.bytes : otherwise[replica.key.shard];
      bytes = std::max(bytes, replica.bytes);
      load.answer_bytes = std::max(load.answer_bytes, replica.storage.answer_bytes);
      if (alive) load.ops_per_s += replica.ops_per_s;
      if (replica.behind) view.behind.insert({replica.key.shard, replica.key.replica});
      if (!alive || !replica.leader || replica.epoch < led[replica.key.shard]) continue;
      led[replica.key.shard] = replica.epoch;
      load.leader = id;
      load.hot_tag = replica.split.hot_tag;
    }
  }
  // A child that has not reported yet must not look like an empty shard that is ready to move.
  for (const rebalance::ShardRecord& shard : view.state->shards()) {
    if (shard.id.value >= view.state->ranges().roots()) view.loads.try_emplace(shard.id);
  }
  for (auto& [shard, load] : view.loads) {
    if (load.bytes == 0) load.bytes = otherwise[shard];
    const SplitCleanup cleanup = CleanupOf(shard);
    load.sweeping = cleanup.sweeping;
    load.uncompacted_splits = cleanup.uncompacted_splits;
    const auto lasting = lasting_ops_.find(shard);
    if (lasting != lasting_ops_.end()) load.lasting_ops_per_s = lasting->second;
  }
}

// Of two that say they lead, one is in the former epoch.
NodeId PlacementLeader::LeaderOf(ShardId shard) const {
  NodeId leader;
  Epoch led;
  for (const auto& [id, heard] : heard_) {
    if (!Alive(id)) continue;
    const auto& replicas = heard.report.replicas;  // in the order of their keys
    auto replica = std::lower_bound(
        replicas.begin(), replicas.end(), shard,
        [](const ReplicaReport& report, ShardId s) { return report.key.shard < s; });
    for (; replica != replicas.end() && replica->key.shard == shard; ++replica) {
      if (!replica->leader || replica->epoch < led) continue;
      led = replica->epoch;
      leader = id;
    }
  }
  return leader;
}

SplitCleanup PlacementLeader::CleanupOf(ShardId shard) const {
  return FindSplitCleanup(*port_->state(), shard, heard_, [this](NodeId id) { return Alive(id); });
}

std::string PlacementLeader::DrainObstacle(NodeId node) const {
  std::string problem = port_->state()->DrainProblem(node);
  if (!problem.empty()) return problem;
  rebalance::ClusterView view = View();
  view.also_draining = node;
  return rebalance::DrainObstacle(view);
}

rebalance::Plan PlacementLeader::Plan() const {
  rebalance::ClusterView view = View();
  const std::size_t shards = view.state->shards().size();
  view.reasons_a_shard = std::clamp<std::size_t>(kShownReasons / shards, 3, 50);
  const rebalance::SplitAdvice splits = splits_.Advise(view);
  view.shrinking = splits.shrinking;
  rebalance::Plan plan = rebalance::PlanToShow(view, kShownMoves);
  for (const rebalance::PendingSplit& split : splits.pending) {
    plan.rejected.push_back({split.shard, {}, {}, split.rule, split.reason});
  }
  return plan;
}

void PlacementLeader::FollowLoads(const rebalance::ClusterView& view, Instant now) {
  const double idle_weight = std::min(1.0, Seconds(now - std::exchange(followed_at_, now)) / 30s);
  for (const auto& [shard, load] : view.loads) {
    const auto [known, fresh] = lasting_ops_.try_emplace(shard, load.ops_per_s);
    const double weight = load.ops_per_s > 0 ? 1.0 / 30 : idle_weight;  // under load: each second
    if (!fresh) known->second += (load.ops_per_s - known->second) * weight;
  }
}

PlacementLeader::Seen PlacementLeader::SeenNow() const {
  const rebalance::PlacementState& state = *port_->state();
  const auto drains = [](const auto& node) { return node.second.state == NodeState::kDraining; };
  return {state.version(), state.ActiveMoves().size(),
          std::ranges::count_if(state.nodes(), drains)};
}

rebalance::Turn PlacementLeader::TurnOf(MoveId move) {
  if (AwaitsFirstReports()) return {"the nodes have not reported yet", ""};
  const Instant now = port_->executor().Now();
  if (!turns_.contains(move) || turns_for_ != SeenNow() || now - turned_at_ >= kReplanEvery) {
    turns_ = rebalance::WaitingTurns(View());
    turns_for_ = SeenNow();
    turned_at_ = now;
  }
  const auto turn = turns_.find(move);
  return turn == turns_.end() ? rebalance::Turn() : turn->second;
}

void PlacementLeader::StartMoves() {
  if (proposing_moves_ > 0 || reconciler_.updates_map() || !AllHeard()) return;
  const Instant now = port_->executor().Now();
  const Seen seen = SeenNow();
  const bool changed = planned_for_ != seen;
  if (!changed && planned_at_.ns > 0 && now - planned_at_ < kReplanEvery) return;
  const rebalance::DecreeKey last_decree = port_->state()->decrees().rbegin()->first;
  const bool idle = !changed && idle_since_ == last_decree && port_->state()->Steady();
  if (idle && now - planned_at_ < kReplanIdleEvery) return;
  planned_at_ = now;
  planned_for_ = seen;
  rebalance::ClusterView view = View();
  if (now - followed_at_ >= kReplanEvery) FollowLoads(view, now);
  const rebalance::Plan plan = rebalance::MakePlan(view, kPlanLimit);
  plan_times_.Record(port_->executor().Now() - now);
  idle_since_.reset();
  const auto unused = [](const auto& shard) { return shard.second.ops_per_s == 0; };
  if (plan.moves.empty() && plan.transfers.empty() && std::ranges::all_of(view.loads, unused)) {
    idle_since_ = last_decree;
  }
  if (!plan.load_is_uneven) load_uneven_since_.reset();
  if (plan.load_is_uneven && !load_uneven_since_) load_uneven_since_ = now;
  HandLeadersOver(plan);
  splits_.Observe(view);
  if (!splits_.waits().empty()) idle_since_.reset();
  const rebalance::SplitAdvice splits = splits_.Advise(view);
  view.shrinking = splits.shrinking;
  const rebalance::Startable moves = rebalance::StartableNow(view, plan);
  // Splits come after repairs and drains, and before balancing.
  if (moves.urgent || !StartSplits(splits.start)) {
    for (const rebalance::PlannedMove& move : moves.start) StartOne(move);
  }
  StoreSplitWaits();
}

void PlacementLeader::StoreSplitWaits() {
  const rebalance::PlacementState* state = port_->state();
  if (!state || state->format_level() < kFormatLevel4) return;
  if (state->split_waits() == splits_.waits()) return;
  ++proposing_moves_;
  port_->Propose(rebalance::SetSplitWaits{splits_.waits()},
                 scope_.Guard([this](const CommandResult&) { --proposing_moves_; }));
}

bool PlacementLeader::StartSplits(const std::vector<rebalance::StartSplit>& splits) {
  for (const rebalance::StartSplit& split : splits) {
    ++proposing_moves_;
    port_->Propose(split, scope_.Guard([this](const CommandResult&) { --proposing_moves_; }));
  }
  return proposing_moves_ > 0;
}

// A rate says what was, and both leaders count for a while: those that even out the load pause
// until the reports have followed, or they would go too far and have to come back.
void PlacementLeader::HandLeadersOver(const rebalance::Plan& plan) {
  using rebalance::TransferCause;
  const Instant now = port_->executor().Now();
  const auto for_load = [](const auto& transfer) { return transfer.cause == TransferCause::kLoad; };
  const bool wanted = std::ranges::any_of(plan.transfers, for_load);
  load_transfers_wanted_since_ = wanted ? std::min(load_transfers_wanted_since_, now) : kNever;
  const bool settled = wanted && now - load_transfers_wanted_since_ >= kLoadPersists &&
                       (load_transfers_at_.ns == 0 || now - load_transfers_at_ >= kLoadSettles);
  const int most = TransfersATime(port_->state()->shards().size());
  int transfers = 0;
  for (const rebalance::PlannedTransfer& transfer : plan.transfers) {
    const bool load = transfer.cause == TransferCause::kLoad;
    const bool leaves = transfer.cause == TransferCause::kLeaves;
    if (!leaves && !port_->state()->settings().rebalance) continue;
    if (load && !settled) continue;
    if (transfers >= (load ? kLoadTransfersATime : most)) continue;
    if (load) load_transfers_at_ = now;
    ++transfers;
    Transfer(transfer, {});
  }
}

void PlacementLeader::StartOne(const rebalance::PlannedMove& move) {
  const bool optional = move.start.cause == rebalance::MoveCause::kBalance;
  if (optional && port_->Findings().differing.contains(move.start.shard)) return;  // keeps evidence
  ++proposing_moves_;
  port_->Propose(move.start, scope_.Guard([this](const CommandResult&) { --proposing_moves_; }));
}

// Leaders are evened out by handing over; an attempt that fails is planned again.
void PlacementLeader::Transfer(const rebalance::PlannedTransfer& transfer,
                               std::function<void(bool)> done) {
  const rebalance::ShardRecord* shard = port_->state()->Shard(transfer.shard);
  if (!shard) return;
  const ChangeMembers change{
      ChangeKind::kTransferLeader, {}, shard->entry.epoch, {transfer.to_replica, transfer.to}};
  auto then = [this, transfer, done = std::move(done)](const RpcResponse& response) {
    const bool handed = response.code == Errc::kOk;
    const rebalance::NoteTransfer note{transfer.shard, transfer.from, transfer.to, transfer.reason};
    if (handed) port_->Propose(note, [](const CommandResult&) {});
    if (handed) port_->OnHandedOver(transfer.shard, transfer.from, response);
    if (done) done(handed);
  };
  port_->CallNode(transfer.from, {Method::kChangeMembers, transfer.shard, 1000, Encode(change)},
                  scope_.Guard(std::move(then)));
}

void PlacementLeader::HandOver(const std::vector<rebalance::PlannedTransfer>& transfers) {
  Instant at = port_->executor().Now();
  if (!transfers.empty()) load_transfers_at_ = at;
  for (const rebalance::PlannedTransfer& transfer : transfers) {
    port_->executor().RunAt(
        at, scope_.Guard([this, transfer, at] { TransferBy(transfer, at + kApprovedTransfer); }));
    at = at + kBetweenApproved;
  }
}

// Who leads by now is another one, or was chosen by an operator: then the plan is out of date.
void PlacementLeader::TransferBy(const rebalance::PlannedTransfer& transfer, Instant deadline) {
  const NodeId leader = LeaderOf(transfer.shard);
  const bool placed =
      transfer.cause != rebalance::TransferCause::kLeaves && IsPlaced(transfer.shard);
  const bool outdated = placed || (leader && leader != transfer.from);
  if (outdated || port_->executor().Now() >= deadline) return;
  const auto again = [this, transfer, deadline](bool handed) {
    if (handed) return;
    Executor& executor = port_->executor();
    executor.RunAt(executor.Now() + port_->config().report_every,
                   scope_.Guard([this, transfer, deadline] { TransferBy(transfer, deadline); }));
  };
  leader ? Transfer(transfer, again) : again(false);
}

std::string WhyGone(PlacementPort& port, const PlacementLeader& leader, const ReplicaPlace& place) {
  std::string why = port.state()->WhyGone(place);
  if (why.empty() && leader.Silent(place.node)) {
    why = "node " + ToString(place.node) + " is not responding";
  }
  return rebalance::DisplayText(why);
}

std::vector<FullDisk> FindFullDisks(const PlacementLeader& leader) {
  std::vector<FullDisk> full;
  for (const auto& [node, heard] : leader.heard()) {
    for (const DiskReport& disk : heard.report.disks) {
      const bool is_full = disk.capacity_bytes != 0 && disk.used_bytes >= disk.capacity_bytes;
      if (!is_full || disk.failed || !leader.Alive(node)) continue;
      const auto& records = heard.report.node.disks;
      const auto record =
          std::ranges::find(records, disk.incarnation, &rebalance::DiskRecord::incarnation);
      full.push_back({node, disk.incarnation, record == records.end() ? "" : record->path});
    }
  }
  return full;
}

}  // namespace decree::node
