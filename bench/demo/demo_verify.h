// Everything read back and compared with what was put in.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "bench/cluster/load/transport.h"
#include "client/cli/bulk/rows.h"
#include "client/cli/progress.h"

namespace decree::cli {

struct Verdict {
  std::uint64_t compared = 0;
  std::uint64_t wrong = 0;
  std::vector<std::string> complaints;  // the first few

  void Complain(const std::string& what);
};

// Reads `sample` records, spread over all, and adds the results to `verdict`.
void VerifyRecords(const KeyTransport& transport, const std::vector<Record>& records,
                   std::size_t sample, Verdict& verdict, Progress& progress);
// The digests of all replicas of all shards.
Verdict VerifyDigests(Client& db, std::uint32_t shards, Progress& progress);

}  // namespace decree::cli
