#include "server/node/control/startup/gathering.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "kv/base/histogram.h"
#include "server/node/control/startup/boot.h"

namespace decree::node {
namespace {

constexpr Duration kGatherPause = 200ms;
constexpr std::uint64_t kGatherTimeoutMs = 1000;
// With fewer nodes, a shard has one voter in any case.
constexpr std::size_t kFewestFounders = 3;

bool Lower(const GatherResponse& a, const GatherResponse& b) {
  return std::tie(a.body.address, a.body.token) < std::tie(b.body.address, b.body.token);
}

GatherAnswer DescribeGatherer(const ControlContext& node, ClusterId cluster) {
  GatherAnswer self;
  self.cluster = cluster;
  self.gathers = !cluster && node.config.bootstrap_expect > 0;
  self.token = node.disks.front()->incarnation();
  self.address = node.config.advertise_rpc;
  return self;
}

}  // namespace

RpcResponse AnswerGatherer(const ControlContext& node, const Catalogs& catalogs,
                           const RpcRequest& request) {
  GatherResponse self{DescribeGatherer(node, node.cluster()), FoundingLevel(node.config)};
  const Result<FormatLevel> asked = Decode<FormatLevel>(request.body);
  // This node could not join a cluster that the asker founds at an older level.
  if (asked && *asked < kOldestLevel) self.body.gathers = false;
  if (self.body.gathers && asked) *self.extension = DescribeNode(node, catalogs, NodeId{});
  return Success(Encode(self));
}

FormatLevel FoundingLevel(const NodeConfig& config) {
  return std::min(config.format_level, config.newest_format_level);
}

void Gathering::Run() {
  if (node_->stopping) {
    return done_(Error(Errc::kShuttingDown, "stopped while waiting to bootstrap"));
  }
  present_ = {GatherResponse{DescribeGatherer(*node_, ClusterId{})}};
  silent_.clear();
  level_ = FoundingLevel(node_->config);
  missing_ = node_->config.join.size();
  for (std::size_t i = 0; i < node_->config.join.size(); ++i) {
    node_->transport->CallAddress(
        node_->control_executor(), node_->config.join[i],
        RpcRequest{Method::kGather, kPlacementShard, kGatherTimeoutMs, Encode(level_)},
        [self = shared_from_this(), i](RpcResponse response) { self->OnAnswer(i, response); });
  }
}

void Gathering::OnAnswer(std::size_t asked, const RpcResponse& response) {
  Result<GatherResponse> answer = DecodeExtended<GatherResponse>(response);
  if (answer && !answer->body.cluster && answer->level < kOldestLevel) answer = Errc::kImpossible;
  if (!answer) silent_.insert(node_->config.join[asked]);
  if (answer && answer->body.cluster) member_ = asked;
  const auto same = [&](const auto& known) { return known.body.token == answer->body.token; };
  if (answer && answer->body.gathers && std::none_of(present_.begin(), present_.end(), same)) {
    level_ = std::min(answer->level, level_);
    present_.push_back(*std::move(answer));
  }
  if (--missing_ == 0) OnRound();
}

void Gathering::OnRound() {
  if (node_->stopping) return Run();
  if (member_) return done_(Outcome{member_});
  const bool enough = present_.size() >= node_->config.bootstrap_expect;
  const bool lowest = std::min_element(present_.begin(), present_.end(), Lower) == present_.begin();
  if (enough && lowest) return Found();
  if (node_->control_executor().Now() >= deadline_) return done_(TimedOut());
  LogProgress();
  node_->RunAfter(kGatherPause, [self = shared_from_this()] { self->Run(); });
}

void Gathering::Found() {
  Outcome outcome{std::nullopt, level_};
  if (present_.size() < kFewestFounders) return done_(outcome);
  std::ranges::sort(present_, Lower);
  for (std::size_t i = 1; i < present_.size(); ++i) {
    outcome.other_founders.push_back(*present_[i].extension);
  }
  done_(outcome);
}

std::string Gathering::Progress() const {
  return "found " + std::to_string(present_.size()) + " of " +
         std::to_string(node_->config.bootstrap_expect) + " expected nodes";
}

Error Gathering::TimedOut() const {
  std::string text = "failed to form the cluster within " +
                     FormatDuration(node_->config.join_timeout.count()) + ": " + Progress();
  const char* separator = "; no response from ";
  for (const std::string& address : silent_) text += std::exchange(separator, ", ") + address;
  return {Errc::kUnavailable,
          text + "; start all nodes with the same join list and bootstrap_expect"};
}

void Gathering::LogProgress() {
  if (std::exchange(logged_, present_.size()) == present_.size()) return;
  node_->Log(LogLevel::kInfo, "waiting to bootstrap the cluster: " + Progress());
}

}  // namespace decree::node
