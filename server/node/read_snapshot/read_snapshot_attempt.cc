#include "server/node/read_snapshot/read_snapshot_attempt.h"

#include <algorithm>
#include <string>

#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// A follower that takes longer is passed over, and the leader's view is used.
constexpr Duration kFollowerLimit = 200ms;
constexpr Duration kTransitAllowance = 300ms;  // for a call, beyond its step's limit

std::size_t AnswersTo(const ReadSnapshotStep& step) {
  return step.shards.size() + step.leases.size();
}

}  // namespace

ReadSnapshotAttempt::ReadSnapshotAttempt(Executor& executor, Courier& courier, Router& router,
                                         Hints& hints, std::vector<TakeReadSnapshot> requests,
                                         Duration pause_limit)
    : executor_(executor),
      courier_(courier),
      router_(router),
      hints_(hints),
      requests_(std::move(requests)),
      pause_limit_(pause_limit),
      id_(executor.RandomWord()),
      map_(router.map()),
      ranges_(router.ranges()),
      began_(executor.Now()) {
  for (const ShardAtDepth shard : ranges_->All()) {
    NodeId& leader = hints_.leaders[shard.id];
    if (!leader) leader = NextVoter(shard.id, {});
    leaders_[shard.id] = leader;
  }
}

void ReadSnapshotAttempt::Start(Done done) {
  done_ = std::move(done);
  if (pause_limit_ != Duration::zero()) {
    return Send(ForLeaders(Kind::kDrain), &ReadSnapshotAttempt::OnDrained);
  }
  hints_.late_followers.clear();
  Send(ForLeaders(Kind::kPin), &ReadSnapshotAttempt::OnPinned);
}

// ---- rounds ----

ReadSnapshotStep ReadSnapshotAttempt::NewStep(Kind kind) const {
  Duration limit = pause_limit_ != Duration::zero() ? pause_limit_ : kMaxSnapshotPause;
  if (kind == Kind::kPinFollower) limit = std::min(limit, kFollowerLimit);
  const bool with_cuts = std::ranges::any_of(
      requests_, [](const TakeReadSnapshot& request) { return request.backup.has_value(); });
  return {kind, id_, {}, static_cast<std::uint64_t>(limit / 1ms), with_cuts};
}

ReadSnapshotAttempt::Steps ReadSnapshotAttempt::ForLeaders(Kind kind) const {
  const ReadSnapshotStep empty = NewStep(kind);
  Steps steps;
  for (const auto& [shard, leader] : leaders_) {
    steps.try_emplace(leader, empty)
        .first->second.shards.push_back({shard, ranges_->DepthOf(shard)});
  }
  return steps;
}

// `next` gets as many answers as each step asks for, also from a node that did not respond.
void ReadSnapshotAttempt::Send(Steps steps, Next next) {
  DECREE_CHECK(!steps.empty());
  const auto round = std::make_shared<Round>(std::move(steps), Answers());
  for (const auto& [node, step] : round->first) Ask(node, round, next);
}

void ReadSnapshotAttempt::Ask(NodeId node, const std::shared_ptr<Round>& round, Next next) {
  asked_.insert(node);
  auto answered = [this, self = shared_from_this(), round, node,
                   next](const RpcResponse& response) {
    if (!done_) return;
    auto& [sent, answers] = *round;
    const std::size_t expected = AnswersTo(sent.at(node));
    auto result = DecodeResponse<Method::kReadSnapshotStep>(response);
    if (response.code == Errc::kOk && result && result->answers.size() == expected) {
      answers[node] = std::move(result->answers);
      outcome_.rest = std::max<Duration>(outcome_.rest, milliseconds(result->rest_ms));
    } else {
      answers[node].assign(expected, {.detail = "node " + ToString(node) + " does not respond"});
    }
    if (answers.size() == sent.size()) (this->*next)(sent, answers);
  };
  const ReadSnapshotStep& step = round->first.at(node);
  const std::uint64_t timeout_ms = step.limit_ms + kTransitAllowance / 1ms;
  courier_.Call(node, MakeCall<Method::kReadSnapshotStep>({}, timeout_ms, step),
                std::move(answered));
}

