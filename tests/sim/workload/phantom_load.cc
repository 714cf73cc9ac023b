#include "tests/sim/workload/phantom_load.h"

#include <utility>
#include <vector>

namespace decree::sim {
namespace {

// That of the key which expires. All generations have as many digits, so that keys sort by them.
constexpr std::uint64_t kLowestGeneration = 100'000;
constexpr std::size_t kKeptGenerations = 4;

std::uint64_t GenerationOf(const std::string& prefix, const std::string& key) {
  return std::stoull(key.substr(prefix.size()));
}

}  // namespace

void PhantomLoad::Start(bool tagged) {
  KeyRange range{.prefix = tagged ? "{gen}/" : "gen/", .reverse = client_.random().Chance(0.5)};
  if (range.reverse) range.limit = 1;
  client_.Send(ToOperation(range, {}), [this, range](const OperationResult& result) {
    if (result.code == Errc::kOk) Commit(range, result.scan);
  });
}

void PhantomLoad::NoteKey(const std::string& prefix, const std::string& key) {
  const std::string& first =
      keys_[prefix].try_emplace(GenerationOf(prefix, key), key).first->second;
  if (first != key) client_.world().Fail("a phantom: both " + first + " and " + key + " committed");
}

void PhantomLoad::Commit(const KeyRange& range, ScanResult page) {
  Random& random = client_.random();
  const std::string& prefix = range.prefix;
  for (const ScanRow& row : page.rows) NoteKey(prefix, row.key);
  const std::uint64_t seen =
      page.rows.empty() ? kLowestGeneration : GenerationOf(prefix, page.rows.back().key);
  const bool outdated = keys_[prefix].upper_bound(seen) != keys_[prefix].end();
  const std::string number = std::to_string(client_.NextNumber());
  const std::string key = prefix + std::to_string(seen + 1) + "-" + number;
  std::vector<BatchOp> ops = {CoverPage(range, page).ToOp()};
  const bool writes = random.Chance(0.85);
  if (writes) ops.push_back({BatchOpKind::kPut, key, number});
  for (std::size_t i = 1; writes && i + kKeptGenerations < page.rows.size(); ++i) {
    ops.push_back({BatchOpKind::kDelete, page.rows[i].key});
  }
  // A key elsewhere makes the shard of a tag a participant.
  if (random.Chance(0.3)) ops.push_back({BatchOpKind::kCheck, "gen" + number, {}, Unchanged(0)});
  if (writes && random.Chance(0.4)) {
    const std::string expiring = prefix + std::to_string(kLowestGeneration) + "-ttl";
    const std::uint64_t ttl_ms = random.Chance(0.5) ? kKeepTtlMs : random.Between(10, 5000);
    ops.push_back({BatchOpKind::kGet, expiring});
    ops.push_back({BatchOpKind::kPut, expiring, number, {}, ttl_ms});
  }
  const bool keeps_ttl = ops.back().ttl_ms == kKeepTtlMs;
  client_.Send(BatchOf(std::move(ops)), [=, this](const OperationResult& result) {
    if (result.code != Errc::kOk) return;
    ++judged_;
    if (outdated) client_.world().Fail("a phantom: a check of " + prefix + " missed an older key");
    if (writes) NoteKey(prefix, key);
    const auto last = result.command.ops.rbegin();
    if (keeps_ttl && (last[0].expires_at_ms == 0) != (last[1].expires_at_ms == 0)) {
      client_.world().Fail("a key of " + prefix + " did not keep its expiry");
    }
  });
}

}  // namespace decree::sim
