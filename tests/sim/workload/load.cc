#include "tests/sim/workload/load.h"

#include <algorithm>
#include <utility>

#include "kv/api/shard_map.h"
#include "kv/routing/key_scan.h"

namespace decree::sim {
namespace {

constexpr std::uint64_t kPairs = 3;

bool ReadsAPage(OperationKind kind) {
  return kind == OperationKind::kScan || kind == OperationKind::kScanRange ||
         kind == OperationKind::kGetMany;
}

// Several keys read at one moment, and scans of all shards, are judged as the page that holds them.
Operation AsPage(Operation operation) {
  if (ReadsAPage(operation.kind)) operation.kind = OperationKind::kScan;
  return operation;
}

// Makes the scan of one shard a scan of all. Its `scan` field stays, for the checkers.
void ScanAllShards(Operation& operation, std::size_t max_bytes, bool reverse = false) {
  KeyRange range;
  range.reverse = reverse;
  range.prefix = operation.scan.prefix;
  range.after = operation.scan.after;
  range.limit = operation.scan.limit;
  range.max_bytes = max_bytes;
  operation.kind = OperationKind::kScanRange;
  operation.range = std::make_shared<const KeyRange>(std::move(range));
}

// A split may have parted the keys, so that only some have failed.
void MakePage(const std::vector<std::string>& keys, OperationResult& result) {
  if (!result.key_errors.empty()) {
    result = FailedOperation(Error(result.key_errors.begin()->second));
  }
  std::vector<ReadResult>& rows = result.many.rows;
  for (std::size_t i = 0; i < std::min(rows.size(), keys.size()); ++i) {
    if (rows[i].version == 0) continue;
    result.scan.rows.push_back({keys[i], std::move(rows[i].value), rows[i].version});
  }
  result.scan.complete = rows.size() == keys.size();
}

}  // namespace

Load::Load(Cluster& cluster, History& history, LoadOptions options)
    : cluster_(cluster),
      world_(cluster.world()),
      history_(history),
      options_(options),
      ttl_judge_(cluster.world()),
      batch_judge_(cluster.world()),
      keyed_writes_(cluster.world(), history),
      transactions_(cluster, history, options.transactions, AnyOutside()),
      requests_(cluster, history, AnyOutside(), options.timeout) {
  const auto outside = [this] {
    const auto machine = static_cast<MachineId>(kFirstOutsider + outsides_.size());
    outsides_.push_back(std::make_unique<Outside>(cluster_, machine, options_.cache_bytes));
    return outsides_.back().get();
  };
  for (std::size_t i = 0; i < options_.outside_clients; ++i) {
    // Two clients share one caller, as threads of a program share a client.
    Add("outside" + std::to_string(i + 1), i % 2 == 0 ? outside() : outsides_.back().get());
  }
  for (std::size_t i = 0; i < options_.sleepy_clients; ++i) {
    Add("sleepy" + std::to_string(i + 1), outside()).sleepy = true;
  }
  for (std::size_t i = 0; i < options_.door_clients; ++i) {
    Add("door" + std::to_string(i + 1), nullptr);
  }
  for (std::size_t i = 0; i < options_.ttl_clients; ++i) {
    Add("ttl" + std::to_string(i + 1), nullptr).ttl = true;
  }
  for (std::size_t i = 0; i < 2 && options_.cache_bytes != 0; ++i) {
    cached_readers_.Add(static_cast<MachineId>(kFirstOutsider + outsides_.size() + i),
                        options_.cache_bytes);
  }
}

TransactionClient::StartOutside Load::AnyOutside() {
  if (options_.outside_clients == 0) return nullptr;
  return [this](const Operation& operation, OperationCallback done) {
    outsides_[world_.random().Below(outsides_.size())]->Start(operation, std::move(done));
  };
}

Load::Client& Load::Add(const std::string& name, Outside* outside) {
  clients_.push_back(std::make_unique<Client>());
  clients_.back()->name = name;
  clients_.back()->outside = outside;
  return *clients_.back();
}

Load::~Load() {
  for (const auto& outside : outsides_) world_.End(*outside->life());
}

void Load::Start() {
  on_ = true;
  for (const auto& client : clients_) NextTurn(*client);
  transactions_.Start();
  if (options_.local_readers) readers_.Start();
  cached_readers_.Start();
  if (options_.ranges || options_.locks) ScheduleRangesAndLocks();
}

void Load::ScheduleRangesAndLocks() {
  requests_.After(world_.Between(0, 250 * kMillis), [this] {
    if (!on_) return;
    if (options_.ranges && world_.now() >= silent_until_) ranges_.Step();
    if (options_.locks && world_.now() >= silent_until_) locks_.Step();
    ScheduleRangesAndLocks();
  });
}

void Load::Stop() {
  on_ = false;
  transactions_.Stop();
  readers_.Stop();
  cached_readers_.Stop();
}

void Load::BeSilentUntil(Nanos when) {
  silent_until_ = when;
  transactions_.BeSilentUntil(when);
  readers_.BeSilentUntil(when);
  cached_readers_.BeSilentUntil(when);
}

bool Load::Idle() const {
  for (const auto& client : clients_) {
    if (client->busy) return false;
  }
  return transactions_.Idle() && requests_.under_way() == 0;
}

std::vector<std::string> Load::Keys() const {
  std::vector<std::string> keys;
  for (std::size_t i = 0; i < options_.keys; ++i) keys.push_back("k" + std::to_string(i));
  return keys;
}

std::vector<std::string> Load::KeysOf(ShardId shard) const {
  std::vector<std::string> keys = Keys();
  std::erase_if(keys, [&](const std::string& key) {
    return cluster_.ranges().Locate(key) != shard;
  });
  return keys;
}

std::vector<std::string> Load::AllKeys() const {
  std::vector<std::string> keys = Keys();
  for (std::uint64_t pair = 0; options_.batches > 0 && pair < kPairs; ++pair) {
    for (std::string& key : BatchJudge::KeysOf(BatchJudge::TagOf(pair))) {
      keys.push_back(std::move(key));
    }
  }
  return keys;
}

void Load::NextTurn(Client& client) {
  client.busy = false;
  ++client.turn;
  if (client.crowd_at) return;
  const Nanos pause = client.sleepy ? options_.max_sleep : options_.max_think;
  world_.At(WhenAllowed(world_.now() + world_.Between(0, pause)), EventKind::kClient, nullptr, 0,
            [this, &client] { Turn(client); });
}

void Load::Surge(MachineId door, ShardId shard, Nanos within) {
  constexpr std::size_t kCrowd = 24;
  const std::vector<std::string> keys = KeysOf(shard);
  if (!on_ || keys.empty()) return;
  for (std::size_t i = 0; i < kCrowd; ++i) {
    Client& client = Add("crowd" + std::to_string(clients_.size()), nullptr);
    client.crowd_at = door;
    Operation put;
    put.timeout = options_.timeout;
    put.key = keys[world_.random().Below(keys.size())];
    MakePut(client, put);
    world_.At(world_.now() + world_.Between(0, within), EventKind::kClient, nullptr, 0,
              [this, &client, put] { Send(client, put); });
  }
}

Nanos Load::WhenAllowed(Nanos when) {
  if (options_.burst == 0 || when % options_.period < options_.burst) return when;
  return (when / options_.period + 1) * options_.period + world_.Between(0, options_.burst / 2);
}

void Load::Turn(Client& client) {
  if (on_ && world_.now() < silent_until_) return NextTurn(client);
  if (on_) Send(client, client.ttl ? DrawOfOwnKey(client) : DrawAny(client));
}

// A write of before once more, or something new. Without keyed writes nothing is drawn for them.
Operation Load::DrawAny(const Client& client) {
  if (options_.keyed == 0) return Draw(client);
  if (world_.random().Chance(options_.keyed / 2)) {
    if (const auto again = keyed_writes_.Again()) return *again;
  }
  Operation operation = Draw(client);
  const bool read = operation.kind == OperationKind::kGet || ReadsAPage(operation.kind);
  if (!read && world_.random().Chance(options_.keyed)) keyed_writes_.Name(operation);
  return operation;
}

Operation Load::Draw(const Client& client) {
  Random& random = world_.random();
  Operation operation;
  operation.timeout =
      random.Chance(options_.hurried) ? milliseconds(random.Between(5, 100)) : options_.timeout;
  operation.key = "k" + std::to_string(random.Below(options_.keys));
  // Without batches nothing is drawn for them: such seeds are what they were.
  if (options_.batches > 0 && random.Chance(options_.batches)) {
    return random.Chance(0.7) ? DrawOfPair(client) : DrawBatch(client);
  }
  if (options_.many > 0 && random.Chance(options_.many)) return DrawMany();
  if (random.Chance(options_.scans)) {
    operation.kind = OperationKind::kScan;
    AimAt(operation, operation.key, cluster_.ranges());
    operation.scan.prefix = "k";
    if (random.Chance(0.3))
      operation.scan.after = "k" + std::to_string(random.Below(options_.keys));
    if (random.Chance(0.3)) operation.scan.limit = 1 + static_cast<std::uint32_t>(random.Below(4));
    if (random.Chance(0.6)) {
      // Room for few rows makes nodes drop some, and the scan request them again.
      const std::size_t few_rows = random.Between(1, 8) * (options_.value_bytes + 16);
      ScanAllShards(operation, random.Chance(0.6) ? few_rows : kMaxScanBytes);
    }
    return operation;
  }
  const std::uint64_t kind = random.Below(100);
  if (kind < 40) {
    if (random.Chance(options_.stale)) operation.consistency = Consistency::kStale;
    return operation;
  }
  if (kind < 50) {
    operation.kind = OperationKind::kDelete;
  } else {
    MakePut(client, operation);
  }
  operation.condition = DrawCondition(operation.key);
  operation.bulk = options_.bulk && operation.kind == OperationKind::kPut &&
                   operation.condition.kind == ConditionKind::kNone;
  return operation;
}

// A page of a pair, or a batch that gives both the same value, or deletes both.
Operation Load::DrawOfPair(const Client& client) {
  Random& random = world_.random();
  Operation operation;
  operation.timeout = options_.timeout;
  const std::string tag = BatchJudge::TagOf(random.Below(kPairs));
  if (random.Chance(0.5)) {
    operation.kind = OperationKind::kScan;
    AimAt(operation, tag, cluster_.ranges());
    operation.scan.prefix = tag;
    if (random.Chance(0.5)) ScanAllShards(operation, kMaxScanBytes, random.Chance(0.5));
    return operation;
  }
  operation.kind = OperationKind::kBatch;
  const std::string value = NextValue(client);
  const bool deletes = random.Chance(0.15);
  for (const std::string& key : BatchJudge::KeysOf(tag)) {
    BatchOp op;
    op.kind = deletes ? BatchOpKind::kDelete : BatchOpKind::kPut;
    op.key = key;
    if (!deletes) op.value = value;
    op.condition = DrawCondition(key);
    operation.ops.push_back(std::move(op));
  }
  return operation;
}

// Both keys of a pair, or some of the others, all of one shard and in their order.
Operation Load::DrawMany() {
  Random& random = world_.random();
  Operation operation;
  operation.kind = OperationKind::kGetMany;
  operation.timeout = options_.timeout;
  if (options_.batches > 0 && random.Chance(0.5)) {
    operation.scan.prefix = BatchJudge::TagOf(random.Below(kPairs));
    operation.keys = BatchJudge::KeysOf(operation.scan.prefix);
  } else {
    const std::string key = "k" + std::to_string(random.Below(options_.keys));
    operation.keys = KeysOf(cluster_.ranges().Locate(key));
    std::sort(operation.keys.begin(), operation.keys.end());
  }
  operation.shard = cluster_.ranges().Locate(operation.keys.front());  // for the checkers
  return operation;
}

// Of keys that single operations write as well: one, and perhaps others of its shard or of any.
Operation Load::DrawBatch(const Client& client) {
  Random& random = world_.random();
  Operation operation;
  operation.kind = OperationKind::kBatch;
  operation.timeout = options_.timeout;
  const std::string first = "k" + std::to_string(random.Below(options_.keys));
  const bool crosses = options_.crossing > 0 && random.Chance(options_.crossing);
  const double left_out = crosses ? 1 - 1.5 / static_cast<double>(options_.keys) : 0.6;
  const ShardId shard = cluster_.ranges().Locate(first);
  for (const std::string& key : crosses ? Keys() : KeysOf(shard)) {
    if (key != first && random.Chance(left_out)) continue;
    BatchOp op;
    op.key = key;
    op.condition = DrawCondition(key);
    const std::uint64_t kind = random.Below(10);
    if (kind < 5) {
      op.value = NextValue(client);
    } else if (kind < 7 || op.condition.kind == ConditionKind::kNone) {
      op.kind = BatchOpKind::kDelete;
    } else {
      op.kind = BatchOpKind::kCheck;
    }
    operation.ops.push_back(std::move(op));
  }
  return operation;
}

std::string Load::NextValue(const Client& client) {
  std::string value = client.name + "-" + std::to_string(++values_);
  value.resize(std::max(value.size(), options_.value_bytes), '.');
  return value;
}

void Load::MakePut(const Client& client, Operation& operation) {
  operation.kind = OperationKind::kPut;
  operation.value = NextValue(client);
}

Condition Load::DrawCondition(const std::string& key) {
  const History::Seen& seen = history_.seen(key);
  const std::uint64_t drawn = world_.random().Below(100);
  if (drawn < 15) return {ConditionKind::kAbsent, 0, {}};
  if (drawn < 35 && seen.version != 0) return {ConditionKind::kVersionIs, seen.version, {}};
  if (drawn < 50 && seen.version != 0) return {ConditionKind::kValueIs, 0, seen.value};
  return {};
}

Operation Load::DrawOfOwnKey(const Client& client) {
  Random& random = world_.random();
  Operation operation;
  operation.timeout = options_.timeout;
  operation.key = client.name + "." + std::to_string(client.ttl_key);
  if (random.Chance(0.6)) return operation;
  operation.kind = OperationKind::kPut;
  operation.value = client.name + "-" + std::to_string(++values_);
  operation.ttl_ms = random.Between(50, 3'000);
  return operation;
}

// The keys that a page of the shard is a read of.
std::vector<std::string> Load::PageOf(const Operation& operation) const {
  std::vector<std::string> keys = operation.keys;  // of a page that names them
  if (operation.kind != OperationKind::kScan || !keys.empty()) return keys;
  for (const std::string& key : AllKeys()) {
    const ShardAtDepth shard{operation.shard, operation.depth.value_or(0)};
    const bool scanned = operation.range || Owns(RangeOf(shard, cluster_.options().shards), key);
    const bool there = scanned && key.starts_with(operation.scan.prefix);
    if (there && key > operation.scan.after) keys.push_back(key);
  }
  return keys;
}

std::optional<MachineId> Load::DoorOf(const Client& client) {
  if (client.outside) return std::nullopt;
  if (!client.crowd_at) return cluster_.AnyUp();
  return cluster_.node(*client.crowd_at).up() ? client.crowd_at : std::nullopt;
}

// All calls under one idempotency key are one operation.
std::uint64_t Load::NoteCall(const Client& client, const Operation& operation,
                             const std::string& who) {
  const bool keyed = !operation.idempotency_key.empty();
  if (!keyed || keyed_writes_.Called(operation, who)) {
    cluster_.network().core_checker().Called(operation);
  }
  if (keyed) return 0;
  if (client.ttl) return history_.Counted(operation, who);
  return history_.Called(operation, who, PageOf(operation));
}

void Load::NoteAnswer(std::uint64_t handle, const Operation& operation,
                      const OperationResult& result) {
  if (!operation.idempotency_key.empty()) {
    keyed_writes_.Answered(operation, result);
  } else {
    history_.Answered(handle, result);
  }
  cluster_.network().core_checker().Answered(operation, result);
}

void Load::Send(Client& client, const Operation& operation) {
  const std::optional<MachineId> door = DoorOf(client);
  if (!client.outside && !door) return NextTurn(client);
  const auto life = client.outside ? client.outside->life() : cluster_.node(*door).life();
  const std::string who = client.name + (door ? "@n" + std::to_string(*door) : std::string());
  Operation judged = AsPage(operation);
  const std::uint64_t handle = NoteCall(client, judged, who);
  const ShardId shard = cluster_.CellOf(operation.key);
  if (client.ttl) ttl_judge_.Called(operation, shard);
  client.busy = true;
  const auto done = [=, this, &client, turn = client.turn,
                     judged = std::move(judged)](OperationResult result) {
    if (!life->alive) return;  // a process that died tells nobody
    if (!judged.keys.empty()) MakePage(judged.keys, result);
    if (judged.range && judged.range->reverse) std::ranges::reverse(result.scan.rows);
    NoteAnswer(handle, judged, result);
    if (client.ttl) {
      // Clients are told wall-clock times, and the judge goes by replicated time.
      const AppliedChecker& applied = cluster_.network().core_checker().applied();
      result.command.expires_at_ms =
          applied.TimeOf(judged.key, result.command.version) + judged.ttl_ms;
      ttl_judge_.Answered(judged, shard, result);
    }
    batch_judge_.Answered(judged, result);
    if (client.turn == turn) EndTurn(client, judged, result.code);
  };
  Watch(client, life, client.turn, world_.now(), operation.timeout.count() + 2 * kSeconds);
  if (client.outside) return client.outside->Start(operation, done);
  if (auto result = cluster_.ReadHere(*door, operation)) return done(*std::move(result));
  cluster_.Start(*door, operation, done);
}

// A put that may still be applied makes the key worthless to its owner.
void Load::EndTurn(Client& client, const Operation& operation, Errc code) {
  if (operation.kind == OperationKind::kPut && code != Errc::kOk) ++client.ttl_key;
  NextTurn(client);
}

// Every operation is answered within its time-out and a moment more (`patience`), unless its
// process died. One that came while the process was stopped has begun when that went on.
void Load::Watch(Client& client, std::shared_ptr<Life> life, std::uint64_t turn, Nanos begun,
                 Nanos patience) {
  world_.At(begun + patience, EventKind::kClient, nullptr, 0, [=, this, &client] {
    if (client.turn != turn) return;
    if (life->alive && life->paused_until + patience > world_.now()) {
      return Watch(client, life, turn, life->paused_until, patience);
    }
    if (life->alive) world_.Fail("an operation of " + client.name + " was never answered");
    ++client.ttl_key;
    NextTurn(client);
  });
}

}  // namespace decree::sim
