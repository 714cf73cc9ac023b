// The transaction workloads together. Requests start in groups, so that they conflict although
// there are few of them. Some protocol steps are sent again late, and some attempts are queried
// early: the protocol allows both at any time, and network faults alone seldom cause them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/workload/bank_load.h"
#include "tests/sim/workload/expiry_load.h"
#include "tests/sim/workload/list_load.h"
#include "tests/sim/workload/phantom_load.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

struct TransactionOptions {
  Nanos max_pause = 0;  // between two groups; 0: no transactions
  std::size_t accounts = 6;
  std::size_t lists = 4;
  double backups = 0;      // share of the groups
  double extra_steps = 0;  // share of the prepares
  Duration timeout = 2s;
};

class TransactionLoad {
 public:
  TransactionLoad(Cluster& cluster, History& history, const TransactionOptions& options,
                  TransactionClient::StartOutside outside);
  TransactionLoad(const TransactionLoad&) = delete;
  TransactionLoad& operator=(const TransactionLoad&) = delete;

  void Start();
  void Stop();
  void BeSilentUntil(Nanos when) { silent_until_ = when; }
  bool Idle() const { return client_.under_way() == 0; }
  // Reads every key and judges the histories. The cluster must be at rest.
  void Finish();
  std::map<std::string, std::uint64_t> Compared() const;

 private:
  void ScheduleGroup();
  void StartGroup();
  void OnStep(const LoggedCommand& logged, const txn::Step& step);
  void SendStep(Nanos delay, ShardId shard, const Command& step,
                const TransactionClient::Done& done);
  std::optional<std::vector<std::string>> ReadFinal(const std::vector<std::string>& keys);

  const TransactionOptions options_;
  TransactionClient client_;
  BankLoad bank_;
  ListLoad lists_;
  ExpiryLoad expiry_;
  PhantomLoad phantoms_{client_};
  std::uint64_t run_ = 0;  // changes with every Start and Stop
  Nanos silent_until_ = 0;
  std::map<std::pair<ShardId, txn::AttemptId>, Command> prepares_;  // to be sent again
};

}  // namespace decree::sim
