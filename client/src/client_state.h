// What a Client shares with its calls and iterators, and the blocking calls that they build on.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "client/src/run.h"
#include "client/src/transact_run.h"
#include "decree/client.h"
#include "decree/client_backend.h"
#include "kv/routing/operation.h"

namespace decree::detail {

struct ClientState {
  std::shared_ptr<ClientBackend> backend;
  std::chrono::milliseconds timeout{};
  bool reads_snapshot = false;
  // The backend's RestoresFollowed at the last ShardCount, plus one. 0: there was none.
  std::atomic<std::uint64_t> shards_counted_at{0};
  std::mutex mutex;
  std::map<std::uint64_t, std::weak_ptr<Run>> runs;  // by call, those that have ended too
  const std::shared_ptr<TransactThreads> transact_threads = std::make_shared<TransactThreads>();

  ~ClientState();
};

// The operation's timeout must be above zero.
OperationResult RunAndWait(ClientBackend& backend, Operation operation);
// The page reuses the memory of the spare rows.
Result<ScanPage> ScanAndWait(const StatePtr& state, const ScanOptions& options,
                             std::vector<Row> spare = {});

}  // namespace decree::detail
