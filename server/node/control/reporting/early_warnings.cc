#include "server/node/control/reporting/early_warnings.h"

#include <chrono>
#include <optional>
#include <utility>

#include "kv/state/shard_quotas.h"

namespace decree::node {
namespace {

constexpr std::chrono::days kCertificateNotice{14};
constexpr Duration kWarningLogInterval = std::chrono::hours(1);

std::string DescribeExpiry(std::chrono::seconds left) {
  if (left <= std::chrono::seconds::zero()) return "has expired";
  const auto days = std::chrono::ceil<std::chrono::days>(left).count();
  return "expires within " + (days == 1 ? "a day" : std::to_string(days) + " days");
}

std::optional<rebalance::NodeWarning> CheckCertificateExpiry(ControlContext& node) {
  const std::int64_t ends_s = node.config.certificate_ends ? node.config.certificate_ends() : 0;
  if (ends_s == 0) return std::nullopt;
  const auto now_s = static_cast<std::int64_t>(node.control_executor().WallNow() / 1000);
  const std::chrono::seconds left(ends_s - now_s);
  if (left > kCertificateNotice) return std::nullopt;
  return rebalance::NodeWarning{.kind = "certificate_expiry",
                                .reason = "the certificate of node " + ToString(node.node()) +
                                          " or of its CA " + DescribeExpiry(left) +
                                          "; renew it, or new connections will fail"};
}

}  // namespace

std::vector<rebalance::NodeWarning> EarlyWarnings::Check(ControlContext& node) {
  std::vector<rebalance::NodeWarning> warnings;
  if (auto expiry = CheckCertificateExpiry(node)) warnings.push_back(*std::move(expiry));
  const Instant now = node.control_executor().Now();
  const SnapshotLimitPercents percents = node.read_snapshots.Figures(now).limits;
  for (std::size_t i = 0; i < percents.size(); ++i) {
    if (percents.at(i) < store::kQuotaAlarmPercent) continue;
    warnings.push_back({"snapshot_limit", kSnapshotLimits.at(i),
                        "the snapshots on node " + ToString(node.node()) + " use " +
                            std::to_string(percents.at(i)) + " % of their limit on " +
                            kSnapshotLimits.at(i) +
                            "; at the limit, snapshots fail; see `decree snapshot list`"});
  }
  for (const rebalance::NodeWarning& warning : warnings) {
    Instant& next = next_log_.try_emplace(warning.kind + warning.limit, now).first->second;
    if (now < next) continue;
    next = now + kWarningLogInterval;
    node.Log(LogLevel::kWarn, warning.reason);
  }
  return warnings;
}

}  // namespace decree::node
