// Compares the rows of one shard with a RangeCheck.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "kv/api/payload.h"
#include "kv/api/range_check.h"

namespace decree::txn {

struct RangeState {
  bool unchanged = false;
  WallMs first_expiry_ms = 0;  // among the keys of an unchanged range; 0: none expires
  bool operator==(const RangeState&) const = default;
};

class RangeValidator {
 public:
  // `check` must outlive this object.
  RangeValidator(const RangeCheck& check, WallMs now)
      : check_(check), now_(now), expected_keys_(check.keys()) {}

  // Takes rows in any order, each once. It ignores those that are not live keys of the check.
  void Add(std::string_view key, const RowHead& head) {
    const WallMs expiry = head.expires_at_ms;
    if (!head.exists || (expiry != 0 && expiry <= now_) || !check_.Covers(key)) return;
    ++keys_;
    digest_.Add(key, head.version);
    if (expiry != 0 && (first_expiry_ms_ == 0 || expiry < first_expiry_ms_))
      first_expiry_ms_ = expiry;
  }
  // Further rows cannot change the result then.
  bool has_surplus() const { return keys_ > expected_keys_; }
  RangeState Finish() {
    return digest_.Take() == check_.digests ? RangeState{true, first_expiry_ms_} : RangeState{};
  }

 private:
  const RangeCheck& check_;
  const WallMs now_;
  const std::size_t expected_keys_;
  RangeDigest digest_;
  std::size_t keys_ = 0;
  WallMs first_expiry_ms_ = 0;
};

}  // namespace decree::txn
