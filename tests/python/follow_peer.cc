// A long-lived C++ client for test_follow.py, whose class Python has the same commands.
// follow_peer ENDPOINTS [CA_FILE TOKEN] reads one command a line, and prints one answer for each.
#include <chrono>
#include <iostream>
#include <optional>
#include <sstream>
#include <string>
#include <thread>
#include <tuple>
#include <utility>

#include "decree/client.h"
#include "decree/lock.h"

namespace {

using namespace std::chrono_literals;
using decree::Result;

constexpr std::chrono::milliseconds kPatience = 90s;

template <class T>
std::string Outcome(const Result<T>& result) {
  return result ? "ok" : std::string(decree::ErrcName(result.error().code()));
}

std::string ValueOf(const Result<decree::Value>& read) {
  return read ? read->value : Outcome(read);
}

class Peer {
 public:
  explicit Peer(decree::Client db) : db_(std::move(db)) {}

  std::string Run(const std::string& command, const std::string& key) {
    if (command == "get") return ValueOf(db_.Get(key));
    if (command == "peek") return ValueOf(db_.Get(key, {.timeout = 1s}));
    if (command == "put") return Outcome(db_.Put(key, "v", {.idempotency_key = key}));
    if (command == "hold") return Hold(key);
    if (command == "held") return lock_->held() ? "held" : "lost";
    if (command == "snapshot") return ValueOf(snapshot_->Get(key));
    if (command == "shards") return std::to_string(db_.ShardCount().value());
    if (command == "scan_shard") return Outcome(db_.ScanShard(0));
    if (command == "event") return NextEvent();
    if (command == "transact") return Transact(key);
    if (command == "load") return Load(key);
    return "unknown command";
  }

 private:
  std::string Hold(const std::string& key) {
    lock_ = decree::Lock::TryAcquire(db_, key, {.ttl = 10min}).value();
    snapshot_ = db_.TakeSnapshot({.ttl = 10min}).value();
    watch_ = db_.Watch({.prefix = "watched", .initial = true}).value();
    return "ok";
  }

  std::string NextEvent() {
    using Kind = decree::WatchEvent::Kind;
    const Result<decree::WatchEvent> event = watch_->Next(kPatience);
    if (!event) return Outcome(event);
    if (event->kind == Kind::kReset) return "reset";
    return event->kind == Kind::kSynced ? "synced" : event->key;
  }

  // Its first run answers after the read, and waits for a line. Returns what the last run read.
  std::string Transact(const std::string& key) {
    std::string value;
    const decree::Status done = db_.Transact(
        [&](decree::Transaction& transaction) {
          const bool first = std::exchange(value, ValueOf(transaction.Get(key))).empty();
          if (std::string line; first) {
            std::cout << value << '\n' << std::flush;
            std::getline(std::cin, line);
            // A call may fail if it begins before the client has seen its connection close.
            std::ignore = db_.Get(key, {.timeout = kPatience});
          }
          transaction.Put(key + "-copy", value);
          return decree::Status();
        },
        {.timeout = 2 * kPatience});
    return done ? value : Outcome(done);
  }

  // Adds until the next line, and returns the first error that a restore does not explain.
  std::string Load(const std::string& key) {
    std::string outcome = "ok";
    std::jthread thread([&](const std::stop_token& stop) {
      while (!stop.stop_requested() && outcome == "ok") {
        const std::string added = Outcome(db_.Add(key, 1, {.timeout = 2s}));
        if (added != "unavailable" && added != "outcome_unknown" && added != "deadline_exceeded") {
          outcome = added;
        }
      }
    });
    std::string line;
    std::getline(std::cin, line);
    thread.request_stop();
    thread.join();
    return outcome;
  }

  const decree::Client db_;
  std::optional<decree::Lock> lock_;
  std::optional<decree::Snapshot> snapshot_;
  std::optional<decree::WatchStream> watch_;
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2 && argc != 4) return 2;
  decree::ClientOptions options =
      decree::ParseClientUri(std::string("decree://") + argv[1]).value();
  options.timeout = kPatience;
  if (argc == 4) {
    options.tls_ca = argv[2];
    options.token = argv[3];
  }
  Peer peer(decree::Client::Connect(options).value());
  for (std::string line; std::getline(std::cin, line);) {
    std::string command;
    std::string key;
    std::istringstream(line) >> command >> key;
    std::cout << peer.Run(command, key) << '\n' << std::flush;
  }
}
