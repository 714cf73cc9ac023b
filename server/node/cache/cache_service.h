// Serves the caching clients of one shard (kv/api/cache.h): their fills, their polls for
// revocations, and their requests for leases. CacheHolders has the rules, and the replica decides
// on each lease. Only a leader has registrations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string_view>

#include "server/node/context/cache_holders.h"
#include "server/node/context/write_set.h"
#include "server/node/read/read_queue.h"
#include "server/node/write/write_pipeline.h"

namespace decree::node {

class CacheService {
 public:
  CacheService(ReplicaHost& host, const store::KvMachine& kv, CacheHolders& holders,
               WritePipeline& writes, ReadQueue& reads)
      : host_(host),
        context_(host.context()),
        kv_(kv),
        holders_(holders),
        writes_(writes),
        reads_(reads) {}
  CacheService(const CacheService&) = delete;
  CacheService& operator=(const CacheService&) = delete;

  const ReplicaContext& context() const { return context_; }

  // ---- requests ----
  void Fill(CacheFill&& fill, RpcReply&& reply, Duration timeout);
  void Poll(const CachePoll& poll, RpcReply&& reply);
  // `done` runs once, perhaps inside this call, and at the latest after a lease's length.
  using GrantCallback = std::function<void(const CacheGrant&)>;
  void Renew(RegistrationId id, std::string_view tenant, GrantCallback done);
  void Release(RegistrationId id, std::string_view tenant);

  // ---- a pass of the host ----
  bool EndLeases();  // as ReplicaService::EndClientLeases
  void Run();        // before a batch is proposed
  void Flush();      // after that: it answers the polls
  Instant deadline() const;
  // The replica has stopped leading, or closes. It remembers the leases by itself.
  void Reset();

 private:
  struct LeaseWaiter {
    RegistrationId id = 0;
    GrantCallback done;
    consensus::LeaseRequest request;
  };
  struct WaitingPoll {
    RpcReply reply;
    Instant since;
  };
  struct Usage {
    std::size_t registrations = 0;
    std::size_t bytes = 0;
  };

  bool TakesRegistrations() const;
  bool IsChanging(std::string_view key);
  CacheTerms TermsOf(CacheTerms noted, const ReadResult& row, std::int64_t clock_offset_ms);
  void AnswerPoll(RegistrationId id, const RpcReply& reply) const;
  void RequestLeases();
  void DecideLeases();
  bool MayGrantAlone();
  void Sweep();
  void UpdateUsage();

  ReplicaHost& host_;
  const ReplicaContext& context_;
  const store::KvMachine& kv_;
  CacheHolders& holders_;
  WritePipeline& writes_;
  ReadQueue& reads_;

  std::map<Slot, WriteSet> unapplied_;  // as far as fills have needed them
  FlatMap<RegistrationId, WaitingPoll> polls_;
  std::vector<LeaseWaiter> arrived_;   // the replica is told by their `until`
  std::deque<LeaseWaiter> requested_;  // oldest first
  bool granted_ = false;               // since the replica was last told that all leases had ended
  bool has_marker_ = false;
  bool storing_marker_ = false;
  Instant next_sweep_ = kNever;
  Usage counted_;  // in the node's CacheUsage
};

}  // namespace decree::node
