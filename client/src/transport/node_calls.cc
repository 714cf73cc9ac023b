#include "client/src/transport/node_calls.h"

#include <future>
#include <thread>
#include <utility>

namespace decree::client {
namespace {

constexpr auto kPause = std::chrono::milliseconds(50);
constexpr std::uint64_t kMapMs = 600;  // then another node is asked

}  // namespace

NodeCalls::NodeCalls(std::vector<std::string> endpoints, Keys keys)
    : loop_(IoLoop::Start()),
      shared_(std::make_shared<LinkShared>()),
      courier_(*loop_, shared_, std::move(endpoints)) {
  shared_->keys = std::move(keys);
  courier_.UseMap([this] { return map_; });
}

NodeCalls::~NodeCalls() {
  const auto closed = std::make_shared<std::promise<void>>();
  loop_->Post([this, closed] {
    courier_.Close();
    closed->set_value();
  });
  closed->get_future().wait();
  loop_->Stop();
}

RpcResponse NodeCalls::Call(NodeId node, RpcRequest request) {
  return Start(node, std::move(request)).get();
}

std::future<RpcResponse> NodeCalls::Start(NodeId node, RpcRequest request) {
  const auto answer = std::make_shared<std::promise<RpcResponse>>();
  loop_->Post([this, node, request = std::move(request), answer]() mutable {
    courier_.Call(node, std::move(request),
                  [answer](RpcResponse response) { answer->set_value(std::move(response)); });
  });
  return answer->get_future();
}

Result<NodeCalls::Map> NodeCalls::FetchMap(std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (true) {
    const RpcResponse response = Call(NodeId{}, RpcRequest{Method::kGetMap, {}, kMapMs, {}});
    auto map = Decode<ShardMap>(response.body);
    if (response.code == Errc::kOk && map && !map->shards.empty()) {
      const Map fetched = std::make_shared<const ShardMap>(std::move(*map));
      loop_->Post([this, fetched] { map_ = fetched; });
      return fetched;
    }
    if (std::chrono::steady_clock::now() + kPause >= deadline) {
      const bool wrong = response.code == Errc::kWrongCluster;
      return Error(wrong ? Errc::kWrongCluster : Errc::kUnavailable,
                   "the shard map could not be fetched: " + response.detail);
    }
    std::this_thread::sleep_for(kPause);
  }
}

}  // namespace decree::client
