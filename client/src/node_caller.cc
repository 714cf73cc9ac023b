#include "client/src/node_caller.h"

#include <thread>

#include "kv/routing/map_fetcher.h"

namespace decree::client {
namespace {

constexpr auto kPause = std::chrono::milliseconds(50);
constexpr std::uint64_t kMapMs = 600;  // then another node is asked

}  // namespace

Result<NodeCaller::Map> NodeCaller::FetchMap(std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (true) {
    const RpcResponse response = Call(NodeId{}, RpcRequest{Method::kGetMap, {}, kMapMs, {}});
    auto map = DecodeResponse<Method::kGetMap>(response);
    const Status usable = CheckClusterLevel(response);
    if (usable && response.code == Errc::kOk && map && !map->shards.empty()) {
      Map fetched = std::make_shared<const ShardMap>(std::move(*map));
      OnMap(fetched);
      return fetched;
    }
    if (std::chrono::steady_clock::now() + kPause >= deadline) {
      if (!usable) return usable.error();
      const bool wrong = response.code == Errc::kWrongCluster;
      return Error(wrong ? Errc::kWrongCluster : Errc::kUnavailable,
                   "the shard map could not be fetched: " + response.detail);
    }
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace decree::client
