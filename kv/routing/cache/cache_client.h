// Keeps a CacheTable current (docs/internals/cache.md). It fills the table from gets, polls each
// shard's leader for revocations, and renews the leases with one call for each node.
//
// Nothing is repeated. After an error, the registration ends, and the next fill makes a new one.
// All calls and callbacks run on the Router's executor.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/base/scope.h"
#include "kv/routing/cache/cache_admission.h"
#include "kv/routing/cache/cache_registration.h"
#include "kv/routing/operation_runner.h"

namespace decree {

class CacheClient {
 public:
  explicit CacheClient(OperationRunner& runner) : runner_(runner) {}
  CacheClient(const CacheClient&) = delete;
  CacheClient& operator=(const CacheClient&) = delete;

  // Sends a get that has missed its `cache`, and returns the Caller's id.
  std::uint64_t Get(Operation&& get, OperationCallback done);
  // Both end all registrations for good. Release also tells the leaders.
  void Release();
  void Close();

 private:
  using Registration = std::shared_ptr<CacheRegistration>;
  struct Fill {
    std::string key;
    ShardId shard;
    Registration registration;  // null: the fill asks for one
    Instant sent;
  };

  std::optional<Fill> BeginFill(const Operation& get);
  void OnFilled(Fill&& fill, const OperationResult& result);
  void Activate(const Registration& registration);
  void End(const Registration& registration);

  void Poll(const Registration& registration);
  void OnPolled(const Registration& registration, const RpcResponse& response);

  void RenewActive();
  void SendSoon();
  void SendRenewals();
  void OnRenewed(const std::vector<Registration>& registrations, Instant asked,
                 const RpcResponse& response);

  Instant Now() const { return runner_.executor().Now(); }
  Courier& courier() const { return runner_.caller().courier(); }

  struct Outbox {
    std::vector<Registration> renewed;
    std::vector<ShardRegistration> released;
  };

  OperationRunner& runner_;
  std::shared_ptr<CacheTable> table_;  // these two from the first get on
  std::optional<CacheAdmission> admission_;
  std::map<ShardId, Registration> registrations_;
  std::set<ShardId> registering_;  // a fill has asked for a registration
  FlatMap<KeyHash, bool> fills_;   // in flight; true: a revocation has overtaken the answer
  std::map<NodeId, Outbox> outboxes_;
  Duration renew_every_ = 50ms;  // until a grant tells the length of a lease
  Timer renewal_;
  bool renewing_ = false;
  bool closed_ = false;
  Scope scope_;
};

}  // namespace decree
