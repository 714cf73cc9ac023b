// Scans, counts and deletes of a range whose keys have one owner, who asks one thing after another.
// A key is uncertain for good after a write with an unknown outcome, which may still be applied.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "kv/routing/key_scan.h"
#include "tests/sim/env/world.h"

namespace decree::sim {

class RangeJudge {
 public:
  explicit RangeJudge(World& world) : world_(world) {}

  void Forget();  // the owner turns to keys that it has never written
  void Put(const std::string& key, const std::string& value, Errc code);
  bool IsValidPage(const KeyRange& range, const ScanResult& page);
  // All pages of a scan together. `range.after` is ignored.
  void Scanned(const KeyRange& range, const std::vector<ScanRow>& rows);
  void Counted(const KeyRange& range, const OperationResult& result);
  void Deleted(const KeyRange& range, const OperationResult& result);

  std::size_t uncertain() const { return uncertain_.size(); }
  std::uint64_t scans_judged() const { return scans_judged_; }
  std::uint64_t counts_judged() const { return counts_judged_; }  // also those of deletes

 private:
  World& world_;
  std::map<std::string, std::string> present_;  // only certain keys
  std::set<std::string> uncertain_;
  std::uint64_t scans_judged_ = 0;
  std::uint64_t counts_judged_ = 0;
};

}  // namespace decree::sim
