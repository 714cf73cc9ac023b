// decree-bench-range URI SECONDS WORKERS get|scan|untagged
//
// Each worker has ten keys under a tag of its own. Its transactions get one of them, or scan all,
// and write one. Prints the transactions that committed. `untagged` scans keys without a tag.
#include <future>
#include <iostream>
#include <string>
#include <vector>

#include "decree/client.h"

namespace {

using Clock = std::chrono::steady_clock;

constexpr int kKeys = 10;
constexpr std::chrono::seconds kTimeout{30};

int Transact(const decree::Client& db, const std::string& prefix, bool scans,
             Clock::duration time) {
  const std::string value(256, 'v');
  decree::WriteBatch keys;
  for (int i = 0; i < kKeys; ++i) keys.Put(prefix + std::to_string(i), value);
  db.Batch(keys, {kTimeout}).value();
  int commits = 0;
  const auto function = [&](decree::Transaction& txn) -> decree::Status {
    const std::string key = prefix + std::to_string(commits % kKeys);
    txn.Put(key, scans ? txn.Scan({.prefix = prefix}).value().rows.at(kKeys - 1).value
                       : txn.Get(key).value().value);
    return {};
  };
  for (const auto end = Clock::now() + time; Clock::now() < end; ++commits)
    db.Transact(function, {kTimeout}).value();
  return commits;
}

int Run(const std::vector<std::string>& arguments) {
  const decree::Client db = decree::Client::Connect(arguments.at(1)).value();
  const std::chrono::seconds time(std::stoi(arguments.at(2)));
  std::vector<std::future<int>> workers(std::stoul(arguments.at(3)));
  for (std::size_t i = 0; i < workers.size(); ++i) {
    const std::string name = "range" + std::to_string(i);
    const std::string prefix = arguments.at(4) == "untagged" ? name + "/" : "{" + name + "}/";
    workers[i] = std::async(std::launch::async, Transact, std::cref(db), prefix,
                            arguments.at(4) != "get", time);
  }
  int commits = 0;
  for (std::future<int>& worker : workers) commits += worker.get();
  return commits;
}

}  // namespace

int main(int argc, char** argv) {
  try {
    std::cout << Run({argv, argv + argc}) << '\n';
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "usage: decree-bench-range URI SECONDS WORKERS get|scan|untagged: " << error.what()
              << '\n';
    return 2;
  }
}
