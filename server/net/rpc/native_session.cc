#include "server/net/rpc/native_session.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "kv/api/call_frame.h"
#include "kv/api/command.h"
#include "kv/api/relay.h"
#include "kv/api/store_query.h"
#include "kv/base/cluster_name.h"
#include "server/net/auth/access.h"
#include "server/net/http/handlers/http_snapshot.h"
#include "server/net/rpc/client_relay.h"
#include "server/net/rpc/peer.h"

namespace decree::net {
namespace {

constexpr std::size_t kMaxUnanswered = 1024;  // of a client: then it is not read any further
constexpr std::size_t kMaxUnansweredPeer =
    16384;                                  // of a peer: consensus must be read, so it is told
constexpr std::size_t kMaxWatches = 16384;  // that wait for something to be written
constexpr std::size_t kMaxWatchesPeer =
    16 * kMaxWatches;  // one link carries those of all its doors
constexpr std::size_t kStrangersFrame = std::size_t{64} << 10;  // until he has shown a token
constexpr char kTokenUnknown[] = "the token is unknown";
constexpr std::size_t kOutboxBytes = std::size_t{64} << 20;
constexpr Duration kHalfFrame = 10s;  // a request whose next bytes take longer is given up
constexpr std::size_t kSlowReaderBytes = std::size_t{8} << 20;  // unread answers: read no requests
// Lower than over HTTP, because one connection may have kMaxUnanswered requests in progress.
constexpr std::size_t kSmallNativeWriteBytes = std::size_t{2} << 10;

// Whether the response may hold large values. Only a batch is decoded to find out.
bool ReadsValues(const RpcRequest& request) {
  if (TraitsOf(request.method).load == MethodTraits::Load::kGet) return true;
  if (request.method != Method::kWrite) return false;
  CommandKind kind{};  // its first field
  Reader reader(request.body);
  Get(reader, kind);
  if (kind != CommandKind::kBatch && kind != CommandKind::kCrossShardBatch) return false;
  const auto batch = Decode<CommandView>(request.body);
  return batch && std::ranges::any_of(batch->ops, ReturnsOldValue, &BatchOpView::kind);
}

RpcResponse StoreResponse(const NodeDoor& door) {
  ShardMap map;
  map.cluster = door.cluster();
  map.store = door.store();
  RpcResponse response;
  response.body = Encode(map);
  return response;
}

}  // namespace

NativeSession::NativeSession(Acceptor::Accepted accepted, NodeDoor& door,
                             const LinkIdentity& identity, LogSink log,
                             std::function<void(NativeSession*)> on_end)
    : worker_(accepted.worker),
      door_(door),
      identity_(identity),
      log_(std::move(log)),
      on_end_(std::move(on_end)),
      seat_(std::move(accepted.seat)),
      guard_(accepted.guard),
      visitor_(accepted.visitor),
      crowded_(accepted.crowded),
      wire_(std::move(accepted.wire)),
      outbox_(kOutboxBytes) {
  if (guard_ != nullptr) access_ = guard_->Without(visitor_);
}

void NativeSession::Start(const NativeTuning& tuning) {
  memory_ = tuning.memory;
  on_peer_ = tuning.on_peer;
  worker_.RunAt(worker_.Now() + tuning.hello_timeout, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self && !self->greeted_) self->Close("timed out waiting for the Hello handshake");
  });
  seat_->Offer([weak = weak_from_this()] {
    const auto self = weak.lock();
    return self && self->Leave();
  });
  TuneSocket(wire_->socket());
  link_ = std::make_shared<FrameLink>(std::move(*wire_), shared_from_this(), outbox_);
  wire_.reset();
  if (access_ && access_->role == Role::kNone) link_->LimitFrames(kStrangersFrame);
  remote_ = link_->remote();
  link_->Start(EncodeFrame(FrameType::kHello, identity_.ToHello()));
  link_->OpenOutbox();
}

bool NativeSession::IsStranger() const {
  return access_ && access_->role == Role::kNone && !IsPeer();
}

// Nothing that a stranger sends keeps his seat for him.
void NativeSession::UseSeat() {
  if (seat_ && !IsStranger()) seat_->Use(worker_.Now());
}

bool NativeSession::Leave() {
  const bool asks = !IsStranger() && link_->has_part() && worker_.Now() - heard_ < kHalfFrame;
  if (IsPeer() || asks || !link_->NothingToRead()) return false;
  if (unanswered_ != 0 || watches_ != 0 || outbox_.size() != 0 || link_->writing()) return false;
  Close({});
  return true;
}

