// Answers of administrative requests that came with an Idempotency-Key. What was accepted is
// remembered in the replicated state, so that the next placement leader answers it, too; a refusal
// changed nothing, and the request is looked at anew. Worker 0 only.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/rpc.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

class AdminMemory {
 public:
  using Done = std::function<void(AdminResponse)>;

  explicit AdminMemory(PlacementPort& port) : port_(&port) {}

  // Whom the answer is to be given instead of `done`; none: the request was answered already, or
  // will be together with one like it that is on its way.
  std::optional<Done> Admit(const AdminRequest& request, Done done);

 private:
  struct Open {
    std::string request;
    std::vector<Done> waiting;
  };
  void OnAnswer(const std::string& name, const AdminResponse& answer);
  void Finish(const std::string& name, const AdminResponse& answer);

  PlacementPort* port_;
  std::map<std::string, Open> open_;
};

}  // namespace decree::node
