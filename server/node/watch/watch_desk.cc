#include "server/node/watch/watch_desk.h"

#include <algorithm>
#include <utility>

#include "kv/api/subscription.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kLongestPoll = 60s;
// For the log to say that the shard is watched; after that somebody else may be asked.
constexpr Duration kHistoryTimeout = 2s;

}  // namespace

void WatchDesk::Add(WatchRequest&& request, RpcReply&& reply, Instant now) {
  const auto longest = static_cast<std::uint64_t>(kLongestPoll / milliseconds(1));
  const Duration wait = milliseconds(std::min(request.wait_ms, longest));
  request.max_bytes = std::min(request.max_bytes, kLargestEvent);  // far below a frame
  due_.push_back({std::move(request), std::move(reply), now + wait});
  next_end_ = std::min(next_end_, now + wait + kHistoryTimeout);
}

void WatchDesk::Flush(std::uint64_t subscription, Instant now) {
  while (auto waiting = waiting_.extract(subscription)) due_.push_back(std::move(waiting.mapped()));
  for (Poll& poll : due_) {
    if (poll.request.subscription == subscription) poll.end = std::min(poll.end, now);
  }
}

void WatchDesk::FlushAt(std::uint64_t subscription, WallMs time_ms) {
  const auto is_its = [&](const Poll& poll) { return poll.request.subscription == subscription; };
  if (waiting_.contains(subscription) || std::ranges::any_of(due_, is_its)) {
    flush_at_[subscription] = time_ms;
  }
}

// Those who wait have seen all that was applied, unless it is about their keys, or left the history
// before they could see it.
bool WatchDesk::FindConcerned(const store::KvMachine& machine) {
  const std::uint64_t last = machine.facts().last_version;
  if (waiting_.empty() || last <= seen_) return false;
  // What is written to a shard that nobody watched for a moment is not kept.
  const bool lapsed = machine.history().watched_until_ms < machine.facts().time_ms;
  bool everybody = lapsed || machine.history().whole_after > seen_;
  const Status visited = machine.VisitEventKeys(seen_, [this](std::string_view key) {
    for (auto& [id, poll] : waiting_) poll.concerned = poll.concerned || Selects(poll.request, key);
  });
  everybody |= !visited;
  bool anybody = false;
  for (auto& [id, poll] : waiting_) {
    poll.concerned |= everybody;
    anybody |= poll.concerned;
    if (!poll.concerned) poll.request.position = std::max(poll.request.position, last);
  }
  return anybody;
}

void WatchDesk::MakeDue(Instant now) {
  next_end_ = kNever;
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    const auto current = next++;
    const Poll& poll = current->second;
    const bool stays = !poll.concerned && poll.end > now;
    if (stays) next_end_ = std::min(next_end_, poll.end);
    if (!stays) due_.push_back(std::move(waiting_.extract(current).mapped()));
  }
}

void WatchDesk::Serve(const store::KvMachine& machine, bool watched, const RpcResponse& frame,
                      Instant now, WallMs closed_ms) {
  closed_ms_ = closed_ms;
  std::erase_if(flush_at_, [&](const auto& flush) {
    if (flush.second <= closed_ms) Flush(flush.first, now);
    return flush.second <= closed_ms;
  });
  const bool concerns = FindConcerned(machine);
  seen_ = machine.facts().last_version;
  const bool sweep = concerns || now >= next_end_;  // else nobody who waits is looked at
  if (!sweep && due_.empty()) return;
  if (sweep) MakeDue(now);
  if (watched) {
    // An answer may bring the next question at once.
    for (Poll& poll : std::exchange(due_, {})) {
      if (paused()) {
        due_.push_back(std::move(poll));
        continue;
      }
      poll.concerned = false;
      if (Answer(machine, frame, now, poll)) continue;
      next_end_ = std::min(next_end_, poll.end);
      const std::uint64_t subscription = poll.request.subscription;
      waiting_.emplace(subscription, std::move(poll));
    }
  } else {
    GiveUpOnHistory(frame, now);
  }
  for (const Poll& poll : due_) next_end_ = std::min(next_end_, poll.end + kHistoryTimeout);
  if (empty()) next_end_ = kNever;
}

void WatchDesk::GiveUpOnHistory(const RpcResponse& frame, Instant now) {
  for (Poll& poll : std::exchange(due_, {})) {
    if (poll.end + kHistoryTimeout > now) {
      due_.push_back(std::move(poll));
      continue;
    }
    SOMETIMES(watch_gave_up_on_history);
    RpcResponse response = frame;
    response.code = Errc::kUnavailable;
    response.detail = "timed out enabling watch history on the shard; retry";
    poll.reply(std::move(response));
  }
}

bool WatchDesk::Answer(const store::KvMachine& machine, const RpcResponse& frame, Instant now,
                       Poll& poll) {
  RpcResponse response = frame;
  constexpr std::uint64_t kSeekBytes = 4096;  // a seek costs about as much as reading these
  read_bytes_ += kSeekBytes;
  Result<WatchResult> result = machine.Watch(poll.request, &read_bytes_, closed_ms_);
  if (!result) {
    response.code = result.error().code();
    response.detail = result.error().detail();
    poll.reply(std::move(response));
    return true;
  }
  const bool news = !result->events.empty() || result->reset || result->next_bytes != 0 ||
                    result->after < machine.facts().last_version;
  if (!news && poll.request.from != WatchFrom::kNow && poll.end > now) {
    poll.request.from = WatchFrom::kVersion;
    poll.request.position = result->after;
    return false;
  }
  flush_at_.erase(poll.request.subscription);
  if (*poll.request.with_times && result->expiries.empty()) result->expiries.emplace_back();
  response.body = poll.request.filter
                      ? Encode(ShardChanges{machine.facts().last_version, *std::move(result)})
                      : Encode(*result);
  poll.reply(std::move(response));
  return true;
}

void WatchDesk::Refuse(const RpcResponse& answer) {
  next_end_ = kNever;
  flush_at_.clear();
  std::vector<Poll> polls = std::exchange(due_, {});
  for (auto& [id, poll] : std::exchange(waiting_, {})) polls.push_back(std::move(poll));
  for (Poll& poll : polls) poll.reply(answer);
}

}  // namespace decree::node
