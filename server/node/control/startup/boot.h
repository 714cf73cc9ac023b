// Who is this node? Decided once at start from what the disks remember and how it was told to join:
// data present: the node it was; empty and nobody to join: founder of a new cluster; empty with
// addresses: a new member. Worker 0 only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "server/node/common/node_rpc.h"
#include "server/node/control/startup/gathering.h"
#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"
#include "server/node/upgrade/startup_raise.h"

namespace decree::node {

struct BootResult {
  Identity identity;
  std::optional<ShardMap> map;  // the last one known; a sole founder starts without
  rebalance::TokenList tokens;  // of a node that has just joined
  NodeLevels levels;
  bool rejoined = false;  // the cluster may know these disks from an earlier run
  bool created = false;   // the disks held no identity before this start
};

class Boot : public std::enable_shared_from_this<Boot> {
 public:
  using Done = std::function<void(Result<BootResult>)>;
  Boot(ControlContext& node, Catalogs& catalogs, Done done);
  void Run();

 private:
  Result<std::optional<Identity>> LoadIdentity();
  void OnEachDisk(const std::function<Status(Catalog&)>& step);
  void Rejoin(const Identity& identity);
  void Resume(const Identity& identity, std::optional<ShardMap> map, bool served,
              NodeLevels levels);
  static Status Adopt(Catalog& catalog, const Identity& identity, bool served);
  void Begin();
  NodeLevels LoadLevels();
  void SaveLevels(NodeLevels levels);
  Status Initialize(const Identity& identity, FormatLevel level,
                    const rebalance::Founding& founding);
  void Found(FormatLevel level, const std::vector<rebalance::NodeRecord>& others = {});
  void Gather();
  void Join(std::size_t next);
  void SendJoin(std::size_t asked);
  void OnJoinAnswer(std::size_t asked, const RpcResponse& response);
  void OnRefusal(std::size_t asked, const RpcResponse& response);
  void Finish(Result<BootResult> result);

  ControlContext* node_;
  Catalogs* catalogs_;
  Done done_;
  std::optional<Error> lost_disk_;  // not all disks work
  std::set<std::string> refusals_;  // each is logged once
  std::optional<Instant> join_by_;  // none: there is no hurry
  bool created_ = false;
};

// The record this node registers under; `id` 0 before it has one.
rebalance::NodeRecord DescribeNode(const ControlContext& node, const Catalogs& catalogs, NodeId id);

}  // namespace decree::node
