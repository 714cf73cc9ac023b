#include "decree/client.h"

#include <algorithm>
#include <future>
#include <mutex>
#include <optional>
#include <utility>

#include "client/src/call.h"
#include "client/src/client_state.h"
#include "client/src/direct_reads.h"
#include "client/src/fork_safe_backend.h"
#include "client/src/many_jobs.h"
#include "client/src/many_run.h"
#include "client/src/remote_backend.h"
#include "client/src/single_run.h"
#include "client/src/snapshot_backend.h"
#include "client/src/transact_run.h"
#include "client/src/watch_run.h"
#include "decree/client_backend.h"
#include "kv/base/blocking_call.h"
#include "kv/base/host_process.h"
#include "kv/base/process_exit.h"
#include "kv/routing/cache/cache_table.h"
#include "kv/routing/operation.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace detail {

ClientState::~ClientState() {
  if (backend->Inherited()) return;
  for (const auto& [call, run] : runs) {
    if (const auto alive = run.lock()) alive->Close();
  }
  backend->Close();
}

std::uint64_t NewCall(const StatePtr& state) {
  ResumeForExitHandler();
  return state->backend->NewCall();
}

void CancelCall(const std::weak_ptr<ClientState>& state, std::uint64_t call) {
  const auto alive = state.lock();
  if (!alive || alive->backend->Inherited()) return;
  std::shared_ptr<Run> run;
  {
    const std::lock_guard lock(alive->mutex);
    if (const auto found = alive->runs.find(call); found != alive->runs.end()) {
      run = found->second.lock();
    }
  }
  if (run) return run->Cancel();
  alive->backend->Cancel(call);
}

namespace {

// From the backend's thread, as every answer.
template <class T>
void Refuse(const StatePtr& state, Done<T> done, const Error& error) {
  state->backend->Post([done = std::move(done), error] { done(error); });
}

Error NoTimeLeft() {
  return {Errc::kDeadlineExceeded, "the timeout expired before the request was sent"};
}

// No time given: that of the client.
std::chrono::milliseconds TimeoutOf(const StatePtr& state, std::chrono::milliseconds wanted) {
  return wanted.count() == 0 ? state->timeout : wanted;
}

// The kinds of an operation's conditions, kept to explain the one that fails.
class SentConditions {
 public:
  explicit SentConditions(const Operation& operation) : single_(operation.condition.kind) {
    of_batch_.reserve(operation.ops.size());
    for (const BatchOp& op : operation.ops) {
      of_batch_.push_back(IsRange(op.kind) ? std::nullopt : std::optional(op.condition.kind));
    }
  }
  // None: a range check.
  std::optional<ConditionKind> FailedIn(const OperationResult& result) const {
    const std::size_t index = result.command.ops.size();
    return index < of_batch_.size() ? of_batch_[index] : single_;
  }

