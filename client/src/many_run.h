// One call about many keys: sends them in requests of several keys each, some at a time, and
// answers once, when each key has its result. Answers come on the backend's threads, of which an
// embedded node has several.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/run.h"
#include "decree/client_backend.h"
#include "kv/routing/operation.h"

namespace decree::detail {

// The keys of one request, all of one shard, by their places in the call.
struct KeyGroup {
  ShardId shard;
  std::vector<std::size_t> places;
  std::size_t bytes = 0;
};

// Gathers keys into groups of at most so many keys and bytes; one that is larger stands alone.
class KeyGroups {
 public:
  KeyGroups(std::size_t most_keys, std::size_t most_bytes)
      : most_keys_(most_keys), most_bytes_(most_bytes) {}
  void Add(ShardId shard, std::size_t place, std::size_t bytes);
  void AddAlone(ShardId shard, std::size_t place) { full_.push_back({shard, {place}, 0}); }
  std::vector<KeyGroup> Take();

 private:
  const std::size_t most_keys_;
  const std::size_t most_bytes_;
  std::map<ShardId, KeyGroup> open_;
  std::vector<KeyGroup> full_;
};

// What is to be done with the keys. Used by one thread at a time.
class ManyJob {
 public:
  virtual ~ManyJob() = default;
  // Comes first, once.
  virtual std::vector<KeyGroup> Split(const ShardRanges& ranges) = 0;
  virtual Operation Ask(const KeyGroup& group) = 0;
  // Also for a group that was never asked about. What it returns comes next.
  virtual std::vector<KeyGroup> Take(const KeyGroup& group, OperationResult result) = 0;
  // Comes last, once, on a thread of the backend.
  virtual void Answer() = 0;
};

class ManyRun : public Run, public std::enable_shared_from_this<ManyRun> {
 public:
  ManyRun(std::shared_ptr<ClientBackend> backend, std::chrono::milliseconds timeout,
          std::unique_ptr<ManyJob> job);
  void Start();
  // What was not sent is kCancelled; what was sent, the backend answers soon.
  void Cancel() override;

 private:
  using Sends = std::vector<std::pair<std::uint64_t, Operation>>;

  void OnShards(const Result<std::uint32_t>& count);
  void SendMore();
  void OnResult(std::uint64_t call, OperationResult result);
  // With the lock held:
  void Split(std::uint32_t shards);
  void Queue(std::vector<KeyGroup> groups);
  Sends ChooseNext();
  void End(Errc code, std::string detail);

  const std::shared_ptr<ClientBackend> backend_;
  const std::chrono::steady_clock::time_point deadline_;
  std::atomic<bool> cancelled_{false};
  std::mutex mutex_;  // guards what follows
  const std::unique_ptr<ManyJob> job_;
  bool split_ = false;
  bool answered_ = false;
  std::deque<KeyGroup> waiting_;
  std::map<std::uint64_t, KeyGroup> under_way_;  // by call
  std::optional<OperationResult> end_;           // what is not sent any more gets this
};

}  // namespace decree::detail
