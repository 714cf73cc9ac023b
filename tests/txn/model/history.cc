#include "tests/txn/model/history.h"

#include <algorithm>
#include <utility>

namespace decree::txn::model {
namespace {

std::string FailureOutcome(Errc code, std::size_t position) {
  return std::string(ErrcName(code)) + " at " + std::to_string(position);
}

Errc FailureOf(const BatchOp& op, const std::string& value) {
  const ConditionKind condition =
      op.kind == BatchOpKind::kTouch ? ConditionKind::kPresent : op.condition.kind;
  DECREE_CHECK(condition <= ConditionKind::kPresent);
  if (condition == (value.empty() ? ConditionKind::kPresent : ConditionKind::kAbsent)) {
    return Errc::kPreconditionFailed;
  }
  if (op.kind != BatchOpKind::kAdd || value.empty()) return Errc::kOk;
  if (value.find_first_not_of("-0123456789") != std::string::npos) return Errc::kImpossible;
  std::int64_t sum = 0;
  const bool overflows = __builtin_add_overflow(std::stoll(value), std::stoll(op.value), &sum);
  return overflows ? Errc::kImpossible : Errc::kOk;
}

// In the words of Histories::Execute.
std::string OutcomeOf(const std::vector<BatchOp>& ops, const Answer& answer) {
  if (!answer) return {};
  if (answer->code != Errc::kOk) return FailureOutcome(answer->code, answer->ops.size());
  std::string outcome = "ok";
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const bool single = answer->ops.empty();
    const bool created = single ? answer->created : answer->ops.at(i).created;
    const std::uint64_t version = single ? answer->version : answer->ops.at(i).version;
    outcome += created ? ",created" : ",";
    outcome += version != 0 ? " version " : " ";
    if (!answer->values.empty()) outcome += answer->values.at(i);
  }
  return outcome;
}

}  // namespace

// The checks of all scopes name keys at their first version.
bool Histories::HoldsRange(const Serial& serial, const BatchOp& op) {
  const RangeCheck check = RangeCheck::Of(op);
  for (std::size_t i = 0; i < kShards; ++i) {
    if (KeyOf(i) < check.range.start || KeyOf(i) >= check.range.end) continue;
    const bool listed =
        std::ranges::count(check.digests, BucketOf(KeyOf(i)), &BucketDigest::bucket) != 0;
    if (listed ? !serial.keys[i].initial : !serial.keys[i].value.empty()) return false;
  }
  return true;
}

// A batch that fails may name any operation that fails at that moment: a shard whose operation
// fails takes no locks, so the shards do not evaluate theirs at one moment.
std::vector<Histories::Serial> Histories::Execute(const Serial& before, std::size_t client,
                                                  const std::vector<BatchOp>& ops) {
  using enum BatchOpKind;
  std::vector<Serial> failures;
  Serial after = before;
  std::string outcome = "ok";
  for (std::size_t i = 0; i < ops.size(); ++i) {
    const BatchOp& op = ops[i];
    if (op.kind == kCheckRange) {
      outcome += ", ";
      if (HoldsRange(before, op)) continue;
      failures.emplace_back(before).outcomes[client] = FailureOutcome(Errc::kPreconditionFailed, i);
      continue;
    }
    const Key& old = before.keys[IndexOfKey(op.key)];
    if (const Errc code = FailureOf(op, old.value); code != Errc::kOk) {
      failures.emplace_back(before).outcomes[client] = FailureOutcome(code, i);
      continue;
    }
    Key& key = after.keys[IndexOfKey(op.key)];
    if (op.kind == kPut) key = {op.value, op.ttl_ms != 0};
    if (op.kind == kDelete) key = {};
    if (op.kind == kTouch) key = {old.value, op.ttl_ms != 0};
    if (op.kind == kAdd) {
      const auto sum = (old.value.empty() ? 0 : std::stoll(old.value)) + std::stoll(op.value);
      key = {std::to_string(sum), old.expires || op.ttl_ms != 0};
    }
    outcome += old.value.empty() != key.value.empty() ? ",created" : ",";
    outcome += old.value.empty() && key.value.empty() ? " " : " version ";
    if (op.kind == kGet || op.kind == kAdd) outcome += key.value;
  }
  if (!failures.empty()) return failures;
  after.outcomes[client] = outcome;
  return {after};
}

// Adds all that may happen without an answer: open requests take effect, and keys expire.
Id Histories::Complete(History history) {
  std::vector<Serial> unvisited(history.serials.begin(), history.serials.end());
  const auto add = [&](const Serial& serial) {
    if (history.serials.insert(serial).second) unvisited.push_back(serial);
  };
  while (!unvisited.empty()) {
    const Serial serial = std::move(unvisited.back());
    unvisited.pop_back();
    for (std::size_t client = 0; client < kMaxClients; ++client) {
      if (history.open[client] == 0 || !serial.outcomes[client].empty()) continue;
      for (const Serial& next : Execute(serial, client, requests_[history.open[client]])) add(next);
    }
    for (std::size_t shard = 0; shard < kShards; ++shard) {
      if (!serial.keys[shard].expires) continue;
      Serial expired = serial;
      expired.keys[shard] = {};
      add(expired);
    }
  }
  std::string key = Encode(history.open);
  for (const Serial& serial : history.serials) AppendEncoded(key, serial);
  return histories_.Intern(std::move(key), [&] { return std::move(history); });
}

Id Histories::Initial(const std::vector<BatchOp>& puts) {
  Serial serial{std::vector<Key>(kShards), std::vector<std::string>(kMaxClients)};
  for (const BatchOp& op : puts) {
    serial.keys[IndexOfKey(op.key)] = {op.value, op.ttl_ms != 0, true};
  }
  return Complete({std::vector<Id>(kMaxClients), {serial}});
}

Id Histories::AddRequest(const std::vector<BatchOp>& ops) {
  return requests_.Intern(Encode(ops), [&] { return ops; });
}

Id Histories::Invoke(Id history, std::size_t client, Id request) {
  return invoked_.Get(Pack(history, static_cast<Id>(client), request), [&] {
    History next = histories_[history];
    next.open[client] = request;
    return Complete(std::move(next));
  });
}

Id Histories::Return(Id history, std::size_t client, Id answer) {
  return returned_.Get(Pack(history, static_cast<Id>(client), answer), [&] {
    const History& before = histories_[history];
    const std::string outcome = OutcomeOf(requests_[before.open[client]], messages_.answer(answer));
    History next{before.open, {}};
    next.open[client] = 0;
    for (Serial serial : before.serials) {
      if (std::exchange(serial.outcomes[client], {}) == outcome) next.serials.insert(serial);
    }
    return next.serials.empty() ? Id{0} : Complete(std::move(next));
  });
}

bool Histories::Explains(Id history, const std::array<const Shard*, kShards>& shards) const {
  return std::ranges::any_of(histories_[history].serials, [&](const Serial& serial) {
    return std::ranges::all_of(shards, [&](const Shard* shard) {
      const Key& key = serial.keys[shard->key];
      return !shard->readable ||
             (key.value == shard->value.value_or("") && key.expires == shard->expires);
    });
  });
}

}  // namespace decree::txn::model
