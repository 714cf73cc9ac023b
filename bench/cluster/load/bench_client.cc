#include "bench/cluster/load/bench_client.h"

#include "client/src/remote_backend.h"
#include "kv/routing/operation.h"

namespace decree::cli {
namespace {

// The public calls answer with a value or an error; how it was come by is told here only.
class CountingBackend : public ClientBackend {
 public:
  CountingBackend(std::shared_ptr<ClientBackend> inner, std::shared_ptr<RequestCounts> counts)
      : inner_(std::move(inner)), counts_(std::move(counts)) {}

  void Start(std::uint64_t call, Operation operation,
             std::function<void(OperationResult&&)> done) override {
    inner_->Start(call, std::move(operation),
                  [counts = counts_, done = std::move(done)](OperationResult&& result) {
                    if (result.attempts > 1) counts->retries += result.attempts - 1;
                    counts->redirects += result.redirects;
                    done(std::move(result));
                  });
  }
  void Cancel(std::uint64_t call) override { inner_->Cancel(call); }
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
  std::shared_ptr<const ShardRanges> KnownRanges() const override { return inner_->KnownRanges(); }
  void Close() override { inner_->Close(); }

 private:
  const std::shared_ptr<ClientBackend> inner_;
  const std::shared_ptr<RequestCounts> counts_;
};

}  // namespace

Result<Client> ConnectCounting(const ClientOptions& options,
                               std::shared_ptr<RequestCounts> counts) {
  auto backend = client::ConnectRemote(options);
  if (!backend) return backend.error();
  return Client(std::make_shared<CountingBackend>(std::move(*backend), std::move(counts)),
                options.timeout);
}

}  // namespace decree::cli