 private:
  ConditionKind single_;
  std::vector<std::optional<ConditionKind>> of_batch_;
};

// Sends a valid operation.
template <class T, class Convert>
void Start(const StatePtr& state, std::uint64_t call, Result<Operation> operation, Done<T> done,
           Convert convert) {
  if (!operation) return Refuse<T>(state, std::move(done), operation.error());
  if (operation->timeout < Duration::zero()) {
    return Refuse<T>(state, std::move(done), NoTimeLeft());
  }
  if (operation->timeout == Duration::zero()) operation->timeout = state->timeout;
  auto answer = [done = std::move(done), convert = std::move(convert),
                 conditions = SentConditions(*operation)](OperationResult&& result) {
    if (result.code == Errc::kPreconditionFailed) {
      ExplainCondition(conditions.FailedIn(result), result);
    }
    done(convert(std::move(result)));
  };
  state->backend->Start(call, std::move(*operation), std::move(answer));
}

template <class T, class Convert>
void StartBatch(const StatePtr& state, std::uint64_t call, BatchCall batch, Done<T> done,
                Convert convert) {
  Result<Operation> operation = MakeBatch(std::move(batch));
  // WriteBatch::empty promises success even if the timeout has passed or the node has stopped.
  if (operation && operation->ops.empty() && !state->backend->Inherited()) {
    return state->backend->Post([done = std::move(done)] { done(T()); });
  }
  Start(state, call, std::move(operation), std::move(done), std::move(convert));
}

// To cancel it.
void Remember(const StatePtr& state, std::uint64_t call, std::shared_ptr<Run> run) {
  if (state->backend->Inherited()) return;
  const std::lock_guard lock(state->mutex);
  std::erase_if(state->runs, [](const auto& known) { return known.second.expired(); });
  state->runs[call] = std::move(run);
}

// How often a blocking call looks whether anybody can still answer it.
constexpr std::chrono::milliseconds kLookForFailure{200};

template <class T>
Result<T> Await(const ClientBackend& backend, const std::function<void(Done<T>)>& start) {
  if (backend.Inherited()) return InheritedHandleError();
  if (backend.OnOwnThread()) {
    return Error(
        Errc::kInvalidArgument,
        "a blocking call inside a completion handler would deadlock; use the Async variant");
  }
  auto promise = std::make_shared<std::promise<Result<T>>>();
  auto future = promise->get_future();
  {
    const BlockingCall call;
    start([promise](Result<T> result) { promise->set_value(std::move(result)); });
  }
  while (future.wait_for(kLookForFailure) != std::future_status::ready) {
    if (backend.Failed()) return Error(Errc::kOutcomeUnknown, "the node has failed");
  }
  return future.get();
}

template <class T, class Call>
Result<T> LaunchAndWait(const StatePtr& state, Call call) {
  return Await<T>(*state->backend, [&state, &call](Done<T> done) {
    Launch(state, NewCall(state), std::move(call), std::move(done));
  });
}

// Where there is no answer, each of the `count` keys has the reason.
template <class T, class Call>
std::vector<Result<T>> LaunchManyAndWait(const StatePtr& state, std::size_t count, Call call) {
  using Answer = std::vector<Result<T>>;
  Result<Answer> answer = Await<Answer>(*state->backend, [&state, &call](const Done<Answer>& done) {
    Launch(state, NewCall(state), std::move(call), [done](Answer all) { done(std::move(all)); });
  });
  if (!answer) return Answer(count, Result<T>(answer.error()));
  return std::move(*answer);
}

}  // namespace

OperationResult RunAndWait(ClientBackend& backend, Operation operation) {
  Result<OperationResult> result = Await<OperationResult>(backend, [&](Done<OperationResult> done) {
    ResumeForExitHandler();
    backend.Start(backend.NewCall(), std::move(operation),
                  [done = std::move(done)](OperationResult&& ended) { done(std::move(ended)); });
  });
  return result ? *std::move(result) : FailedOperation(result.error());
}

Result<ScanPage> ScanAndWait(const StatePtr& state, const ScanOptions& options,
                             std::vector<Row> spare) {
  if (auto page = ScanHere(*state->backend, options, std::move(spare))) return *std::move(page);
  return LaunchAndWait<ScanPage>(state, ScanCall{options});
}

void Launch(const StatePtr& state, std::uint64_t call, GetCall get, Done<Value> done) {
  CacheTable* const cache = state->backend->Cache();
  if (auto value = cache != nullptr ? GetCached(*cache, get.key, get.options) : std::nullopt) {
    return state->backend->Post(
        [done = std::move(done), value = *std::move(value)]() mutable { done(std::move(value)); });
  }
  auto convert = [key = get.key](OperationResult&& got) { return ToValue(key, std::move(got)); };
  Result<Operation> operation = MakeGet(std::move(get));
  if (operation && cache != nullptr) operation->cache = cache->shared_from_this();
  Start(state, call, std::move(operation), std::move(done), std::move(convert));
}

void Launch(const StatePtr& state, std::uint64_t call, PutCall put, Done<Version> done) {
  Start(state, call, MakePut(std::move(put)), std::move(done), ToVersion);
}

void Launch(const StatePtr& state, std::uint64_t call, DelCall del, Done<bool> done) {
  Start(state, call, MakeDel(std::move(del)), std::move(done), ToRemoved);
}

