#include "client/src/fork_safe_backend.h"

#include <utility>

#include "decree/client.h"
#include "kv/base/host_process.h"
#include "kv/routing/key_scan.h"
#include "kv/routing/operation.h"

namespace decree::client {
namespace {

class ForkSafeBackend final : public ClientBackend {
 public:
  explicit ForkSafeBackend(std::shared_ptr<ClientBackend> inner) : inner_(std::move(inner)) {}
  ~ForkSafeBackend() override {
    if (Inherited()) Abandon(std::move(inner_));
  }

  void Start(std::uint64_t call, Operation operation,
             std::function<void(OperationResult&&)> done) override {
    if (!Inherited()) return inner_->Start(call, std::move(operation), std::move(done));
    Post([done = std::move(done)] {
      OperationResult result;
      result.code = InheritedHandleError().code();
      result.detail = InheritedHandleError().detail();
      done(std::move(result));
    });
  }
  std::optional<Errc> ReadHere(std::string_view key, ReadResult& row) override {
    return Inherited() ? std::nullopt : inner_->ReadHere(key, row);
  }
  bool ReadStaleHere(std::string_view key, ReadResult& row) override {
    return !Inherited() && inner_->ReadStaleHere(key, row);
  }
  void ReadManyHere(const std::vector<std::string>& keys, Consistency consistency,
                    std::vector<std::optional<ReadResult>>& rows) override {
    if (!Inherited()) inner_->ReadManyHere(keys, consistency, rows);
  }
  std::optional<bool> ScanHere(const KeyRange& range, const RowVisitor& visit) override {
    return Inherited() ? std::nullopt : inner_->ScanHere(range, visit);
  }
  std::optional<std::uint64_t> CountHere(const KeyRange& range) override {
    return Inherited() ? std::nullopt : inner_->CountHere(range);
  }
  std::shared_ptr<ClientBackend> HereAsOf(
      const std::shared_ptr<const ReadSnapshotId>& snapshot) override {
    return Inherited() ? nullptr : inner_->HereAsOf(snapshot);
  }
  void Cancel(std::uint64_t call) override {
    if (!Inherited()) inner_->Cancel(call);
  }
  void Admin(AdminCall call, std::function<void(Result<AdminReply>)> done) override {
    if (!Inherited()) return inner_->Admin(std::move(call), std::move(done));
    Post([done = std::move(done)] { done(InheritedHandleError()); });
  }
  std::shared_ptr<const ShardRanges> KnownRanges() const override {
    return Inherited() ? nullptr : inner_->KnownRanges();
  }

  void CountShards(std::chrono::milliseconds timeout,
                   std::function<void(Result<std::uint32_t>)> done) override {
    if (!Inherited()) return inner_->CountShards(timeout, std::move(done));
    Post([done = std::move(done)] { done(InheritedHandleError()); });
  }
  // A callback never runs inside the call that takes it, in a child either.
  void Post(std::function<void()> task) override {
    if (!Inherited()) return inner_->Post(std::move(task));
    StartThread(std::move(task)).detach();
  }
  bool OnOwnThread() const override { return inner_->OnOwnThread(); }
  bool Failed() const override { return inner_->Failed(); }
  bool Inherited() const override { return inner_->Inherited(); }
  std::uint64_t RestoresFollowed() const override { return inner_->RestoresFollowed(); }
  CacheTable* Cache() const override { return Inherited() ? nullptr : inner_->Cache(); }
  void Close() override {
    if (!Inherited()) inner_->Close();
  }

 private:
  std::shared_ptr<ClientBackend> inner_;
};

}  // namespace

std::shared_ptr<ClientBackend> MakeForkSafe(std::shared_ptr<ClientBackend> backend) {
  return std::make_shared<ForkSafeBackend>(std::move(backend));
}

}  // namespace decree::client
