#include "bench/cluster/load/load.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "client/bulk/complaints.h"
#include "client/bulk/progress.h"
#include "kv/base/check.h"

namespace decree::cli {

Load::Load(RequestSource source, const LoadOptions& options, const std::string& first_interval)
    : source_(std::move(source)), options_(options), last_success_s_(options.shards) {
  DECREE_CHECK(options.in_flight > 0);
  if (options.counts != nullptr) options.counts->retries = options.counts->redirects = 0;
  Begin(first_interval, 0);
}

void Load::Start() {
  DECREE_CHECK(next_ == 0 && !stopped_s_);
  if (options_.rate > 0) {
    thread_ = std::thread([this] { RunOpenLoop(); });
    return;
  }
  SetInFlight(options_.in_flight);
}

void Load::SetInFlight(std::size_t clients) {
  DECREE_CHECK(options_.rate <= 0 && clients > 0);
  std::unique_lock lock(mutex_);
  if (stopped_s_) return;
  clients_ = clients;
  running_.resize(std::max(running_.size(), clients));
  std::vector<std::size_t> starting;
  for (std::size_t client = 0; client < clients; ++client) {
    if (!running_[client]) starting.push_back(client);
    running_[client] = true;
  }
  in_flight_ += starting.size();
  lock.unlock();
  for (const std::size_t client : starting) Send(Now(), client);
}

// After Stop it still sends what was due. Otherwise an overload would hide its worst latencies.
void Load::RunOpenLoop() {
  while (true) {
    const double due_s = static_cast<double>(next_) / options_.rate;
    std::unique_lock lock(mutex_);
    changed_.wait_until(lock, began_ + std::chrono::duration<double>(due_s),
                        [this] { return stopped_s_.has_value(); });
    changed_.wait(lock, [this] { return in_flight_ < options_.in_flight; });
    if (stopped_s_ && (due_s >= *stopped_s_ || options_.drops_backlog || bulk::Interrupted()))
      return;
    ++in_flight_;
    lock.unlock();
    Send(due_s, 0);
  }
}

void Load::Send(double due_s, std::size_t client) {
  source_(next_++, std::bind_front(&Load::OnOutcome, this, due_s, client));
}

void Load::OnOutcome(double due_s, std::size_t client, const RequestOutcome& outcome) {
  std::unique_lock lock(mutex_);
  const double now_s = Now();
  Interval& due = IntervalAt(due_s);
  due.latency[outcome.kind].Record(static_cast<std::int64_t>((now_s - due_s) * 1e9));
  if (!outcome.status) {
    ++failed_;
    ++due.failed;
    due.unknown += MaybeApplied(outcome.status.error().code());
    bulk::KeepFirst(complaints_, due.name + ": " + NameOf(outcome.kind) + ": " +
                                     outcome.status.error().ToString());
  } else if (!stopped_s_) {
    Interval& present = IntervalAt(now_s);
    ++present.completed;
    if (client >= present.served.size()) present.served.resize(running_.size());
    ++present.served[client];
    present.put_bytes += outcome.put_bytes;
    if (options_.counts != nullptr) {
      present.retries += options_.counts->retries.exchange(0);
      present.redirects += options_.counts->redirects.exchange(0);
    }
    if (options_.shards > 0) EndGap(outcome.shard, now_s);
  }
  if (client < clients_ && !stopped_s_) {
    lock.unlock();
    return Send(now_s, client);
  }
  if (options_.rate <= 0) running_[client] = false;
  if (in_flight_-- == options_.in_flight || stopped_s_) changed_.notify_all();
}

double Load::Enter(const std::string& name, double at_s) {
  const std::lock_guard lock(mutex_);
  const double now_s = Now();
  at_s = std::max(at_s, now_s);
  DECREE_CHECK(!stopped_s_ && at_s >= timeline_.back().from_s);
  if (IntervalAt(at_s).name == name) return at_s;
  for (std::uint32_t shard = 0; shard < options_.shards; ++shard) EndGap(shard, now_s);
  timeline_.back().to_s = at_s;
  Begin(name, at_s);
  return at_s;
}

double Load::Cut(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const double now_s = Now();
  DECREE_CHECK(!stopped_s_ && now_s >= timeline_.back().from_s);
  IntervalAt(now_s).to_s = now_s;
  Begin(name, now_s);
  return now_s;
}

const Timeline& Load::Stop() {
  std::unique_lock lock(mutex_);
  if (stopped_s_) return timeline_;
  stopped_s_ = Now();
  for (std::uint32_t shard = 0; shard < options_.shards; ++shard) EndGap(shard, *stopped_s_);
  changed_.notify_all();
  lock.unlock();
  if (thread_.joinable()) thread_.join();
  lock.lock();
  changed_.wait(lock, [this] { return in_flight_ == 0; });
  IntervalAt(*stopped_s_).to_s = *stopped_s_;
  while (timeline_.back().from_s > *stopped_s_) timeline_.pop_back();
  return timeline_;
}

void Load::Begin(std::string name, double at_s) {
  timeline_.push_back({std::move(name), at_s, std::floor(at_s) + 1});
  timeline_.back().served.resize(options_.rate > 0 ? 1 : options_.in_flight);
  timeline_.back().gaps_s.resize(options_.shards);
}

Interval& Load::IntervalAt(double at_s) {
  while (timeline_.back().to_s <= at_s) Begin(timeline_.back().name, timeline_.back().to_s);
  return *std::ranges::upper_bound(timeline_, at_s, {}, &Interval::to_s);
}

void Load::EndGap(std::uint32_t shard, double now_s) {
  double& longest = IntervalAt(now_s).gaps_s.at(shard);
  longest = std::max(longest, now_s - std::exchange(last_success_s_[shard], now_s));
}

}  // namespace decree::cli
