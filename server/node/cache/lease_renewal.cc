#include "server/node/cache/lease_renewal.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "kv/base/check.h"

namespace decree::node {
namespace {

// Collects the grants of a renewal, or of one worker's part of it. It is used on one worker.
struct GrantCollector {
  std::vector<CacheGrant> grants;
  std::size_t missing = 0;
  std::function<void(std::vector<CacheGrant>)> done;  // null once it has run
  Executor& executor;
  TimerId timer;

  void Add(std::size_t index, const CacheGrant& grant) {
    DECREE_CHECK(missing > 0);
    if (!done) return;
    grants.at(index) = grant;
    if (--missing > 0) return;
    executor.Cancel(timer);
    Finish();
  }
  void Finish() { std::exchange(done, nullptr)(std::move(grants)); }
};

// A shard without a quorum must not hold back the grants of the others.
std::shared_ptr<GrantCollector> CollectGrants(Executor& executor, std::size_t count, Duration wait,
                                              std::function<void(std::vector<CacheGrant>)> done) {
  auto collector = std::make_shared<GrantCollector>(std::vector<CacheGrant>(count), count,
                                                    std::move(done), executor);
  if (count == 0) {
    collector->Finish();
  } else {
    collector->timer = executor.RunAt(executor.Now() + wait, [collector] { collector->Finish(); });
  }
  return collector;
}

void RenewOnWorker(WorkerEnv& worker, const ShardTable<CacheService>& shards,
                   const CacheRenewal& part, std::function<void(std::vector<CacheGrant>)> done) {
  for (const auto& [shard, id] : part.released) {
    if (const auto service = shards.Find(shard)) service->Release(id, part.prefix);
  }
  const auto collector = CollectGrants(worker.executor(), part.renewed.size(),
                                       worker.config().consensus.lease / 2, std::move(done));
  for (std::size_t i = 0; i < part.renewed.size(); ++i) {
    auto add = [collector, i](const CacheGrant& grant) { collector->Add(i, grant); };
    if (const auto service = shards.Find(part.renewed[i].shard)) {
      service->Renew(part.renewed[i].id, part.prefix, std::move(add));
    } else {
      add({});
    }
  }
}

bool IsWellFormed(const std::vector<ShardRegistration>& registrations) {
  const auto exists = [](const ShardRegistration& one) { return one.shard.value < kMaxShards; };
  return registrations.size() <= std::size_t{2} * kMaxShards &&
         std::ranges::all_of(registrations, exists);
}

}  // namespace

void RenewCacheLeases(WorkerEnv& worker, const ShardTable<CacheService>& shards,
                      CacheRenewal renewal, RpcReply&& reply) {
  if (!IsWellFormed(renewal.renewed) || !IsWellFormed(renewal.released)) {
    return reply({Errc::kInvalidArgument, "malformed renewal"});
  }
  auto respond = [node = worker.node(), reply = std::move(reply)](std::vector<CacheGrant> grants) {
    reply({.served_by = node, .body = Encode(CacheRenewalResult{std::move(grants)})});
  };
  if (worker.workers() == 1) return RenewOnWorker(worker, shards, renewal, std::move(respond));
  struct Part {
    CacheRenewal renewal;
    std::vector<std::size_t> positions;  // of its renewed registrations in the whole
  };
  std::map<std::size_t, Part> parts;
  for (std::size_t i = 0; i < renewal.renewed.size(); ++i) {
    Part& part = parts[worker.IndexOfWorker(renewal.renewed[i].shard)];
    part.renewal.renewed.push_back(renewal.renewed[i]);
    part.positions.push_back(i);
  }
  for (const ShardRegistration& released : renewal.released) {
    parts[worker.IndexOfWorker(released.shard)].renewal.released.push_back(released);
  }
  Executor& home = worker.executor();
  const auto whole = CollectGrants(home, renewal.renewed.size(),
                                   worker.config().consensus.lease * 5 / 8, std::move(respond));
  for (auto& [index, part] : parts) {
    part.renewal.prefix = renewal.prefix;
    auto merge = [&home, whole, positions = std::move(part.positions)](auto grants) {
      home.Post([whole, positions, grants = std::move(grants)] {
        for (std::size_t i = 0; i < grants.size(); ++i) whole->Add(positions[i], grants[i]);
      });
    };
    WorkerEnv& other = worker.worker(index);
    other.executor().Post([&other, &shards, own = std::move(part.renewal), merge] {
      RenewOnWorker(other, shards, own, merge);
    });
  }
}

}  // namespace decree::node
