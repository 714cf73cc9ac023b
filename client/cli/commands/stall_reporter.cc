#include "client/cli/commands/stall_reporter.h"

#include <map>

#include "client/cli/commands/move_view.h"

namespace decree::cli {

std::string StallReporter::Observe(double progress) {
  constexpr std::chrono::seconds kStalledAfter{10};
  if (std::exchange(progress_, progress) != progress) {
    since_ = Clock::now();
    reported_.clear();
  }
  if (Clock::now() - since_ < kStalledAfter) return {};
  const std::string reasons = Explain();
  since_ = Clock::now();
  if (std::exchange(reported_, reasons) == reasons || reasons.empty()) return {};
  return "no progress for " + std::to_string(kStalledAfter.count()) + " s:\n" + reasons;
}

json::value StallReporter::Ask(const char* method, const std::string& target) const {
  const Result<AdminReply> reply = db_.Admin(method, target);
  boost::system::error_code malformed;
  return reply && reply->status < 400 ? json::parse(reply->body, malformed) : json::value();
}

// Most shards wait for the same reason, so one stands for all that differ only in numbers.
std::string StallReporter::Explain() {
  const auto concerns = [this](const json::value& move) {
    return node_.empty() || Field(move, "from") == node_;
  };
  std::map<std::string, std::string> examples;
  double copied = 0;
  const json::value moves = Ask("GET", "/v1/admin/moves?ended=0");
  for (const json::value& move : List(moves, "moves")) {
    if (!concerns(move)) continue;
    if (Number(move, "bytes_per_s") > 0) copied += Number(move, "bytes_done");
    examples.emplace(Field(move, "stage"), MoveLine(move));
  }
  if (std::exchange(copied_bytes_, copied) < copied) return {};  // a large shard takes a while
  const json::value plan = Ask("POST", "/v1/admin/plan");
  for (const json::value& move : List(plan, "rejected")) {
    if (!concerns(move)) continue;
    const std::string reason = DisplayField(move, "reason", Format::kTable);
    std::string kind = reason;
    std::erase_if(kind, [](char c) { return c >= '0' && c <= '9'; });
    examples.emplace(std::move(kind), "shard " + Field(move, "shard") + ": " + reason);
  }
  std::string lines;
  for (const auto& [kind, example] : examples) lines += "  " + Printable(example) + '\n';
  if (!lines.empty()) return lines;
  return std::string(plan.is_null() ? "  the plan is unavailable"
                                    : "  the planner names no obstacle") +
         "; see `decree status`\n";
}

}  // namespace decree::cli