void Launch(const StatePtr& state, std::uint64_t call, CasCall cas, Done<Version> done) {
  Start(state, call, MakeCas(std::move(cas)), std::move(done), ToVersion);
}

void Launch(const StatePtr& state, std::uint64_t call, BatchCall batch,
            Done<std::vector<Version>> done) {
  StartBatch(state, call, std::move(batch), std::move(done), ToVersions);
}

void Launch(const StatePtr& state, std::uint64_t call, ExecuteCall execute,
            Done<std::vector<OpResult>> done) {
  std::vector<WriteBatch::Kind> kinds;
  for (const WriteBatch::Op& op : execute.batch.ops()) kinds.push_back(op.kind);
  StartBatch(state, call, {std::move(execute.batch), execute.options}, std::move(done),
             [kinds = std::move(kinds)](OperationResult result) {
               return ToOpResults(kinds, std::move(result));
             });
}

void Launch(const StatePtr& state, std::uint64_t call, AddCall add, Done<std::int64_t> done) {
  Start(state, call, MakeAdd(std::move(add)), std::move(done), ToSum);
}

void Launch(const StatePtr& state, std::uint64_t call, TouchCall touch, Done<Version> done) {
  Start(state, call, MakeTouch(std::move(touch)), std::move(done), ToTouched);
}

void Launch(const StatePtr& state, std::uint64_t call, CountCall count, Done<std::uint64_t> done) {
  Start(state, call, MakeCount(std::move(count)), std::move(done), ToCount);
}

void Launch(const StatePtr& state, std::uint64_t call, DelPrefixCall del,
            Done<std::uint64_t> done) {
  Start(state, call, MakeDelPrefix(std::move(del)), std::move(done), ToCount);
}

// A restored cluster may have more shards, whose keys a loop up to the old count would miss.
void Launch(const StatePtr& state, std::uint64_t call, ScanShardCall scan, Done<ScanPage> done) {
  Done<ScanPage> checked = [weak = std::weak_ptr(state->backend), done = std::move(done),
                            counted_at = state->shards_counted_at.load()](Result<ScanPage> page) {
    const auto backend = counted_at != 0 ? weak.lock() : nullptr;
    if (backend && backend->RestoresFollowed() + 1 != counted_at) {
      page = Error(Errc::kStaleMap, "the store was restored; start again with ShardCount");
    }
    done(std::move(page));
  };
  Start(state, call, MakeScan(std::move(scan)), std::move(checked), ToScanPage);
}

void Launch(const StatePtr& state, std::uint64_t call, ScanCall scan, Done<ScanPage> done) {
  Start(state, call, MakeScan(std::move(scan)), std::move(done), ToScanPage);
}

void Launch(const StatePtr& state, std::uint64_t call, CountShardsCall count,
            Done<std::uint32_t> done) {
  const auto timeout = count.options.timeout;
  if (timeout.count() < 0) return Refuse<std::uint32_t>(state, std::move(done), NoTimeLeft());
  const auto run =
      std::make_shared<SingleRun<std::uint32_t>>(state->backend, std::move(done), Errc::kCancelled);
  Remember(state, call, run);
  state->shards_counted_at = state->backend->RestoresFollowed() + 1;
  state->backend->CountShards(TimeoutOf(state, timeout), [run](Result<std::uint32_t> shards) {
    run->Answer(std::move(shards));
  });
}

void Launch(const StatePtr& state, std::uint64_t call, AdminCall admin, Done<AdminReply> done) {
  if (admin.timeout.count() < 0) return Refuse<AdminReply>(state, std::move(done), NoTimeLeft());
  admin.timeout = TimeoutOf(state, admin.timeout);
  const Errc given_up =
      OnlyReads(admin.method, admin.target) ? Errc::kCancelled : Errc::kOutcomeUnknown;
  const auto run =
      std::make_shared<SingleRun<AdminReply>>(state->backend, std::move(done), given_up);
  Remember(state, call, run);
  state->backend->Admin(std::move(admin),
                        [run](Result<AdminReply> reply) { run->Answer(std::move(reply)); });
}

