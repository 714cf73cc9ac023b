// Carries the reads of watches that are behind their feeds. When a node stops, thousands of its
// watchers resume at once on another. So equal reads share one request, and each shard gets only a
// few requests at a time. A shard that is down delays no other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "kv/base/scope.h"
#include "kv/routing/operation_runner.h"
#include "kv/routing/watch/key_watch.h"

namespace decree {

inline constexpr Duration kWatchReadTimeout = 15s;

class HistoryReader {
 public:
  using Done = std::function<void(const OperationResult&)>;
  explicit HistoryReader(Caller& caller) : caller_(caller) {}

  // `done` runs later, unless `owner` has expired by then. It must not call this class.
  void Read(KeyWatch::Read read, std::weak_ptr<const void> owner, Done done);
  // Nothing is sent or called afterwards.
  void Close() { scope_.Cancel(); }

 private:
  struct Reader {
    std::weak_ptr<const void> owner;
    Done done;
  };
  struct Request {
    KeyWatch::Read read;
    std::vector<Reader> readers;
  };
  using Requests = std::map<std::string, Request>;  // by the encoded read
  struct Shard {
    std::deque<Requests::iterator> queued;
    std::size_t sent = 0;
  };
  void SendQueued(Shard& shard);
  void Send(Requests::iterator request, Shard& shard);

  Caller& caller_;
  Requests requests_;
  std::map<ShardId, Shard> shards_;
  std::uint64_t unshared_ = 0;
  Scope scope_;
};

}  // namespace decree
