// The forms of a shard's rows: one place that knows how keys and values of each kind are laid out
// (docs/internals/storage-formats.md). Numbers inside keys are big endian, so that bytewise order
// is numeric order.
//
//   "mclock"                   MachineFacts::clock_offset_ms, unless it is 0
//   "mhash"                    MachineFacts::apply_hash, once it has begun
//   "mfacts"                   format, MachineFacts; in format 2 also SplitFacts
//   "mlimits"                  MachineFacts::limits, from format level 4 on
//   "mrestore"                 the lowest attempt of a restore that may write (kv/api/restore.h)
//   "lcompacted"               KvMachine::compacted_depth; the only row that is not replicated
//   "d" key                    format, version, expires_at_ms (0: never), value bytes to the end
//   "e" expires_at_ms key      size of the value: which data rows expire, earliest first
//   "s" client                 session header
//   "r" client sequence        result of one command of a session
//   "msessions"                latest issue time of an implicit session that has ended
//   "mspilled"                 the same of one that was spilled (spilled_sessions.h)
//   "i" name                   answer of the command that had this idempotency key
//   "x" expires_at_ms name     size of that answer: which are forgotten, earliest first
//   "monce"                    size of all of them
//   "mhistory"                 format, HistoryFacts (history.h)
//   "h" version                an event for watchers
//   "mprefixes"                format, the watched prefixes (prefix_history.h)
//   "w" version                an event that is kept for a watched prefix
//   "t" attempt                txn::Intent
//   "u" attempt                txn::Decision
//   "mfences"                  txn::FenceRecords, unless there are none
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/api/command.h"
#include "kv/api/payload.h"
#include "kv/api/watch.h"

namespace decree::store {

inline constexpr char kRowFormat = 1;
inline constexpr std::string_view kFactsKey = "mfacts";
inline constexpr std::string_view kClockOffsetKey = "mclock";
inline constexpr std::string_view kApplyHashKey = "mhash";
inline constexpr std::string_view kLimitsKey = "mlimits";
inline constexpr std::string_view kRestoreFenceKey = "mrestore";
inline constexpr std::string_view kCompactedDepthKey = "lcompacted";
inline constexpr std::string_view kOnceBytesKey = "monce";
inline constexpr std::string_view kForgottenSessionsKey = "msessions";
inline constexpr std::string_view kSpilledSessionsKey = "mspilled";
inline constexpr WallMs kNoExpiry = UINT64_MAX;

struct DataRow {
  std::uint64_t version = 0;
  WallMs expires_at_ms = 0;
  std::string_view value;  // points into the row's bytes
};

inline RowHead HeadOf(const DataRow& row) {
  return {true, row.version, row.expires_at_ms, row.value.size()};
}

std::string DataKey(std::string_view key);
std::string DataValue(const DataRow& row);  // the value comes last
// The same into a string that the caller reuses.
void AssignDataKey(std::string& out, std::string_view key);
void AssignDataValue(std::string& out, const DataRow& row);
Result<DataRow> ParseDataValue(std::string_view bytes);  // kCorruption

struct ExpiryRow {
  WallMs expires_at_ms = 0;
  std::string_view key;  // points into the row's key
  std::uint64_t value_bytes = 0;
};
std::string ExpiryKey(WallMs expires_at_ms, std::string_view key);
std::string ExpiryValue(std::uint64_t value_bytes);
Result<ExpiryRow> ParseExpiryRow(std::string_view row_key, std::string_view row_value);

// The client's key in the key of a data or expiry row; none for all other rows.
std::optional<std::string_view> UserKeyOf(std::string_view row_key);

struct SessionHeader {
  Slot opened;
  std::uint64_t acked_below = 0;
  Slot used;  // last command; orders sessions by use, because replicated time never falls
  WallMs used_ms = 0;
  DECREE_FIELDS(opened, acked_below, used, used_ms)
};
std::string SessionKey(std::uint64_t client);
Result<std::uint64_t> ParseSessionKey(std::string_view row_key);
std::string ResultKey(std::uint64_t client, std::uint64_t sequence);
Result<std::pair<std::uint64_t, std::uint64_t>> ParseResultKey(std::string_view row_key);

std::string OnceKey(const OnceToken& token);
std::string OnceExpiryKey(WallMs expires_at_ms, const OnceToken& token);
struct OnceExpiry {
  WallMs expires_at_ms = 0;
  OnceToken token;  // its name only
};
Result<OnceExpiry> ParseOnceExpiryKey(std::string_view row_key);
inline constexpr std::string_view kHistoryPrefix = "h";
inline constexpr std::string_view kPrefixHistoryPrefix = "w";
struct HistoryRow {
  WallMs time_ms = 0;  // replicated
  KeyEventKind kind = KeyEventKind::kPut;
  std::string_view key;  // point into the row's bytes
  std::string_view value;
  EventExpiry expiry = {};
};
std::string HistoryKey(std::uint64_t version, std::string_view prefix = kHistoryPrefix);
Result<std::uint64_t> ParseHistoryKey(std::string_view row_key);
std::string HistoryValue(const HistoryRow& row);
Result<HistoryRow> ParseHistoryValue(std::string_view bytes);

// Whether a row that expires at `expires_at_ms` is gone at replicated time `now`.
inline bool HasExpired(WallMs expires_at_ms, WallMs now) {
  return expires_at_ms != 0 && expires_at_ms <= now;
}

}  // namespace decree::store
