// What the requests of a benchmark are: only puts, only gets, or one of YCSB's core workloads. The
// number of a request decides it, so that equal runs ask for the same.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "bench/cluster/load/bench_keys.h"

namespace decree::cli {

enum class RequestKind : std::uint8_t { kRead, kUpdate, kInsert, kScan, kReadModifyWrite };
inline constexpr std::size_t kRequestKinds = 5;
const char* NameOf(RequestKind kind);
inline bool IsWrite(RequestKind kind) {
  return kind != RequestKind::kRead && kind != RequestKind::kScan;
}

enum class KeyChoice : std::uint8_t { kUniform, kZipfian, kLatest };

struct Mix {
  std::string_view name;
  KeyChoice keys = KeyChoice::kUniform;
  std::array<double, kRequestKinds> shares{};  // by kind; together 1
};
// "put", "get", or YCSB's "a" to "f"; null: there is none of that name.
const Mix* FindMix(std::string_view name);

// The records of a benchmark: 0 to `loaded` - 1 from the beginning, more by inserts. Any thread.
class BenchRecords {
 public:
  explicit BenchRecords(std::uint64_t loaded) : loaded_(loaded), next_(loaded), seen_(loaded) {}

  std::uint64_t loaded() const { return loaded_; }
  std::uint64_t Insert() { return next_++; }  // the number of one more
  void Inserted(std::uint64_t record);        // its answer came
  // All below were answered, so that each can be read.
  std::uint64_t seen() const { return seen_; }

 private:
  const std::uint64_t loaded_;
  std::atomic<std::uint64_t> next_;
  std::atomic<std::uint64_t> seen_;
  std::mutex mutex_;
  std::set<std::uint64_t> early_;  // answered before one below was
};

struct WorkloadRequest {
  RequestKind kind = RequestKind::kRead;
  std::uint64_t record = 0;
  std::uint32_t rows = 0;  // of a scan
};

class Workload {
 public:
  Workload(const Mix& mix, BenchRecords& records, std::uint64_t seed);
  const Mix& mix() const { return mix_; }
  WorkloadRequest Request(std::uint64_t number);  // any thread

 private:
  RequestKind KindOf(double share) const;
  std::uint64_t RecordOf(Random& random) const;

  const Mix mix_;
  BenchRecords& records_;
  const std::uint64_t seed_;
  const std::optional<ScrambledZipfian> popular_;
  const std::optional<Zipfian> ages_;  // of kLatest: the newest record is the most popular
};

}  // namespace decree::cli
