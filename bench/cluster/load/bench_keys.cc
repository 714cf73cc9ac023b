#include "bench/cluster/load/bench_keys.h"

#include <algorithm>
#include <cmath>

namespace decree::cli {
namespace {

constexpr double kSkew = 0.99;
constexpr std::uint64_t kScrambledRanks = 10'000'000'000;
constexpr double kScrambledSum = 26.46902820178302;  // of so many terms; YCSB has it as a constant

double SumOfTerms(std::uint64_t count) {
  double sum = 0;
  for (std::uint64_t rank = 1; rank <= count; ++rank) {
    sum += std::pow(static_cast<double>(rank), -kSkew);
  }
  return sum;
}

double EtaOf(std::uint64_t count, double sum) {
  const double first_two = 1 + std::pow(2.0, -kSkew);
  return (1 - std::pow(2.0 / static_cast<double>(count), 1 - kSkew)) / (1 - first_two / sum);
}

}  // namespace

double DrawShare(Random& random) { return static_cast<double>(random.Next() >> 11) * 0x1.0p-53; }

std::uint64_t FnvHash(std::uint64_t number) {
  std::uint64_t hash = 0xCBF29CE484222325ull;
  for (int i = 0; i < 8; ++i, number >>= 8) hash = (hash ^ (number & 0xFF)) * 1'099'511'628'211ull;
  return hash >> 63 != 0 ? ~hash + 1 : hash;
}

std::string RecordKey(std::uint64_t record) {
  return "bench/user" + std::to_string(FnvHash(record));
}

Zipfian::Zipfian(std::uint64_t count) : Zipfian(count, SumOfTerms(count)) {}

Zipfian::Zipfian(std::uint64_t count, double sum)
    : count_(count), sum_(sum), eta_(EtaOf(count, sum)) {}

std::uint64_t Zipfian::Draw(Random& random) const {
  const double share = DrawShare(random);
  if (share * sum_ < 1 || count_ == 1) return 0;
  if (share * sum_ < 1 + std::pow(0.5, kSkew) || count_ == 2) return 1;
  const double part = std::pow(eta_ * share - eta_ + 1, 1 / (1 - kSkew));
  return std::min(count_ - 1, static_cast<std::uint64_t>(static_cast<double>(count_) * part));
}

ScrambledZipfian::ScrambledZipfian(std::uint64_t count)
    : count_(count), ranks_(kScrambledRanks, kScrambledSum) {}

}  // namespace decree::cli
