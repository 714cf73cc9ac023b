#include "kv/dial/rpc_connection.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree {

RpcConnection::RpcConnection(Executor& executor, boost::asio::io_context& io,
                             std::shared_ptr<Resolver> resolver, const Timing& timing,
                             Outbox& outbox)
    : executor_(executor),
      timing_(timing),
      outbox_(outbox),
      dialer_(executor, io, std::move(resolver), timing.connect_timeout),
      backoff_(timing.backoff_first) {}

void RpcConnection::Dial(std::weak_ptr<Owner> owner, const std::string& host, std::uint16_t port) {
  DECREE_CHECK(state_ == State::kIdle);
  owner_ = std::move(owner);
  state_ = State::kConnecting;
  dialer_.Dial(host, port,
               [this, host](Result<Dialer::Socket> socket) { OnDialled(std::move(socket), host); });
}

void RpcConnection::OnDialled(Result<Dialer::Socket> socket, const std::string& host) {
  const auto owner = owner_.lock();
  if (!owner) return;
  if (!socket) return Fail(DialFailure::kConnect, socket.error().detail());
  const auto tls = owner->PrepareHandshake(*socket);
  if (!tls) return Fail(DialFailure::kRefusedByOwner, tls.error().detail());
  Wire& wire = wire_.emplace(std::move(*socket));
  executor_.RunAt(executor_.Now() + timing_.connect_timeout,
                  handshakes_.Guard([this] { Fail(DialFailure::kTimeout, {}); }));
  if (!*tls) return Greet();
  const auto done = [this, &wire](const Wire::ErrorCode& code) {
    code ? Fail(DialFailure::kTls, wire.WhyNot(code)) : Greet();
  };
  wire.StartTls((*tls)->NewDialled(host), false, handshakes_.Guard(done));
}

void RpcConnection::Greet() {
  const auto owner = owner_.lock();
  if (!owner) return;
  DECREE_CHECK(wire_.has_value());
  state_ = State::kGreeting;
  frames_ = std::make_shared<FrameLink>(std::move(*wire_), owner, outbox_);
  wire_.reset();
  frames_->Start(owner->Greeting());
}

void RpcConnection::Fail(DialFailure failure, const std::string& detail) {
  if (const auto owner = owner_.lock()) owner->OnDialFailed(failure, detail);
}

void RpcConnection::Open() {
  DECREE_CHECK(state_ == State::kGreeting);
  state_ = State::kOpen;
  handshakes_.Cancel();
  frames_->OpenOutbox();
}

void RpcConnection::Flush() {
  if (frames_) frames_->Kick();
}

void RpcConnection::Close() {
  if (state_ != State::kShut) state_ = State::kIdle;
  dialer_.Cancel();
  handshakes_.Cancel();
  if (wire_) wire_->Close();
  wire_.reset();
  if (frames_) std::exchange(frames_, nullptr)->Close();
}

void RpcConnection::Shut() {
  state_ = State::kShut;
  Close();
}

// The jitter keeps those who lost the same node from dialling it together.
void RpcConnection::BackOff() {
  const Duration half = backoff_ / 2;
  const std::uint64_t jitter =
      executor_.RandomWord() % (static_cast<std::uint64_t>(half.count()) + 1);
  pause_until_ = executor_.Now() + half + Duration(static_cast<Duration::rep>(jitter));
  backoff_ = std::min(backoff_ * 2, timing_.backoff_max);
}

FrameLink& RpcConnection::frames() const {
  DECREE_CHECK(frames_ != nullptr);
  return *frames_;
}

}  // namespace decree
