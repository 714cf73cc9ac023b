#include "bench/micro/stores/decree_store.h"

#include <boost/json.hpp>
#include <chrono>
#include <thread>
#include <utility>

namespace decree::bench {
namespace {

constexpr std::chrono::seconds kStoreTimeout{60};

// Otherwise the first node would lead all shards, and no read would meet a follower.
void AwaitBalance(const Client& db) {
  const auto is_empty = [&](const char* method, const char* target, const char* list) {
    const auto reply = db.Admin(method, target);
    return reply && reply->status == 200 &&
           boost::json::parse(reply->body).at(list).as_array().empty();
  };
  const auto deadline = std::chrono::steady_clock::now() + kStoreTimeout;
  for (int quiet = 0; quiet < 10;) {
    Require(std::chrono::steady_clock::now() < deadline, "balance the cluster");
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    const bool balanced = is_empty("GET", "/v1/admin/moves?ended=0", "moves") &&
                          is_empty("POST", "/v1/admin/plan", "moves") &&
                          is_empty("POST", "/v1/admin/plan", "transfers");
    quiet = balanced ? quiet + 1 : 0;
  }
}

// A member has leases, because the benchmarks of clusters measure its local reads.
NodeOptions AsMember(NodeOptions options) {
  options.listen = "127.0.0.1:0";
  options.leases = true;
  return options;
}

std::vector<std::unique_ptr<Node>> OpenFirstNode(NodeOptions options, bool listens) {
  if (listens) options = AsMember(std::move(options));
  std::vector<std::unique_ptr<Node>> nodes;
  nodes.push_back(Node::Open(std::move(options)).value());
  return nodes;
}

}  // namespace

DecreeStore::DecreeStore(const std::string& directory, std::uint32_t shards, std::size_t nodes,
                         bool all_shards)
    : directory_(directory),
      nodes_(OpenFirstNode({.dirs = {directory + "/0"}, .shards = shards, .all_shards = all_shards},
                           nodes > 1)),
      db_(nodes_.front()->client()) {
  if (nodes > 1) GrowTo(nodes);
}

void DecreeStore::GrowTo(std::size_t nodes) {
  NodeOptions options = AsMember({});
  options.join = {"127.0.0.1:" + std::to_string(nodes_.front()->rpc_port())};
  while (nodes_.size() < nodes) {
    options.dirs = {directory_ + "/" + std::to_string(nodes_.size())};
    nodes_.push_back(Node::Open(options).value());
  }
  AwaitBalance(db_);
}

bool DecreeStore::Get(const std::string& key) {
  const Result<Value> got = db_.Get(key, {.timeout = kStoreTimeout});
  Require(got || got.error() == Errc::kNotFound, "get a key");
  return got.has_value();
}

void DecreeStore::Write(const Keys& keys) {
  if (keys.size() == 1) {
    db_.Put(keys.front(), RandomValue(), {.timeout = kStoreTimeout}).value();
    return;
  }
  WriteBatch batch;
  for (const std::string& key : keys) batch.Put(key, RandomValue());
  db_.Batch(batch, {.timeout = kStoreTimeout}).value();
}

std::size_t DecreeStore::Scan(const std::string& start, std::size_t rows) {
  std::size_t found = 0;
  for (const auto& row : db_.Rows({.start = start, .read = {.timeout = kStoreTimeout}}, rows)) {
    found += row.value().value.size() / kStoreValueBytes;
  }
  return found;
}

void DecreeStore::Load(const Keys& keys) {
  std::vector<KeyWrite> writes;
  for (const std::string& key : keys) writes.push_back({key, RandomValue()});
  for (const auto& put : db_.MultiWrite(std::move(writes), {.timeout = kStoreTimeout})) put.value();
}

void DecreeStore::GetMany(const Keys& keys) {
  for (const Result<Value>& got : db_.MultiGet(keys, {.timeout = kStoreTimeout})) got.value();
}

void DecreeStore::Update(const Keys& keys) {
  const auto update = [&](Transaction& txn) -> Status {
    for (const std::string& key : keys) {
      if (const Result<Value> old = txn.Get(key); !old) return old.error();
      txn.Put(key, RandomValue());
    }
    return {};
  };
  db_.Transact(update, {.timeout = kStoreTimeout}).value();
}

}  // namespace decree::bench
