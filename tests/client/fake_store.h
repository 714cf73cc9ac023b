// A fake server with rows: one version a key in memory, enough to answer every call of a client.
// May be told to swallow calls, so that they stay without an answer.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "kv/api/command.h"
#include "tests/client/fake_server.h"

namespace decree::test {

class FakeStore {
 public:
  FakeStore();

  std::string address() const { return server_->address(); }
  // Nobody listens there any more.
  void Leave() {
    closed_port_ = server_->port();
    server_.reset();
  }

  // Waits until so many calls were swallowed.
  void AwaitSwallowed(int count = 1);

  // The server's thread writes these while a call is under way, and only then.
  std::map<std::string, std::string> rows;
  std::uint64_t version = 0;
  // Answers of the administration interface by "GET /target"; others echo the request as 202.
  std::map<std::string, AdminResponse> admin;
  std::string admin_body;  // of the last such request

  // The address of a second replica of every shard; empty: there is none.
  std::string neighbour;

  std::atomic<bool> swallow_writes{false};
  std::atomic<bool> swallow_reads{false};
  std::atomic<bool> swallow_scans{false};
  // The next write is not read: its connection ends.
  std::atomic<bool> hang_up{false};
  std::atomic<int> batches{0};  // so far
  // Requests for several keys so far, and for how many of them one is answered.
  std::atomic<int> group_reads{0};
  std::atomic<std::size_t> group_rows{SIZE_MAX};

 private:
  void Handle(const RpcRequest& request, const FakeServer::Respond& respond);
  ShardMap Map() const;
  void Admin(const RpcRequest& request, const FakeServer::Respond& respond);
  void Read(const RpcRequest& request, const FakeServer::Respond& respond);
  void ReadMany(const RpcRequest& request, const FakeServer::Respond& respond);
  void Write(const RpcRequest& request, const FakeServer::Respond& respond);
  CommandResult Batch(const std::vector<BatchOp>& ops);
  void Scan(const RpcRequest& request, const FakeServer::Respond& respond);
  bool Holds(const Condition& condition, const std::string* value) const;
  bool Swallow(bool wanted);

  std::atomic<int> swallowed_{0};
  std::shared_ptr<const ReservedPort> closed_port_;
  std::unique_ptr<FakeServer> server_;
};

}  // namespace decree::test