// Otherwise it learns whom to ask next time, and aborts.
bool ReadSnapshotAttempt::AllLeadersAnswered(const Steps& steps, const Answers& answers) {
  std::optional<Error> failure;
  for (const auto& [node, step] : steps) {
    for (std::size_t i = 0; i < step.shards.size(); ++i) {
      const StepAnswer& answer = answers.at(node)[i];
      const ShardId shard = step.shards[i].shard;
      if (answer.code == Errc::kOk) continue;
      // A pause ends at the first refusal, so it says nothing about the other shards.
      const bool misdirected = answer.code != Errc::kBusy && pause_limit_ == Duration::zero();
      if (answer.split) {
        router_.OfferSplit({answer.split->shard, answer.split->depth}, {});
      } else if (answer.leader || misdirected) {
        hints_.leaders[shard] = answer.leader ? answer.leader : NextVoter(shard, node);
      }
      const std::string why = answer.detail.empty() ? "it has no leader" : answer.detail;
      failure = Error(Errc::kUnavailable, "shard " + ToString(shard) + ": " + why);
    }
  }
  if (failure) Abort(*failure);
  return !failure;
}

// ---- who holds what ----

// A child starts on its parent's nodes.
std::vector<NodeId> ReadSnapshotAttempt::VotersOf(ShardId shard) const {
  while (map_->Find(shard) == nullptr) shard = ParentOf(shard);
  std::vector<NodeId> voters;
  for (const ReplicaPlace& place : map_->Find(shard)->replicas) {
    if (place.voter) voters.push_back(place.node);
  }
  return voters;
}

// This node first, because it names the leader without a round trip.
NodeId ReadSnapshotAttempt::NextVoter(ShardId shard, NodeId after) const {
  const std::vector<NodeId> voters = VotersOf(shard);
  if (voters.empty()) return courier_.self();
  auto next = std::ranges::find(voters, after ? after : courier_.self());
  if (after && next != voters.end()) ++next;
  return next == voters.end() ? voters[executor_.RandomWord() % voters.size()] : *next;
}

// A backup leaves the leader's disk to its clients, unless its base came from there.
NodeId ReadSnapshotAttempt::PreferredHolder(const TakeReadSnapshot& request, ShardId shard) const {
  const NodeId leader = leaders_.at(shard);
  if (!request.reader && !request.backup) return leader;
  std::vector<NodeId> voters = VotersOf(shard);
  if (!request.backup)
    return std::ranges::contains(voters, request.reader) ? request.reader : leader;
  const BackupSources& sources = *request.backup;
  std::erase_if(voters, [&](NodeId node) { return std::ranges::contains(sources.avoided, node); });
  const auto wanted = sources.wanted.find(shard);
  if (wanted != sources.wanted.end() && std::ranges::contains(voters, wanted->second)) {
    return wanted->second;
  }
  std::erase(voters, leader);
  return voters.empty() ? leader : *std::ranges::min_element(voters);
}

// ---- the steps in their order ----

void ReadSnapshotAttempt::OnDrained(const Steps& steps, const Answers& answers) {
  if (!AllLeadersAnswered(steps, answers)) return;
  Send(ForLeaders(Kind::kFreezeAndPin), &ReadSnapshotAttempt::OnPinned);
}

void ReadSnapshotAttempt::OnPinned(const Steps& steps, const Answers& answers) {
  if (!AllLeadersAnswered(steps, answers)) return;
  const ReadSnapshotStep empty = NewStep(Kind::kPinFollower);
  Steps followers;
  for (const auto& [leader, step] : steps) {
    for (std::size_t i = 0; i < step.shards.size(); ++i) {
      StepTarget target = step.shards[i];
      const store::ShardStamp& stamp = views_[{leader, target.shard}] = answers.at(leader)[i].stamp;
      target.slot = stamp.applied;
      std::set<NodeId> holders;
      for (const TakeReadSnapshot& request : requests_) {
        holders.insert(PreferredHolder(request, target.shard));
      }
      for (const NodeId holder : holders) {
        if (holder == leader || hints_.late_followers.contains({holder, target.shard})) continue;
        followers.try_emplace(holder, empty).first->second.shards.push_back(target);
      }
    }
  }
  // Each shard then vouches only for the moment of its own pin.
  if (DECREE_BUG(SNAPSHOT_CONFIRMS_AT_PIN)) return OnConfirmed(steps, answers);
  if (followers.empty()) return OnFollowersPinned({}, {});
  Send(std::move(followers), &ReadSnapshotAttempt::OnFollowersPinned);
}

