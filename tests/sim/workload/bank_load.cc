#include "tests/sim/workload/bank_load.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "kv/api/transaction.h"
#include "kv/routing/key_scan.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"
#include "tests/sim/workload/operator.h"
#include "tests/sim/workload/snapshot_reads.h"

namespace decree::sim {
namespace {

constexpr std::string_view kAccountPrefix = "account";
constexpr unsigned kMaxDrainPolls = 5;

std::int64_t BalanceOf(const std::string& value) { return value.empty() ? 0 : std::stoll(value); }

// Empty unless every shard has answered.
std::vector<txn::FenceState> FenceStatesOf(const std::vector<OperationResult>& results) {
  std::vector<txn::FenceState> states;
  for (const OperationResult& result : results) {
    if (result.code != Errc::kOk || result.command.code != Errc::kOk) return {};
    states.push_back(*Decode<txn::FenceState>(result.command.detail));
  }
  return states;
}

}  // namespace

BankLoad::BankLoad(TransactionClient& client, std::size_t accounts)
    : client_(client), judge_(client.world()) {
  for (std::size_t i = 0; i < accounts; ++i) {
    accounts_.push_back(std::string(kAccountPrefix) + std::to_string(i));
  }
}

void BankLoad::StartAny() {
  const std::uint64_t kind = client_.random().Below(15);
  if (kind >= 12) return kind == 12 ? MoveVault() : kind == 13 ? CountVaults() : ReadAll();
  if (kind < 4) return TransferByAdds();
  if (kind < 6) return TransferByVersions();
  if (kind < 8) return CloseAccount();
  kind < 9 ? RewriteOneAccount() : ReadAll();
}

// Amounts are unique, so that the log shows an add that is executed twice.
Amounts BankLoad::DrawTransfer() {
  const std::vector<std::string> accounts = client_.Pick(accounts_, 2, 4);
  Amounts changes;
  for (std::size_t i = 1; i < accounts.size(); ++i) {
    const auto amount = static_cast<std::int64_t>(client_.NextNumber());
    changes[accounts[i]] = amount;
    changes[accounts.front()] -= amount;
  }
  return changes;
}

void BankLoad::Transfer(const Amounts& changes, std::vector<BatchOp> ops) {
  client_.Send(BatchOf(std::move(ops)), [this, changes](const OperationResult& result) {
    judge_.Transferred(changes, OutcomeOf(result));
  });
}

void BankLoad::TransferByAdds() {
  const Amounts changes = DrawTransfer();
  std::vector<BatchOp> ops;
  for (const auto& [account, change] : changes) {
    ops.push_back({.kind = BatchOpKind::kAdd, .key = account, .value = std::to_string(change)});
  }
  // In a higher shard than the accounts, it makes the home depend on the rule (T2).
  if (client_.random().Chance(0.5)) {
    ops.push_back({.key = "receipt" + std::to_string(client_.random().Below(8)),
                   .value = "receipt " + std::to_string(client_.NextNumber())});
  }
  Transfer(changes, std::move(ops));
}

void BankLoad::TransferByVersions() {
  const Amounts changes = DrawTransfer();
  std::vector<std::string> accounts;
  for (const auto& [account, change] : changes) accounts.push_back(account);
  client_.Send(BatchOfGets(accounts), [this, changes](const OperationResult& read) {
    if (read.code != Errc::kOk) return;
    std::vector<BatchOp> ops;
    for (const auto& [account, change] : changes) {
      const std::size_t i = ops.size();
      ops.push_back({.key = account,
                     .value = std::to_string(BalanceOf(read.command.values.at(i)) + change),
                     .condition = Unchanged(read.command.ops.at(i).version)});
    }
    Transfer(changes, std::move(ops));
  });
}

// So that reads meet accounts that are absent, and that come and go between their two rounds.
void BankLoad::CloseAccount() {
  const std::vector<std::string> accounts = client_.Pick(accounts_, 2, 2);
  client_.Send(BatchOfGets(accounts), [this, accounts](const OperationResult& read) {
    if (read.code != Errc::kOk) return;
    const std::int64_t balance = BalanceOf(read.command.values.at(0));
    Transfer({{accounts[0], -balance}, {accounts[1], balance}},
             {{.kind = BatchOpKind::kDelete,
               .key = accounts[0],
               .condition = Unchanged(read.command.ops.at(0).version)},
              {.kind = BatchOpKind::kAdd, .key = accounts[1], .value = std::to_string(balance)}});
  });
}

// A plain put that passed a lock would undo a part of a transfer.
void BankLoad::RewriteOneAccount() {
  Operation get;
  get.key = client_.Pick(accounts_, 1, 1).front();
  client_.Send(get, [this, get](const OperationResult& read) {
    if (read.code != Errc::kOk) return;
    Operation put = get;
    put.kind = OperationKind::kPut;
    put.value = read.read.value;
    put.condition = Unchanged(read.read.version);
    client_.Send(put, [](const OperationResult&) {});
  });
}

void BankLoad::ReadAll() {
  const Operation read = DrawReadOf(accounts_, std::string(kAccountPrefix), client_.random());
  client_.Send(read, [this, read](const OperationResult& result) {
    Amounts balances;
    for (const auto& [key, row] : RowsOf(accounts_, read, result))
      balances[key] = BalanceOf(row.value);
    if (balances.empty()) return;
    judge_.SawAll(read.range          ? "a page"
                  : read.keys.empty() ? "a read-only batch"
                                      : "a get of many",
                  balances);
  });
}

// There is one vault, which moves between keys. The first move creates it.
void BankLoad::MoveVault() {
  const std::string to = "vault" + std::to_string(client_.random().Below(6));
  client_.Send(BatchOfGets({"where"}), [this, to](const OperationResult& read) {
    if (read.code != Errc::kOk) return;
    const std::string& where = read.command.values.at(0);
    const std::string from = where.substr(0, where.find(' '));
    const std::string move = to + " " + std::to_string(client_.NextNumber());
    std::vector<BatchOp> ops{
        {.key = "where", .value = move, .condition = Unchanged(read.command.ops.at(0).version)},
        {.key = to, .value = "in " + move}};
    if (!from.empty() && from != to) ops.push_back({.kind = BatchOpKind::kDelete, .key = from});
    client_.Send(BatchOf(std::move(ops)), [this](const OperationResult& moved) {
      has_vault_ = has_vault_ || moved.code == Errc::kOk;
    });
  });
}

void BankLoad::CountVaults() {
  client_.Send(ToOperation({.prefix = "vault"}, {}, OperationKind::kCount),
               [this, existed = has_vault_](const OperationResult& counted) {
                 if (counted.code != Errc::kOk || counted.count == 1) return;
                 if (counted.count == 0 && !existed) return;
                 client_.world().Fail("a count found " + std::to_string(counted.count) + " vaults");
               });
}

void BankLoad::StartAudit() {
  SnapshotReads::Start(client_, std::string(kAccountPrefix), accounts_,
                       [this](const SnapshotReads::Rows& rows, std::uint64_t /*taken*/) {
                         Amounts balances;
                         for (const auto& [key, row] : rows) balances[key] = BalanceOf(row.value);
                         ++audits_judged_;
                         judge_.SawAll("a snapshot", balances);
                       });
}

void BankLoad::JudgeFinal(const std::vector<std::string>& values) {
  Amounts balances;
  for (std::size_t i = 0; i < accounts_.size(); ++i) {
    balances[accounts_[i]] = BalanceOf(values.at(i));
    judge_.SawFinal(accounts_[i], balances[accounts_[i]]);
  }
  judge_.SawAll("the final read", balances);
}

// Shards are asked at different moments, so that transfers can fall between them.
void BankLoad::AskEveryShard(const Backup& backup,
                             const std::function<Operation(ShardAtDepth)>& request,
                             const Continuation& done) {
  const auto shards = static_cast<std::uint32_t>(backup.shards.size());
  const auto results = std::make_shared<Results>(shards);
  const auto pending = std::make_shared<std::uint32_t>(shards);
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    const auto answered = [=](const OperationResult& result) {
      (*results)[shard] = result;
      if (--*pending == 0) done(*results);
    };
    client_.After(client_.world().Between(0, 60 * kMillis),
                  [this, answered, operation = request(backup.shards[shard])] {
                    client_.Send(operation, answered);
                  });
  }
}

