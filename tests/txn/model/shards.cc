#include "tests/txn/model/shards.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "kv/state/kv_reads.h"
#include "kv/state/kv_rows.h"
#include "kv/state/state_machine.h"
#include "tests/support/mem_engine.h"

namespace decree::txn::model {
namespace {

class OpenShard {
 public:
  // The next command is applied in `slot`.
  explicit OpenShard(const store::MemRows& rows, Slot slot = Slot{1})
      : engine_(std::make_shared<store::MemCore>(), {},
                std::make_shared<store::MemTable>(rows, "")) {
    store::MachineFacts facts = store::ReadFacts(engine_).value().value_or(store::MachineFacts{});
    facts.applied = slot.Prev();
    facts.config.epoch = Epoch{1};
    engine_.Write({store::FactsRow(facts)}).value();
    machine_ = store::KvMachine::Open(engine_, {}).value();
    machine_->VerifyHeads();
  }

  std::vector<CommandResult> Apply(WallMs time_ms, std::vector<Command> commands) {
    const consensus::Decree decree{.kind = consensus::DecreeKind::kCommandBatch,
                                   .payload = std::make_shared<const std::string>(
                                       EncodePayload({time_ms, std::move(commands)}))};
    return machine_->Apply({{facts().applied.Next(), decree}}).value().front().results;
  }

  CommandResult Read(const ReadBatch& read) const {
    const auto get = [this](std::string_view key) { return engine_.Get(key); };
    return store::EvaluateReads({get, engine_.View().get()}, read, facts().time(),
                                facts().last_version)
        .value();
  }

  RowHead Head(const std::string& key) const {
    return store::HeadOf(engine_.Get(store::DataKey(key))).value();
  }

  // A linearizable read would not wait.
  bool IsReadable(const std::vector<BatchOp>& ops) const {
    return machine_->transactions()
        .locks()
        .Blockers(AccessSetOf(ViewOf(ops)), facts().time_ms)
        .empty();
  }

  // Without the applied slot and the time at which each session was last used.
  store::MemRows NormalRows() const {
    store::MemRows rows;
    const std::unique_ptr<store::RowView> view = engine_.View();
    const std::unique_ptr<store::RowCursor> cursor = view->NewCursor();
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
      std::string value(cursor->value());
      if (cursor->key() == store::kFactsKey) {
        store::MachineFacts normal = facts();
        normal.applied = {};
        value = store::FactsRow(normal).value.value();
      } else if (cursor->key().starts_with('s')) {
        auto header = Decode<store::SessionHeader>(value).value();
        header.used = header.opened;
        header.used_ms = Shards::kStartMs;
        value = Encode(header);
      }
      rows.emplace(cursor->key(), std::make_shared<const std::string>(std::move(value)));
    }
    return rows;
  }

  const store::KvMachine& machine() const { return *machine_; }
  const store::MachineFacts& facts() const { return machine_->facts(); }

 private:
  store::MemEngine engine_;
  std::unique_ptr<store::KvMachine> machine_;
};

// What a machine has in memory about transactions.
std::string RecordsOf(const store::KvMachine& machine) {
  const ShardState& state = machine.transactions();
  std::string records = Encode(state.locks().bytes());
  for (const auto& [id, intent] : state.locks().intents()) records += Encode(intent);
  return records + Encode(state.home.decisions());
}

// Fills in what follows from the rows.
Shard Inspect(Shard shard) {
  const OpenShard open(shard.rows);
  const std::string& key = KeyOf(shard.key);
  const ShardState& state = open.machine().transactions();
  shard.now = open.facts().time_ms;
  shard.stamp = store::StampOf(open.machine());
  for (const auto& [id, intent] : state.locks().intents()) {
    shard.intents.push_back(intent.attempt);
    for (std::size_t i = 0; i < intent.ops.size(); ++i) {
      if (IsRange(intent.ops[i].kind)) continue;
      if (intent.found.at(i).head == open.Head(intent.ops[i].key)) continue;
      shard.violation = "a locked row has changed";
    }
  }
  for (const auto& [id, decision] : state.home.decisions()) shard.decisions.push_back(decision);
  if (const Result<ReadResult> row = open.machine().Read({key})) {
    shard.value = row->value;
    shard.version = row->version;
    shard.expires = row->expires_at_ms != 0;
  }
  shard.readable = open.IsReadable({{BatchOpKind::kGet, key}});
  std::uint64_t keys = 0;
  for (std::size_t i = 0; i < kShards; ++i) keys += open.Head(KeyOf(i)).exists ? 1 : 0;
  if (open.facts().keys != keys) shard.violation = "the key count is wrong";
  return shard;
}

}  // namespace

