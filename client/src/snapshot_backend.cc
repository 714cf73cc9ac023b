#include "client/src/snapshot_backend.h"

#include <algorithm>
#include <mutex>
#include <unordered_map>
#include <utility>

#include "decree/client.h"
#include "kv/routing/read_snapshots.h"

namespace decree::client {
namespace {

class SnapshotBackend final : public ClientBackend {
 public:
  SnapshotBackend(std::shared_ptr<ClientBackend> parent,
                  std::shared_ptr<const ReadSnapshotId> snapshot, std::shared_ptr<const void> owner)
      : parent_(std::move(parent)),
        snapshot_(std::make_shared<const ReadSnapshotId>(*snapshot)),
        here_(parent_->HereAsOf(snapshot_)),
        renewed_(std::move(snapshot)),
        owner_(std::move(owner)) {}

  void Start(std::uint64_t call, Operation operation,
             std::function<void(OperationResult&&)> done) override {
    operation.snapshot = snapshot_;
    const std::uint64_t number = parent_->NewCall();
    {
      const std::lock_guard lock(calls_->mutex);
      calls_->numbers[call] = number;
      if (operation.kind == OperationKind::kReleaseSnapshot) renewed_.reset();
    }
    parent_->Start(number, std::move(operation),
                   [calls = calls_, call, done = std::move(done)](OperationResult&& result) {
                     {
                       const std::lock_guard lock(calls->mutex);
                       calls->numbers.erase(call);
                     }
                     done(std::move(result));
                   });
  }
  void Cancel(std::uint64_t call) override {
    std::unique_lock lock(calls_->mutex);
    const auto found = calls_->numbers.find(call);
    if (found == calls_->numbers.end()) return;
    const std::uint64_t number = found->second;
    lock.unlock();
    parent_->Cancel(number);
  }
  void Close() override {
    std::unique_lock lock(calls_->mutex);
    const auto pending = calls_->numbers;
    renewed_.reset();
    lock.unlock();
    for (const auto& [call, number] : pending) parent_->Cancel(number);
    if (!owner_) return;
    // The connections must stay open until the release has been sent.
    parent_->Start(parent_->NewCall(), ReleaseSnapshotOperation(snapshot_),
                   [owner = std::move(owner_)](OperationResult&&) {});
  }

  std::optional<Errc> ReadHere(std::string_view key, ReadResult& row) override {
    return here_ && Covers(key) ? here_->ReadHere(key, row) : std::nullopt;
  }
  bool ReadStaleHere(std::string_view key, ReadResult& row) override {
    return ReadHere(key, row).has_value();
  }
  void ReadManyHere(const std::vector<std::string>& keys, Consistency consistency,
                    std::vector<std::optional<ReadResult>>& rows) override {
    if (!here_ || !std::ranges::all_of(keys, [this](const auto& key) { return Covers(key); }))
      return;
    here_->ReadManyHere(keys, consistency, rows);
  }
  std::optional<bool> ScanHere(const KeyRange& range, const RowVisitor& visit) override {
    KeyRange inside = range;
    return here_ && FitToSnapshot(*snapshot_, inside) ? here_->ScanHere(inside, visit)
                                                      : std::nullopt;
  }
  std::optional<std::uint64_t> CountHere(const KeyRange& range) override {
    KeyRange inside = range;
    return here_ && FitToSnapshot(*snapshot_, inside) ? here_->CountHere(inside) : std::nullopt;
  }

  void CountShards(std::chrono::milliseconds /*timeout*/,
                   std::function<void(Result<std::uint32_t>)> done) override {
    Post([roots = snapshot_->ranges.roots(), done = std::move(done)] { done(roots); });
  }
  std::shared_ptr<const ShardRanges> KnownRanges() const override {
    return {snapshot_, &snapshot_->ranges};
  }
  void Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) override {
    parent_->Admin(std::move(call), std::move(done));
  }
  void Post(std::function<void()> task) override { parent_->Post(std::move(task)); }
  bool OnOwnThread() const override { return parent_->OnOwnThread(); }
  bool Failed() const override { return parent_->Failed(); }
  bool Inherited() const override { return parent_->Inherited(); }

 private:
  struct Calls {
    std::mutex mutex;
    std::unordered_map<std::uint64_t, std::uint64_t> numbers;  // the parent's, by this backend's
  };

  bool Covers(std::string_view key) const { return key.starts_with(snapshot_->prefix); }

  const std::shared_ptr<ClientBackend> parent_;
  const std::shared_ptr<const ReadSnapshotId> snapshot_;
  const std::shared_ptr<ClientBackend> here_;  // may be null
  const std::shared_ptr<Calls> calls_ = std::make_shared<Calls>();
  // Renewals last as long as this pointer, so reads use a copy of the ID. Needs the calls' mutex.
  std::shared_ptr<const ReadSnapshotId> renewed_;
  std::shared_ptr<const void> owner_;
};

}  // namespace

std::shared_ptr<ClientBackend> MakeSnapshotBackend(std::shared_ptr<ClientBackend> parent,
                                                   std::shared_ptr<const ReadSnapshotId> snapshot,
                                                   std::shared_ptr<const void> owner) {
  return std::make_shared<SnapshotBackend>(std::move(parent), std::move(snapshot),
                                           std::move(owner));
}

}  // namespace decree::client