void BankLoad::Fence(const Backup& backup, std::uint64_t duration_ms, const Continuation& done) {
  const std::string body = Encode(txn::FenceCommand({backup.id, duration_ms}));
  const auto call = [&](ShardAtDepth to) { return ShardCall(to.id, Method::kWrite, body, {}); };
  AskEveryShard(backup, call, done);
}

// Some fences are so short that they expire before the backup ends.
void BankLoad::StartBackup() {
  if (std::exchange(backing_up_, true)) return;
  const Backup unfenced{.id = client_.NextNumber(), .shards = client_.cluster().ranges().All()};
  Fence(unfenced, client_.random().Between(30, 600), [this, unfenced](const Results& results) {
    Backup backup = unfenced;
    for (const txn::FenceState& state : FenceStatesOf(results)) {
      backup.fenced_since.push_back(state.since);
    }
    backup.fenced_since.empty() ? Lift(backup) : Drain(backup);
  });
}

void BankLoad::Drain(const Backup& backup) {
  Fence(backup, client_.random().Between(60, 600), [this, backup](const Results& results) {
    const std::vector<txn::FenceState> states = FenceStatesOf(results);
    if (states.empty() || backup.polls == kMaxDrainPolls) return Lift(backup);
    const auto drained = [](const txn::FenceState& state) { return state.intents == 0; };
    if (!std::ranges::all_of(states, drained)) {
      return Drain({backup.id, backup.fenced_since, backup.polls + 1, backup.shards});
    }
    const bool readable = client_.cluster().options().storage == Storage::kMemory;
    readable&& client_.random().Chance(0.8) ? CopyFiles(backup) : CopyPages(backup);
  });
}