void Launch(const StatePtr& state, std::uint64_t call, MultiGetCall get,
            std::function<void(std::vector<Result<Value>>)> done) {
  using Values = std::vector<Result<Value>>;
  Done<Values> answer = [count = get.keys.size(), done = std::move(done)](Result<Values> values) {
    done(values ? *std::move(values) : Values(count, Result<Value>(values.error())));
  };
  auto convert = [keys = get.keys](OperationResult&& got) -> Result<Values> {
    return ToValues(keys, std::move(got));
  };
  Start(state, call, MakeGetMany(std::move(get)), std::move(answer), std::move(convert));
}

void Launch(const StatePtr& state, std::uint64_t call, MultiWriteCall write,
            std::function<void(std::vector<Result<Version>>)> done) {
  const MultiWriteOptions options = write.options;
  const auto run = std::make_shared<ManyRun>(
      state->backend, TimeoutOf(state, options.timeout),
      std::make_unique<MultiWriteJob>(std::move(write.writes), options.retry, std::move(done)));
  Remember(state, call, run);
  run->Start();
}

void Launch(const StatePtr& state, std::uint64_t call, TransactCall transact, Done<void> done) {
  if (state->backend->Inherited()) {
    return Refuse<void>(state, std::move(done), InheritedHandleError());
  }
  std::chrono::milliseconds& timeout = transact.options.timeout;
  if (timeout.count() < 0) return Refuse<void>(state, std::move(done), NoTimeLeft());
  timeout = TimeoutOf(state, timeout);
  const auto run =
      std::make_shared<TransactRun>(state->backend, std::move(transact), std::move(done));
  Remember(state, call, run);
  if (state->transact_threads->Submit(run)) return;
  run->Refuse({Errc::kBusy, "cannot start a thread for the transaction; retry later"});
}

void Launch(const StatePtr& state, std::uint64_t call, TakeSnapshotCall take, Done<Snapshot> done) {
  SnapshotOptions& options = take.options;
  TakeReadSnapshot request{.prefix = std::move(options.prefix), .reader = kOwnNode};
  if (options.ttl.count() != 0) request.ttl_ms = static_cast<std::uint64_t>(options.ttl.count());
  const auto timeout = options.timeout.count() != 0 ? options.timeout
                                                    : std::max(state->timeout, kDefaultTakeTimeout);
  auto convert = [weak = std::weak_ptr(state)](OperationResult&& taken) -> Result<Snapshot> {
    if (taken.code != Errc::kOk) return ToError(taken);
    const StatePtr owner = weak.lock();
    if (!owner) return Error(Errc::kCancelled, "the client is closing");
    auto backend = client::MakeSnapshotBackend(owner->backend, taken.snapshot, owner);
    return Snapshot(std::make_shared<const Client>(std::move(backend), owner->timeout),
                    taken.snapshot->ToText());
  };
  Operation operation = TakeSnapshotOperation(std::move(request), timeout);
  operation.renews = true;
  Start(state, call, std::move(operation), std::move(done), std::move(convert));
}

namespace {

// What waits at the shards keeps the run alive, but nobody can take anything from it once the
// stream is gone.
void StartWatch(const StatePtr& state, std::uint64_t call, WatchCall watch, bool one_shard,
                Done<WatchStream> done) {
  auto scope = ToWatchScope(watch.options.prefix, watch.options.key, watch.options.initial);
  if (!scope) return Refuse<WatchStream>(state, std::move(done), scope.error());
  if (one_shard) scope->kind = WatchScope::Kind::kLock;
  const auto wanted = watch.options.timeout;
  if (wanted.count() < 0) return Refuse<WatchStream>(state, std::move(done), NoTimeLeft());
  const auto begun = [weak = std::weak_ptr(state), done](Result<WatchRunPtr> run) {
    if (!run) return done(run.error());
    // The stream needs the connections for as long as it lives.
    const StatePtr owner = weak.lock();
    if (!owner) {
      const Error closing(Errc::kCancelled, "the client is closing");
      (*run)->End(closing);
      return done(closing);
    }
    const auto end = [run = *run, owner](WatchRun*) {
      run->End(Error(Errc::kCancelled, "the watch ended"));
    };
    done(WatchStream(WatchRunPtr(run->get(), end)));
  };
  const auto run = std::make_shared<WatchRun>(
      state->backend, *std::move(scope), watch.options.cursor,
      wanted.count() != 0 ? TimeoutOf(state, wanted) : std::max(state->timeout, kWatchBeginTimeout),
      begun);
  Remember(state, call, run);
  run->Start();
}

}  // namespace

