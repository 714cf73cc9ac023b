// Holds a client's first calls until its endpoints have named their clusters, and refuses them if
// those differ. Otherwise the first endpoint would decide, which may be a node that has lost its
// data and founded an empty cluster. On the loop's thread only.
//
// Once the check has passed, the client keeps its cluster and treats a node of another as down,
// unless its cluster has only one node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/src/transport/link.h"
#include "kv/base/scope.h"

namespace decree::client {

class EndpointCheck {
 public:
  struct Hooks {
    std::function<std::vector<Link*>()> links;       // one for each endpoint
    std::function<void(RpcRequest, RpcReply)> send;  // to any of them
    std::function<void()> reset;                     // drops the links and forgets the cluster
  };

  EndpointCheck(IoLoop& loop, Hooks hooks) : loop_(loop), hooks_(std::move(hooks)) {}

  bool passed() const { return passed_; }
  // Sends or refuses the call, within its timeout and never inside this function.
  void Hold(RpcRequest request, RpcReply reply);
  // Empty unless the endpoints have named different clusters by now.
  std::string DescribeLateConflict();
  void OnLinkChanged();
  void Close();

 private:
  struct HeldCall {
    RpcRequest request;
    RpcReply reply;
    Instant deadline;
  };

  void Evaluate();
  void Expire(std::uint64_t call);
  void SendAll();
  void RefuseAll(Errc code, const std::string& why);

  IoLoop& loop_;
  const Hooks hooks_;
  std::map<std::uint64_t, HeldCall> held_;
  std::uint64_t next_call_ = 0;
  Instant first_hello_ = kNever;
  bool passed_ = false;
  Scope scope_;
};

}  // namespace decree::client
