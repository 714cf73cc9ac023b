#include "bench/cluster/load/bench_workload.h"

#include <algorithm>

namespace decree::cli {
namespace {

constexpr std::uint32_t kLongestScan = 100;

// Shares of read, update, insert, scan, read-modify-write.
constexpr Mix kMixes[] = {{"put", KeyChoice::kUniform, {0, 1, 0, 0, 0}},
                          {"get", KeyChoice::kUniform, {1, 0, 0, 0, 0}},
                          {"a", KeyChoice::kZipfian, {0.5, 0.5, 0, 0, 0}},
                          {"b", KeyChoice::kZipfian, {0.95, 0.05, 0, 0, 0}},
                          {"c", KeyChoice::kZipfian, {1, 0, 0, 0, 0}},
                          {"d", KeyChoice::kLatest, {0.95, 0, 0.05, 0, 0}},
                          {"e", KeyChoice::kZipfian, {0, 0, 0.05, 0.95, 0}},
                          {"f", KeyChoice::kZipfian, {0.5, 0, 0, 0, 0.5}}};

}  // namespace

const char* NameOf(RequestKind kind) {
  constexpr const char* kNames[] = {"read", "update", "insert", "scan", "read_modify_write"};
  return kNames[static_cast<std::size_t>(kind)];
}

const Mix* FindMix(std::string_view name) {
  const auto found = std::find_if(std::begin(kMixes), std::end(kMixes),
                                  [name](const Mix& mix) { return mix.name == name; });
  return found == std::end(kMixes) ? nullptr : found;
}

void BenchRecords::Inserted(std::uint64_t record) {
  const std::lock_guard lock(mutex_);
  early_.insert(record);
  while (!early_.empty() && *early_.begin() == seen_) {
    early_.erase(early_.begin());
    ++seen_;
  }
}

Workload::Workload(const Mix& mix, BenchRecords& records, std::uint64_t seed)
    : mix_(mix),
      records_(records),
      seed_(seed),
      popular_(mix.keys == KeyChoice::kZipfian ? std::optional<ScrambledZipfian>(records.loaded())
                                               : std::nullopt),
      ages_(mix.keys == KeyChoice::kLatest ? std::optional<Zipfian>(records.loaded())
                                           : std::nullopt) {}

WorkloadRequest Workload::Request(std::uint64_t number) {
  Random random(seed_ * 0x9E3779B97F4A7C15ull + number);
  WorkloadRequest request;
  request.kind = KindOf(DrawShare(random));
  if (request.kind == RequestKind::kInsert) {
    request.record = records_.Insert();
    return request;
  }
  request.record = RecordOf(random);
  if (request.kind == RequestKind::kScan) {
    request.rows = static_cast<std::uint32_t>(random.Between(1, kLongestScan));
  }
  return request;
}

// The kinds lie behind each other on a line of length 1.
RequestKind Workload::KindOf(double share) const {
  std::size_t last = 0;
  for (std::size_t kind = 0; kind < kRequestKinds; ++kind) {
    if (mix_.shares[kind] <= 0) continue;
    last = kind;
    if (share < mix_.shares[kind]) break;
    share -= mix_.shares[kind];
  }
  return static_cast<RequestKind>(last);
}

std::uint64_t Workload::RecordOf(Random& random) const {
  if (popular_) return popular_->Draw(random);
  if (ages_) return records_.seen() - 1 - ages_->Draw(random);
  return random.Below(records_.loaded());
}

}  // namespace decree::cli
