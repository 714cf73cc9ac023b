// Which records a benchmark asks for: the generators of YCSB (Cooper et al., "Benchmarking cloud
// serving systems with YCSB", 2010) as its program draws them, so that figures stand beside others.
#pragma once

#include <cstdint>
#include <string>

#include "kv/base/random.h"

namespace decree::cli {

double DrawShare(Random& random);  // uniform in [0, 1)
// FNV-1a of the eight bytes of a number, without its sign: YCSB's hash.
std::uint64_t FnvHash(std::uint64_t number);
// "bench/user6284781860667377211": what record so-and-so is called.
std::string RecordKey(std::uint64_t record);

// Ranks below `count`, rank r in proportion to 1 / (r + 1)^0.99, by the method of Gray et al.,
// "Quickly generating billion-record synthetic databases" (1994).
class Zipfian {
 public:
  explicit Zipfian(std::uint64_t count);  // sums up so many terms
  Zipfian(std::uint64_t count, double sum);
  std::uint64_t Draw(Random& random) const;

 private:
  const std::uint64_t count_;
  const double sum_;  // of all terms
  const double eta_;
};

// Records of which a few are popular, and these lie anywhere. The ranks are those of ten billion
// records, however many there are: the most popular one gets 1 in 26 requests.
class ScrambledZipfian {
 public:
  explicit ScrambledZipfian(std::uint64_t count);
  std::uint64_t Draw(Random& random) const { return FnvHash(ranks_.Draw(random)) % count_; }

 private:
  const std::uint64_t count_;
  const Zipfian ranks_;
};

}  // namespace decree::cli
