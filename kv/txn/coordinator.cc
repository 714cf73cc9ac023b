#include "kv/txn/coordinator.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <numeric>
#include <span>
#include <utility>

#include "kv/api/limits.h"
#include "kv/api/request_hash.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/txn/batch.h"

namespace decree::txn {
namespace {

constexpr unsigned kOptimisticAttempts = 2;

Call StepCall(ShardId shard, const Step& step, std::vector<BatchOp> ops = {},
              std::optional<Depth> depth = std::nullopt) {
  return {Call::Kind::kStep, shard, Encode(StepCommand(step, std::move(ops))), depth};
}

bool HasWrites(const std::vector<BatchOp>& ops) {
  return std::ranges::any_of(ops, Writes, &BatchOp::kind);
}

// Empty for a batch without gets, whose answers are small.
std::vector<std::uint32_t> FirstLimits(const std::vector<BatchOp>& ops, std::uint32_t of_a_get) {
  constexpr std::uint32_t kMaxCounterBytes = 20;
  const auto gets = std::ranges::count_if(ops, ReturnsOldValue, &BatchOp::kind);
  std::vector<std::uint32_t> limits;
  if (gets == 0) return limits;
  const auto share = static_cast<std::uint32_t>(kMaxBatchReadBytes / static_cast<unsigned>(gets));
  for (const BatchOp& op : ops) {
    limits.push_back(ReturnsOldValue(op.kind) ? std::min(of_a_get, share) : kMaxCounterBytes);
  }
  return limits;
}

Error Contended() { return {Errc::kBusy, "other requests are using the same keys; retry later"}; }

// Whether a Decide that failed with this code was certainly not applied.
bool IsRefusal(Errc code) {
  return code == Errc::kNotLeader || code == Errc::kStaleMap || code == Errc::kUnavailable ||
         code == Errc::kBusy || code == Errc::kNoSpace;
}

// Peers are trusted, and their frames have checksums.
template <class T>
T DetailAs(const CommandResult& result) {
  Result<T> decoded = Decode<T>(result.detail);
  DECREE_CHECK(decoded.has_value());
  return *std::move(decoded);
}

}  // namespace

std::size_t DividedSize(const CommandView& batch, const ShardRanges& ranges) {
  constexpr std::size_t kBytesPerCall = 2048;
  std::size_t bytes = SizeBound(batch);
  std::size_t calls = 0;
  for (const BatchOpView& op : batch.ops) {
    if (!IsRange(op.kind)) continue;
    const auto [span, range, digests] = RangeCheck::Of(op);
    const std::size_t shards =
        std::min(span.last - span.first + 1, ranges.roots() + ranges.splits());
    bytes +=
        shards * (sizeof(BatchOp) + range.prefix.size() + range.start.size() + range.end.size());
    calls = std::max(calls, shards);
  }
  return bytes + calls * kBytesPerCall;
}

Coordinator::Coordinator(Command batch, const ShardRanges& ranges,
                         const CoordinatorOptions& options)
    : roots_(ranges.roots()),
      ops_(batch.ops.size()),
      session_(batch.session),
      request_hash_(RequestHashOf(ViewOf(batch))),
      once_(batch.once),
      keep_ms_(options.keep_ms) {
  if (options.first_value_limit) value_limits_ = FirstLimits(batch.ops, *options.first_value_limit);
  // Only the log can remember the answer for an idempotency key.
  if (!HasWrites(batch.ops) && !once_) optimistic_attempts_ = kOptimisticAttempts;
  Divide(std::move(batch.ops), ranges, options.home);
}

void Coordinator::Divide(std::vector<BatchOp> ops, const ShardRanges& ranges, ShardId home) {
  std::map<std::uint64_t, Part> parts;  // by first hash
  const auto add = [&](const ShardRange& owner, std::uint32_t position, BatchOp op) {
    Part& part = parts[owner.first()];
    part.shard = owner.shard;
    part.depth = ranges.DepthOf(owner.shard);
    part.ops.push_back(std::move(op));
    part.positions.push_back(position);
  };
  for (std::uint32_t i = 0; i < ops_; ++i) {
    const HashSpan span = HashSpanOf(ops[i]);
    ShardRange owner = ranges.RangeOf(ranges.OwnerOf(span.first));
    if (!IsRange(ops[i].kind)) {
      add(owner, i, std::move(ops[i]));
      continue;
    }
    const RangeCheck check = RangeCheck::Of(ops[i]);
    whole_ranges_[i] = std::move(ops[i]);
    add(owner, i, check.Within(owner).ToOp());
    while (owner.last() < span.last) {
      owner = ranges.RangeOf(ranges.OwnerOf(owner.last() + 1));
      if (DECREE_BUG(RANGE_SKIPS_THE_CHILD) && owner.shard.value >= roots_ && owner.shard != home)
        continue;
      add(owner, i, check.Within(owner).ToOp());
    }
  }
  auto own = parts.extract(ranges.RangeOf(home).first());
  DECREE_CHECK(!own.empty() && !parts.empty());
  parts_.clear();
  for (auto& [first, part] : parts) parts_.push_back(std::move(part));
  parts_.push_back(std::move(own.mapped()));
}

bool Coordinator::Follow(const ShardRanges& ranges) {
  DECREE_CHECK(phase_ == Phase::kIdle);
  const auto has_split = [&](const Part& part) { return ranges.DepthOf(part.shard) > part.depth; };
  if (std::ranges::none_of(parts_, has_split)) return true;
  if (has_split(parts_.back())) return false;
  SOMETIMES(batch_divided_anew);
  ShardRanges known = ranges;
  std::vector<BatchOp> ops(ops_);
  for (Part& part : parts_) {
    known.Learn({part.shard, part.depth});
    for (std::size_t i = 0; i < part.ops.size(); ++i)
      ops[part.positions[i]] = std::move(part.ops[i]);
  }
  for (auto& [position, op] : whole_ranges_) ops[position] = std::move(op);
  Divide(std::move(ops), known, home());
  return true;
}

// The decision names its participants with their depths, which gives each one's keys at that time.
// All other keys were the home's.
std::optional<std::vector<Coordinator::Committed>> Coordinator::ParticipantsOf(
    const Decision& decision) const {
  const std::size_t count = decision.prepares.size();
  if (count == 0 || (!decision.depths.empty() && decision.depths.size() != count)) return {};
  std::vector<Committed> participants;
  std::vector<ShardRange> ranges;
  for (std::size_t i = 0; i < count; ++i) {
    const Depth depth = decision.depths.empty() ? 0 : std::min(decision.depths[i], kMaxDepth);
    participants.push_back({decision.prepares[i].shard, {}});
    ranges.push_back(RangeOf({decision.prepares[i].shard, depth}, roots_));
  }
  for (const Part& part : parts_) {
    // Ranges only shrink, so the keys of a part were together then, too.
    const std::uint64_t hash = HashSpanOf(part.ops.front()).first;
    const auto owner = std::ranges::find_if(ranges, [&](auto r) { return r.Contains(hash); });
    if (owner == ranges.end()) {
      if (part.shard.value % roots_ != home().value % roots_) return {};
      continue;
    }
    if (&part == &parts_.back()) return {};
    Committed& participant = participants[static_cast<std::size_t>(owner - ranges.begin())];
    std::ranges::copy(part.positions, std::back_inserter(participant.positions));
    if (!DECREE_BUG(RESULTS_MERGED_BY_NEW_RANGES)) std::ranges::sort(participant.positions);
    // Both halves check a range that their parent checked once.
    Positions& positions = participant.positions;
    positions.erase(std::unique(positions.begin(), positions.end()), positions.end());
    participant.writes = participant.writes || HasWrites(part.ops);
  }
  const auto idle = [](const Committed& participant) { return participant.positions.empty(); };
  if (std::ranges::any_of(participants, idle)) return {};
  return participants;
}

bool Coordinator::Involves(ShardId shard) const {
  return std::ranges::contains(parts_, shard, &Part::shard);
}

std::size_t Coordinator::MaxValueBytes() const {
  return std::accumulate(value_limits_.begin(), value_limits_.end(), std::size_t{0});
}

ValueLimits Coordinator::ValueLimitsOf(const Part& part) const {
  ValueLimits limits;
  if (value_limits_.empty()) return limits;
  for (const std::uint32_t position : part.positions) limits.push_back(value_limits_[position]);
  return limits;
}

Output Coordinator::Begin(const Attempt& attempt) {
  DECREE_CHECK(phase_ == Phase::kIdle && attempt.home == home());
  attempt_ = attempt;
  result_ = {};
  result_.ops.resize(ops_);
  failure_code_ = Errc::kOk;
  if (optimistic_attempts_ > 0) {
    --optimistic_attempts_;
    return ReadRound(Phase::kRead);
  }
  phase_ = Phase::kPrepare;
  Output output;
  for (std::size_t i = 0; i + 1 < parts_.size(); ++i) {
    const Part& part = parts_[i];
    const Prepare prepare{attempt, part.positions, keep_ms_, ValueLimitsOf(part)};
    output.round.push_back(StepCall(part.shard, prepare, part.ops, part.depth));
  }
  return output;
}

Output Coordinator::OnRound(std::vector<Answer> answers) {
  DECREE_CHECK(phase_ != Phase::kIdle && !answers.empty());
  switch (phase_) {
    case Phase::kRead:
      return OnRead(answers);
    case Phase::kValidate:
      return OnValidated(answers);
    case Phase::kPrepare:
      return OnPrepared(answers);
    case Phase::kDecide:
      return OnDecided(answers.front());
    case Phase::kResolve:
      return OnResolved(answers);
    default:
      return OnQueried(answers.front());
  }
}

Output Coordinator::ReadRound(Phase phase) {
  phase_ = phase;
  Output output;
  for (const Part& part : parts_) {
    const ReadBatch read{part.ops, part.positions, phase == Phase::kRead, ValueLimitsOf(part)};
    output.round.push_back({Call::Kind::kRead, part.shard, Encode(read), part.depth});
  }
  return output;
}

bool Coordinator::Collect(std::vector<Answer>& answers) {
  ValueSizes sizes(value_limits_.size());
  bool withheld = false;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    Answer& answer = answers[i];
    const Positions& positions = parts_[i].positions;
    if (answer && answer->code == kValuesWithheld && !sizes.empty()) {
      const auto of_part = DetailAs<ValueSizes>(*answer);
      for (std::size_t op = 0; op < positions.size(); ++op) sizes[positions[op]] = of_part.at(op);
      withheld = true;
    } else if (answer && IsEvaluated(answer->code)) {
      MergeResult(result_, *std::move(answer), positions);
    } else {
      NoteFailure(parts_[i].shard, answer);
    }
  }
  if (withheld && result_.code == Errc::kOk && !DECREE_BUG(WITHHELD_VALUES_IGNORED)) {
    RaiseValueLimits(std::move(sizes));
  }
  return failure_code_ == Errc::kOk;
}

