#include "kv/api/limits.h"

#include <charconv>
#include <string>
#include <string_view>

#include "kv/api/range_check.h"
#include "kv/base/flat_map.h"

namespace decree {
namespace {

// As many again are left that a number of JSON holds exactly.
constexpr std::uint64_t kMaxSkippedVersion = std::uint64_t{1} << 52;

Status CheckSize(const char* what, std::string_view bytes, std::size_t limit) {
  if (bytes.size() <= limit) return {};
  return Error(Errc::kTooLarge, std::string("the ") + what + " has " +
                                    std::to_string(bytes.size()) + " bytes, the limit is " +
                                    std::to_string(limit));
}

bool NamesKey(CommandKind kind) {
  return kind == CommandKind::kPut || kind == CommandKind::kDelete;
}

// `keys` counts those of all ranges of the batch.
Status CheckRangeOp(const BatchOpView& op, std::size_t& keys) {
  if (op.ttl_ms != 0 || op.condition.kind != ConditionKind::kNone) {
    return Error(Errc::kInvalidArgument, "a check_range accepts only its token");
  }
  const Result<txn::RangeCheck> check = txn::RangeCheck::Parse(op.key, op.value);
  if (!check) return check.error();
  keys += check->keys();
  return keys <= kMaxRangeKeys ? Status() : txn::TooManyRangeKeys();
}

Status CheckOp(const BatchOpView& op, std::size_t& range_keys) {
  if (IsRange(op.kind)) return CheckRangeOp(op, range_keys);
  const BatchOpTraits& traits = TraitsOf(op.kind);
  const bool stray_value = traits.operand == BatchOpTraits::Operand::kNone && !op.value.empty();
  if (traits.operand == BatchOpTraits::Operand::kDelta) {
    if (!ParseCounter(op.value)) {
      return Error(Errc::kInvalidArgument, "the delta must be a signed 64-bit integer");
    }
  } else if (traits.ttl == BatchOpTraits::Ttl::kNone && (stray_value || op.ttl_ms != 0)) {
    return Error(Errc::kInvalidArgument, "only a put has a value or a time to live");
  } else if (stray_value) {
    return Error(Errc::kInvalidArgument,
                 "a " + std::string(traits.name) + " does not accept a value");
  }
  if (traits.ttl == BatchOpTraits::Ttl::kRequired && op.ttl_ms == kKeepTtlMs) {
    return Error(Errc::kInvalidArgument, "a " + std::string(traits.name) + " needs a new TTL");
  }
  if (traits.conditions == BatchOpTraits::Conditions::kRequired &&
      op.condition.kind == ConditionKind::kNone) {
    return Error(Errc::kInvalidArgument, "a check needs a condition");
  }
  return CheckWriteLimits(CommandKind::kPut, op.key, op.value, op.condition, TtlOf(op));
}

Status CheckScanCount(const char* what, std::size_t count, std::size_t limit) {
  if (count >= 1 && count <= limit) return {};
  return Error(Errc::kInvalidArgument, "a scan request needs 1 to " + std::to_string(limit) + " " +
                                           what + ", got " + std::to_string(count));
}

bool HasOwnWrite(const CommandView& command) {
  return !command.key.empty() || !command.value.empty() || command.ttl_ms != 0 ||
         command.condition.kind != ConditionKind::kNone || !command.condition.value.empty();
}

}  // namespace

Status CheckKey(std::string_view key) {
  if (key.empty()) return Error(Errc::kInvalidArgument, "the key is empty");
  return CheckSize("key", key, kMaxKeyBytes);
}

Status CheckWriteLimits(CommandKind kind, std::string_view key, std::string_view value,
                        const ConditionView& condition, std::uint64_t ttl_ms) {
  const Status named = NamesKey(kind) ? CheckKey(key) : CheckSize("key", key, kMaxKeyBytes);
  if (!named) return named;
  if (Status size = CheckSize("value", value, kMaxValueBytes); !size) return size;
  // No value over the limit can be met by a condition, but it would travel through the log.
  const Status expected = CheckSize("expected value", condition.value, kMaxValueBytes);
  if (!expected) return expected;
  if (kind == CommandKind::kSkip && condition.version > kMaxSkippedVersion) {
    return Error(Errc::kInvalidArgument, "no more than 2^52 versions are skipped");
  }
  if (ExceedsMaxTtl(ttl_ms)) {
    return Error(Errc::kInvalidArgument, "the time to live is over 100 years");
  }
  return {};
}

Status CheckBatchLimits(const std::vector<BatchOpView>& ops) {
  if (ops.empty() || ops.size() > kMaxBatchOps) {
    return Error(Errc::kInvalidArgument, "a batch has 1 to " + std::to_string(kMaxBatchOps) +
                                             " operations, not " + std::to_string(ops.size()));
  }
  std::size_t bytes = kCommandOverhead;
  std::size_t range_keys = 0;
  FlatMap<std::string_view, std::size_t> written;
  if (ops.size() > 1) written.reserve(ops.size());
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const auto name = [i] { return "operation " + std::to_string(i); };
    if (const Status op = CheckOp(ops[i], range_keys); !op) {
      return Error(op.error().code(), name() + ": " + op.error().detail());
    }
    bytes += SizeBound(ops[i]);
    if (ops.size() == 1 || !Writes(ops[i].kind)) continue;
    const auto [first, fresh] = written.emplace(ops[i].key, i);
    if (!fresh) {
      return Error(Errc::kInvalidArgument,
                   name() + ": it writes the key of operation " + std::to_string(first->second));
    }
  }
  if (bytes <= kMaxCommandBytes) return {};
  return Error(Errc::kTooLarge, "the batch has " + std::to_string(bytes) + " bytes, the limit is " +
                                    std::to_string(kMaxCommandBytes));
}

