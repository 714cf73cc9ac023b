#include "kv/routing/node_probes.h"

#include <algorithm>
#include <cstdint>

namespace decree {

void NodeProbes::Probe(NodeId node) {
  if (node == courier_.self()) return;
  const Instant now = executor_.Now();
  const auto [entry, is_new] = nodes_.try_emplace(node);
  State& state = entry->second;
  if (!is_new && now - state.probed_at < timeout_ / 2) return;
  state.probed_at = now;
  state.silent_from = std::min(state.silent_from, now + timeout_);
  const auto timeout_ms =
      static_cast<std::uint64_t>(std::chrono::ceil<milliseconds>(timeout_) / 1ms);
  courier_.Call(node, {Method::kGetMap, {}, timeout_ms, {}},
                scope_.Guard([this, &state](const RpcResponse& response) {
                  state.silent_from = response.code == Errc::kOk ? kNever : executor_.Now();
                }));
}

void NodeProbes::OnResponse(NodeId node) {
  if (const auto found = nodes_.find(node); found != nodes_.end())
    found->second.silent_from = kNever;
}

bool NodeProbes::Responds(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? node == courier_.self() : found->second.silent_from == kNever;
}

bool NodeProbes::IsSilent(NodeId node) const {
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.silent_from <= executor_.Now();
}

}  // namespace decree
