#include "server/embedded/node_access.h"

#include <memory>
#include <utility>

#include "decree/detail/answer_once.h"

namespace decree {

NodeGate::Access AccessTo(net::Server& server) {
  NodeGate::Access access;
  for (std::size_t i = 0; i < server.workers(); ++i) access.workers.push_back(&server.executor(i));
  access.router = [&server](std::size_t worker) -> Router& { return server.core().router(worker); };
  access.admin = [&server](AdminRequest request, Duration timeout,
                           std::function<void(AdminResponse)> done) {
    server.core().Admin(std::move(request), timeout, std::move(done));
  };
  access.call = [&server](NodeId node, RpcRequest request, RpcReply reply) {
    server.core().Call(node, std::move(request), std::move(reply));
  };
  access.post_awaited = [&server](std::size_t worker, Task task,
                                  const std::function<bool()>& may_lend) {
    server.PostAwaited(worker, std::move(task), may_lend);
  };
  access.reader = std::make_shared<node::DirectReader>(server.core().reader());
  access.awaits_restore = &server.core().awaits_restore();
  return access;
}

std::future<RpcResponse> LocalNodeCaller::Start(NodeId node, RpcRequest request) {
  const auto answer = std::make_shared<std::promise<RpcResponse>>();
  std::future<RpcResponse> future = answer->get_future();
  const auto once = std::make_shared<detail::AnswerOnce<RpcResponse>>(
      [answer](RpcResponse response) { answer->set_value(std::move(response)); },
      [] { return RpcResponse{Errc::kUnavailable, "the node has stopped"}; });
  gate_.Enter([&](const NodeGate::Access& access) {
    access.call(node, std::move(request),
                [once](RpcResponse response) { once->Answer(std::move(response)); });
  });
  return future;
}

}  // namespace decree
