#include "rebalance/monitor/load_tracker.h"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <utility>

#include "kv/base/check.h"

namespace decree::rebalance {
namespace {

constexpr Duration kLoadWindow = 5s;
constexpr std::size_t kRecentWindows = 4;
constexpr double kNegligibleLoad = 0.02;
constexpr double kNegligibleWork = 100;
constexpr double kMinSpeed = 0.05;
constexpr double kSpeedNoise = 0.15;
// In a cluster that has not changed for this long, only noise could still alter a speed.
constexpr Duration kLearningTime = 10min;
constexpr Duration kRevisionMemory = 1h;

// Waits for a CPU begin only near saturation, so a low load promises up to twice too much.
double CautiousLoad(double load) {
  return std::max(load, std::clamp(2 * load, kNegligibleLoad, 0.5));
}

}  // namespace

void LoadTracker::OnReport(const NodeReport& report, Instant now) {
  Node& node = nodes_[report.node.id];
  if (const NodeProfile old = std::exchange(node.profile, report.profile); old != node.profile) {
    if (old.millicores != 0 && old.millicores != node.profile.millicores) node.learned = 1;
    DeriveSpeeds();
  }
  const std::optional<double> load = report.vitals.load();
  if (!load) return;
  node.present_load = std::midpoint(node.present_load.value_or(*load), *load);
  double led = 0;
  double applied = 0;
  std::uint64_t roles = 0;
  for (const ReplicaReport& replica : report.replicas) {
    roles = 1'000'003 * roles + 2 * std::uint64_t{replica.key.shard.value} + 1 + replica.leader;
    // That is much work which the rates do not show, and it ends.
    if (replica.storage.compacted_depth.value_or(replica.split.depth) < replica.split.depth)
      node.compacted_at = now;
    if (replica.key.shard == kPlacementShard) continue;
    led += replica.ops_per_s - (replica.vitals ? replica.vitals->direct_reads_per_s : 0);
    applied += replica.vitals ? replica.vitals->writes_per_s : 0;
  }
  if (std::exchange(node.roles, roles) != roles) {
    node.roles_changed_at = now;
    node.load.Follow(now);
    node.work.Follow(now);
  }
  // Leaders do not count: they move after each revision, so learning would prolong itself.
  if (std::exchange(node.replicas, report.replicas.size()) != report.replicas.size())
    changed_at_ = now;
  Window& window = node.current;
  const std::vector<std::uint32_t>& percents = report.vitals.busy_percents;
  ++window.reports;
  const auto add = [&](double& mean, double sample) { mean += (sample - mean) / window.reports; };
  add(window.led, led);
  add(window.work, led + applied);
  add(window.load, *load);
  window.worker_loads.resize(percents.size());
  for (std::size_t i = 0; i < percents.size(); ++i)
    add(window.worker_loads[i], percents[i] / 100.0);
}

void LoadTracker::Tick(Instant now) {
  DECREE_CHECK(now >= window_began_);
  if (now - window_began_ < kLoadWindow) return;
  const Duration elapsed = now - std::exchange(window_began_, now);
  for (auto& [id, node] : nodes_) EndWindow(node, elapsed, now);
  if (now - changed_at_ < kLearningTime) ReviseSpeeds(now);
  DeriveSpeeds();
}

void LoadTracker::EndWindow(Node& node, Duration elapsed, Instant now) {
  Window window = std::exchange(node.current, {});
  if (!node.recent.empty() && node.recent[0].worker_loads.size() != window.worker_loads.size()) {
    node = {};  // It was away, and may have come back on another machine.
  }
  if (window.reports == 0) return;
  if (node.load.Add(window.load, elapsed, now, kNegligibleLoad)) changed_at_ = now;
  if (node.work.Add(window.work, elapsed, now, kNegligibleWork)) changed_at_ = now;
  node.recent.push_front(std::move(window));
  if (node.recent.size() > kRecentWindows) node.recent.pop_back();
}

// By comparison with the nodes that have time to spare. None: the known speeds explain its load.
std::optional<double> LoadTracker::SpeedOfBottleneck(const Node& node) const {
  if (node.recent.empty() || node.recent[0].work == 0) return std::nullopt;
  if (window_began_ - node.compacted_at < kLoadWindow) return std::nullopt;
  const Window& own = node.recent[0];
  double work = 0;
  double used_speed = 0;
  double extra_applied = 0;
  for (const auto& [id, peer] : nodes_) {
    if (peer.recent.empty()) continue;
    const Window& other = peer.recent[0];
    if (other.work < kNegligibleWork || !CouldRelieve(other.load, own.load)) continue;
    work += other.work;
    used_speed += CautiousLoad(other.load) * peer.speed;
    extra_applied += (1 - kSpeedNoise) * (own.work - own.led) - (other.work - other.led);
  }
  if (work == 0) return std::nullopt;
  const double measured = own.work / own.load * used_speed / work;
  if (measured < (1 - kSpeedNoise) * node.speed) return measured;
  // If it applies more writes than they do, the planner must count those from now on. While
  // replicas move, that is to be expected.
  const bool settled = window_began_ - node.roles_changed_at > kLoadWindow;
  return !revised_at_ && settled && extra_applied > 0 ? std::optional(node.speed) : std::nullopt;
}

// A speed only falls. A node that was underrated shows that by making the others the bottleneck.
void LoadTracker::ReviseSpeeds(Instant now) {
  constexpr int kMinWindows = 3;
  constexpr int kMaxDoublings = 5;
  for (auto& [id, node] : nodes_) {
    const std::optional<double> measured = SpeedOfBottleneck(node);
    node.suspect_windows = measured ? node.suspect_windows + 1 : 0;
    node.best_measured = measured ? std::max(node.best_measured, *measured) : 0;
    if (revised_at_ && now - *revised_at_ > kRevisionMemory) node.revisions = 0;
  }
  double fastest = 0;
  for (auto& [id, node] : nodes_) {
    // A shard with costly requests makes each of its leaders look slow, so each revision needs
    // evidence for twice as long as the last.
    if (node.suspect_windows >= kMinWindows << std::min(node.revisions, kMaxDoublings)) {
      node.learned *= std::exchange(node.best_measured, 0) / node.speed;
      node.suspect_windows = 0;
      ++node.revisions;
      revised_at_ = now;
    }
    if (!node.recent.empty()) fastest = std::max(fastest, node.learned);
  }
  for (auto& [id, node] : nodes_) {
    if (!node.recent.empty()) node.learned = std::max(node.learned / fastest, kMinSpeed);
  }
}

// The number of CPUs alone says too little, so only a quota makes a node count as weaker.
void LoadTracker::DeriveSpeeds() {
  std::uint32_t most = 1;
  for (const auto& [id, node] : nodes_) most = std::max(most, node.profile.millicores);
  double fastest = 0;
  for (auto& [id, node] : nodes_) {
    const double share = std::max(kMinSpeed, static_cast<double>(node.profile.millicores) / most);
    const bool weaker = node.profile.has_cpu_quota && share < 1 - kSpeedNoise;
    node.speed = node.learned * (weaker ? share : 1);
    if (node.present_load) fastest = std::max(fastest, node.speed);
  }
  for (auto& [id, node] : nodes_) {
    node.speed = std::clamp(node.speed / (fastest > 0 ? fastest : 1), kMinSpeed, 1.0);
    DECREE_CHECK(node.speed > 0 && node.learned <= 1);
  }
}

void LoadTracker::Save(MonitorHistory& history) const {
  if (!revised_at_) return;
  for (const auto& [id, node] : nodes_)
    history.speed_permille[id] = static_cast<std::uint32_t>(std::lround(1000 * node.learned));
}

void LoadTracker::Restore(const MonitorHistory& history, Instant now) {
  for (const auto& [id, permille] : history.speed_permille) {
    nodes_[id].learned = std::clamp(permille / 1000.0, kMinSpeed, 1.0);
    revised_at_ = now;
  }
  DeriveSpeeds();
}

void LoadTracker::AddTo(ClusterView& view) const {
  const bool learning = window_began_ - changed_at_ < kLearningTime;
  const auto is_weak = [](const auto& node) { return node.second.speed < 1; };
  const bool unequal = revised_at_ || std::ranges::any_of(nodes_, is_weak);
  for (const auto& [id, node] : nodes_) {
    if (unequal) view.node_speeds[id] = node.speed;
    if (node.present_load) view.present_loads[id] = *node.present_load;
    if (node.recent.empty()) continue;
    view.node_loads[id] = node.load.steady();
    if (node.recent.size() < kRecentWindows) continue;
    std::vector<double>& means = view.worker_loads[id];
    means.resize(node.recent[0].worker_loads.size());
    for (const Window& window : node.recent) {
      for (std::size_t i = 0; i < means.size(); ++i)
        means[i] += window.worker_loads.at(i) / kRecentWindows;
    }
    // A borderline case has had its chance, and must not be tipped by noise hours later.
    for (double& mean : means) mean = learning ? mean : std::midpoint(mean, 0.5);
  }
}

}  // namespace decree::rebalance