void ReadSnapshotAttempt::OnFollowersPinned(const Steps& steps, const Answers& answers) {
  for (const auto& [node, step] : steps) {
    for (std::size_t i = 0; i < step.shards.size(); ++i) {
      const StepAnswer& answer = answers.at(node)[i];
      const Replica replica{node, step.shards[i].shard};
      if (answer.code == Errc::kOk) {
        views_[replica] = answer.stamp;
      } else {
        SOMETIMES(snapshot_passes_over_a_follower);
        hints_.late_followers.insert(replica);
      }
    }
  }
  Send(ForLeaders(Kind::kConfirm), &ReadSnapshotAttempt::OnConfirmed);
}

void ReadSnapshotAttempt::OnConfirmed(const Steps& steps, const Answers& answers) {
  NotePauseEnded();
  if (!AllLeadersAnswered(steps, answers)) return;
  std::map<ShardId, store::ShardStamp> confirmed;
  for (const auto& [leader, step] : steps) {
    for (std::size_t i = 0; i < step.shards.size(); ++i) {
      confirmed[step.shards[i].shard] = answers.at(leader)[i].stamp;
    }
  }
  std::erase_if(views_, [&](const auto& view) {
    return !store::ViewHolds(view.second, confirmed.at(view.first.second));
  });
  for (const auto& [shard, leader] : leaders_) {
    if (views_.contains({leader, shard})) continue;
    return Abort({Errc::kConflict, "shard " + ToString(shard) + " was written meanwhile"});
  }
  if (pause_limit_ != Duration::zero()) SOMETIMES(snapshot_taken_in_a_pause);
  Keep();
}

void ReadSnapshotAttempt::Keep() {
  Steps steps;
  for (const NodeId node : asked_) steps.emplace(node, NewStep(Kind::kKeep));
  for (const TakeReadSnapshot& request : requests_) {
    ReadSnapshotId id{executor_.RandomWord() | 1, request.prefix, *ranges_, {}};
    for (const auto& [shard, leader] : leaders_) {
      const NodeId preferred = PreferredHolder(request, shard);
      id.SetHolder(shard, views_.contains({preferred, shard}) ? preferred : leader);
    }
    const SnapshotLease lease{
        id.number, request.prefix, request.owner, request.ttl_ms, request.backup.has_value(),
        id.Nodes()};
    const std::string text = id.ToText();
    for (const NodeId holder : lease.holders) {
      steps.at(holder).leases.push_back(lease);
      steps.at(holder).ids.push_back(text);
    }
    outcome_.snapshots.emplace_back(std::move(id));
  }
  // A node that holds nothing need not answer.
  for (auto next = steps.begin(); next != steps.end();) {
    const auto step = next++;
    if (!step->second.leases.empty()) continue;
    Tell(step->first, Method::kReadSnapshotStep, Encode(step->second));
    steps.erase(step);
  }
  Send(std::move(steps), &ReadSnapshotAttempt::OnKept);
}

void ReadSnapshotAttempt::OnKept(const Steps& steps, const Answers& answers) {
  std::map<std::uint64_t, Error> refused;
  for (const auto& [node, step] : steps) {
    for (std::size_t i = 0; i < step.leases.size(); ++i) {
      const StepAnswer& answer = answers.at(node)[i];
      if (answer.code != Errc::kOk) refused[step.leases[i].number] = {answer.code, answer.detail};
    }
  }
  for (Result<ReadSnapshotId>& snapshot : outcome_.snapshots) {
    const auto refusal = refused.find(snapshot->number);
    if (refusal == refused.end()) continue;
    const std::string release = Encode(ReleaseReadSnapshot{snapshot->number, snapshot->prefix});
    for (const NodeId holder : snapshot->Nodes())
      Tell(holder, Method::kReleaseReadSnapshot, release);
    snapshot = refusal->second;
  }
  std::exchange(done_, nullptr)(std::move(outcome_));
}

void ReadSnapshotAttempt::Abort(const Error& reason) {
  NotePauseEnded();
  const std::string keep_nothing = Encode(NewStep(Kind::kKeep));
  for (const NodeId node : asked_) Tell(node, Method::kReadSnapshotStep, keep_nothing);
  outcome_.status = reason;
  std::exchange(done_, nullptr)(std::move(outcome_));
}

// If the message is lost, what it would have ended expires.
void ReadSnapshotAttempt::Tell(NodeId node, Method method, const std::string& body) {
  courier_.Call(node, {.method = method, .body = body}, [](const RpcResponse&) {});
}

void ReadSnapshotAttempt::NotePauseEnded() {
  if (pause_limit_ == Duration::zero() || outcome_.paused != Duration::zero()) return;
  outcome_.paused = std::min(executor_.Now() - began_, pause_limit_);
}

}  // namespace decree::node
