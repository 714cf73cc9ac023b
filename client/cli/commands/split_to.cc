#include "client/cli/commands/split_to.h"

#include <algorithm>
#include <map>
#include <ostream>
#include <queue>
#include <tuple>
#include <utility>

#include "client/cli/commands/admin_poll.h"
#include "client/cli/interrupt.h"
#include "kv/json/admin_moves.h"

namespace decree::cli {
namespace {

constexpr auto kSplitPollInterval = std::chrono::milliseconds(50);
// Reports lag, so a healthy replica may still be listed as behind for a moment.
constexpr auto kSplitRefusalGrace = std::chrono::seconds(3);
// Four quarters read as much as two rounds of halves, and write half as much. Eighths would read
// more.
constexpr int kSplitsPerCompaction = 2;

bool IsCleaningUp(const admin::Shard& shard) { return shard.sweeping || shard.compacting; }

class SplitRun {
 public:
  SplitRun(Context& context, const SplitToOptions& options)
      : context_(context), options_(options) {}

  Status Run() {
    while (!Interrupted()) {
      const auto began = PollClock::now();
      const auto listed = PollAdmin<admin::Shards>(context_, "/v1/admin/shards");
      if (!listed) return listed.error();
      const std::vector<admin::Shard>& shards = listed->shards;
      shards_ = shards.size();
      if (shards_ >= options_.target && !options_.watch) return {};
      const std::vector<std::uint32_t> chosen = ChooseSplits(SizesOf(shards), options_.target);
      const admin::Shard* awaited = FindAwaited(shards, chosen);
      if (awaited == nullptr && chosen.empty()) return {};
      if (awaited != nullptr) {
        const bool led = awaited->leader.has_value();
        Show("waiting for shard " + CellText(awaited->id) +
             (led ? " to remove the keys of its other half" : " to report a leader"));
      } else if (Status round = SplitAll(chosen); !round) {
        return round;
      }
      PauseAfterPoll(awaited != nullptr ? began : PollClock::now(), 4 * kSplitPollInterval);
    }
    return GivenUp();
  }

  void EndLine() {
    if (context_.err_is_terminal && !shown_.empty()) context_.err << '\n';
  }
  std::size_t shards() const { return shards_; }
  const json::array& moves() const { return moves_; }
  const std::optional<AdminReply>& refusal() const { return refusal_; }

 private:
  struct Half {
    double bytes = 0;  // estimated until it is counted
    int uncompacted_splits = 0;
  };

  std::vector<ShardSize> SizesOf(const std::vector<admin::Shard>& shards) const {
    std::vector<ShardSize> sizes;
    for (const admin::Shard& shard : shards) {
      const std::uint32_t id = shard.id.value;
      const auto half = halves_.find(id);
      const bool estimated = half != halves_.end() && shard.sweeping;
      sizes.push_back({id, static_cast<Depth>(shard.depth.value_or(0)),
                       estimated ? half->second.bytes : static_cast<double>(shard.bytes),
                       half != halves_.end()});
    }
    return sizes;
  }

  // A half splits again at once only if all unfinished halves do. Otherwise the choice among them
  // needs their exact sizes. Null: there is nothing to wait for.
  const admin::Shard* FindAwaited(const std::vector<admin::Shard>& shards,
                                  const std::vector<std::uint32_t>& chosen) {
    for (const admin::Shard& shard : shards) {
      const std::uint32_t id = shard.id.value;
      const auto half = halves_.find(id);
      const bool is_chosen = std::ranges::count(chosen, id) > 0;
      if (half == halves_.end()) {
        if (IsCleaningUp(shard) && (is_chosen || chosen.empty())) return &shard;
      } else if (!IsCleaningUp(shard)) {
        half->second = {static_cast<double>(shard.bytes), 0};
      } else if (!is_chosen || half->second.uncompacted_splits >= kSplitsPerCompaction) {
        return &shard;
      }
    }
    return nullptr;
  }

  Status SplitAll(const std::vector<std::uint32_t>& chosen) {
    for (std::size_t next = 0; next < chosen.size();) {
      // The planner or another operator may be splitting too.
      const auto cluster = PollAdmin<admin::Cluster>(context_, "/v1/admin/cluster");
      if (!cluster) return cluster.error();
      if (cluster->shards != shards_) return {};
      const Result<std::string> move = Start(chosen[next]);
      if (!move) return move.error();
      if (move->empty()) {
        PauseAfterPoll(PollClock::now(), 4 * kSplitPollInterval);
        continue;
      }
      ++next;
      if (Status ended = AwaitEnd(*move); !ended) return ended;
    }
    return {};
  }

