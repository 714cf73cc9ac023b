// Takes one batch across shards through two-phase commit, in rounds of parallel calls. It has no
// clock, no I/O and no durable state (T2): its driver makes the calls of each Output and passes all
// their answers back.
//
//   prepare -> decide -> resolve        a batch that writes
//                 \--> query            only to release locks after a Decide without an answer
//   read -> validate                    a read-only batch, for its first attempts (T12)
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/shard_map.h"
#include "kv/api/transaction.h"

namespace decree::txn {

struct Call {
  enum class Kind : std::uint8_t {
    kRead,    // `body` is a ReadBatch
    kStep,    // `body` is a Command, which may be delivered late or many times
    kDecide,  // `body` is a Command, which must be proposed at most once
    kMax = kDecide
  };
  Kind kind = Kind::kStep;
  ShardId shard;
  std::string body;
  std::optional<Depth> depth;  // of a call with keys: it is refused if the shard has split
  DECREE_FIELDS(kind, shard, body, depth)
};

// An error stands for a call without a result.
using Answer = Result<CommandResult>;

struct Output {
  std::vector<Call> round;     // pass their answers to OnRound, in this order
  std::vector<Call> detached;  // their answers are not needed
  // The answer for the client. After an error other than kOutcomeUnknown, nothing was applied and
  // Begin may be called again.
  std::optional<Answer> answer;
  std::optional<AttemptId> resolved;  // all participants have resolved this commit
};

struct CoordinatorOptions {
  ShardId home;
  std::uint64_t keep_ms = 0;  // how long participants keep their results
  // The ValueLimits of the first attempt's gets. A larger value costs another attempt. None: any
  // shard may return as much as the whole batch may.
  std::optional<std::uint32_t> first_value_limit;
};

// The memory that a Coordinator needs for the batch, in which each shard gets its own range checks.
std::size_t DividedSize(const CommandView& batch, const ShardRanges& ranges);

class Coordinator {
 public:
  // `batch` has keys in its home and in other shards.
  Coordinator(Command batch, const ShardRanges& ranges, const CoordinatorOptions& options);

  // Between attempts: divides the batch again if a participant has split. False: the home has, so
  // the client must send the batch again.
  bool Follow(const ShardRanges& ranges);

  ShardId home() const { return parts_.back().shard; }
  Depth home_depth() const { return parts_.back().depth; }
  bool Involves(ShardId shard) const;
  // The most bytes of values that the shards return to the next attempt; 0 without ValueLimits.
  std::size_t MaxValueBytes() const;
  Output Begin(const Attempt& attempt);
  Output OnRound(std::vector<Answer> answers);
  // The call in flight follows the decision, so giving up on it cannot undo anything.
  bool decided() const { return phase_ == Phase::kResolve || phase_ == Phase::kQuery; }

  DECREE_FIELDS(phase_, attempt_, optimistic_attempts_, read_versions_, resolving_, failure_code_,
                result_, value_limits_)

 private:
  enum class Phase : std::uint8_t { kIdle, kRead, kValidate, kPrepare, kDecide, kResolve, kQuery };
  struct Part {
    ShardId shard;
    Depth depth = 0;
    std::vector<BatchOp> ops;
    Positions positions;
  };
  // A participant of the commit that is being resolved. It may have split since.
  struct Committed {
    ShardId shard;
    Positions positions;
    bool writes = false;
  };

  void Divide(std::vector<BatchOp> ops, const ShardRanges& ranges, ShardId home);
  // None: the decision cannot be that of this batch.
  std::optional<std::vector<Committed>> ParticipantsOf(const Decision& decision) const;

  Output ReadRound(Phase phase);
  Output OnRead(std::vector<Answer>& answers);
  Output OnValidated(std::vector<Answer>& answers);
  Output OnPrepared(std::vector<Answer>& answers);
  Output OnDecided(Answer& answer);
  Output OnCommitted(CommandResult answer, std::vector<Call> aborts);
  Output OnResolved(std::vector<Answer>& answers);
  Output OnQueried(const Answer& answer);
  // Merges the answers into result_. False: one is missing, and failure_code_ says why.
  bool Collect(std::vector<Answer>& answers);
  void RaiseValueLimits(ValueSizes sizes);
  ValueLimits ValueLimitsOf(const Part& part) const;
  void NoteFailure(ShardId shard, const Answer& answer);
  Output EndFailedRead();
  std::vector<Call> ResolveCalls(const Decision& decision) const;
  Output End(Answer answer, std::vector<Call> detached = {});

  std::vector<Part> parts_;                        // the participants by range, then the home
  std::map<std::uint32_t, BatchOp> whole_ranges_;  // by position, to divide them again
  std::uint32_t roots_;
  std::size_t ops_ = 0;
  SessionRef session_;
  std::uint64_t request_hash_;
  std::optional<OnceToken> once_;
  std::uint64_t keep_ms_;

  Phase phase_ = Phase::kIdle;
  Attempt attempt_;
  unsigned optimistic_attempts_ = 0;  // that are left
  CommandResult result_;
  std::vector<std::uint32_t> value_limits_;   // by position; empty: none
  std::vector<std::uint64_t> read_versions_;  // each shard's last version in the first read
  AttemptId resolving_;
  std::vector<Committed> committed_;  // follows from `resolving_`
  Errc failure_code_ = Errc::kOk;     // of a call of this attempt
  std::string failure_detail_;
};

}  // namespace decree::txn