// Ends the attempt: in the batch's failure if its values are too large, otherwise in a retry.
void Coordinator::RaiseValueLimits(ValueSizes sizes) {
  for (std::size_t i = 0; i < result_.values.size(); ++i) {
    sizes[i] += static_cast<std::uint32_t>(result_.values[i].size());
  }
  if (auto failure = CheckValueSizes(sizes, once_.has_value())) {
    result_ = *std::move(failure);
    return;
  }
  // With room to grow, so that a value that is being appended to does not starve the batch.
  for (std::size_t i = 0; i < ops_; ++i) {
    value_limits_[i] = std::max(value_limits_[i], sizes[i] + sizes[i] / 4);
  }
  if (failure_code_ != Errc::kOk) return;
  failure_code_ = Errc::kBusy;
  failure_detail_ = "the values that the batch reads are large or growing; retry later";
  if (phase_ == Phase::kRead) ++optimistic_attempts_;
}

// Without a Decide nothing is applied, whatever became of this call.
void Coordinator::NoteFailure(ShardId shard, const Answer& answer) {
  if (failure_code_ == Errc::kNoSpace) return;
  const Errc code = answer ? answer->code : answer.error().code();
  failure_code_ = code == Errc::kBusy || code == Errc::kNoSpace ? code : Errc::kUnavailable;
  failure_detail_ =
      "shard " + ToString(shard) + ": " + (answer ? answer->detail : answer.error().detail());
}

