// decree-bench-load: the same load for Decree and for a Valkey cluster on loopback, on the keys
// that bench/large.py has written. Unlike `decree bench`, it runs until its caller has finished.
//
// It prints "ready" and starts. Each line on standard input begins a new interval. At the end of
// the input it prints one JSON object per interval. The line "judge" begins an interval that is
// judged against those beside it.
#include <CLI/CLI.hpp>
#include <iostream>

#include "bench/cluster/load/dataset.h"
#include "bench/cluster/load/http_pool.h"
#include "bench/cluster/results/bench_figures.h"
#include "bench/cluster/results/bench_targets.h"
#include "bench/load/valkey_client.h"

namespace decree::cli {
namespace {

struct Options {
  std::string system;
  std::vector<int> ports;
  Dataset::Options data;
  double put_percent = 0;
  std::string pace;
  std::size_t amount = 0;
};

std::string PaddedKey(std::uint64_t record) {
  const std::string digits = std::to_string(record);
  return std::string("key").append(10 - digits.size(), '0').append(digits);
}

void Measure(const Options& options, const KeyTransport& transport) {
  const bool closed = options.pace == "in-flight";
  const Mix mix{
      "", KeyChoice::kUniform, {1 - options.put_percent / 100, options.put_percent / 100}};
  // It differs between runs, so that a run does not find the keys of the last one in a cache.
  const auto seed = std::chrono::steady_clock::now().time_since_epoch().count();
  Dataset data(options.data);
  Load load(
      data.Requests(mix, transport, static_cast<std::uint64_t>(seed)),
      closed ? LoadOptions{0, options.amount} : LoadOptions{static_cast<double>(options.amount)},
      "0");
  load.Start();
  std::cout << "ready" << std::endl;
  std::vector<std::string> lines(1);
  for (std::string line; std::getline(std::cin, line); lines.push_back(line))
    load.Enter(std::to_string(lines.size()));
  const std::vector<Interval> intervals = ByName(load.Stop());
  for (const std::string& complaint : load.complaints())
    std::cerr << "failed: " << complaint << '\n';
  for (std::size_t i = 0; i < intervals.size(); ++i) {
    const Interval& one = intervals[i];
    json::object line{{"rate", one.rate()},
                      {"failed", one.failed},
                      {"p50_ms", Ms(one.Latency().Percentile(50))},
                      {"p99_ms", Ms(one.Latency().Percentile(99))},
                      {"put_p99_ms", Ms(one.Latency(/*reads=*/false).Percentile(99))}};
    if (lines.at(i) == "judge" && i + 1 < intervals.size()) {
      line["to_calm"] = ToJson(
          CompareWithCalm(one, {&intervals[i - 1], &intervals[i + 1]}, BySecond(load.Stop())));
      line["limits"] = ToJson(PhaseLimits(closed));
    }
    std::cout << json::serialize(line) << '\n';
  }
}

void Run(const Options& options) {
  std::vector<std::string> addresses(options.ports.size(), "127.0.0.1:");
  for (std::size_t i = 0; i < addresses.size(); ++i)
    addresses[i] += std::to_string(options.ports[i]);
  if (options.system == "valkey") {
    bench::ValkeyClient client(options.ports.front());
    Measure(options, std::bind_front(&bench::ValkeyClient::Send, &client));
  } else if (options.system == "http") {
    HttpPool pool(addresses, options.pace == "rate"
                                 ? HttpPool::Options{}
                                 : HttpPool::Options{std::max(options.amount, addresses.size())});
    Measure(options, pool.transport());
  } else {
    const Client db = Client::Connect({addresses, std::chrono::seconds(10)}).value();
    Measure(options, NativeTransport(db));
  }
}

}  // namespace
}  // namespace decree::cli

int main(int argc, char** argv) try {
  decree::cli::Options options{.data = {.key_of = decree::cli::PaddedKey}};
  CLI::App app;
  app.option_defaults()->required();
  app.add_option("SYSTEM", options.system)->check(CLI::IsMember({"decree", "http", "valkey"}));
  app.add_option_function<std::string>("PORT", [&](const std::string& list) {
    for (const std::string& port : CLI::detail::split(list, ',')) {
      const std::string problem = CLI::Range(1, 65535)(port);
      if (!problem.empty()) throw CLI::ValidationError("PORT", problem);
      options.ports.push_back(std::stoi(port));
    }
  });
  app.add_option("KEYS", options.data.keys)->check(CLI::Range(1.0, 1e10));
  app.add_option("VALUE_BYTES", options.data.value_bytes);
  app.add_option("PUT_PERCENT", options.put_percent)->check(CLI::Range(0, 100));
  app.add_option("PACE", options.pace)->check(CLI::IsMember({"rate", "in-flight"}));
  app.add_option("N", options.amount)->check(CLI::PositiveNumber);
  app.parse(argc, argv);
  decree::cli::Run(options);
  return 0;
} catch (const CLI::ParseError&) {
  std::cerr << "Usage: decree-bench-load decree|http|valkey PORT[,PORT...] KEYS VALUE_BYTES "
               "PUT_PERCENT rate|in-flight N\n";
  return 2;
} catch (const std::exception& error) {
  std::cerr << "error: " << error.what() << '\n';
  return 1;
}