void Launch(const StatePtr& state, std::uint64_t call, WatchCall watch, Done<WatchStream> done) {
  StartWatch(state, call, std::move(watch), false, std::move(done));
}

std::shared_ptr<ClientBackend> BackendOf(const Client& client) { return client.state_->backend; }

Result<WatchStream> WatchOneShard(const Client& client, WatchOptions options) {
  const StatePtr& state = client.state_;
  return Await<WatchStream>(*state->backend, [&](Done<WatchStream> done) {
    StartWatch(state, NewCall(state), {std::move(options)}, true, std::move(done));
  });
}

}  // namespace detail

Client::Client(std::shared_ptr<ClientBackend> backend, std::chrono::milliseconds timeout)
    : state_(std::make_shared<detail::ClientState>()) {
  state_->backend = client::MakeForkSafe(std::move(backend));
  state_->timeout = timeout;
}

Client::Client(Client&&) noexcept = default;
Client& Client::operator=(Client&&) noexcept = default;
Client::~Client() = default;

Result<Client> Client::Connect(std::string_view uri) {
  auto options = ParseClientUri(uri);
  if (!options) return options.error();
  return Connect(*options);
}

Result<Client> Client::Connect(const ClientOptions& options) {
  if (options.timeout <= std::chrono::milliseconds::zero()) {
    return Error(Errc::kInvalidArgument, "the timeout must be above zero");
  }
  auto backend = client::ConnectRemote(options);
  if (!backend) return backend.error();
  return Client(std::move(*backend), options.timeout);
}

Result<Value> Client::Get(std::string_view key, ReadOptions options) const {
  if (auto value = detail::GetHere(*state_->backend, key, options)) return *std::move(value);
  return detail::LaunchAndWait<Value>(state_, detail::GetCall{std::string(key), options});
}

Result<Version> Client::Put(std::string_view key, std::string_view value,
                            WriteOptions options) const {
  return detail::LaunchAndWait<Version>(
      state_, detail::PutCall{std::string(key), std::string(value), options});
}

Result<Version> Client::PutIfAbsent(std::string_view key, std::string_view value,
                                    WriteOptions options) const {
  options.if_absent = true;
  return Put(key, value, options);
}

Result<bool> Client::Del(std::string_view key, WriteOptions options) const {
  return detail::LaunchAndWait<bool>(state_, detail::DelCall{std::string(key), options});
}

Result<Version> Client::Cas(std::string_view key, std::string_view expected, std::string_view value,
                            WriteOptions options) const {
  return detail::LaunchAndWait<Version>(
      state_,
      detail::CasCall{std::string(key), std::string(expected), std::string(value), options});
}

Result<std::vector<Version>> Client::Batch(const WriteBatch& batch, BatchOptions options) const {
  return detail::LaunchAndWait<std::vector<Version>>(state_, detail::BatchCall{batch, options});
}

Result<std::vector<OpResult>> Client::Execute(const WriteBatch& batch, BatchOptions options) const {
  return detail::LaunchAndWait<std::vector<OpResult>>(state_, detail::ExecuteCall{batch, options});
}

Status Client::Transact(const Transaction::Function& function, TransactOptions options) const {
  if (const Status retry = detail::CheckRetry(options.retry); !retry) return retry.error();
  if (options.timeout.count() < 0) return detail::NoTimeLeft();
  options.timeout = detail::TimeoutOf(state_, options.timeout);
  return Transaction::Run(*this, function, options);
}