// Locks help against contention only, so an unavailable shard uses up no optimistic attempt.
Output Coordinator::EndFailedRead() {
  if (failure_code_ == Errc::kUnavailable) ++optimistic_attempts_;
  return End(Error(failure_code_, failure_detail_));
}

// A false condition needs no validation: it was false at one moment of the request.
Output Coordinator::OnRead(std::vector<Answer>& answers) {
  read_versions_.clear();
  for (const Answer& answer : answers) read_versions_.push_back(answer ? answer->version : 0);
  const bool complete = Collect(answers);
  if (result_.code != Errc::kOk) return End(std::move(result_));
  if (!complete) return EndFailedRead();
  if (DECREE_BUG(READS_NOT_VALIDATED)) return End(std::move(result_));
  return ReadRound(Phase::kValidate);
}

// Keys that are the same in both rounds all had those values between the rounds. An absent key may
// have been written and deleted meanwhile, unless its shard has assigned no version at all.
Output Coordinator::OnValidated(std::vector<Answer>& answers) {
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    if (!answers[i]) {
      NoteFailure(parts_[i].shard, answers[i]);
      return EndFailedRead();
    }
    if (answers[i]->code != Errc::kOk) return End(Contended());
    const CommandResult& again = *answers[i];
    for (std::size_t op = 0; op < parts_[i].positions.size(); ++op) {
      const std::uint64_t version = result_.ops[parts_[i].positions[op]].version;
      const bool proven = version != 0 || again.version == read_versions_[i];
      if (again.ops.at(op).version == version && proven) continue;
      SOMETIMES(read_only_batch_invalidated);
      return End(Contended());
    }
  }
  return End(std::move(result_));
}

