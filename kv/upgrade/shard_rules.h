// How a shard applies slots that older releases wrote. Replicas replay different stretches of an
// old log and must end with the same rows, so none of these rules may ever change (F4).
//
// Every rule is true for what this release writes at its own level.
// tests/cluster/nodes/test_recordings.py compares
// the replay of old logs with that of the releases that wrote them.
#pragma once

#include <cstdint>

#include "kv/base/bug.h"
#include "kv/upgrade/payload_formats.h"

namespace decree::upgrade {

// What follows from the format of one slot. An old vote can be chosen after a new batch, so these
// say nothing about the next slot.
struct SlotRules {
  bool begins_apply_hash = false;        // unless the shard has one; kv/state/apply_hash.h
  bool opens_implicit_sessions = false;  // kv/api/implicit_session.h
  bool spills_sessions = false;          // otherwise an evicted session ends
  bool compares_repeats = false;         // kv/api/request_hash.h
  bool fences_restores = false;          // kv/api/restore.h
};

inline SlotRules RulesOfSlot(std::uint8_t payload_format) {
  return {
      .begins_apply_hash =
          payload_format >= kHashedPayloadFormat || DECREE_BUG(OLD_SLOT_BEGINS_HASH),
      .opens_implicit_sessions =
          payload_format > kLevel5PayloadFormat ||
          (payload_format == kLevel5PayloadFormat && !DECREE_BUG(OLD_SLOT_OPENS_NO_SESSION)),
      .spills_sessions =
          payload_format >= kLevel6PayloadFormat || DECREE_BUG(OLD_SLOT_SPILLS_SESSIONS),
      .compares_repeats = payload_format >= kLevel8PayloadFormat,
      .fences_restores = payload_format >= kLevel8PayloadFormat,
  };
}

// The rules below hold for good once a slot has begun the apply hash, as those of level 3 do.

// A claim decides its batch's home, so a repeat makes it last as long as an answer there.
inline bool RenewsClaims(bool has_apply_hash) {
  return has_apply_hash || DECREE_BUG(OLD_CLAIM_RENEWED);
}

// An event for watchers says when its key expires, or that it has expired.
inline bool RecordsExpiryInEvents(bool has_apply_hash) {
  return has_apply_hash || DECREE_BUG(OLD_EVENT_HAS_EXPIRY);
}

// The rules below hold for good once a slot has given the shard its limits, as those of level 4 do.

// Each replica removes the rows that a split gave away. Otherwise they are replicated state: they
// expire, they are digested, and kSweep commands delete them.
inline bool HidesForeignRows(bool has_limits) {
  return has_limits || DECREE_BUG(OLD_SHARD_HIDES_FOREIGN_ROWS);
}

// A kSkip command ends the history for watchers.
inline bool SkipEndsHistory(bool has_limits) {
  return has_limits || DECREE_BUG(OLD_SKIP_ENDS_HISTORY);
}

// A shard with a larger hash range has larger quotas (kv/state/shard_quotas.h).
inline bool ScalesQuotas(bool has_limits) { return has_limits || DECREE_BUG(OLD_QUOTAS_SCALED); }

// A full table of idempotency keys admits more while expired ones wait for their purge.
inline bool AdmitsDuringPurge(bool has_limits) { return has_limits; }

}  // namespace decree::upgrade
