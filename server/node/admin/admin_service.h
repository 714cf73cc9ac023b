// The administration interface (openapi.yaml), answered where the placement leader is: replicated
// facts from its state, volatile ones from the reports. Worker 0 only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "kv/api/rpc.h"
#include "server/node/placement/placement_port.h"

namespace decree::node {

class FormatUpgrader;
class MoveDriver;
class PlacementLeader;

// An error as problem+json: a status from the common vocabulary, `code`, `retryable`, `outcome`.
AdminResponse AdminProblem(Errc code, const std::string& detail);

class AdminService {
 public:
  // All four outlive the service.
  AdminService(PlacementPort& port, PlacementLeader& leader, MoveDriver& mover,
               FormatUpgrader& upgrader);
  ~AdminService();

  // Answers once, perhaps inside the call.
  void Handle(AdminRequest request, std::function<void(AdminResponse)> done);

  // While this node leads the placement group.
  ClusterCounts CountCluster() const;
  std::size_t CountAlarms() const;

  struct Impl;

 private:
  std::shared_ptr<Impl> impl_;
};

}  // namespace decree::node