// What anybody can cause is no warning: the last ones are kept for `decree debug bundle`.
void NativeSession::Close(const std::string& reason) {
  if (!link_) return;
  if (!reason.empty() && log_) {
    log_(IsStranger() ? LogLevel::kInfo : LogLevel::kWarn,
         "connection from " + remote_ + " closed: " + reason);
  }
  link_->Kick();  // answers that are ready
  link_->Close();
  End();
}

void NativeSession::OnClosed(const std::string& reason) {
  if (log_) {
    const bool sent_nothing = heard_ == Instant() && link_->unparsed().empty();  // a health check
    log_(greeted_ || sent_nothing ? LogLevel::kDebug : LogLevel::kInfo,
         "connection from " + remote_ + " ended: " + reason);
  }
  End();
}

void NativeSession::End() {
  waiting_.reset();
  link_.reset();
  seat_.reset();
  on_end_(this);
}

bool NativeSession::IsPeer() const {
  const std::uint64_t ours = identity_.cluster.load();
  return hello_.node && ours != 0 && hello_.cluster.value == ours;
}

void NativeSession::OnFrame(const Frame& frame) {
  const auto type = static_cast<FrameType>(frame.type);
  if (type == FrameType::kHello) return OnHello(frame);
  if (type == FrameType::kClaim && !greeted_ && !std::exchange(claims_, true)) return;
  if (!greeted_) return Close("the first frame is not a Hello handshake");
  if (type == FrameType::kRequest) return OnRequest(frame);
  if (type == FrameType::kConsensus) return OnConsensus(frame);
  if (type == FrameType::kRestorer && !std::exchange(restorer_, true)) return;
  if (frame.type == kTokenFrame) return OnToken(frame);
  Close("unknown frame type " + std::to_string(frame.type));
}

// A node that joins says Hello again once it knows who it is.
void NativeSession::OnHello(const Frame& frame) {
  const auto hello = Decode<Hello>(frame.payload);
  if (!hello) return Close("malformed Hello handshake");
  const auto protocol =
      CommonProtocol(hello->node ? identity_.ToPeerHello() : identity_.ToHello(), *hello);
  if (!protocol) return Close(protocol.error().detail());
  const ClusterId ours{identity_.cluster.load()};
  const bool may_be_node = guard_ == nullptr || guard_->AdmitsNode(visitor_);
  if (ours && hello->cluster && hello->cluster != ours) {
    if (claims_ && hello->node && may_be_node) door_.OnClaimed(hello->cluster);
    return Close("the remote side belongs to cluster " + ClusterName(hello->cluster) +
                 ", this node to " + ClusterName(ours));
  }
  if (hello_.node && hello->node != hello_.node) return Close("the peer changed its node ID");
  if (hello->node && !may_be_node) {
    return Close("the peer claims to be node " + ToString(hello->node) +
                 " but presented no node certificate");
  }
  hello_ = *hello;
  greeted_ = true;
  if (on_peer_ && IsPeer()) on_peer_(hello_.node);
  if (crowded_ && !IsPeer()) {
    Close("too many connections: the remaining slots are reserved for nodes of this cluster");
  }
}

void NativeSession::OnToken(const Frame& frame) {
  if (guard_ == nullptr || !guard_->closed()) return;
  token_ = HashToken(frame.payload);
  Recognize();
  const bool unknown = access_ && access_->role == Role::kNone;
  if (unknown && !guard_->NoteUnknown(visitor_)) Close({});
}

void NativeSession::Recognize() {
  generation_ = guard_->generation();
  access_ = guard_->With(*token_);
  const bool known = access_ && access_->role != Role::kNone;
  if (known) link_->LimitFrames(kFrameHeaderBytes + kMaxFramePayload);
}

