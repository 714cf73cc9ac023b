#include "tests/sim/checkers/range_judge.h"

#include <algorithm>
#include <utility>

namespace decree::sim {
namespace {

bool IsInRange(const KeyRange& range, const std::string& key) {
  return key.starts_with(range.prefix) && key >= range.start &&
         (range.end.empty() || key < range.end);
}

}  // namespace

void RangeJudge::Forget() {
  present_.clear();
  uncertain_.clear();
}

void RangeJudge::Put(const std::string& key, const std::string& value, Errc code) {
  if (code == Errc::kOutcomeUnknown) {
    present_.erase(key);
    uncertain_.insert(key);
  } else if (code == Errc::kOk && !uncertain_.contains(key)) {
    present_[key] = value;
  }
}

bool RangeJudge::IsValidPage(const KeyRange& range, const ScanResult& page) {
  std::string problem;
  std::size_t bytes = 0;
  const std::string* previous = range.after.empty() ? nullptr : &range.after;
  for (const ScanRow& row : page.rows) {
    bytes += ScanBytes(row);
    if (!IsInRange(range, row.key)) problem = "holds a key outside its range";
    if (previous != nullptr && (range.reverse ? row.key >= *previous : row.key <= *previous)) {
      problem = "is out of order";
    }
    previous = &row.key;
  }
  if (page.rows.size() > range.limit || (page.rows.size() > 1 && bytes > range.max_bytes)) {
    problem = "exceeds its limits";
  }
  if (page.rows.empty() && !page.complete) problem = "makes no progress";
  if (!problem.empty()) world_.Fail("wrong range: a page " + problem);
  return problem.empty();
}

void RangeJudge::Scanned(const KeyRange& range, const std::vector<ScanRow>& rows) {
  ++scans_judged_;
  std::map<std::string, std::string> expected;
  for (const auto& [key, value] : present_) {
    if (IsInRange(range, key)) expected[key] = range.keys_only ? "" : value;
  }
  std::map<std::string, std::string> found;
  for (const ScanRow& row : rows) {
    if (!uncertain_.contains(row.key)) found[row.key] = row.value;
  }
  if (found == expected) return;
  world_.Fail("wrong range: a scan found " + std::to_string(found.size()) +
              " rows, which are not the " + std::to_string(expected.size()) + " that are stored");
}

void RangeJudge::Counted(const KeyRange& range, const OperationResult& result) {
  if (result.code != Errc::kOk) return;
  ++counts_judged_;
  std::uint64_t least = 0;
  for (const auto& [key, value] : present_) least += IsInRange(range, key) ? 1 : 0;
  std::uint64_t most = least;
  for (const std::string& key : uncertain_) most += IsInRange(range, key) ? 1 : 0;
  if (least <= result.count && result.count <= most) return;
  world_.Fail("wrong range: " + std::to_string(result.count) + " keys were counted, of " +
              std::to_string(least) + " to " + std::to_string(most));
}

// A delete that is still under way may also remove a key that is written later.
void RangeJudge::Deleted(const KeyRange& range, const OperationResult& result) {
  Counted(range, result);
  const bool unknown = result.code == Errc::kOutcomeUnknown;
  if (result.code != Errc::kOk && !unknown) return;
  std::erase_if(present_, [&](const auto& row) {
    if (unknown && IsInRange(range, row.first)) uncertain_.insert(row.first);
    return IsInRange(range, row.first);
  });
}

}  // namespace decree::sim
