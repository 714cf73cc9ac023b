#include "server/net/rpc/peer.h"

#include <algorithm>
#include <utility>

#include "kv/base/cluster_name.h"
#include "kv/base/period.h"

namespace decree::net {
namespace {

constexpr Duration kMeasureEvery = 1s;  // the round trip
// A cluster that ignores a claim is there on purpose, and logs each one.
constexpr Duration kClaimAgainAfter = 60s;
constexpr char kIsHttpPort[] = "it is an HTTP port, not a node's --listen port";

}  // namespace

Peer::Peer(Worker& worker, const LinkIdentity& identity, const PeerTuning& tuning, LogSink log,
           const Guard* guard, std::shared_ptr<Resolver> resolver, NodeId node, std::string address,
           std::function<void()> on_down)
    : worker_(worker),
      identity_(identity),
      tuning_(tuning),
      log_(std::move(log)),
      guard_(guard),
      node_(node),
      on_down_(std::move(on_down)),
      outbox_(tuning.outbox_bytes),
      address_(std::move(address)),
      connection_(worker, worker.io(), std::move(resolver),
                  {tuning.connect_timeout, tuning.backoff_first, tuning.backoff_max}, outbox_) {}

std::string Peer::address() const {
  std::lock_guard lock(mutex_);
  return address_;
}

std::string Peer::Name() const {
  return node_ ? "node " + ToString(node_) + " at " + address() : address();
}

// ---- any thread ----

void Peer::Wake() {
  worker_.PostFlush([self = shared_from_this()] { self->Kick(); });
}

void Peer::Call(Executor& on, const RpcRequest& request, RpcReply reply) {
  const Instant deadline = worker_.Now() + milliseconds(request.timeout_ms);
  std::uint64_t id = 0;
  bool earliest = false;
  {
    std::lock_guard lock(mutex_);
    id = next_call_++;
    earliest = deadline < earliest_;
    earliest_ = std::min(earliest_, deadline);
    calls_.emplace(id, Pending{deadline, &on, std::move(reply)});
  }
  if (earliest) worker_.Post([self = shared_from_this(), deadline] { self->SweepAfter(deadline); });
  bool fits = false;
  const Outbox::Appended appended = outbox_.Append(
      [&](std::string& out) { fits = AppendCallFrame(out, FrameType::kRequest, id, request); });
  if (!fits || appended.refused) {
    return Refuse(id, fits ? Error(Errc::kUnavailable, "the send queue to " + Name() + " is full")
                           : Error(Errc::kTooLarge, "the request exceeds the frame size limit"));
  }
  {
    std::lock_guard lock(mutex_);
    const auto found = calls_.find(id);
    if (found != calls_.end()) {
      found->second.placed = true;
      found->second.offset = appended.offset;
      found->second.size = appended.size;
    }
  }
  if (appended.wake) Wake();
}

void Peer::Refuse(std::uint64_t id, const Error& error) {
  Pending pending;
  if (!TakeCall(id, &pending)) return;
  RpcResponse answer;
  answer.code = error.code();
  answer.detail = error.detail();
  Answer(std::move(pending), std::move(answer));
}

bool Peer::TakeCall(std::uint64_t id, Pending* pending) {
  std::lock_guard lock(mutex_);
  const auto found = calls_.find(id);
  if (found == calls_.end()) return false;  // its time ran out before
  *pending = std::move(found->second);
  calls_.erase(found);
  return true;
}

void Peer::SetAddress(const std::string& address) {
  {
    std::lock_guard lock(mutex_);
    if (address_ == address) return;
    address_ = address;
  }
  worker_.Post([self = shared_from_this()] {
    if (self->connection_.state() != State::kIdle) self->Down("the node has a new address");
    self->connection_.EndPause();
  });
}

// A link that is up is told before anything that is sent from now on; one that is being greeted
// said something else in its Hello and begins again.
void Peer::IdentityChanged() {
  if (up_.load()) {
    Send([hello = identity_.ToPeerHello()](std::string& out) {
      out += EncodeFrame(FrameType::kHello, hello);
    });
  }
  worker_.Post([self = shared_from_this()] {
    if (self->connection_.state() != State::kGreeting) return;
    self->Down("reconnecting with this node's newly assigned identity");
    self->connection_.EndPause();
  });
}

void Peer::EndBackoff() {
  worker_.Post([self = shared_from_this()] { self->connection_.EndPause(); });
}

void Peer::Claim() {
  worker_.Post([self = shared_from_this()] {
    if (self->worker_.Now() >= self->claim_at_) self->Kick();
  });
}

void Peer::Shutdown() {
  worker_.Post([self = shared_from_this()] {
    self->connection_.Flush();  // a busy worker has not flushed yet
    self->told_ = true;
    self->Down("this node is stopping");
    self->connection_.Shut();
  });
}

void Peer::Sever() {
  up_ = false;
  connection_.Flush();  // the worker may have stopped before it got to Shutdown
  connection_.Shut();
}

// ---- on the worker ----

void Peer::Kick() {
  switch (connection_.state()) {
    case State::kOpen:
      return connection_.Flush();
    case State::kConnecting:
    case State::kGreeting:
      return;  // written once the other side said Hello
    case State::kIdle:
      if (!connection_.pausing()) return Dial();
      [[fallthrough]];
    case State::kShut:
      return FailCalls(outbox_.Drop(), Errc::kUnavailable,
                       http_port_ ? Name() + ": " + kIsHttpPort : Name() + " cannot be reached");
  }
}

void Peer::Dial() {
  const auto address = ParseHostPort(this->address());
  http_port_ = false;
  if (!address) return Down(address.error().detail());
  connection_.Dial(weak_from_this(), address->host, address->port);
}

Result<std::shared_ptr<const TlsContext>> Peer::PrepareHandshake(Wire::Socket& socket) {
  TuneSocket(socket);
  return guard_ == nullptr ? nullptr : guard_->tls();
}

void Peer::OnDialFailed(RpcConnection::DialFailure failure, const std::string& detail) {
  if (failure == RpcConnection::DialFailure::kTimeout) {
    return Down("timed out waiting for the handshake");
  }
  Down((failure == RpcConnection::DialFailure::kTls ? "TLS: " : "connect: ") + detail);
}

std::string Peer::Greeting() {
  const Hello hello = identity_.ToPeerHello();
  said_node_ = hello.node.value;
  std::string greeting;
  if (claims_) AppendFrame(greeting, static_cast<std::uint16_t>(FrameType::kClaim), {});
  return greeting + EncodeFrame(FrameType::kHello, hello);
}

void Peer::OnFrame(const Frame& frame) {
  if (frame.type == static_cast<std::uint16_t>(FrameType::kHello)) return OnHello(frame);
  if (up_ && frame.type == static_cast<std::uint16_t>(FrameType::kResponse)) {
    return OnResponse(frame);
  }
  Down("unexpected frame type " + std::to_string(frame.type));
}

void Peer::OnHello(const Frame& frame) {
  const auto hello = Decode<Hello>(frame.payload);
  if (!hello) return Down("malformed Hello handshake");
  {
    const std::lock_guard lock(hello_mutex_);
    last_hello_ = *hello;
  }
  const auto protocol = CommonProtocol(identity_.ToPeerHello(), *hello);
  if (!protocol) return Down(protocol.error().detail());
  const ClusterId ours{identity_.cluster.load()};
  if (ours && hello->cluster && hello->cluster != ours) return OnOtherCluster(hello->cluster, ours);
  if (node_ && hello->node != node_) {
    return Down("node " + ToString(hello->node) + " is listening at that address instead");
  }
  if (up_) return;
  if (said_node_ != identity_.node.load()) {
    Down("reconnecting with this node's newly assigned identity");
    connection_.EndPause();
    return;
  }
  protocol_ = *protocol;
  up_ = true;
  connection_.ResetBackoff();
  told_ = false;
  SweepAfter(worker_.Now());
  connection_.Open();
}

// The process at a member's address may be that member after the loss of its data, so it is told
// (founder_guard.h). That takes a second connection, because the frame precedes the Hello.
void Peer::OnOtherCluster(ClusterId theirs, ClusterId ours) {
  const bool claim = node_ && !claims_;
  if (claims_) claim_at_ = worker_.Now() + kClaimAgainAfter;
  const char* const consequence =
      node_ ? ""
            : "; this address is ignored and the node stays in its cluster, because --join can "
              "add only a node with an empty data directory to another cluster";
  Down("the remote side belongs to cluster " + ClusterName(theirs) + ", this node to " +
           ClusterName(ours) + consequence,
       Errc::kWrongCluster);
  claims_ = claim;
  if (claim) Dial();
}

void Peer::OnResponse(const Frame& frame) {
  std::uint64_t id = 0;
  RpcResponse response;
  if (!ParseCallFrame(frame.payload, &id, &response)) return Down("malformed response");
  Pending pending;
  if (TakeCall(id, &pending)) Answer(std::move(pending), std::move(response));
}

void Peer::OnClosed(const std::string& reason) {
  http_port_ = !up_ && connection_.frames().unparsed().starts_with("HTTP/");
  Down(http_port_ ? kIsHttpPort : reason);
}

// The link is gone: everything in flight is answered, nothing is dialled before the backoff is
// over.
void Peer::Down(const std::string& reason, Errc unsent) {
  if (connection_.state() == State::kShut) return;
  const auto self = shared_from_this();  // the link may be the last to hold this peer
  connection_.Close();
  connection_.BackOff();
  claims_ = false;
  const bool was_up = up_.exchange(false);
  if (was_up) ++losses_;
  if (!std::exchange(told_, true) && log_) {
    log_(unsent == Errc::kWrongCluster || http_port_ ? LogLevel::kError : LogLevel::kInfo,
         "connection to " + Name() + " is down: " + reason);
  }
  // A member is simply down, whatever answers at its address: callers must try other replicas.
  FailCalls(outbox_.Drop(), node_ ? Errc::kUnavailable : unsent, Name() + ": " + reason);
  if (was_up && on_down_) on_down_();
}

// What was still in the outbox was certainly never sent; what was taken before may have arrived.
void Peer::FailCalls(const Outbox::Dropped& dropped, Errc unsent, const std::string& reason) {
  std::vector<std::pair<Pending, bool>> failed;
  {
    std::lock_guard lock(mutex_);
    for (auto call = calls_.begin(); call != calls_.end();) {
      const Pending& pending = call->second;
      if (!pending.placed || pending.offset >= dropped.to) {  // appended since: it wakes us itself
        ++call;
        continue;
      }
      const bool sent = pending.offset < dropped.from;
      failed.emplace_back(std::move(call->second), sent);
      call = calls_.erase(call);
    }
  }
  for (auto& [pending, sent] : failed) {
    RpcResponse answer;
    answer.code = sent ? Errc::kOutcomeUnknown : unsent;
    answer.detail = reason;
    Answer(std::move(pending), std::move(answer));
  }
}

void Peer::Answer(Pending pending, RpcResponse response) {
  pending.on->Post([reply = std::move(pending.reply), response = std::move(response)]() mutable {
    reply(std::move(response));
  });
}

void Peer::SweepAfter(Instant deadline) {
  if (deadline >= sweep_for_) return;
  sweep_for_ = deadline;
  worker_.RunAt(deadline + tuning_.sweep_after, [weak = weak_from_this(), deadline] {
    const auto self = weak.lock();
    if (self && self->sweep_for_ == deadline) self->Sweep(self->worker_.Now());
  });
}

void Peer::Sweep(Instant now) {
  sweep_for_ = kNever;
  if (up_ && now >= measure_at_) {
    round_trip_ = connection_.frames().RoundTrip();
    measure_at_ = NextPeriod(now + tuning_.sweep_after, kMeasureEvery) - tuning_.sweep_after;
  }
  Expire(now);
  std::lock_guard lock(mutex_);
  SweepAfter(std::min(earliest_, up_ ? measure_at_ : kNever));
}

void Peer::Expire(Instant now) {
  std::vector<std::pair<Pending, bool>> late;
  {
    std::lock_guard lock(mutex_);
    if (now < earliest_) return;
    earliest_ = kNever;
    for (auto call = calls_.begin(); call != calls_.end();) {
      if (now < call->second.deadline) {
        earliest_ = std::min(earliest_, call->second.deadline);
        ++call;
        continue;
      }
      const Pending& pending = call->second;
      const bool sent = !pending.placed || !outbox_.Cancel(pending.offset, pending.size);
      late.emplace_back(std::move(call->second), sent);
      call = calls_.erase(call);
    }
  }
  for (auto& [pending, sent] : late) {
    RpcResponse answer;
    answer.code = sent ? Errc::kOutcomeUnknown : Errc::kUnavailable;
    answer.detail = "no response from " + Name() + " before the timeout";
    Answer(std::move(pending), std::move(answer));
  }
}

}  // namespace decree::net
