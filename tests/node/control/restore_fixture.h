// Whole nodes whose disks can be copied and put back.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/node/control/state/catalog.h"
#include "tests/node/node_world.h"

namespace decree::node {

class RestoreFixture : public ::testing::Test {
 protected:
  using DiskSnapshot = std::shared_ptr<const store::MemDisk::Backup>;

  void Form(int count, FormatLevel level = kNewestFormatLevel) {
    for (int i = 0; i < count; ++i) Grow(level);
    ASSERT_TRUE(Eventually([this] { return Healthy(); }));
    world_.clock().RunFor(2s);
  }
  void Grow(FormatLevel level = kNewestFormatLevel) {
    WorldNode& node = world_.Add("n" + std::to_string(nodes_.size() + 1));
    node.config.shards = 2;
    node.config.format_level = level;
    if (!nodes_.empty()) node.config.join = {"n1"};
    nodes_.push_back(&node);
    node.Start();
    ASSERT_TRUE(world_.RunUntilReady());
  }
  WorldNode& N(std::size_t id) { return *nodes_.at(id - 1); }

  DiskSnapshot Snapshot(std::size_t id) { return N(id).disk(0).BackUp(); }
  void Restore(std::size_t id, const DiskSnapshot& snapshot) {
    N(id).Kill();
    N(id).disk(0).PutBackAll(*snapshot);
  }
  // Also waits until the other nodes have stored the resulting stamps.
  void Write(std::size_t at, const std::string& key, const std::string& value) {
    ASSERT_TRUE(Eventually([&] { return world_.Put(N(at), key, value).code == Errc::kOk; }));
    world_.clock().RunFor(2s);
  }
  std::string Read(std::size_t at, const std::string& key) {
    const OperationResult result = world_.Get(N(at), key);
    return result.code == Errc::kOk ? result.read.value : std::string(ErrcName(result.code));
  }

  bool Eventually(const std::function<bool()>& condition) {
    for (int i = 0; i < 120; ++i) {
      if (condition()) return true;
      world_.clock().RunFor(250ms);
    }
    return false;
  }
  // Null while no node can tell.
  boost::json::value ClusterStatus() {
    const auto up = std::ranges::find_if(nodes_, &WorldNode::up);
    const AdminResponse response = world_.Admin(**up, "GET", "cluster");
    return response.status == 200 ? boost::json::parse(response.body) : boost::json::value();
  }
  bool Shows(const char* field, int value) {
    const boost::json::value status = ClusterStatus();
    return status.is_object() && status.at(field) == value;
  }
  bool Healthy() {
    return Shows("shards_healthy", 2) && Shows("moves_active", 0) && Shows("replicas_stale", 0) &&
           Shows("shards_missing_copies", 0);
  }
  bool HasAlarm(const std::string& text) {
    const boost::json::value status = ClusterStatus();
    return status.is_object() &&
           std::ranges::any_of(status.at("alarms").as_array(), [&](const auto& alarm) {
             return alarm.at("reason").as_string().find(text) != std::string::npos;
           });
  }
  bool Logged(std::size_t id, const std::string& text) {
    return std::ranges::any_of(
        N(id).log, [&](const std::string& line) { return line.find(text) != std::string::npos; });
  }
  bool Detected(std::size_t id) { return Logged(id, "went back in time"); }
  bool IsOpen(WorldNode& node, ReplicaKey key) {
    const RpcResponse response =
        world_.Ask(node, Method::kReplicaStatus, key.shard, Encode(StatusRequest{key}));
    const auto status = Decode<rebalance::ReplicaStatus>(response.body);
    return status && status->exists;
  }
  std::set<ReplicaKey> ReplicasOn(std::size_t id) {
    std::set<ReplicaKey> keys;
    const auto shells = Catalog(N(id).disk(0)).LoadShells();
    for (const ReplicaShell& shell : *shells) keys.insert(shell.key);
    return keys;
  }
  bool AllReplaced(std::size_t id, const std::set<ReplicaKey>& old) {
    const std::set<ReplicaKey> now = ReplicasOn(id);
    return now.size() == old.size() &&
           std::ranges::none_of(old, [&](const ReplicaKey& key) { return now.contains(key); });
  }

  NodeWorld world_;
  std::vector<WorldNode*> nodes_;
};

}  // namespace decree::node