// One page stands for the checkpoint of a shard.
void BankLoad::CopyPages(const Backup& backup) {
  const auto scan_accounts = [](ShardAtDepth shard) {
    Operation scan;
    scan.kind = OperationKind::kScan;
    scan.shard = shard.id;
    scan.depth = shard.depth;
    scan.scan.prefix = kAccountPrefix;
    return scan;
  };
  AskEveryShard(backup, scan_accounts, [this, backup](const Results& pages) {
    Lift(backup, [this, pages](bool held) {
      Amounts balances;
      for (const OperationResult& page : pages) {
        if (!held || page.code != Errc::kOk || !page.scan.complete) return;
        for (const ScanRow& row : page.scan.rows) balances[row.key] = BalanceOf(row.value);
      }
      ++backups_judged_;
      judge_.SawAll("a backup", balances);
    });
  });
}

// The files are read after the fence is lifted, while transfers go on.
void BankLoad::CopyFiles(const Backup& backup) {
  const bool two_steps = client_.random().Chance(0.8);
  Copies copies;
  for (const ShardAtDepth shard : backup.shards) {
    copies.push_back(std::make_shared<ShardCopy>(client_, shard, two_steps));
  }
  ForEachCopy(copies, &ShardCopy::Freeze, 60 * kMillis, [this, backup, copies] {
    Lift(backup, [this, copies](bool held) {
      if (held && client_.cluster().options().splits) StartSplit();
      ForEachCopy(copies, &ShardCopy::Read, 2 * kSeconds, [this, copies, held] {
        if (held) JudgeCopies(copies);
      });
    });
  });
}

// The operator's splits seldom fall between the cut of a shard and its checkpoint.
void BankLoad::StartSplit() {
  Cluster& cluster = client_.cluster();
  const std::optional<AdminRequest> split = DrawSplit(cluster.ranges(), client_.random());
  const std::optional<MachineId> at = cluster.AnyUp();
  if (split && at) cluster.StartAdmin(*at, *split, [](const AdminResponse&) {});
}

void BankLoad::ForEachCopy(const Copies& copies, void (ShardCopy::*step)(const Task&), Nanos within,
                           const Task& done) {
  const Task ended = [pending = std::make_shared<std::size_t>(copies.size()), done] {
    if (--*pending == 0) done();
  };
  for (const std::shared_ptr<ShardCopy>& copy : copies) {
    client_.After(client_.world().Between(0, within), [=] { (*copy.*step)(ended); });
  }
}

void BankLoad::JudgeCopies(const Copies& copies) {
  Amounts balances;
  for (const std::shared_ptr<ShardCopy>& copy : copies) {
    const std::unique_ptr<store::RowView> rows = copy->Rows();
    if (!rows) return;
    const ShardRange range = RangeOf(copy->shard(), client_.cluster().options().shards);
    // A restore goes by the range in the files, not by the one that was asked for.
    const ShardRange stored = store::ReadFacts(*rows)->value_or(store::MachineFacts()).split.range;
    const store::ForeignRows foreign(stored.depth == 0 ? range : stored);
    for (const std::string& account : accounts_) {
      if (foreign.HasKey(account)) continue;
      const std::optional<std::string> row = *rows->Get(store::DataKey(account));
      if (row) balances[account] += BalanceOf(std::string(store::ParseDataValue(*row)->value));
    }
  }
  ++copies_judged_;
  split_copies_judged_ += copies.size() > client_.cluster().options().shards ? 1 : 0;
  judge_.SawAll("the files of a backup", balances);
}

void BankLoad::Lift(const Backup& backup, const std::function<void(bool)>& done) {
  Fence(backup, 0, [this, backup, done](const Results& results) {
    backing_up_ = false;
    if (!done) return;
    done(std::ranges::equal(FenceStatesOf(results), backup.fenced_since, {},
                            &txn::FenceState::since));
  });
}

}  // namespace decree::sim
