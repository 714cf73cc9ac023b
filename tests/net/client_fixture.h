// A node with eight shards, and a client that is embedded or connects to it over the network.
#pragma once

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "decree/node.h"
#include "tests/store/temp_dir.h"

namespace decree {

// The parameter says whether the client uses the network.
class NodeAndClient : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    NodeOptions options;
    options.dirs = {dir_.path()};
    options.listen = "127.0.0.1:0";
    options.shards = 8;
    options.workers = 2;
    auto node = Node::Open(std::move(options));
    ASSERT_TRUE(node) << node.error().ToString();
    node_ = std::move(*node);
    const std::string uri = "decree://127.0.0.1:" + std::to_string(node_->rpc_port());
    db_.emplace(GetParam() ? Client::Connect(uri + "/?timeout=30s").value() : node_->client());
  }

  const Client& db() const { return db_.value(); }
  // The key's value, or the name of the error.
  std::string Read(const std::string& key) const {
    const Result<Value> value = db().Get(key);
    return value ? value->value : std::string(ErrcName(value.error().code()));
  }

  store::TempDir dir_;
  std::unique_ptr<Node> node_;
  std::optional<Client> db_;
};

}  // namespace decree
