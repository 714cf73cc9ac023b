#include "server/node/control/gathering.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace decree::node {
namespace {

constexpr Duration kGatherPause = 200ms;
constexpr std::uint64_t kGatherTimeoutMs = 1000;

bool Lower(const GatherAnswer& a, const GatherAnswer& b) {
  return std::tie(a.address, a.token) < std::tie(b.address, b.token);
}

}  // namespace

GatherAnswer DescribeGatherer(const ControlContext& node, ClusterId cluster) {
  GatherAnswer self;
  self.cluster = cluster;
  self.gathers = !cluster && node.config.bootstrap_expect > 0;
  self.token = node.disks.front()->incarnation();
  self.address = node.config.advertise_rpc;
  return self;
}

FormatLevel FoundingLevel(const NodeConfig& config) {
  return std::min(config.format_level, config.newest_format_level);
}

void Gathering::Run() {
  if (node_->stopping) {
    return done_(Error(Errc::kShuttingDown, "stopped while waiting to bootstrap"));
  }
  present_ = {DescribeGatherer(*node_, ClusterId{})};
  level_ = FoundingLevel(node_->config);
  missing_ = node_->config.join.size();
  for (const std::string& address : node_->config.join) {
    node_->transport->CallAddress(
        node_->control_executor(), address,
        RpcRequest{Method::kGather, kPlacementShard, kGatherTimeoutMs, Encode(level_)},
        [self = shared_from_this()](RpcResponse response) { self->OnAnswer(response); });
  }
}

void Gathering::OnAnswer(const RpcResponse& response) {
  Result<WithLevel<GatherAnswer>> answer = Errc::kUnavailable;
  if (response.code == Errc::kOk) answer = DecodeWithLevel<GatherAnswer>(response.body);
  if (answer && answer->body.cluster) cluster_found_ = true;
  const auto same = [&](const GatherAnswer& known) { return known.token == answer->body.token; };
  if (answer && answer->body.gathers && std::none_of(present_.begin(), present_.end(), same)) {
    level_ = std::clamp(answer->level, kFirstFormatLevel, level_);
    present_.push_back(std::move(answer->body));
  }
  if (--missing_ == 0) OnRound();
}

void Gathering::OnRound() {
  if (node_->stopping) return Run();
  if (cluster_found_) return done_(Outcome{});
  const bool enough = present_.size() >= node_->config.bootstrap_expect;
  const bool lowest = std::min_element(present_.begin(), present_.end(), Lower) == present_.begin();
  if (enough && lowest) return done_(Outcome{true, level_});
  LogProgress();
  node_->RunAfter(kGatherPause, [self = shared_from_this()] { self->Run(); });
}

void Gathering::LogProgress() {
  if (std::exchange(logged_, present_.size()) == present_.size()) return;
  node_->Log(LogLevel::kInfo,
             "waiting to bootstrap the cluster: found " + std::to_string(present_.size()) + " of " +
                 std::to_string(node_->config.bootstrap_expect) + " expected nodes");
}

}  // namespace decree::node
