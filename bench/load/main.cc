// decree-bench-load: the same load for Decree and for a Valkey cluster, on the keys that
// bench/large.py has written. Unlike `decree bench`, it runs until its caller has finished.
//
// It prints "ready" and starts. Each line on standard input begins a new interval. At the end of
// the input it waits for the requests in flight and prints one JSON object per interval.
#include <charconv>
#include <chrono>
#include <deque>
#include <functional>
#include <iostream>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "bench/cluster/load/load_loop.h"
#include "bench/load/http_pool.h"
#include "bench/load/valkey_client.h"
#include "decree/client.h"
#include "kv/base/histogram.h"
#include "kv/base/random.h"

namespace decree::bench {
namespace {

using Clock = cli::LoadLoop::Clock;
using Done = ValkeyClient::Done;
using Sender = std::function<void(std::string_view key, std::optional<std::string_view>, Done)>;

constexpr std::size_t kNoiseBytes = std::size_t{4} << 20;  // so that values do not compress
constexpr std::string_view kUsage =
    "Usage: decree-bench-load decree|http|valkey PORT KEYS VALUE_BYTES PUT_PERCENT rate|in-flight "
    "N\n"
    "With http, PORT may be a list such as 4780,4781.\n";

struct Options {
  std::string_view system;
  std::vector<int> ports;  // on loopback
  std::uint64_t keys = 0;
  std::size_t value_bytes = 0;
  std::uint64_t put_percent = 0;
  bool open_loop = false;
  std::size_t amount = 0;  // requests per second, or in flight
};

template <class Number>
bool ParseNumber(std::string_view text, Number& number) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  return error == std::errc() && end == text.end();
}

bool ParsePorts(std::string_view text, std::vector<int>& ports) {
  for (;;) {
    const std::size_t comma = text.find(',');
    int& port = ports.emplace_back();
    if (!ParseNumber(text.substr(0, comma), port) || port <= 0 || port >= 65536) return false;
    if (comma == std::string_view::npos) return true;
    text.remove_prefix(comma + 1);
  }
}

std::optional<Options> ParseOptions(const std::vector<std::string_view>& words) {
  if (words.size() != 7) return std::nullopt;
  Options options;
  options.system = words[0];
  options.open_loop = words[5] == "rate";
  const bool valid =
      (words[0] == "valkey" || words[0] == "decree" || words[0] == "http") &&
      (options.open_loop || words[5] == "in-flight") && ParsePorts(words[1], options.ports) &&
      ParseNumber(words[2], options.keys) && ParseNumber(words[3], options.value_bytes) &&
      ParseNumber(words[4], options.put_percent) && ParseNumber(words[6], options.amount) &&
      options.keys > 0 && options.keys <= 10'000'000'000 && options.put_percent <= 100 &&
      options.amount > 0;
  return valid ? std::optional(options) : std::nullopt;
}

class Load {
 public:
  Load(const Options& options, Sender send)
      : options_(options),
        send_(std::move(send)),
        noise_(options.value_bytes + kNoiseBytes, '\0'),
        loop_([this](std::uint64_t number, Clock::time_point due) { Send(number, due); }) {
    Random random(seed_);
    for (char& byte : noise_) byte = static_cast<char>(random.Next());
  }

  void Run() {
    BeginInterval();
    if (options_.open_loop) {
      loop_.StartOpen(static_cast<double>(options_.amount));
    } else {
      loop_.StartClosed(options_.amount);
    }
    std::cout << "ready" << std::endl;
    for (std::string line; std::getline(std::cin, line);) BeginInterval();
    const auto ended = Clock::now();
    loop_.Stop();
    for (std::size_t i = 0; i < intervals_.size(); ++i) {
      Print(intervals_[i], i + 1 < intervals_.size() ? intervals_[i + 1].began : ended);
    }
  }

