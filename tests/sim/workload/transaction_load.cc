#include "tests/sim/workload/transaction_load.h"

#include <variant>

namespace decree::sim {
namespace {

constexpr std::size_t kMaxRequestsUnderWay = 16;
constexpr std::uint64_t kLargestGroup = 5;

}  // namespace

TransactionLoad::TransactionLoad(Cluster& cluster, History& history,
                                 const TransactionOptions& options,
                                 TransactionClient::StartOutside outside)
    : options_(options),
      client_(cluster, history, std::move(outside), options.timeout),
      bank_(client_, options.accounts),
      lists_(client_, options.lists),
      expiry_(client_) {}

void TransactionLoad::Start() {
  if (options_.max_pause == 0) return;
  ++run_;
  client_.cluster().network().core_checker().TellOfSteps(
      [this](const LoggedCommand& logged, const txn::Step& step) { OnStep(logged, step); });
  ScheduleGroup();
}

void TransactionLoad::Stop() {
  ++run_;
  if (options_.max_pause != 0) client_.cluster().network().core_checker().TellOfSteps(nullptr);
}

void TransactionLoad::ScheduleGroup() {
  World& world = client_.world();
  world.At(world.now() + world.Between(0, options_.max_pause), EventKind::kClient, nullptr, 0,
           [this, run = run_] {
             if (run != run_) return;
             const bool silent = client_.world().now() < silent_until_;
             if (!silent && client_.under_way() < kMaxRequestsUnderWay) StartGroup();
             ScheduleGroup();
           });
}

void TransactionLoad::StartGroup() {
  Random& random = client_.random();
  const bool backup = random.Chance(options_.backups);
  if (backup) bank_.StartBackup();
  if (random.Chance(0.25)) expiry_.StartAny();
  if (random.Chance(0.4)) {
    const bool tagged = random.Chance(0.5);
    for (std::uint64_t left = random.Between(1, 3); left > 0; --left) {
      client_.After(client_.world().Between(0, 8 * kMillis),
                    [=, this] { phantoms_.Start(tagged); });
    }
  }
  const bool bank = backup || random.Chance(0.5);
  if (random.Chance(0.25)) {
    client_.After(client_.world().Between(0, 8 * kMillis),
                  [this, bank] { bank ? bank_.StartAudit() : lists_.StartSnapshot(); });
  }
  const Nanos within = backup ? 200 * kMillis : 8 * kMillis;
  for (std::uint64_t left = random.Between(1, kLargestGroup); left > 0; --left) {
    client_.After(client_.world().Between(0, within),
                  [this, bank] { bank ? bank_.StartAny() : lists_.StartAny(); });
  }
}

void TransactionLoad::SendStep(Nanos delay, ShardId shard, const Command& step,
                               const TransactionClient::Done& done) {
  client_.After(delay, [this, done, call = ShardCall(shard, Method::kWrite, Encode(step), {})] {
    client_.Send(call, done);
  });
}

void TransactionLoad::OnStep(const LoggedCommand& logged, const txn::Step& step) {
  const auto ignore = [](const OperationResult&) {};
  Random& random = client_.random();
  const ShardId shard = logged.shard;
  if (const auto* prepare = std::get_if<txn::Prepare>(&step)) {
    if (!random.Chance(options_.extra_steps)) return;
    const txn::Attempt& attempt = prepare->attempt;
    if (random.Chance(0.5)) {
      prepares_[{shard, attempt.id}] = logged.command;
    } else {
      SendStep(0, attempt.home, txn::StepCommand(txn::Query{attempt.id, attempt.deadline_ms}),
               ignore);
    }
  } else if (const auto* resolve = std::get_if<txn::Resolve>(&step)) {
    const auto earlier = prepares_.extract({shard, resolve->id});
    if (earlier.empty()) return;
    // Without the second Resolve, the shard has to get rid of the intent by itself.
    SendStep(client_.world().Between(0, 1'500 * kMillis), shard, earlier.mapped(),
             [this, shard, ignore, again = logged.command](const OperationResult&) {
               if (client_.random().Chance(0.8)) SendStep(0, shard, again, ignore);
             });
  }
}

std::optional<std::vector<std::string>> TransactionLoad::ReadFinal(
    const std::vector<std::string>& keys) {
  Cluster& cluster = client_.cluster();
  std::vector<std::string> values;
  for (const std::string& key : keys) {
    const OperationResult result = cluster.Get(cluster.Members().front(), key, 5s);
    if (result.code != Errc::kOk && result.code != Errc::kNotFound) {
      client_.world().Fail("the final check cannot read " + key + ": " + result.detail);
      return std::nullopt;
    }
    values.push_back(result.read.value);
  }
  return values;
}

void TransactionLoad::Finish() {
  if (options_.max_pause == 0) return;
  if (!Idle()) return client_.world().Fail("a transaction was never answered");
  if (const auto values = ReadFinal(bank_.accounts())) bank_.JudgeFinal(*values);
  if (const auto values = ReadFinal(lists_.keys())) lists_.JudgeFinal(*values);
}

std::map<std::string, std::uint64_t> TransactionLoad::Compared() const {
  return {{"totals of accounts", bank_.totals_judged()},
          {"totals of backups", bank_.backups_judged()},
          {"totals of snapshots", bank_.audits_judged()},
          {"totals of backup files", bank_.copies_judged()},
          {"totals of backup files after splits", bank_.split_copies_judged()},
          {"range transactions", phantoms_.judged()},
          {"list transactions", lists_.judged()},
          {"keys that expire in batches", expiry_.judged()}};
}

}  // namespace decree::sim