Result<std::int64_t> Client::Add(std::string_view key, std::int64_t delta,
                                 WriteOptions options) const {
  return detail::LaunchAndWait<std::int64_t>(state_,
                                             detail::AddCall{std::string(key), delta, options});
}

Result<Version> Client::Touch(std::string_view key, std::chrono::milliseconds ttl,
                              WriteOptions options) const {
  return detail::LaunchAndWait<Version>(state_, detail::TouchCall{std::string(key), ttl, options});
}

Result<std::uint64_t> Client::DelPrefix(std::string_view prefix, DelPrefixOptions options) const {
  return detail::LaunchAndWait<std::uint64_t>(state_,
                                              detail::DelPrefixCall{std::string(prefix), options});
}

Result<std::uint64_t> Client::Count(ScanOptions options) const {
  if (const auto count = detail::CountHere(*state_->backend, options)) return *count;
  return detail::LaunchAndWait<std::uint64_t>(state_, detail::CountCall{std::move(options)});
}

std::vector<Result<Value>> Client::MultiGet(std::vector<std::string> keys,
                                            ReadOptions options) const {
  const auto request = [&](std::vector<std::string> others) {
    const std::size_t count = others.size();
    return detail::LaunchManyAndWait<Value>(state_, count,
                                            detail::MultiGetCall{std::move(others), options});
  };
  return detail::MultiGetHereOr(*state_->backend, std::move(keys), options, request);
}

std::vector<Result<Version>> Client::MultiWrite(std::vector<KeyWrite> writes,
                                                MultiWriteOptions options) const {
  const std::size_t count = writes.size();
  return detail::LaunchManyAndWait<Version>(state_, count,
                                            detail::MultiWriteCall{std::move(writes), options});
}

Result<ScanPage> Client::Scan(ScanOptions options) const {
  return detail::ScanAndWait(state_, options);
}

RowRange Client::Rows(ScanOptions options) const {
  return {state_, std::move(options), UINT64_MAX};
}

LimitedRows Client::Rows(ScanOptions options, std::uint64_t max_rows) const {
  options.limit = static_cast<std::uint32_t>(std::min<std::uint64_t>(options.limit, max_rows));
  return {RowRange(state_, std::move(options), max_rows), max_rows};
}

Result<ScanPage> Client::ScanShard(std::uint32_t shard, ScanOptions options) const {
  return detail::LaunchAndWait<ScanPage>(state_, detail::ScanShardCall{shard, std::move(options)});
}

Result<Snapshot> Client::TakeSnapshot(SnapshotOptions options) const {
  return detail::LaunchAndWait<Snapshot>(state_, detail::TakeSnapshotCall{std::move(options)});
}

Snapshot::Snapshot(std::shared_ptr<const Client> reader, std::string id)
    : reader_(std::move(reader)), id_(std::move(id)) {
  reader_->state_->reads_snapshot = true;
}

Status Snapshot::Release() const {
  const OperationResult released =
      detail::RunAndWait(*reader_->state_->backend, {.kind = OperationKind::kReleaseSnapshot});
  return released.code == Errc::kOk ? Status() : detail::ToError(released);
}

Result<WatchStream> Client::Watch(WatchOptions options) const {
  return detail::LaunchAndWait<WatchStream>(state_, detail::WatchCall{std::move(options)});
}

Result<std::uint32_t> Client::ShardCount(ReadOptions options) const {
  return detail::LaunchAndWait<std::uint32_t>(state_, detail::CountShardsCall{options});
}

Result<AdminReply> Client::Admin(std::string_view method, std::string_view target,
                                 std::string_view body, std::chrono::milliseconds timeout) const {
  return Admin({std::string(method), std::string(target), std::string(body), timeout, {}});
}

CacheStatistics Client::CacheStats() const {
  const CacheTable* const cache = state_->backend->Cache();
  if (cache == nullptr) return {};
  return {cache->hits(), cache->misses(), cache->revocations(), cache->bytes()};
}

Result<AdminReply> Client::Admin(AdminCall call) const {
  return detail::LaunchAndWait<AdminReply>(state_, std::move(call));
}

}  // namespace decree
