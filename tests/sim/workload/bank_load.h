// Transfers between accounts, reads of all accounts, and backups that follow rule T11.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/checkers/bank_judge.h"
#include "tests/sim/workload/shard_copy.h"
#include "tests/sim/workload/transaction_client.h"

namespace decree::sim {

class BankLoad {
 public:
  BankLoad(TransactionClient& client, std::size_t accounts);

  void StartAny();
  void StartBackup();  // unless one is running
  void StartAudit();   // through a read snapshot
  // Takes the values of all accounts after the load has ended.
  void JudgeFinal(const std::vector<std::string>& values);

  const std::vector<std::string>& accounts() const { return accounts_; }
  std::uint64_t totals_judged() const { return judge_.judged(); }
  std::uint64_t split_copies_judged() const { return split_copies_judged_; }
  std::uint64_t backups_judged() const { return backups_judged_; }
  std::uint64_t copies_judged() const { return copies_judged_; }
  std::uint64_t audits_judged() const { return audits_judged_; }

 private:
  using Results = std::vector<OperationResult>;  // by shard
  using Continuation = std::function<void(const Results&)>;
  using Copies = std::vector<std::shared_ptr<ShardCopy>>;
  struct Backup {
    std::uint64_t id = 0;
    std::vector<Slot> fenced_since;
    unsigned polls = 0;
    std::vector<ShardAtDepth> shards;  // as of its start
  };

  Amounts DrawTransfer();
  void Transfer(const Amounts& changes, std::vector<BatchOp> ops);
  void TransferByAdds();
  void TransferByVersions();
  void CloseAccount();
  void RewriteOneAccount();
  void ReadAll();
  void MoveVault();
  void CountVaults();

  void AskEveryShard(const Backup& backup, const std::function<Operation(ShardAtDepth)>& request,
                     const Continuation& done);
  void Fence(const Backup& backup, std::uint64_t duration_ms, const Continuation& done);
  void Drain(const Backup& backup);
  void CopyPages(const Backup& backup);
  void CopyFiles(const Backup& backup);
  void StartSplit();
  void ForEachCopy(const Copies& copies, void (ShardCopy::*step)(const Task&), Nanos within,
                   const Task& done);
  void JudgeCopies(const Copies& copies);
  // `done` learns whether the fence has held in every shard.
  void Lift(const Backup& backup, const std::function<void(bool)>& done = nullptr);

  TransactionClient& client_;
  BankJudge judge_;
  std::vector<std::string> accounts_;
  bool backing_up_ = false;
  bool has_vault_ = false;
  std::uint64_t backups_judged_ = 0;
  std::uint64_t audits_judged_ = 0;
  std::uint64_t copies_judged_ = 0;  // backups of files
  std::uint64_t split_copies_judged_ = 0;
};

}  // namespace decree::sim
