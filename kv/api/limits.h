// The limits of the data model, checked in one place: by the client before it sends, by the node
// before a command reaches a log, and by the state machine when it is applied.
//
// They are also what keeps every message within a frame (kMaxFramePayload). A batch holds one
// command, or several of at most kMaxBatchBytes together; a page of an Accept, a Promise or a
// Learned holds one decree, or several of at most Options::max_page_bytes together. So no page is
// larger than the largest command and what consensus adds to it, which is a few hundred bytes:
// without a limit on every field, a shard's leader would resend an Accept that no frame can carry
// for ever.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "decree/types.h"
#include "kv/api/command.h"
#include "kv/api/read_many.h"
#include "kv/api/scan_shards.h"
#include "kv/api/watch.h"
#include "kv/base/frame.h"

namespace decree {

inline constexpr std::uint64_t kMaxTtlMs = std::uint64_t{100} * 365 * 24 * 3600 * 1000;
inline bool ExceedsMaxTtl(std::uint64_t ms) { return ms > kMaxTtlMs && ms != kKeepTtlMs; }
template <class Bytes>
bool SetsTtlIfNew(const BasicBatchOp<Bytes>& op) {
  return op.kind == BatchOpKind::kAdd && (op.ttl_ms & kTtlIfNewBit) != 0;
}
// Without that mark.
template <class Bytes>
std::uint64_t TtlOf(const BasicBatchOp<Bytes>& op) {
  return SetsTtlIfNew(op) ? op.ttl_ms ^ kTtlIfNewBit : op.ttl_ms;
}
// Numbers and lengths of an encoded command, at their longest, rounded up.
inline constexpr std::size_t kCommandOverhead = 128;
inline constexpr std::size_t kMaxCommandBytes =
    kMaxKeyBytes + 2 * kMaxValueBytes + kCommandOverhead;
inline constexpr std::size_t kMaxBatchOps = 512;
inline constexpr std::size_t kBatchOpOverhead = 40;  // as above, of one operation of a batch
// The values that one batch may get. It also bounds what a batch gets and touches in one shard.
inline constexpr std::size_t kMaxBatchReadBytes = 2 * kMaxValueBytes;
// The same with an idempotency key, whose answer takes room in a shared table for an hour.
inline constexpr std::size_t kMaxKeyedReadBytes = std::size_t{64} << 10;
// An encoded txn::Step, which may carry the results of a whole batch.
inline constexpr std::size_t kMaxStepBytes = kMaxBatchReadBytes + 256 * kMaxBatchOps;
static_assert(3 * (kMaxCommandBytes + kMaxStepBytes) <= kMaxFramePayload,
              "one command fits into a frame with room");

// kTooLarge or kInvalidArgument, naming the field; nothing over a limit may reach a log.
Status CheckLimits(const CommandView& command);
inline Status CheckLimits(const Command& command) { return CheckLimits(ViewOf(command)); }
Status CheckWriteLimits(CommandKind kind, std::string_view key, std::string_view value,
                        const ConditionView& condition, std::uint64_t ttl_ms);
// A batch: 1 to kMaxBatchOps operations, no larger together than the largest other command, no key
// twice. Errors name the operation, counted from 0.
Status CheckBatchLimits(const std::vector<BatchOpView>& ops);
// A signed 64-bit decimal number with nothing around it: the value of a counter, or a delta.
std::optional<std::int64_t> ParseCounter(std::string_view text);
// kImpossible: `value` is no such number, or the sum overflows.
Result<std::int64_t> AddToCounter(std::string_view value, std::int64_t delta);
Status CheckLimits(const ReadRequest& request);
Status CheckLimits(const ReadManyRequest& request);
Status CheckLimits(const ScanRequest& request);
Status CheckLimits(const ScanShardsRequest& request);
Status CheckLimits(const WatchRequest& request);
Status CheckKey(std::string_view key);
Status CheckReadKeys(const std::vector<std::string>& keys);  // 1 to kMaxReadKeys of them

// What an encoded command takes at most.
template <class Bytes>
std::size_t SizeBound(const BasicBatchOp<Bytes>& op) {
  return op.key.size() + op.value.size() + op.condition.value.size() + kBatchOpOverhead;
}
template <class Bytes>
std::size_t SizeBound(const BasicCommand<Bytes>& command) {
  std::size_t bytes =
      command.key.size() + command.value.size() + command.condition.value.size() + kCommandOverhead;
  for (const auto& op : command.ops) bytes += SizeBound(op);
  return bytes;
}

}  // namespace decree
