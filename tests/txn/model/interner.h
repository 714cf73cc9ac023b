// Gives equal values one number, so that a state of the model is a few numbers and every transition
// of the real code is computed once.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <unordered_map>
#include <utility>

#include "kv/base/check.h"
#include "tests/model/flat_map.h"

namespace decree::txn::model {

using Id = std::uint32_t;  // 0: none
using consensus::model::FlatMap;

inline constexpr unsigned kIdBits = 21;

// A key of a FlatMap. `first` is not 0.
inline std::uint64_t Pack(Id first, Id second, Id third = 0) {
  DECREE_CHECK(first != 0 && (first | second | third) >> kIdBits == 0);
  return (std::uint64_t{first} << kIdBits | second) << kIdBits | third;
}

// References to values stay valid.
template <class T>
class Interner {
 public:
  // Calls `make` only if the key is new.
  template <class Make>
  Id Intern(std::string key, const Make& make) {
    if (const auto known = ids_.find(key); known != ids_.end()) return known->second;
    values_.push_back(make());
    return ids_[std::move(key)] = static_cast<Id>(values_.size());
  }
  const T& operator[](Id id) const { return values_[id - 1]; }

 private:
  std::unordered_map<std::string, Id> ids_;
  std::deque<T> values_;
};

// The results of a pure function of ids. References to them stay valid.
template <class T>
class Memo {
 public:
  template <class Compute>
  const T& Get(std::uint64_t key, const Compute& compute) {
    std::uint32_t index = indexes_.At(key);
    if (index == FlatMap::kNone) {
      results_.push_back(compute());
      index = indexes_.At(key) = static_cast<std::uint32_t>(results_.size() - 1);
    }
    return results_[index];
  }

 private:
  FlatMap indexes_;
  std::deque<T> results_;
};

}  // namespace decree::txn::model