// The home is asked even if a prepare has failed, because it may hold an earlier answer (T10).
Output Coordinator::OnPrepared(std::vector<Answer>& answers) {
  Decide decide{.attempt = attempt_};
  TrailingVector<Depth> depths;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    if (!answers[i] || answers[i]->code != Errc::kOk) continue;
    decide.prepares.push_back({parts_[i].shard, DetailAs<LogPosition>(*answers[i])});
    depths.push_back(parts_[i].depth);
  }
  const bool evaluated = Collect(answers) || result_.code != Errc::kOk;
  decide.others = evaluated ? std::move(result_) : CommandResult{.code = Errc::kUnavailable};
  result_ = {};
  const bool has_splits = std::ranges::any_of(depths, [](Depth depth) { return depth != 0; });
  if (has_splits && decide.others.code == Errc::kOk) decide.others.detail = Encode(depths);
  if (evaluated) decide.positions = parts_.back().positions;
  Command command = StepCommand(decide, evaluated ? parts_.back().ops : std::vector<BatchOp>());
  if (!DECREE_BUG(DECISION_WITHOUT_SESSION)) command.session = session_;
  command.condition.version = request_hash_;
  command.once = once_;
  phase_ = Phase::kDecide;
  return {.round = {{Call::Kind::kDecide, home(), Encode(command), home_depth()}}};
}

// Only this attempt's one Decide can commit it. If that did not, the intents can be dropped.
Output Coordinator::OnDecided(Answer& answer) {
  const Errc code = answer ? answer->code : answer.error().code();
  if (answer ? code == Errc::kOutcomeUnknown : !IsRefusal(code)) {
    SOMETIMES(decide_without_answer);
    phase_ = Phase::kQuery;
    return {.round = {StepCall(home(), Query{attempt_.id, attempt_.deadline_ms})},
            .answer = Answer(Error(Errc::kOutcomeUnknown, "the leader of the home shard changed"))};
  }
  std::vector<Call> aborts = ResolveCalls({attempt_.id, attempt_.deadline_ms, {}});
  if (code == Errc::kConflict) {
    const bool failed = failure_code_ != Errc::kOk;
    return End(failed ? Error(failure_code_, failure_detail_) : Contended(), std::move(aborts));
  }
  if (code != Errc::kOk) return End(std::move(answer), std::move(aborts));
  return OnCommitted(*std::move(answer), std::move(aborts));
}