Status NativeSession::Admit(RpcRequest& request) {
  const auto unless = [](std::string reason) {
    return reason.empty() ? Status() : Status(Error(Errc::kUnauthorized, std::move(reason)));
  };
  if (IsBetweenNodes(request.method) && !IsPeer() && identity_.cluster.load() != 0) {
    return unless("only nodes of this cluster may send this request");
  }
  if (guard_ == nullptr || !guard_->closed() || IsPeer()) return {};
  if (!IsForClients(request.method)) {
    return unless(guard_->AdmitsNode(visitor_) ? "" : "a node certificate is required");
  }
  // What it may do ends when its token does, not when its connection does.
  if (token_ && (!access_ || generation_ != guard_->generation())) Recognize();
  if (!access_) return Error(Errc::kUnavailable, kTokenNotHeardOf);
  if (token_ && access_->role == Role::kNone) return unless(kTokenUnknown);
  if (request.method == Method::kTakeReadSnapshot) {
    Result<TakeReadSnapshot> take = DecodeRequest<Method::kTakeReadSnapshot>(request);
    if (take) take->owner = SnapshotOwnerOf(token_);
    if (take) request.body = Encode(*take);
  }
  if (request.method == Method::kAdmin && access_->role < Role::kAdmin) {
    Result<AdminRequest> admin = DecodeRequest<Method::kAdmin>(request);
    if (admin) LimitSnapshotList(token_, &admin->target);
    if (admin) request.body = Encode(*admin);
  }
  return unless(WhyNot(*access_, request));
}

void NativeSession::OnRequest(const Frame& frame) {
  std::uint64_t id = 0;
  RpcRequest request;
  if (!ParseCallFrame(frame.payload, &id, &request)) return Close("malformed request");
  if (request.method == Method::kGetMap && request.body == kOnlyStore) {
    ++unanswered_;
    return Reply(id, StoreResponse(door_));
  }
  const bool peer = IsPeer();
  const NodeId relay_to = peer ? NodeId{} : UnwrapClientRelay(request);
  const bool between_nodes = IsBetweenNodes(request.method);
  if (const Status admitted = Admit(request); !admitted) {
    ++unanswered_;
    return Refuse(id, admitted.error().code(), admitted.error().detail());
  }
  const bool is_open = guard_ == nullptr || !guard_->closed();
  const bool restores = restorer_ && (is_open || (access_ && access_->role == Role::kAdmin));
  const std::string_view closed = peer || restores ? "" : door_.WhyRefusesClients();
  // A caching client must be able to release its leases at a node that stops.
  const bool releases = request.method == Method::kRenewCache && closed != node::kAwaitsRestore;
  if (!closed.empty() && IsShardCall(request.method) && !releases) {
    ++unanswered_;
    return Refuse(id, Errc::kUnavailable, std::string(closed));
  }
  if (TraitsOf(request.method).load == MethodTraits::Load::kPoll && !draining_) {
    return OnWatch(id, std::move(request), relay_to);
  }
  ++unanswered_;
  if (unanswered_ > kMaxUnansweredPeer && peer) {
    return Refuse(id, Errc::kBusy, "too many pending requests from this peer");
  }
  if (draining_ && !between_nodes) {
    return Refuse(id, Errc::kUnavailable, "this node is stopping");
  }
  if (!between_nodes) ++serving_;
  const bool reads_values = !peer && ReadsValues(request);
  auto reservation = Reserve(request, reads_values);
  PendingRequest pending{id, std::move(request), relay_to, std::move(reservation), reads_values};
  if (!pending.reservation || pending.reservation->granted()) return Serve(std::move(pending));
  waiting_ = std::move(pending);
}

// A peer's link also carries consensus, so it never waits. The peer has reserved memory for the
// requests that it forwards.
std::shared_ptr<RequestMemory::Reservation> NativeSession::Reserve(const RpcRequest& request,
                                                                   bool reads_values) {
  if (!memory_ || IsPeer()) return nullptr;
  std::uint64_t bytes = 0;
  if (request.body.size() > kSmallNativeWriteBytes) bytes = MemoryForBody(request.body.size());
  auto kind = RequestMemory::Kind::kBody;
  if (reads_values) {
    kind = RequestMemory::Kind::kRead;
    bytes += read_size_.MemoryForRead();
  } else if (TraitsOf(request.method).load == MethodTraits::Load::kScan) {
    kind = RequestMemory::Kind::kScan;
    bytes = kMemoryForScanBytes;
  }
  if (bytes == 0) return nullptr;
  return memory_->Reserve(kind, bytes, [worker = &worker_, weak = weak_from_this()] {
    worker->Post([weak] {
      if (const auto self = weak.lock()) self->OnMemoryGranted();
    });
  });
}

void NativeSession::OnMemoryGranted() {
  if (!waiting_ || !waiting_->reservation->granted()) return;
  Serve(*std::exchange(waiting_, std::nullopt));
  if (link_) link_->Resume();
}