  // The id of the move. Empty: try again, unless the number of shards changes.
  Result<std::string> Start(std::uint32_t shard) {
    const std::string name = "shard " + std::to_string(shard);
    const json::object request{{"during_sweep", true}};
    const auto reply =
        context_.db().Admin("POST", "/v1/admin/shards/" + std::to_string(shard) + ":split",
                            JsonText(request), context_.timeout());
    if (!reply && !IsTemporary(reply.error())) return reply.error();
    if (reply && (reply->status < 400 || reply->status == 409)) {
      refused_since_.reset();
      const auto move = bulk::ParseAnswer<admin::Move>(reply);
      Show(move ? "splitting " + name : "waiting: " + Printable(move.error().detail()));
      return move ? CellText(move->id) : "";
    }
    if (!refused_since_) refused_since_ = PollClock::now();
    const bool temporary = !reply || reply->status >= 503;
    if (PollClock::now() - *refused_since_ <
        (temporary ? context_.patience() : kSplitRefusalGrace)) {
      return std::string();
    }
    if (!reply) return reply.error();
    refusal_ = *reply;
    return Errc::kImpossible;
  }

  Status AwaitEnd(const std::string& id) {
    while (true) {
      const auto began = PollClock::now();
      const auto move = PollAdmin<admin::Move>(context_, "/v1/admin/moves/" + id);
      if (!move) return move.error();
      if (move->ended() && !move->done()) {
        return Error(Errc::kImpossible,
                     "the split of shard " + CellText(move->shard) +
                         " was rolled back: " + WordedCell(move->error, move->error_text));
      }
      if (move->done()) {
        Half& lower =
            halves_.try_emplace(move->shard.value, Half{static_cast<double>(move->bytes_total)})
                .first->second;
        lower = {lower.bytes / 2, lower.uncompacted_splits + 1};
        halves_[move->child.value_or(ShardId()).value] = lower;
        ++shards_;
        moves_.emplace_back(move->id);
        return {};
      }
      if (move->error) {
        Show("move " + id + ": " + Printable(WordedCell(move->error, move->error_text)));
      }
      PauseAfterPoll(began, kSplitPollInterval);
    }
  }

  void Show(const std::string& activity) {
    const std::string line =
        std::to_string(shards_) + " of " + std::to_string(options_.target) + " shards, " + activity;
    if (std::exchange(shown_, line) == line) return;
    context_.err << (context_.err_is_terminal ? "\r\x1b[K" + line : line + '\n') << std::flush;
  }

  Context& context_;
  const SplitToOptions options_;
  std::size_t shards_ = 0;
  std::map<std::uint32_t, Half> halves_;  // that this run has made
  json::array moves_;
  std::optional<PollClock::time_point> refused_since_;
  std::optional<AdminReply> refusal_;
  std::string shown_;
};

}  // namespace

// It plays all remaining splits through, because the half of a large shard may go before a small
// one. A new half stays at least as wide as an even division would make it: its size may come from
// one tag, which no split divides.
std::vector<std::uint32_t> ChooseSplits(const std::vector<ShardSize>& shards,
                                        std::uint32_t target) {
  constexpr std::uint32_t kFutureHalf = kMaxShards;
  const auto later = [](const ShardSize& a, const ShardSize& b) {
    return std::tie(a.bytes, b.depth, b.id) < std::tie(b.bytes, a.depth, a.id);
  };
  std::priority_queue queue(later, shards);
  std::vector<std::uint32_t> chosen;
  for (std::size_t count = shards.size(); count < target && !queue.empty();) {
    const ShardSize largest = queue.top();
    queue.pop();
    if (largest.depth >= kMaxDepth || (largest.is_new_half && 1U << largest.depth >= target))
      continue;
    if (largest.id != kFutureHalf) chosen.push_back(largest.id);
    const ShardSize half{kFutureHalf, largest.depth + 1, largest.bytes / 2, true};
    queue.push(half);
    queue.push(half);
    ++count;
  }
  return chosen;
}

int SplitTo(Context& context, const SplitToOptions& options) {
  const InterruptGuard guard(InterruptGuard::End::kSoon);
  SplitRun run(context, options);
  const Status done = run.Run();
  run.EndLine();
  if (!done && Interrupted()) {
    return context.FailWith(kExitInterrupted, "interrupted; only a running split continues",
                            "to split further, run the command again");
  }
  if (const std::optional<AdminReply>& refusal = run.refusal()) return context.FailWith(*refusal);
  if (!done) return context.Fail(done.error());
  if (context.json_wanted()) {
    return context.Show(json::object{{"shards", run.shards()}, {"moves", run.moves()}}, {});
  }
  context.out << "the store has " << run.shards() << (run.shards() == 1 ? " shard\n" : " shards\n");
  return kExitOk;
}

Status SplitShards(Context& context, const SplitToOptions& options) {
  SplitRun run(context, options);
  const Status done = run.Run();
  run.EndLine();
  return run.refusal() ? Error(Errc::kImpossible, "cannot split: " + run.refusal()->body) : done;
}

}  // namespace decree::cli