Id Shards::Initial(std::size_t number) {
  std::vector<Command> commands;
  commands.reserve(scope_.batches.size());
  for (std::size_t client = 0; client < scope_.batches.size(); ++client) {
    commands.push_back({.kind = CommandKind::kOpenSession, .session = {client + 1}});
  }
  for (const BatchOp& op : scope_.initial) {
    if (scope_.Ranges(false).Locate(op.key).value != number) continue;
    commands.push_back({.kind = CommandKind::kBatch, .ops = {op}});
  }
  OpenShard open({});
  open.Apply(kStartMs, std::move(commands));
  return Intern(number, 0, open.NormalRows());
}

const Shards::Applied& Shards::Apply(Id shard, Id message, Id slot) {
  return applied_.Get(Pack(shard, message, slot),
                      [&] { return Execute(shards_[shard], messages_[message], Slot{slot}); });
}

Shards::Applied Shards::Execute(const Shard& shard, const Message& message, Slot slot) {
  if (message.depth && *message.depth != shard.depth && scope_.flaw != Flaw::kIgnoresDepth) {
    return {Intern(shard.number, shard.depth, shard.rows),
            messages_.AddAnswer(Error(Errc::kStaleMap))};
  }
  OpenShard open(shard.rows, slot);
  Id answer = 0;
  if (message.kind != Message::Kind::kRead) {
    const CommandResult result =
        open.Apply(shard.now, {Decode<Command>(message.body).value()}).at(0);
    if (result.code != Errc::kLocked) answer = messages_.AddAnswer(result);
  } else if (const ReadBatch read = Decode<ReadBatch>(message.body).value();
             open.IsReadable(read.ops) || scope_.flaw == Flaw::kReadIgnoresLocks) {
    CommandResult result = open.Read(read);
    if (scope_.flaw == Flaw::kHidesLastVersion) result.version = 0;
    answer = messages_.AddAnswer(result);
  }
  const store::MemRows rows = open.NormalRows();
  DECREE_CHECK_MSG(RecordsOf(open.machine()) == RecordsOf(OpenShard(rows).machine()),
                   "the rows differ from the memory");
  return {Intern(shard.number, shard.depth, rows), answer};
}

Id Shards::Tick(Id shard) {
  return ticked_.Get(shard, [&] {
    OpenShard open(shards_[shard].rows);
    open.Apply(shards_[shard].now + 1, {});
    return Intern(shards_[shard].number, shards_[shard].depth, open.NormalRows());
  });
}

Id Shards::Twin(Id parent) {
  return twins_.Get(parent, [&] { return Intern(kChild, 0, shards_[parent].rows); });
}

Id Shards::AfterSplit(Id half) {
  return halves_.Get(half,
                     [&] { return Intern(shards_[half].number, kSplitDepth, shards_[half].rows); });
}

Id Shards::Intern(std::size_t number, Depth depth, store::MemRows rows) {
  std::string name = Encode(number) + Encode(depth);
  for (const auto& row : rows) AppendEncoded(name, row);
  return shards_.Intern(std::move(name), [&] {
    std::size_t key = 0;
    while (scope_.LastOwnerOf(KeyOf(key)).value != number) ++key;
    return Inspect({number, depth, key, std::move(rows)});
  });
}

std::string Describe(const Shard& shard) {
  std::string text = KeyOf(shard.key) + "=" + shard.value.value_or("-");
  for (const Attempt& intent : shard.intents) text += " (intent of " + Describe(intent.id) + ")";
  for (const Decision& decision : shard.decisions) {
    text += (decision.committed() ? " (committed " : " (aborted ") + Describe(decision.id) + ")";
  }
  return text;
}

}  // namespace decree::txn::model
