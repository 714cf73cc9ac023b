#include "bench/cluster/load/bank.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>

#include "client/bulk/for_each.h"
#include "client/cli/interrupt.h"
#include "kv/api/shard_map.h"
#include "kv/base/check.h"

namespace decree::cli {
namespace {

constexpr std::int64_t kFirstBalance = 1000;
constexpr std::uint64_t kLargestTransfer = 100;
constexpr std::size_t kAccountsAtOnce = 256;
constexpr std::chrono::seconds kBankTimeout{30};

Result<std::int64_t> BalanceOf(const OpResult& account) {
  const std::string text = account.value.value_or("");
  std::int64_t balance = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), balance);
  if (parsed.ec == std::errc()) return balance;
  return Error(Errc::kCorruption, "an account holds '" + text + "', which is not a balance");
}

}  // namespace

Bank::Bank(const std::string& prefix, std::uint64_t accounts, std::uint32_t shards) {
  DECREE_CHECK(accounts >= 2);
  accounts_.reserve(accounts);
  for (std::uint64_t number = 0; number < accounts; ++number) {
    std::string key = prefix + std::to_string(number);
    const std::uint32_t shard = ShardOf(key, shards).value;
    accounts_.push_back({std::move(key), shard});
    spans_shards_ = spans_shards_ || shard != accounts_.front().shard;
  }
}

std::int64_t Bank::total() const {
  return kFirstBalance * static_cast<std::int64_t>(accounts_.size());
}

Status Bank::Open(const Client& db) const {
  const auto open = [&](std::uint64_t number, const std::function<void(Status)>& done) {
    db.AsyncPut(accounts_[number].key, std::to_string(kFirstBalance), {.timeout = kBankTimeout},
                [done](const Result<Version>& put) { done(StatusOf(put)); });
  };
  return bulk::ForEach(accounts_.size(), kAccountsAtOnce, open);
}

RequestSource Bank::Transfers(const Client& db) const {
  return [this, &db](std::uint64_t number, RequestDone done) {
    Random random(number);
    const Account* const from = &accounts_[random.Below(accounts_.size())];
    const Account* to = from;
    while (to == from || (spans_shards_ && to->shard == from->shard)) {
      to = &accounts_[random.Below(accounts_.size())];
    }
    const auto amount = static_cast<std::int64_t>(random.Between(1, kLargestTransfer));
    WriteBatch batch;
    batch.Add(from->key, -amount).Add(to->key, amount);
    db.AsyncBatch(std::move(batch), [done = std::move(done)](const auto& result) {
      done({RequestKind::kUpdate, StatusOf(result)});
    });
  };
}

Result<std::int64_t> Bank::ReadTotal(const Client& db) const {
  BatchOptions options;
  options.timeout = kBankTimeout;
  std::int64_t sum = 0;
  for (std::size_t first = 0; first < accounts_.size(); first += kAccountsAtOnce) {
    if (Interrupted()) return GivenUp();
    WriteBatch batch;
    const std::size_t end = std::min(first + kAccountsAtOnce, accounts_.size());
    for (std::size_t i = first; i < end; ++i) batch.Get(accounts_[i].key);
    const Result<std::vector<OpResult>> read = db.Execute(batch, options);
    if (!read) return read.error();
    for (const OpResult& account : *read) {
      const Result<std::int64_t> balance = BalanceOf(account);
      if (!balance) return balance.error();
      sum += *balance;
    }
  }
  return sum;
}

}  // namespace decree::cli
