// Asks the nodes of other clusters, which a client has met at its addresses, which store they hold.
// It uses connections of its own, and sends no token. On the loop's thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/src/transport/link.h"
#include "kv/api/restore.h"
#include "kv/base/scope.h"

namespace decree::client {

// One generation of a store.
struct StoreIdentity {
  ClusterId cluster;
  StoreStatus status;

  std::uint64_t store() const { return status.id != 0 ? status.id : cluster.value; }
};

// Of another cluster to the client's.
enum class Relation : std::uint8_t {
  kUnknown,    // it has never answered
  kUndecided,  // it is starting or restoring
  kOtherStore,
  kNotLater,
  kLater
};

class StoreSearch {
 public:
  struct Finding {
    Relation relation = Relation::kUnknown;
    StoreIdentity identity = {};
  };

  StoreSearch(IoLoop& loop, std::shared_ptr<const LinkShared> shared,
              std::function<void()> on_round_ended)
      : loop_(loop), shared_(std::move(shared)), on_round_ended_(std::move(on_round_ended)) {}

  // Starts a round of questions, unless one is under way. It ends within about a second, and never
  // inside this call. There must be a link.
  void Ask(const std::vector<const Link*>& foreign, const StoreIdentity& own);
  // The latest about the cluster that this link has met.
  Finding Find(const Link& link) const;
  void Close();

 private:
  void Send(const std::string& address, ClusterId cluster);
  void OnAnswer(const std::string& address, ClusterId cluster, const RpcResponse& response);
  void EndRound();

  IoLoop& loop_;
  const std::shared_ptr<const LinkShared> shared_;
  const std::function<void()> on_round_ended_;
  StoreIdentity own_;
  std::map<std::string, Finding> findings_;  // by address
  std::vector<std::shared_ptr<Link>> links_;
  std::size_t unanswered_ = 0;
  Instant next_round_{};
  Scope scope_;
};

}  // namespace decree::client