 private:
  // Of the requests that were due in it, however late they were sent or answered.
  struct Interval {
    Clock::time_point began;
    Histogram latency;
    Histogram put_latency;
    std::uint64_t failed = 0;
  };

  void BeginInterval() {
    const std::lock_guard lock(mutex_);
    intervals_.emplace_back().began = Clock::now();
  }

  void Send(std::uint64_t number, Clock::time_point due) {
    Random random(seed_ + number);
    const std::string digits = std::to_string(random.Below(options_.keys));
    std::optional<std::string_view> value;
    if (random.Below(100) < options_.put_percent) {
      value = std::string_view(noise_).substr(random.Below(kNoiseBytes), options_.value_bytes);
    }
    send_(std::string("key").append(10 - digits.size(), '0').append(digits), value,
          [this, due, put = value.has_value()](std::string_view error) {
            Record(due, put, error);
            loop_.Answered();
          });
  }

  void Record(Clock::time_point due, bool put, std::string_view error) {
    const auto latency = Clock::now() - due;
    const std::lock_guard lock(mutex_);
    auto interval = intervals_.rbegin();
    while (interval->began > due) ++interval;
    interval->latency.Record(latency);
    if (put) interval->put_latency.Record(latency);
    if (!error.empty() && interval->failed++ == 0) std::cerr << "failed: " << error << std::endl;
  }

  static void Print(const Interval& interval, Clock::time_point ended) {
    const Histogram& latency = interval.latency;
    const double seconds = std::chrono::duration<double>(ended - interval.began).count();
    std::cout << R"({"rate":)" << static_cast<double>(latency.count() - interval.failed) / seconds
              << R"(,"failed":)" << interval.failed << R"(,"p50_ms":)"
              << static_cast<double>(latency.Percentile(50)) / 1e6 << R"(,"p99_ms":)"
              << static_cast<double>(latency.Percentile(99)) / 1e6 << R"(,"put_p99_ms":)"
              << static_cast<double>(interval.put_latency.Percentile(99)) / 1e6 << "}\n";
  }

  const Options options_;
  const Sender send_;
  // Differs between runs, so that a run does not find the keys of the last one in a cache.
  const std::uint64_t seed_ = static_cast<std::uint64_t>(Clock::now().time_since_epoch().count());
  std::string noise_;
  std::mutex mutex_;
  std::deque<Interval> intervals_;
  cli::LoadLoop loop_;
};

// In both functions, the client's threads end before the load that they call is destroyed.
template <class OwnClient, class Ports>
int LoadWith(const Options& options, const Ports& ports) {
  std::optional<Load> load;
  OwnClient client(ports);
  load.emplace(options, std::bind_front(&OwnClient::Send, &client));
  load->Run();
  return 0;
}

int LoadDecree(const Options& options) {
  std::optional<Load> load;
  auto db = Client::Connect("decree://127.0.0.1:" + std::to_string(options.ports.front()) +
                            "/?timeout=10s");
  if (!db) {
    std::cerr << "error: " << db.error().ToString() << std::endl;
    return 1;
  }
  load.emplace(options,
               [&db](std::string_view key, std::optional<std::string_view> value, Done done) {
                 auto finish = [done = std::move(done)](const auto& result) {
                   done(result ? std::string() : result.error().ToString());
                 };
                 if (value) return db->AsyncPut(key, *value, std::move(finish));
                 db->AsyncGet(key, std::move(finish));
               });
  load->Run();
  return 0;
}

int Run(const Options& options) {
  if (options.system == "valkey") return LoadWith<ValkeyClient>(options, options.ports.front());
  if (options.system == "http") return LoadWith<HttpPool>(options, options.ports);
  return LoadDecree(options);
}

}  // namespace
}  // namespace decree::bench

int main(int argc, char** argv) {
  const auto options = decree::bench::ParseOptions({argv + 1, argv + argc});
  if (!options) {
    std::cerr << decree::bench::kUsage;
    return 2;
  }
  return decree::bench::Run(*options);
}
