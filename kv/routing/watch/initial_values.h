// The current values that a watch delivers before its events. They are scanned after every shard
// has named its position, so each write is in the scan, after that position, or both.
//
// Pure, single-threaded: KeyWatch asks for Next() and has the scans carried out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "kv/api/command.h"
#include "kv/routing/key_scan.h"

namespace decree {

class InitialValues {
 public:
  // The version after which each watched shard's events begin, by the shard's first hash.
  using Positions = std::map<std::uint64_t, std::uint64_t>;
  InitialValues(const WatchScope& scope, Positions positions);

  // The scan or get that comes next. The caller sets its timeout.
  Operation Next(std::size_t max_bytes) const;
  // Returns the rows in its result, whose code must be kOk or kNotFound.
  std::vector<ScanRow> Take(OperationResult&& result);
  bool complete() const { return complete_; }
  // Too many keys were written during the scan to remember them, so the watch must start over.
  bool overflowed() const { return newer_bytes_ > kMaxNewerBytes; }

  // Whether the scan returned this version of the key or a later one. Call for each event in order.
  bool Includes(const std::string& key, std::uint64_t version);

 private:
  static constexpr std::size_t kMaxNewerBytes = std::size_t{16} << 20;

  KeyRange range_;
  Positions positions_;
  const bool one_key_;
  bool complete_ = false;
  // The scanned versions that are above their shard's position, until their event arrives.
  std::unordered_map<std::string, std::uint64_t> newer_;
  std::size_t newer_bytes_ = 0;
};

}  // namespace decree
