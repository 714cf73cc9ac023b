// The operations of a batch. Code that depends on the kind of an operation reads this table, or has
// a switch without a default. So the compiler finds each place that a new operation needs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace decree {

enum class BatchOpKind : std::uint8_t {
  kPut = 0,
  kDelete = 1,
  kCheck = 2,  // changes nothing, but its condition must hold
  kGet = 3,
  kAdd = 4,         // adds `value` to the key's value; both are signed 64-bit decimal numbers
  kTouch = 5,       // writes the key again with its value; an absent key is a false condition
  kCheckRange = 6,  // see kv/api/range_check.h
  kMax = kCheckRange
};

struct BatchOpTraits {
  enum class Operand : std::uint8_t { kNone, kValue, kDelta, kRange };
  enum class Ttl : std::uint8_t { kNone, kOptional, kRequired };  // a required one may be "never"
  enum class Conditions : std::uint8_t { kNone, kVersion, kAny, kRequired };  // in JSON
  // kRewrites stores the old value again, so the size of the command says nothing about its cost.
  enum class Effect : std::uint8_t { kNone, kStores, kRewrites, kDeletes };
  enum class Returns : std::uint8_t { kNothing, kOldValue, kNumber };

  BatchOpKind kind;
  std::string_view name;
  Operand operand;
  Ttl ttl;
  Conditions conditions;
  bool reads_old_value;
  Effect effect;
  Returns returns;
};

inline constexpr auto kBatchOps = [] {
  using T = BatchOpTraits;
  return std::to_array<T>({
      {BatchOpKind::kPut, "put", T::Operand::kValue, T::Ttl::kOptional, T::Conditions::kAny, false,
       T::Effect::kStores, T::Returns::kNothing},
      {BatchOpKind::kDelete, "delete", T::Operand::kNone, T::Ttl::kNone, T::Conditions::kVersion,
       false, T::Effect::kDeletes, T::Returns::kNothing},
      {BatchOpKind::kCheck, "check", T::Operand::kNone, T::Ttl::kNone, T::Conditions::kRequired,
       false, T::Effect::kNone, T::Returns::kNothing},
      {BatchOpKind::kGet, "get", T::Operand::kNone, T::Ttl::kNone, T::Conditions::kNone, true,
       T::Effect::kNone, T::Returns::kOldValue},
      {BatchOpKind::kAdd, "add", T::Operand::kDelta, T::Ttl::kOptional, T::Conditions::kAny, true,
       T::Effect::kStores, T::Returns::kNumber},
      {BatchOpKind::kTouch, "touch", T::Operand::kNone, T::Ttl::kRequired, T::Conditions::kVersion,
       true, T::Effect::kRewrites, T::Returns::kNothing},
      {BatchOpKind::kCheckRange, "check_range", T::Operand::kRange, T::Ttl::kNone,
       T::Conditions::kNone, false, T::Effect::kNone, T::Returns::kNothing},
  });
}();
static_assert(
    [] {
      std::size_t row = 0;
      for (const BatchOpTraits& op : kBatchOps) {
        if (static_cast<std::size_t>(op.kind) != row++) return false;
      }
      return kBatchOps.back().kind == BatchOpKind::kMax;
    }(),
    "every operation needs a row, in the order of the enum");

constexpr const BatchOpTraits& TraitsOf(BatchOpKind kind) {
  return kBatchOps.at(static_cast<std::size_t>(kind));
}
// Returns null if no operation has that name, which must be in lower case.
constexpr const BatchOpTraits* FindBatchOp(std::string_view name) {
  for (const BatchOpTraits& op : kBatchOps) {
    if (op.name == name) return &op;
  }
  return nullptr;
}
inline bool Writes(BatchOpKind kind) {
  return TraitsOf(kind).effect != BatchOpTraits::Effect::kNone;
}
// Such an operation names no key. Its `key` is the prefix of all keys that it reads.
inline bool IsRange(BatchOpKind kind) {
  return TraitsOf(kind).operand == BatchOpTraits::Operand::kRange;
}
inline bool RewritesOldValue(BatchOpKind kind) {
  return TraitsOf(kind).effect == BatchOpTraits::Effect::kRewrites;
}
inline bool ReturnsOldValue(BatchOpKind kind) {
  return TraitsOf(kind).returns == BatchOpTraits::Returns::kOldValue;
}

}  // namespace decree
