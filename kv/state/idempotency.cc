#include "kv/state/idempotency.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kv/base/bug.h"
#include "kv/base/mark.h"
#include "kv/txn/batch.h"

namespace decree::store {
namespace {

// What an answer counts besides itself: its two keys and what stands around them. A fixed number,
// so that every replica counts alike.
constexpr std::uint64_t kAnswerBytes = 96;

// The row under a name.
struct Answer {
  WallMs expires_at_ms = 0;
  std::uint64_t asked = 0;
  CommandResult result;
  DECREE_FIELDS(expires_at_ms, asked, result)
};

std::string SizeValue(std::uint64_t bytes) {
  std::string value;
  Writer(value).Varint(bytes);
  return value;
}

Result<std::uint64_t> ParseSize(std::string_view value) {
  Reader reader(value);
  const std::uint64_t bytes = reader.Varint();
  if (!reader.done()) return Error(Errc::kCorruption, "malformed record: idempotency table size");
  return bytes;
}

}  // namespace

Status IdempotencyTable::Load(const RowView& view) {
  *this = IdempotencyTable(limits_);
  const Result<std::optional<std::string>> size = view.Get(kOnceBytesKey);
  if (!size) return size.error();
  if (!*size) return {};
  const Result<std::uint64_t> bytes = ParseSize(**size);
  if (!bytes) return bytes.error();
  bytes_ = written_bytes_ = *bytes;
  // Found here, so that the first batch does not have to pass the rows that were purged before.
  const std::unique_ptr<RowCursor> cursor = view.NewPrefixCursor({"x"});
  cursor->Seek("x");
  if (!cursor->Valid() || !cursor->key().starts_with('x')) return cursor->status();
  const Result<OnceExpiry> first = ParseOnceExpiryKey(cursor->key());
  if (!first) return first.error();
  first_expiry_ = first->expires_at_ms;
  return {};
}

Result<std::optional<CommandResult>> IdempotencyTable::Admit(const OnceToken& token, WallMs now,
                                                             RowWriter& rows, bool renews) {
  const Result<std::optional<std::string>> row = rows.Get(OnceKey(token));
  if (!row) return row.error();
  if (*row) {
    Result<Answer> known = Decode<Answer>(**row);
    if (!known) return Error(Errc::kCorruption, "malformed record: result of an idempotency key");
    if (!HasExpired(known->expires_at_ms, now) && !DECREE_BUG(IDEMPOTENCY_KEY_FORGOTTEN)) {
      if (known->asked == token.asked) {
        SOMETIMES(idempotency_key_answered);
        if (renews) {
          Forget(known->expires_at_ms, token, kAnswerBytes + (*row)->size(), rows);
          Remember(token, known->result, now, rows);
        }
        return std::optional(std::move(known->result));
      }
      SOMETIMES(idempotency_key_of_another_request);
      return FailedResult(Errc::kImpossible, "this idempotency key was used for another request");
    }
    Forget(known->expires_at_ms, token, kAnswerBytes + (*row)->size(), rows);
  }
  if (HasRoom(limits_.bytes)) return std::optional<CommandResult>();
  SOMETIMES(idempotency_keys_over_limit);
  return FailedResult(Errc::kBusy, "this shard can remember no more idempotency keys for now");
}

void IdempotencyTable::Remember(const OnceToken& token, const CommandResult& result, WallMs now,
                                RowWriter& rows) {
  if (txn::IsEvaluated(result.code)) Keep(token, result, now + limits_.kept_ms, rows);
}

Result<std::optional<CommandResult>> IdempotencyTable::Find(const OnceToken& token, WallMs now,
                                                            const RowWriter& rows) {
  const Result<std::optional<std::string>> row = rows.Get(OnceKey(token));
  if (!row) return row.error();
  if (!*row) return std::optional<CommandResult>();
  Result<Answer> known = Decode<Answer>(**row);
  if (!known) return Error(Errc::kCorruption, "malformed record: result of a transaction");
  if (HasExpired(known->expires_at_ms, now)) return std::optional<CommandResult>();
  return std::optional(std::move(known->result));
}

Result<std::optional<CommandResult>> IdempotencyTable::Take(const OnceToken& token, WallMs now,
                                                            RowWriter& rows) {
  const StoredRow row = rows.Get(OnceKey(token));
  if (!row) return row.error();
  if (!*row) return std::optional<CommandResult>();
  Result<Answer> known = Decode<Answer>(**row);
  if (!known) return Error(Errc::kCorruption, "malformed record: spilled session");
  if (HasExpired(known->expires_at_ms, now)) return std::optional<CommandResult>();
  Forget(known->expires_at_ms, token, kAnswerBytes + (*row)->size(), rows);
  return std::optional(std::move(known->result));
}

void IdempotencyTable::Keep(const OnceToken& token, const CommandResult& result,
                            WallMs expires_at_ms, RowWriter& rows) {
  std::string row = Encode(Answer{expires_at_ms, token.asked, result});
  const std::uint64_t bytes = kAnswerBytes + row.size();
  bytes_ += bytes;
  first_expiry_ = std::min(first_expiry_, expires_at_ms);
  rows.Put(OnceExpiryKey(expires_at_ms, token), SizeValue(bytes));
  rows.Put(OnceKey(token), row);
}

void IdempotencyTable::Forget(WallMs expires_at_ms, const OnceToken& token, std::uint64_t bytes,
                              RowWriter& rows) {
  bytes_ -= bytes;
  rows.Delete(OnceExpiryKey(expires_at_ms, token));
  rows.Delete(OnceKey(token));
}

Status IdempotencyTable::Purge(WallMs now, RowWriter& rows) {
  purge_is_behind_ = false;
  if (DECREE_BUG(OLD_TABLE_ADMITS_DURING_PURGE)) admits_during_purge_ = true;
  if (first_expiry_ > now) return {};
  std::vector<std::pair<OnceExpiry, std::uint64_t>> due;
  Status parsed;
  // From where the first can be: what was forgotten may take long to pass over.
  const std::string from = OnceExpiryKey(std::exchange(first_expiry_, kNoExpiry), {});
  const auto visit = [&](std::string_view key, std::string_view value) {
    const Result<OnceExpiry> expiry = ParseOnceExpiryKey(key);
    const Result<std::uint64_t> bytes = ParseSize(value);
    if (!expiry || !bytes) {
      parsed = expiry ? bytes.error() : expiry.error();
      return false;
    }
    if (!HasExpired(expiry->expires_at_ms, now) || due.size() == limits_.purged_per_slot) {
      first_expiry_ = expiry->expires_at_ms;
      purge_is_behind_ = HasExpired(first_expiry_, now);
      return false;
    }
    due.emplace_back(*expiry, *bytes);
    return true;
  };
  const Status visited = rows.Visit("x", visit, from);
  if (!parsed) return parsed;
  if (!visited) return visited;
  for (const auto& [expiry, bytes] : due) {
    SOMETIMES(idempotency_key_expired);
    Forget(expiry.expires_at_ms, expiry.token, bytes, rows);
  }
  return {};
}

std::optional<RowRange> IdempotencyTable::PurgeRange(WallMs now) const {
  if (first_expiry_ > now) return std::nullopt;
  return RowRange{OnceExpiryKey(first_expiry_, {}), OnceExpiryKey(now + 1, {}),
                  limits_.purged_per_slot};
}

void IdempotencyTable::WriteSize(RowWriter& rows) {
  if (bytes_ == written_bytes_) return;
  // Replicas write after different slots: none may keep a row of nothing that another never had.
  if (bytes_ == 0) {
    rows.Delete(kOnceBytesKey);
  } else {
    rows.Put(kOnceBytesKey, SizeValue(bytes_));
  }
  written_bytes_ = bytes_;
}

}  // namespace decree::store
