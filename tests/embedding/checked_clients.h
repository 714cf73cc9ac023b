// Threads that write and read through one embedded node, and check what they see. Versions order
// the writes of a key, so no operation may show one below what another had shown before it began.
// Keys are written in pairs, and a read of both must find one value.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <iostream>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "decree/client.h"

namespace decree {

// Shared by the clients of all nodes, also between processes. All zero at first.
struct SharedVersions {
  static constexpr std::size_t kPairs = 64;
  std::atomic<std::uint64_t> violations;
  std::atomic<std::uint64_t> reads;  // that succeeded, counted as in decree_local_reads_total
  std::atomic<std::uint64_t> writes;
  std::atomic<std::uint64_t> hits;                       // of caches
  std::array<std::atomic<std::uint64_t>, kPairs> known;  // of each pair's first key
};

class CheckedClients {
 public:
  CheckedClients(Client client, SharedVersions& shared) : db_(std::move(client)), shared_(shared) {
    for (const bool writes : {true, false, false}) {
      threads_.emplace_back([this, writes](const std::stop_token& stop) { Run(stop, writes); });
    }
  }

  const Client& client() const { return db_; }

 private:
  static std::string PrefixOf(std::size_t pair) { return "{" + std::to_string(pair) + "}"; }

  void Run(const std::stop_token& stop, bool writes) {
    std::mt19937_64 random(std::random_device{}());
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any stopped;
    while (!stop.stop_requested()) {
      for (int i = 0; i < (writes ? 1 : 50) && !stop.stop_requested(); ++i) {
        const std::size_t pair = random() % SharedVersions::kPairs;
        writes ? Write(pair, random()) : Read(pair, random() % 4);
      }
      if (writes) {
        const std::uint64_t hits = db_.CacheStats().hits;
        shared_.hits += hits - std::exchange(counted_hits_, hits);
      }
      stopped.wait_for(lock, stop, std::chrono::milliseconds(writes ? 20 : 10),
                       [] { return false; });
    }
  }

  // Some batches span two shards, and so take locks.
  void Write(std::size_t pair, std::uint64_t value) {
    std::vector<std::size_t> pairs{pair};
    if (value % 4 == 0) pairs.push_back((pair + 1) % SharedVersions::kPairs);
    std::vector<std::uint64_t> floors;
    WriteBatch batch;
    for (const std::size_t one : pairs) {
      floors.push_back(shared_.known[one] + 1);
      for (const char* key : {"a", "b"}) batch.Put(PrefixOf(one) + key, std::to_string(value));
    }
    const auto versions = db_.Batch(batch);
    if (!versions) return;
    ++shared_.writes;
    for (std::size_t i = 0; i < pairs.size(); ++i) See(pairs[i], floors[i], versions->at(2 * i));
  }

  void Read(std::size_t pair, std::uint64_t kind) {
    const std::uint64_t floor = shared_.known[pair];
    const std::string prefix = PrefixOf(pair);
    std::vector<Result<Value>> found;
    if (kind == 0) {
      const auto page = db_.Scan({.prefix = prefix});
      if (!page) return;
      for (const Row& row : page->rows) found.emplace_back(Value{row.value, row.version, {}});
      found.resize(2, Errc::kNotFound);
    } else if (kind == 1) {
      found = db_.MultiGet({prefix + "a", prefix + "b"});
    } else {
      found.push_back(db_.Get(prefix + "a"));
    }
    for (Result<Value>& one : found) {
      if (!one && one.error() != Errc::kNotFound) return;
      if (!one) one = Value();
    }
    shared_.reads += kind == 1 ? 2 : 1;
    if (found.front()->value != found.back()->value) Fail(pair, "a torn batch");
    See(pair, floor, found.front()->version);
  }

  void See(std::size_t pair, std::uint64_t floor, Version version) {
    if (version.value < floor)
      Fail(pair, "version " + std::to_string(version.value) + " < " + std::to_string(floor));
    for (std::uint64_t known = shared_.known[pair]; known < version.value;) {
      shared_.known[pair].compare_exchange_weak(known, version.value);
    }
  }

  void Fail(std::size_t pair, const std::string& what) {
    if (++shared_.violations <= 10) std::cerr << PrefixOf(pair) + ": " + what + "\n";
  }

  const Client db_;
  SharedVersions& shared_;
  std::uint64_t counted_hits_ = 0;
  std::vector<std::jthread> threads_;
};

}  // namespace decree
