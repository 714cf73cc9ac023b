#include "tests/sim/checkers/batch_judge.h"

#include <algorithm>

namespace decree::sim {
namespace {

const ScanRow* Find(const std::vector<ScanRow>& rows, const std::string& key) {
  const auto found =
      std::find_if(rows.begin(), rows.end(), [&](const ScanRow& row) { return row.key == key; });
  return found == rows.end() ? nullptr : &*found;
}

std::string Words(const ScanRow* row) {
  return row == nullptr ? "nothing" : row->value + " at version " + std::to_string(row->version);
}

}  // namespace

void BatchJudge::Answered(const Operation& operation, const OperationResult& result) {
  const std::string& tag = operation.scan.prefix;
  const bool pair = operation.kind == OperationKind::kScan && tag.starts_with("{pair");
  if (!pair || result.code != Errc::kOk || !result.scan.complete) return;
  ++judged_;
  const std::vector<std::string> keys = KeysOf(tag);
  const ScanRow* first = Find(result.scan.rows, keys[0]);
  const ScanRow* second = Find(result.scan.rows, keys[1]);
  const bool equal = first && second ? first->value == second->value : first == second;
  if (equal) return;
  world_.Fail("a torn batch: " + keys[0] + " holds " + Words(first) + ", " + keys[1] + " holds " +
              Words(second));
}

}  // namespace decree::sim
