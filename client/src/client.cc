#include "decree/client.h"

#include <algorithm>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <utility>

#include "client/src/call.h"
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
#include "kv/api/shard_ranges.h"
#include "kv/base/host_process.h"
#include "kv/base/process_exit.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/operation.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace detail {

struct ClientState {
  std::shared_ptr<ClientBackend> backend;
  std::chrono::milliseconds timeout{};
  bool reads_snapshot = false;
  std::mutex mutex;
  std::map<std::uint64_t, std::weak_ptr<Run>> runs;  // by call, those that have ended too
  const std::shared_ptr<TransactThreads> transact_threads = std::make_shared<TransactThreads>();

  ~ClientState() {
    if (backend->Inherited()) return;
    for (const auto& [call, run] : runs) {
      if (const auto alive = run.lock()) alive->Close();
    }
    backend->Close();
  }
};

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
Result<T> Await(const StatePtr& state, const std::function<void(Done<T>)>& start) {
  if (state->backend->Inherited()) return InheritedHandleError();
  if (state->backend->OnOwnThread()) {
    return Error(
        Errc::kInvalidArgument,
        "a blocking call inside a completion handler would deadlock; use the Async variant");
  }
  auto promise = std::make_shared<std::promise<Result<T>>>();
  auto future = promise->get_future();
  start([promise](Result<T> result) { promise->set_value(std::move(result)); });
  while (future.wait_for(kLookForFailure) != std::future_status::ready) {
    if (state->backend->Failed()) return Error(Errc::kOutcomeUnknown, "the node has failed");
  }
  return future.get();
}

template <class T, class Call>
Result<T> LaunchAndWait(const StatePtr& state, Call call) {
  return Await<T>(state, [&state, &call](Done<T> done) {
    Launch(state, NewCall(state), std::move(call), std::move(done));
  });
}

Result<ScanPage> ScanAndWait(const StatePtr& state, const ScanOptions& options,
                             std::vector<Row> spare = {}) {
  if (auto page = ScanHere(*state->backend, options, std::move(spare))) return *std::move(page);
  return LaunchAndWait<ScanPage>(state, ScanCall{options});
}

// A page of one shard shows one instant. A caller may rely on that, unless its range is open-ended.
bool MayNeedOneInstant(const ClientState& state, const ScanOptions& options) {
  if (state.reads_snapshot) return false;
  KeyRange range{.prefix = options.prefix, .start = options.start, .end = options.end};
  NarrowToTag(range);
  if (NamesOneShard(range.prefix)) return true;
  const bool from_a_key = options.reverse ? !options.end.empty() : !options.start.empty();
  const bool to_a_key = options.reverse ? !options.start.empty() : !options.end.empty();
  if (from_a_key && !to_a_key && options.prefix.empty()) return false;
  const std::shared_ptr<const ShardRanges> known = state.backend->KnownRanges();
  return !known || known->boundaries() == 0;
}

// A seek often wants one row, so the default page size is reached in steps. Any other size is the
// caller's choice. `previous_rows` is 0 for the first page.
std::uint32_t NextPageRows(const ClientState& state, const ScanOptions& options,
                           std::size_t previous_rows) {
  constexpr std::size_t kFirstRows = 4;
  constexpr std::size_t kGrowth = 8;
  const std::uint32_t limit = options.limit;
  if (limit != ScanOptions().limit || MayNeedOneInstant(state, options)) return limit;
  const std::size_t rows = std::clamp<std::size_t>(kGrowth * previous_rows, kFirstRows, limit);
  return static_cast<std::uint32_t>(rows);
}

// Where there is no answer, each of the `count` keys has the reason.
template <class T, class Call>
std::vector<Result<T>> LaunchManyAndWait(const StatePtr& state, std::size_t count, Call call) {
  using Answer = std::vector<Result<T>>;
  Result<Answer> answer = Await<Answer>(state, [&state, &call](const Done<Answer>& done) {
    Launch(state, NewCall(state), std::move(call), [done](Answer all) { done(std::move(all)); });
  });
  if (!answer) return Answer(count, Result<T>(answer.error()));
  return std::move(*answer);
}

void StartMany(const StatePtr& state, std::uint64_t call, std::chrono::milliseconds timeout,
               std::unique_ptr<ManyJob> job) {
  const auto run =
      std::make_shared<ManyRun>(state->backend, TimeoutOf(state, timeout), std::move(job));
  Remember(state, call, run);
  run->Start();
}

}  // namespace

void Launch(const StatePtr& state, std::uint64_t call, GetCall get, Done<Value> done) {
  auto convert = [key = get.key](OperationResult&& got) { return ToValue(key, std::move(got)); };
  Start(state, call, MakeGet(std::move(get)), std::move(done), std::move(convert));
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

void Launch(const StatePtr& state, std::uint64_t call, ScanShardCall scan, Done<ScanPage> done) {
  Start(state, call, MakeScan(std::move(scan)), std::move(done), ToScanPage);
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
  const auto timeout = get.options.timeout;
  StartMany(state, call, timeout,
            std::make_unique<MultiGetJob>(std::move(get.keys), get.options, std::move(done)));
}

void Launch(const StatePtr& state, std::uint64_t call, MultiWriteCall write,
            std::function<void(std::vector<Result<Version>>)> done) {
  const MultiWriteOptions options = write.options;
  StartMany(
      state, call, options.timeout,
      std::make_unique<MultiWriteJob>(std::move(write.writes), options.retry, std::move(done)));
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
  return Await<WatchStream>(state, [&](Done<WatchStream> done) {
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

RowRange Client::Rows(ScanOptions options) const { return {state_, std::move(options)}; }

LimitedRows Client::Rows(ScanOptions options, std::uint64_t max_rows) const {
  options.limit = static_cast<std::uint32_t>(std::min<std::uint64_t>(options.limit, max_rows));
  return {Rows(std::move(options)), max_rows};
}

RowRange::RowRange(std::shared_ptr<detail::ClientState> state, ScanOptions options)
    : state_(std::move(state)), options_(std::move(options)) {}

RowRange::Iterator RowRange::begin() {
  if (!current_) Advance();  // nothing happens once it has ended
  return Iterator(this);
}

void RowRange::Advance() {
  // The next page reuses the memory of a value that the caller has not taken.
  if (current_ && *current_ && !page_.complete) page_.rows[next_ - 1] = **std::move(current_);
  current_.reset();
  while (next_ == page_.rows.size()) {
    if (page_.complete) return;
    next_ = 0;
    const std::uint32_t limit = options_.limit;
    options_.limit = detail::NextPageRows(*state_, options_, page_.rows.size());
    auto page = detail::ScanAndWait(state_, options_, std::exchange(page_.rows, {}));
    options_.limit = limit;
    if (!page) {
      page_ = {.rows = {}, .complete = true};
      current_ = page.error();
      return;
    }
    page_ = std::move(*page);
    if (!page_.rows.empty()) options_.after = page_.rows.back().key;
  }
  current_.emplace(std::move(page_.rows[next_++]));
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
  const detail::StatePtr& state = reader_->state_;
  return detail::Await<void>(state, [&state](detail::Done<void> done) {
    detail::Start(state, detail::NewCall(state), Operation{.kind = OperationKind::kReleaseSnapshot},
                  std::move(done), [](const OperationResult& result) {
                    return result.code == Errc::kOk ? Status() : detail::ToError(result);
                  });
  });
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

Result<AdminReply> Client::Admin(AdminCall call) const {
  return detail::LaunchAndWait<AdminReply>(state_, std::move(call));
}

}  // namespace decree
