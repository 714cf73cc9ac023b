#include "server/node/transfer/transfer_client.h"

#include <utility>
#include <variant>

#include "kv/base/check.h"
#include "server/node/transfer/transfer_controller.h"

namespace decree::node {

class TransferClient::Driver : public std::enable_shared_from_this<Driver> {
 public:
  Driver(HostEnv& env, store::Disk& disk, ReplicaKey key, const Source& source,
         PartialTransfer partial, std::shared_ptr<SpacePromise> room, Done done)
      : env_(env),
        disk_(disk),
        key_(key),
        controller_({key, env.node(),
                     partial.staging ? std::optional(std::move(partial.files)) : std::nullopt},
                    source, env.move_gate(disk)),
        room_(std::move(room)),
        done_(std::move(done)),
        staging_(std::move(partial.staging)) {}

  const TransferController& controller() const { return controller_; }
  void Start() { Run(controller_.Start(Now())); }
  void SetPace(FetchPace pace) { Run(controller_.SetPace(pace, Now())); }

  void Cancel() {
    done_ = nullptr;
    FreeStagingIfUnused();
    Run(controller_.Cancel());
  }

  PartialTransfer TakePartial() {
    if (jobs_ > 0) return {};
    return {std::move(staging_), controller_.staged_files()};
  }

 private:
  Instant Now() const { return env_.executor().Now(); }

  // A call in flight may keep the driver for longer than the disk exists.
  void FreeStagingIfUnused() {
    if (!done_ && jobs_ == 0) staging_.reset();
  }

  void Run(TransferActions actions) {
    for (TransferAction& action : actions) {
      std::visit([this](auto& one) { Do(std::move(one)); }, action);
    }
  }

  void Do(transfer::Open open) {
    env_.Call(open.to, Channel::kBulk, std::move(open.request),
              [self = shared_from_this()](const RpcResponse& response) {
                self->Run(self->controller_.OnOpened(response, self->Now()));
              });
  }

  void Do(transfer::Read read) {
    env_.Call(read.to, Channel::kBulk, std::move(read.request),
              [self = shared_from_this(), chunk = read.chunk](RpcResponse response) {
                self->Run(self->controller_.OnChunk(chunk, std::move(response), self->Now()));
              });
  }

  void Do(transfer::Notify notify) {
    env_.Call(notify.to, Channel::kBulk, std::move(notify.request), [](const RpcResponse&) {});
  }

  void Do(transfer::ChunkTimer timer) {
    env_.executor().RunAt(timer.at, [self = shared_from_this(), chunk = timer.chunk] {
      self->Run(self->controller_.OnChunkTimer(chunk, self->Now()));
    });
  }

  // This long timer must not keep the reservation of a transfer that has ended.
  void Do(transfer::KeepAliveTimer timer) {
    env_.executor().RunAt(timer.at, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->Run(self->controller_.OnKeepAliveTimer(self->Now()));
    });
  }

  void Do(transfer::Reserve reserve) { Run(controller_.OnReserved(Reserve(reserve.bytes))); }

  Status Reserve(std::uint64_t bytes) {
    Status fits = room_->Set(bytes, disk_);
    if (!fits || staging_) return fits;
    Result<std::unique_ptr<store::Staging>> staging = disk_.Stage(key_);
    if (!staging) return staging.error();
    staging_ = std::move(*staging);
    return {};
  }

  void Do(transfer::Consume consume) { room_->Written(consume.bytes); }

  // Jobs never run on the worker, whose other shards have heartbeats to send. The worker does not
  // touch the staging area meanwhile.
  void Do(StagingJob next) {
    DECREE_CHECK(staging_ && jobs_ < ChunkCopier::kWriteStreams);
    ++jobs_;
    const auto job = std::make_shared<StagingJob>(std::move(next));
    disk_.RunPaced(job->priority, [self = shared_from_this(), executor = &env_.executor(), job] {
      executor->Post([self, job, result = RunStagingJob(*job, *self->staging_)] {
        --self->jobs_;
        self->FreeStagingIfUnused();
        self->Run(self->controller_.OnJobDone(std::move(*job), result, self->Now()));
      });
    });
  }

  void Do(transfer::Discard /*discard*/) {
    DECREE_CHECK(jobs_ == 0);
    staging_.reset();
  }

  void Do(const transfer::Finish& finish) {
    DECREE_CHECK(jobs_ == 0 && done_);
    const Done done = std::exchange(done_, nullptr);
    finish.status ? done(std::move(staging_)) : done(finish.status.error());
  }

  HostEnv& env_;
  store::Disk& disk_;
  const ReplicaKey key_;
  TransferController controller_;
  const std::shared_ptr<SpacePromise> room_;
  Done done_;  // null once the transfer has finished or was cancelled
  std::unique_ptr<store::Staging> staging_;
  std::size_t jobs_ = 0;  // that are using `staging_`
};

TransferClient::TransferClient(HostEnv& env, store::Disk& disk, ReplicaKey key,
                               const Source& source, PartialTransfer partial,
                               std::shared_ptr<SpacePromise> room, Done done)
    : driver_(std::make_shared<Driver>(env, disk, key, source, std::move(partial), std::move(room),
                                       std::move(done))) {
  driver_->Start();
}

// NOLINTNEXTLINE(bugprone-exception-escape): only a broken invariant throws
TransferClient::~TransferClient() { driver_->Cancel(); }

void TransferClient::SetPace(FetchPace pace) { driver_->SetPace(pace); }
PartialTransfer TransferClient::TakePartial() { return driver_->TakePartial(); }

Slot TransferClient::at_least() const { return driver_->controller().source().at_least(); }
std::uint64_t TransferClient::bytes_total() const { return driver_->controller().bytes_total(); }
std::uint64_t TransferClient::bytes_done() const { return driver_->controller().bytes_done(); }
ReplicaId TransferClient::source() const { return driver_->controller().source().member().id; }
std::optional<Instant> TransferClient::asked_at() const { return driver_->controller().asked_at(); }

ReplicaId TransferClient::asked_first() const {
  return driver_->controller().source().asked_first();
}

bool TransferClient::opening() const {
  return driver_->controller().state() == TransferController::State::kOpening;
}

bool TransferClient::unanswered() const {
  return opening() || driver_->controller().source().timed_out();
}

}  // namespace decree::node
