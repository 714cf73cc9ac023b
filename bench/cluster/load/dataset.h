// The keys and values of a benchmark, and the requests of a workload on them.
#pragma once

#include <functional>
#include <string>

#include "bench/cluster/load/bench_judge.h"
#include "bench/cluster/load/load.h"
#include "bench/cluster/load/transport.h"

namespace decree::cli {

// Thread-safe. It must outlive its requests. Values are random bytes, so they do not compress.
class Dataset {
 public:
  struct Options {
    std::uint64_t keys = 0;
    std::size_t value_bytes = 0;
    std::function<std::string(std::uint64_t record)> key_of = RecordKey;
    bool checked = false;  // every get and put goes into the history, which needs Fill
    std::uint32_t shards = 1;
  };
  // Names each record by its number after this prefix.
  static auto Numbered(const std::string& prefix) {
    return [prefix](std::uint64_t record) { return prefix + std::to_string(record); };
  }

  explicit Dataset(const Options& options);

  Status Fill(const Client& db) { return Fill(db, 0, options_.keys); }
  Status Fill(const Client& db, std::uint64_t first, std::uint64_t count);
  RequestSource Requests(const Mix& mix, KeyTransport transport, std::uint64_t seed);
  // Reads every key, so that a lost write shows, and closes the history.
  Status ReadBack(const Client& db);
  const VersionJudge& history() const { return history_; }

 private:
  using Done = std::function<void(Status)>;
  void Put(const KeyTransport& transport, const std::string& key, Done done);
  void Get(const KeyTransport& transport, const std::string& key, Done done);

  const Options options_;
  BenchRecords records_;
  VersionJudge history_;
  std::atomic<std::uint64_t> puts_{0};
};

}  // namespace decree::cli