void NativeSession::Serve(PendingRequest pending) {
  const Method method = pending.request.method;
  door_.OnRequest(IsPeer() ? hello_.node : NodeId{},
                  RelayedTo(pending.relay_to, std::move(pending.request)),
                  [self = shared_from_this(), id = pending.id, method, reads = pending.reads_values,
                   memory = std::move(pending.reservation)](const RpcResponse& response) mutable {
                    if (reads) self->read_size_.OnResponse(response.body.size());
                    self->Reply(id, response);
                    memory.reset();
                    if (!IsBetweenNodes(method)) --self->serving_;
                  });
}

// They wait for long and hold little. So they keep neither other requests from being read nor the
// node from stopping. What comes in the end is not for somebody whose token is gone by then.
void NativeSession::OnWatch(std::uint64_t id, RpcRequest&& request, NodeId relay_to) {
  if (watches_ >= (IsPeer() ? kMaxWatchesPeer : kMaxWatches)) {
    ++unanswered_;
    return Refuse(id, Errc::kBusy, "too many pending watches on this connection");
  }
  ++watches_;
  Pass pass{generation_, token_, access_ ? access_->prefix : std::string()};
  door_.OnRequest(
      IsPeer() ? hello_.node : NodeId{}, RelayedTo(relay_to, std::move(request)),
      [self = shared_from_this(), id, pass = std::move(pass)](const RpcResponse& response) mutable {
        --self->watches_;
        ++self->unanswered_;
        if (pass.token && !self->guard_->StillAdmits(pass)) {
          return self->Refuse(id, Errc::kUnauthorized, kTokenUnknown);
        }
        self->Reply(id, response);
      });
}

void NativeSession::Refuse(std::uint64_t id, Errc code, std::string detail) {
  RpcResponse response;
  response.code = code;
  response.detail = std::move(detail);
  Reply(id, response);
}

bool NativeSession::Drain() {
  draining_ = true;
  if (serving_ != 0) return true;
  return !IsPeer() && (outbox_.size() != 0 || (link_ && link_->writing()));
}

void NativeSession::Reply(std::uint64_t id, const RpcResponse& response) {
  const Outbox::Appended appended = outbox_.Append([&](std::string& out) {
    if (AppendCallFrame(out, FrameType::kResponse, id, response)) return;
    RpcResponse too_large;
    too_large.code = Errc::kTooLarge;
    too_large.detail = "the response exceeds the frame size limit";
    AppendCallFrame(out, FrameType::kResponse, id, too_large);
  });
  --unanswered_;
  // The flag is raised before MayRead looks at the count again, so that no wake-up is lost.
  const bool resume = paused_.load() && unanswered_.load() <= kMaxUnanswered / 2;
  if (!appended.wake && !appended.refused && !resume) return;
  worker_.PostLast([self = shared_from_this(), refused = appended.refused] {
    if (!self->link_) return;
    if (refused) return self->Close("the remote side is not reading its responses");
    self->UseSeat();
    // A client may wait for these responses before it sends more, so only a peer's are delayed.
    if (self->IsPeer()) {
      self->worker_.PostFlush([self] {
        if (self->link_) self->link_->Kick();
      });
    } else {
      self->link_->Kick();
    }
    self->link_->Resume();
  });
}

bool NativeSession::MayRead() {
  if (waiting_) return false;
  if (IsPeer()) return true;
  const auto fine = [this] {
    return unanswered_.load() < kMaxUnanswered && outbox_.size() < kSlowReaderBytes;
  };
  if (fine()) {
    paused_ = false;
    return true;
  }
  paused_ = true;
  return fine();
}

void NativeSession::OnConsensus(const Frame& frame) {
  if (!IsPeer()) return Close("consensus message from a sender that is not a node of this cluster");
  auto envelopes = Decode<std::vector<consensus::Envelope>>(frame.payload);
  if (!envelopes) return Close("malformed consensus message");
  std::erase_if(*envelopes, [this](const consensus::Envelope& envelope) {
    if (envelope.from.node == hello_.node) return false;
    if (!std::exchange(told_strange_, true) && log_) {
      log_(LogLevel::kError, "node " + ToString(hello_.node) +
                                 " sent a message claiming to be from node " +
                                 ToString(envelope.from.node) + ": dropped");
    }
    return true;
  });
  if (envelopes_.empty()) return envelopes_.swap(*envelopes);
  std::ranges::move(*envelopes, std::back_inserter(envelopes_));
}

void NativeSession::OnReadDone() {
  heard_ = worker_.Now();
  UseSeat();
  if (!envelopes_.empty()) door_.OnEnvelopes(std::exchange(envelopes_, {}));
}

}  // namespace decree::net
