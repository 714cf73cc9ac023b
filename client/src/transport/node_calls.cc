#include "client/src/transport/node_calls.h"

#include <future>
#include <utility>

namespace decree::client {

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

std::future<RpcResponse> NodeCalls::Start(NodeId node, RpcRequest request) {
  const auto answer = std::make_shared<std::promise<RpcResponse>>();
  loop_->Post([this, node, request = std::move(request), answer]() mutable {
    courier_.Call(node, std::move(request),
                  [answer](RpcResponse response) { answer->set_value(std::move(response)); });
  });
  return answer->get_future();
}

void NodeCalls::OnMap(const Map& map) {
  loop_->Post([this, map] { map_ = map; });
}

}  // namespace decree::client