std::optional<std::int64_t> ParseCounter(std::string_view text) {
  std::int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

Result<std::int64_t> AddToCounter(std::string_view value, std::int64_t delta) {
  const std::optional<std::int64_t> before = ParseCounter(value);
  if (!before) return Error(Errc::kImpossible, "the value is not a signed 64-bit decimal number");
  std::int64_t sum = 0;
  if (!__builtin_add_overflow(*before, delta, &sum)) return sum;
  return Error(Errc::kImpossible, "the sum does not fit into a signed 64-bit number");
}

// Replicas store these details in session results, so rewording one changes the storage format.
Status CheckLimits(const CommandView& command) {
  if (command.kind == CommandKind::kSweep) return {};  // only its shard's leader can make one
  if (command.kind == CommandKind::kTransactionStep) {
    const CommandView rest{
        .key = command.key, .condition = command.condition, .ttl_ms = command.ttl_ms};
    if (HasOwnWrite(rest)) return Error(Errc::kInvalidArgument, "malformed transaction step");
    if (Status size = CheckSize("step", command.value, kMaxStepBytes); !size) return size;
    return command.ops.empty() ? Status() : CheckBatchLimits(command.ops);
  }
  if (command.kind == CommandKind::kBatch || command.kind == CommandKind::kCrossShardBatch) {
    if (!HasOwnWrite(command)) return CheckBatchLimits(command.ops);
    return Error(Errc::kInvalidArgument, "a batch has nothing but its operations");
  }
  if (!command.ops.empty()) {
    return Error(Errc::kInvalidArgument, "only a batch has operations");
  }
  return CheckWriteLimits(command.kind, command.key, command.value, command.condition,
                          command.ttl_ms);
}

Status CheckLimits(const ReadRequest& request) { return CheckKey(request.key); }

Status CheckReadKeys(const std::vector<std::string>& keys) {
  if (keys.empty() || keys.size() > kMaxReadKeys) {
    return Error(Errc::kInvalidArgument, "a multi-key read needs 1 to " +
                                             std::to_string(kMaxReadKeys) + " keys, got " +
                                             std::to_string(keys.size()));
  }
  for (const std::string& key : keys) {
    if (Status checked = CheckKey(key); !checked) return checked;
  }
  return {};
}

Status CheckLimits(const ReadManyRequest& request) { return CheckReadKeys(request.keys); }

Status CheckLimits(const ScanRequest& request) {
  if (Status prefix = CheckSize("prefix", request.prefix, kMaxKeyBytes); !prefix) return prefix;
  return CheckSize("'after' key", request.after, kMaxKeyBytes);
}

// The position above a key of the greatest length is that key and a zero byte.
Status CheckLimits(const ScanShardsRequest& request) {
  for (const Status& checked :
       {CheckScanCount("shards", request.shards.size(), kMaxScanShards),
        CheckScanCount("rows", request.max_rows, kMaxScanRows + 1),
        CheckScanCount("rows per shard", request.max_rows_per_shard, request.max_rows),
        CheckScanCount("bytes", request.max_bytes, kMaxScanBytes),
        CheckSize("prefix", request.prefix, kMaxKeyBytes),
        CheckSize("start key", request.start, kMaxKeyBytes + 1),
        CheckSize("end key", request.end, kMaxKeyBytes + 1)}) {
    if (!checked) return checked;
  }
  if (!request.depths.empty() && request.depths.size() != request.shards.size()) {
    return Error(Errc::kInvalidArgument, "a scan request needs one depth for each shard");
  }
  const std::vector<StampedRead>& confirm = request.extras->stamps->confirm;
  if (!confirm.empty() && (confirm.size() != request.shards.size() || !request.count_only)) {
    return Error(Errc::kInvalidArgument, "a confirmation is a count with one stamp for each shard");
  }
  for (const ShardPosition& position : request.shards) {
    if (Status start = CheckSize("start key", position.start, kMaxKeyBytes + 1); !start) {
      return start;
    }
  }
  return {};
}

Status CheckLimits(const WatchRequest& request) {
  return CheckSize("prefix", request.prefix, kMaxKeyBytes);
}

}  // namespace decree
