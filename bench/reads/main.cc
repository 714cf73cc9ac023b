// decree-bench-reads URI|DIRECTORY PUTS_PER_SECOND [SHARDS]
//
// What reads of one instant cost. Prints the rate of each call relative to the same call without
// that guarantee, from short runs that alternate. With a directory, it embeds a node of SHARDS.
#include <algorithm>
#include <atomic>
#include <functional>
#include <iomanip>
#include <iostream>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include "decree/node.h"

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using decree::Client;
using decree::Consistency;
// One call. The argument says whether it must show one instant.
using Call = std::function<void(bool)>;

constexpr int kKeys = 100'000;
constexpr int kRounds = 9;
constexpr std::chrono::milliseconds kRun = 120ms;
constexpr std::chrono::seconds kTimeout{30};

std::string KeyOf(int number) { return "row/" + std::to_string(kKeys + number); }

std::vector<std::string> SomeKeys(std::size_t count) {
  thread_local std::minstd_rand random(std::random_device{}());
  std::vector<std::string> keys(count);
  for (std::string& key : keys) key = KeyOf(static_cast<int>(random() % kKeys));
  return keys;
}

decree::ReadOptions ReadOf(bool one_instant) {
  return {kTimeout, one_instant ? Consistency::kLinearizable : Consistency::kPerShard};
}

// Reads the keys one by one, and writes `writes` of them. Without one instant, only the commit
// checks the reads.
void Transact(const Client& db, std::size_t reads, std::size_t writes, bool one_instant) {
  std::vector<std::string> keys = SomeKeys(reads);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  const auto function = [&](decree::Transaction& txn) -> decree::Status {
    for (std::size_t i = 0; i < keys.size(); ++i) {
      if (const auto read = txn.Get(keys[i]); !read) return read.error();
      if (i < writes) txn.Put(keys[i], "changed");
    }
    return {};
  };
  if (one_instant) return db.Transact(function, {kTimeout}).value();
  for (bool done = false; !done;) {
    decree::WriteBatch commit;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const decree::Version version = db.Get(keys[i], {kTimeout}).value().version;
      i < writes ? commit.Put(keys[i], "changed", {.if_version = version})
                 : commit.Check(keys[i], version);
    }
    done = db.Batch(commit, {kTimeout}).has_value();
  }
}

double RateOf(const Call& call, bool one_instant) {
  const Clock::time_point start = Clock::now();
  int calls = 0;
  for (; Clock::now() - start < kRun; ++calls) call(one_instant);
  return calls / std::chrono::duration<double>(Clock::now() - start).count();
}

double Median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

void Compare(const std::string& name, const Call& call) {
  std::vector<double> rates;
  std::vector<double> ratios;
  std::vector<double> controls;
  for (int round = 0; round < kRounds; ++round) {
    const double before = RateOf(call, false);
    rates.push_back(RateOf(call, true));
    const double after = RateOf(call, false);
    ratios.push_back(2 * rates.back() / (before + after));
    controls.push_back(after / before);
  }
  std::cout << std::left << std::setw(28) << name << std::right << std::fixed
            << std::setprecision(0) << std::setw(8) << Median(rates) << "/s  ratio "
            << std::setprecision(2) << Median(ratios) << "  control " << Median(controls) << '\n';
}

// Calls `start` that many times a second.
std::jthread AtRate(int per_second, std::function<void()> start) {
  return std::jthread([per_second, start = std::move(start)](const std::stop_token& stop) {
    const Clock::time_point began = Clock::now();
    for (std::int64_t started = 0; !stop.stop_requested(); std::this_thread::sleep_for(2ms)) {
      for (const auto due = (Clock::now() - began) * per_second / 1s; started < due; ++started) {
        start();
      }
    }
  });
}

void CompareReads(const Client& db, int puts_per_second) {
  const std::jthread puts = AtRate(puts_per_second, [&db] {
    db.AsyncPut(SomeKeys(1)[0], "new", [](const decree::Result<decree::Version>&) {});
  });
  Compare("scan of 50 rows", [&](bool one) {
    db.Scan({.start = SomeKeys(1)[0], .limit = 50, .read = ReadOf(one)}).value();
  });
  Compare("count of 1,000 keys", [&](bool one) {
    const std::string key = SomeKeys(1)[0];
    db.Count({.prefix = key.substr(0, key.size() - 3), .read = ReadOf(one)}).value();
  });
  Compare("MultiGet of 10 keys",
          [&](bool one) { db.MultiGet(SomeKeys(10), ReadOf(one)).back().value(); });
  Compare("transfer", [&](bool one) { Transact(db, 2, 2, one); });
  for (const std::size_t gets : {25, 100, 400}) {
    // So many keys would conflict with the puts at almost every commit.
    if (gets > 100 && puts_per_second > 0) continue;
    Compare("transaction of " + std::to_string(gets) + " gets",
            [&](bool one) { Transact(db, gets, 0, one); });
  }
}

void ComparePuts(const Client& db) {
  std::atomic<bool> one_instant{false};
  const std::jthread scans = AtRate(100, [&] {
    db.Scan({.start = SomeKeys(1)[0], .limit = 50, .read = ReadOf(one_instant)}).value();
  });
  Compare("32 puts beside 100 scans/s", [&](bool one) {
    one_instant = one;
    std::vector<decree::KeyWrite> writes;
    // A condition keeps each put a request of its own.
    for (const std::string& key : SomeKeys(32))
      writes.push_back({key, "new", {.if_present = true}});
    db.MultiWrite(std::move(writes), {.timeout = kTimeout}).back().value();
  });
}

void Run(const std::vector<std::string>& arguments) {
  std::unique_ptr<decree::Node> node;
  if (!arguments.at(1).starts_with("decree://")) {
    const auto shards = static_cast<std::uint32_t>(std::stoul(arguments.at(3)));
    node = decree::Node::Open({.dirs = {arguments[1]}, .shards = shards}).value();
  }
  const Client db = node ? node->client() : Client::Connect(arguments[1]).value();
  std::vector<decree::KeyWrite> rows;
  rows.reserve(kKeys);
  for (int i = 0; i < kKeys; ++i) rows.push_back({KeyOf(i), std::string(100, 'v')});
  for (const auto& put : db.MultiWrite(std::move(rows), {.timeout = kTimeout})) put.value();
  CompareReads(db, std::stoi(arguments.at(2)));
  ComparePuts(db);
}

}  // namespace

int main(int argc, char** argv) {
  try {
    Run({argv, argv + argc});
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "usage: decree-bench-reads URI|DIRECTORY PUTS_PER_SECOND [SHARDS]: "
              << error.what() << '\n';
    return 2;
  }
}
