#include "client/backup/restore/restore_attempt.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "client/backup/restore/skip_versions.h"
#include "client/bulk/admin_call.h"
#include "client/bulk/cluster_time.h"
#include "decree/client_backend.h"
#include "kv/base/base64.h"
#include "kv/base/check.h"
#include "kv/base/hex.h"
#include "kv/json/admin_store.h"
#include "kv/routing/operation.h"

namespace decree::bulk {
namespace {

// Puts the attempt's number on every write, so that the shards can refuse it later.
class MarkingBackend final : public ClientBackend {
 public:
  explicit MarkingBackend(const Client& db) : inner_(detail::BackendOf(db)) {}

  void SetAttempt(std::uint64_t attempt) { attempt_ = attempt; }

  void Start(std::uint64_t /*call*/, Operation operation,
             std::function<void(OperationResult&&)> done) override {
    if (operation.kind == OperationKind::kSkip) {
      DECREE_CHECK(attempt_ != 0);
      operation.value = Encode(attempt_.load());
    } else if (operation.kind == OperationKind::kPut ||
               std::ranges::any_of(operation.ops, Writes, &BatchOp::kind)) {
      DECREE_CHECK(attempt_ != 0 && operation.condition.kind == ConditionKind::kNone);
      operation.condition = RestoreCondition(attempt_);
    }
    inner_->Start(inner_->NewCall(), std::move(operation), std::move(done));
  }
  void Cancel(std::uint64_t /*call*/) override {}  // a restore's calls end by their timeouts
  void Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) override {
    inner_->Admin(std::move(call), std::move(done));
  }
  void CountShards(std::chrono::milliseconds timeout,
                   std::function<void(Result<std::uint32_t>)> done) override {
    inner_->CountShards(timeout, std::move(done));
  }
  void Post(std::function<void()> task) override { inner_->Post(std::move(task)); }
  bool OnOwnThread() const override { return inner_->OnOwnThread(); }
  bool Failed() const override { return inner_->Failed(); }
  bool Inherited() const override { return inner_->Inherited(); }
  void Close() override {}  // its owner closes the inner one
  std::shared_ptr<const ShardRanges> KnownRanges() const override { return inner_->KnownRanges(); }

 private:
  const std::shared_ptr<ClientBackend> inner_;
  std::atomic<std::uint64_t> attempt_{0};
};

Status Fence(std::uint64_t attempt, const Client& restorer, std::chrono::milliseconds timeout) {
  const auto backend = std::make_shared<MarkingBackend>(restorer);
  backend->SetAttempt(attempt + 1);
  Client db(backend, timeout);
  return SkipVersions(db, ClusterTime::Ask(db, timeout).NowMs(), timeout);
}

Status EndRestore(const boost::json::object& body, const Client& db,
                  std::chrono::milliseconds timeout) {
  const auto ended = CallAdmin(db, "POST", "store:end-restore", body, timeout);
  return ended ? Status() : ended.error();
}

Status CheckUnfinished(const RestoreFact& seen, bool resume, const std::string& backup) {
  if (seen.phase != RestorePhase::kRestoring || (resume && seen.backup == backup)) return {};
  return Error(Errc::kPreconditionFailed,
               seen.backup == backup
                   ? "cannot restore: a restore of this backup is running or was interrupted"
                   : "cannot restore: the restore of another backup is unfinished");
}

}  // namespace

Result<RestoreReport> AttemptRestore(RestoreRequest request, const AttemptOptions& options,
                                     RestoreSource& source, const Client& restorer) {
  const BackupDescription& backup = source.description();
  const Status may_begin = CheckUnfinished(options.seen, request.resume, backup.id);
  if (!may_begin) return may_begin.error();
  if (const Status empty = CheckRestoreTarget(request, restorer); !empty) return empty.error();
  const auto backend = std::make_shared<MarkingBackend>(restorer);
  Client db(backend, request.timeout);
  std::uint64_t attempt = 0;
  request.before_first_write = [&]() -> Status {
    const auto begun = CallAdmin<admin::StoreChange>(
        db, "POST", "store:begin-restore",
        {{"after", options.seen.attempt}, {"backup", backup.id}, {"automatic", options.automatic}},
        request.timeout);
    if (!begun && begun.error() == Errc::kConflict) {
      return Error(Errc::kPreconditionFailed, "cannot restore: " + begun.error().detail());
    }
    if (!begun) return begun.error();
    attempt = begun->attempt;
    backend->SetAttempt(attempt);
    // A client may have written just before the nodes refused it. Its store is then left as it is.
    Status empty = CheckRestoreTarget(request, db);
    if (empty || empty.error() != Errc::kPreconditionFailed) return empty;
    const Status ended = EndRestore({{"attempt", attempt}}, db, request.timeout);
    return ended ? empty : ended;
  };
  Result<RestoreReport> report = Restore(request, source, db);
  if (!report || request.dry_run) return report;
  Status ended = Fence(attempt, restorer, request.timeout);
  if (ended) ended = options.before_end();
  if (!ended) return ended.error();
  ended = EndRestore({{"attempt", attempt},
                      {"complete", true},
                      {"id", ToHex64(backup.store.id)},
                      {"generation", std::max(backup.store.generation + 1, options.min_generation)},
                      {"settings", ToBase64(backup.store.settings)}},
                     db, request.timeout);
  return ended ? report : ended.error();
}

// While it is pending, no attempt has written, and the end keeps any from beginning unasked.
Status AbandonRestore(const RestoreFact& seen, const Client& restorer,
                      std::chrono::milliseconds timeout) {
  if (seen.phase == RestorePhase::kRestoring) {
    if (Status fenced = Fence(seen.attempt, restorer, timeout); !fenced) return fenced;
  } else if (seen.phase != RestorePhase::kPending) {
    return Error(Errc::kPreconditionFailed, "no restore is unfinished");
  }
  return EndRestore({{"attempt", seen.attempt}}, restorer, timeout);
}

}  // namespace decree::bulk