// A client chooses its sequence numbers, so a recorded answer may be that of any other request.
Output Coordinator::OnCommitted(CommandResult answer, std::vector<Call> aborts) {
  const auto in_home_root = [this](const Part& part) {
    return part.shard.value % roots_ == home().value % roots_;
  };
  const bool fits = answer.ops.size() == ops_;
  if (fits && answer.detail.empty() && std::ranges::all_of(parts_, in_home_root)) {
    SOMETIMES(batch_answered_from_before_a_split);  // X19: it ran within one shard
    return End(std::move(answer), std::move(aborts));
  }
  const Result<Decision> decision = Decode<Decision>(answer.detail);
  if (decision) {
    // The coordinator that committed may have known splits that this one does not.
    ShardRanges known(roots_);
    for (std::size_t i = 0; i < std::min(decision->depths.size(), decision->prepares.size()); ++i) {
      known.Learn({decision->prepares[i].shard, decision->depths[i]});
    }
    phase_ = Phase::kIdle;
    Follow(known);
  }
  auto participants = fits && decision ? ParticipantsOf(*decision) : std::nullopt;
  if (!participants) {
    return End(Error(Errc::kImpossible, "the sequence number was used for another request"),
               std::move(aborts));
  }
  result_ = std::move(answer);
  result_.detail.clear();
  resolving_ = decision->id;
  committed_ = *std::move(participants);
  phase_ = Phase::kResolve;
  Output output;
  for (const Committed& participant : committed_) {
    output.round.push_back(StepCall(participant.shard, ResolveFor(*decision, participant.shard)));
  }
  if (decision->id == attempt_.id) return output;
  SOMETIMES(earlier_attempt_answered);
  output.detached = std::move(aborts);
  return output;
}

// Versions are assigned by Resolve, so the answer needs that of every participant that writes.
Output Coordinator::OnResolved(std::vector<Answer>& answers) {
  bool resolved = true;
  std::optional<ShardId> missing;
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const Errc code = answers[i] ? answers[i]->code : Errc::kUnavailable;
    resolved = resolved && (code == Errc::kOk || code == Errc::kNotFound);
    const Committed& participant = committed_[i];
    if (!participant.writes) continue;
    if (code == Errc::kOk && answers[i]->ops.size() == participant.positions.size()) {
      MergeResult(result_, *std::move(answers[i]), participant.positions);
    } else {
      missing = participant.shard;
    }
  }
  Output output = End(std::move(result_));
  if (missing) {
    output.answer = Error(Errc::kOutcomeUnknown, "the batch is committed, but shard " +
                                                     ToString(*missing) + " gave no results");
  }
  if (resolved) output.resolved = resolving_;
  return output;
}

Output Coordinator::OnQueried(const Answer& answer) {
  phase_ = Phase::kIdle;
  if (!answer || answer->code != Errc::kOk) return {};
  return {.detached = ResolveCalls(DetailAs<Decision>(*answer))};
}

std::vector<Call> Coordinator::ResolveCalls(const Decision& decision) const {
  std::vector<Call> calls;
  for (std::size_t i = 0; i + 1 < parts_.size(); ++i) {
    calls.push_back(StepCall(parts_[i].shard, ResolveFor(decision, parts_[i].shard)));
  }
  return calls;
}

Output Coordinator::End(Answer answer, std::vector<Call> detached) {
  phase_ = Phase::kIdle;
  result_ = {};
  return {.detached = std::move(detached), .answer = std::move(answer)};
}

}  // namespace decree::txn
