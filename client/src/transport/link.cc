#include "client/src/transport/link.h"

#include <algorithm>

#include "kv/api/call_frame.h"
#include "kv/api/hello.h"
#include "kv/api/relay.h"
#include "kv/auth/token.h"
#include "kv/base/check.h"
#include "kv/base/cluster_name.h"
#include "kv/base/frame.h"

namespace decree::client {
namespace {

constexpr Duration kSweepEvery = 20ms;
constexpr Duration kLongestSweepPause = 1s;  // the timer does not count a suspend
constexpr Duration kCheckTokenEvery = 1s;
// A connection on which calls time out and nothing else is heard is taken for dead after this.
constexpr Duration kGiveUpAfter = 2s;
constexpr std::size_t kRequestOverhead = 64;  // what a frame holds beside the body, at most

std::uint64_t MillisLeft(Instant deadline, Instant now) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(1, (deadline - now) / milliseconds(1)));
}

RpcResponse Failure(Errc code, std::string detail) {
  RpcResponse response;
  response.code = code;
  response.detail = std::move(detail);
  return response;
}

}  // namespace

Link::Link(IoLoop& loop, std::shared_ptr<LinkShared> shared, std::string address,
           LinkOptions options)
    : loop_(loop),
      shared_(std::move(shared)),
      address_(std::move(address)),
      target_(url::ParseAddress(address_).value_or(url::Address{address_, 0})),
      options_(options),
      connection_(loop, loop.io(), shared_->resolver,
                  {options.connect_timeout, options.backoff_first, options.backoff_max}, outbox_) {}

std::uint64_t Link::Call(RpcRequest request, RpcReply reply, NodeId relay_to) {
  if (request.body.size() > kMaxFramePayload - kRequestOverhead) {
    return Refuse(std::move(reply), Errc::kTooLarge,
                  "the request exceeds the frame limit of 16 MiB");
  }
  if (outbox_.size() > options_.max_queued_bytes) {
    return Refuse(std::move(reply), Errc::kUnavailable,
                  "the send queue to " + address_ + " is full");
  }
  if (connection_.state() == State::kShut)
    return Refuse(std::move(reply), Errc::kUnavailable, "the client is closing");
  if (resting()) return Refuse(std::move(reply), Errc::kUnavailable, failure_);
  if (failed_ && !open()) {
    Dial();
    return Refuse(std::move(reply), Errc::kUnavailable, failure_ + "; reconnecting");
  }
  const std::uint64_t id = next_id_++;
  Pending& pending = pending_[id];
  pending.reply = std::move(reply);
  pending.deadline = loop_.Now() + milliseconds(request.timeout_ms);
  pending.request = std::move(request);
  pending.relay_to = relay_to;
  next_late_ = std::min(next_late_, pending.deadline);
  open() ? Send(id, pending) : Dial();
  Sweep();
  return id;
}

bool Link::IsWaiting(std::uint64_t call) const {
  const auto found = pending_.find(call);
  return found != pending_.end() && !found->second.sent;
}

std::pair<RpcRequest, RpcReply> Link::Withdraw(std::uint64_t call) {
  DECREE_CHECK(IsWaiting(call));
  Pending pending = std::move(pending_.at(call));
  pending_.erase(call);
  pending.request.timeout_ms = MillisLeft(pending.deadline, loop_.Now());
  return {std::move(pending.request), std::move(pending.reply)};
}

std::vector<std::pair<RpcRequest, RpcReply>> Link::TakeWaitingShardCalls() {
  std::vector<std::pair<RpcRequest, RpcReply>> calls;
  if (open()) return calls;
  std::vector<std::uint64_t> ids;
  for (const auto& [id, pending] : pending_) {
    if (!pending.sent && IsShardCall(pending.request.method)) ids.push_back(id);
  }
  std::sort(ids.begin(), ids.end());
  for (const std::uint64_t id : ids) calls.push_back(Withdraw(id));
  return calls;
}

std::uint64_t Link::Refuse(RpcReply reply, Errc code, const std::string& why) {
  loop_.Post([reply = std::move(reply), code, why] { reply(Failure(code, why)); });
  return 0;
}

void Link::Close() {
  if (connection_.state() == State::kShut) return;
  connection_.Flush();  // such as the release of a cache's leases
  HangUp();
  connection_.Shut();
  AnswerAll(Errc::kUnavailable, "the client is closing");
}

// ---- connecting ----

void Link::Dial() {
  if (connection_.state() != State::kIdle || resting()) return;
  connection_.Dial(weak_from_this(), target_.host, target_.port);
}

Result<std::shared_ptr<const TlsContext>> Link::PrepareHandshake(Wire::Socket& socket) {
  // The endpoints have passed this check, and can relay the requests for an advertised address.
  if (const Status safe = shared_->keys.CheckTokenMayGoTo(target_.host); !safe) return safe.error();
  Wire::ErrorCode ignored;
  socket.set_option(boost::asio::ip::tcp::no_delay(true), ignored);
  if (shared_->keys.tls) shared_->keys.RefreshTls();
  return shared_->keys.tls;
}

void Link::OnDialFailed(RpcConnection::DialFailure failure, const std::string& detail) {
  switch (failure) {
    case RpcConnection::DialFailure::kConnect:
      return Fail(Errc::kUnavailable, "cannot connect to " + address_ + ": " + detail);
    case RpcConnection::DialFailure::kRefusedByOwner:
      return Fail(Errc::kUnavailable, detail);
    case RpcConnection::DialFailure::kTls:
      return Fail(Errc::kUnavailable, "TLS handshake failed with " + address_ + ": " + detail);
    case RpcConnection::DialFailure::kTimeout:
      return Fail(Errc::kUnavailable, "timed out connecting to " + address_);
  }
}

std::string Link::Greeting() {
  Hello hello;
  hello.cluster = shared_->cluster;
  std::string greeting = EncodeFrame(FrameType::kHello, hello);
  shared_->keys.RefreshToken();
  token_ = shared_->keys.token;
  if (!token_.empty()) AppendFrame(greeting, kTokenFrame, token_);
  if (shared_->restorer) {
    AppendFrame(greeting, static_cast<std::uint16_t>(FrameType::kRestorer), {});
  }
  return greeting;
}

// ---- receiving ----

void Link::OnFrame(const Frame& frame) {
  silent_since_ = kNever;  // before a reply chooses the link for its next call
  const auto type = static_cast<FrameType>(frame.type);
  if (type == FrameType::kHello && !open()) return OnHello(frame.payload);
  if (type == FrameType::kResponse && open()) return OnResponse(frame.payload);
  OnForeignBytes();
}

void Link::OnClosed(const std::string& /*reason*/) {
  if (const Wire::ErrorCode code = connection_.frames().write_error()) {
    return Fail(Errc::kUnavailable, "cannot write to " + address_ + ": " + code.message());
  }
  const Wire::ErrorCode code = connection_.frames().read_error();
  if (!code) return OnForeignBytes();
  // A crowded node hangs up on whoever asks nothing. That is no failure: the next call connects.
  if (open() && pending_.empty()) return HangUp();
  // A node with TLS closes a plain connection without a greeting.
  const bool may_need_tls = !open() && !shared_->keys.tls;
  Fail(Errc::kUnavailable,
       "the connection to " + address_ + " ended: " + code.message() +
           (may_need_tls ? "; if the node uses TLS, set --tls-ca (tls-ca in a URI)" : ""));
}

void Link::OnForeignBytes() {
  const bool http = connection_.frames().unparsed().starts_with("HTTP/");
  Fail(Errc::kUnavailable, address_ + " does not speak Decree's protocol" +
                               (http ? ": it is an HTTP port" : "") +
                               "; use the address of decreed --listen, whose default port is 4740");
}

void Link::OnHello(std::string_view payload) {
  const auto hello = Decode<Hello>(payload);
  if (!hello) return OnForeignBytes();
  const auto protocol = CommonProtocol({}, *hello);
  if (!protocol) return Fail(Errc::kUnavailable, address_ + ": " + protocol.error().detail());
  cluster_ = hello->cluster;
  if (hello->cluster && shared_->cluster && hello->cluster != shared_->cluster) {
    return Fail(shared_->has_map ? Errc::kUnavailable : Errc::kWrongCluster,
                address_ + " belongs to cluster " + ClusterName(hello->cluster) + ", not to " +
                    ClusterName(shared_->cluster));
  }
  // It may found another cluster while the connection stays open.
  if (!hello->cluster && shared_->has_map) {
    return Fail(Errc::kUnavailable, address_ + " has not joined a cluster yet");
  }
  if (hello->cluster) shared_->cluster = hello->cluster;
  connection_.Open();
  protocol_ = *protocol;
  node_ = hello->node;
  std::vector<std::uint64_t> ids;
  for (const auto& [id, pending] : pending_) ids.push_back(id);
  std::sort(ids.begin(), ids.end());
  for (const std::uint64_t id : ids) Send(id, pending_.at(id));
  if (shared_->on_link_changed) shared_->on_link_changed();
}

void Link::OnResponse(std::string_view payload) {
  std::uint64_t id = 0;
  RpcResponse response;
  if (!ParseCallFrame(payload, &id, &response)) return OnForeignBytes();
  // The request may well succeed with a token that has replaced the one that it was sent under.
  if (response.code == Errc::kUnauthorized) {
    shared_->keys.RefreshToken();
    check_token_at_ = {};
    const bool renewed = token_ != shared_->keys.token || id < first_call_with_token_;
    if (renewed) response.code = Errc::kUnavailable;
  }
  // Not its Hello: one that is full says Hello too before it hangs up.
  connection_.ResetBackoff();
  failed_ = false;
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;  // its caller was answered already: too late
  const Pending pending = std::move(found->second);
  pending_.erase(found);
  pending.reply(std::move(response));
}

// ---- sending ----

// An open connection needs the new token too, because the old one will be revoked.
bool Link::RenewToken() {
  Keys& keys = shared_->keys;
  if (keys.token_file.empty() || loop_.Now() < check_token_at_) return false;
  check_token_at_ = loop_.Now() + kCheckTokenEvery;
  keys.RefreshToken();
  return std::exchange(token_, keys.token) != keys.token;
}

void Link::Send(std::uint64_t id, Pending& pending) {
  if (pending.sent) return;
  pending.sent = true;
  pending.request.timeout_ms = MillisLeft(pending.deadline, loop_.Now());
  const RpcRequest request = RelayedTo(pending.relay_to, std::move(pending.request));
  const bool new_token = RenewToken();
  if (new_token) first_call_with_token_ = id;
  const Outbox::Appended appended = outbox_.Append([&](std::string& out) {
    if (new_token) AppendFrame(out, kTokenFrame, token_);
    AppendCallFrame(out, FrameType::kRequest, id, request);
  });
  DECREE_CHECK(appended.size != 0);  // Call has refused what no frame holds
  if (!appended.wake) return;
  loop_.Post([self = shared_from_this()] { self->connection_.Flush(); });
}

// ---- failing ----

// One timer for all calls. A link with only long polls must not wake its thread all the time.
void Link::Sweep() {
  const Instant wanted = silent() ? Instant{} : next_late_;
  if (pending_.empty() || (sweep_at_ != kNever && wanted >= sweep_at_)) return;
  const Instant now = loop_.Now();
  const Instant due = std::clamp(wanted, now + kSweepEvery, now + kLongestSweepPause);
  if (due >= sweep_at_) return;
  sweep_at_ = due;
  loop_.RunAt(due, [self = shared_from_this(), due] {
    if (self->sweep_at_ != due) return;  // an earlier timer has replaced this one
    self->sweep_at_ = kNever;
    if (self->loop_.Now() >= self->next_late_) self->EndLate();
    self->EndSilence();
    self->Sweep();
  });
}

void Link::EndLate() {
  const Instant now = loop_.Now();
  const bool connected = open();
  std::vector<Pending> late;
  next_late_ = kNever;
  boost::unordered::erase_if(pending_, [&](auto& call) {
    Pending& pending = call.second;
    const bool is_late = pending.deadline <= now;
    if (!is_late) next_late_ = std::min(next_late_, pending.deadline);
    if (is_late) late.push_back(std::move(pending));
    return is_late;
  });
  for (Pending& pending : late) {
    if (pending.sent && connected) silent_since_ = std::min(silent_since_, now);
    pending.reply(Failure(pending.sent ? Errc::kOutcomeUnknown : Errc::kUnavailable,
                          "timed out waiting for a response from " + address_));
  }
}

void Link::EndSilence() {
  if (open() && silent() && loop_.Now() - silent_since_ >= kGiveUpAfter) {
    Fail(Errc::kUnavailable, address_ + " has stopped responding");
  }
}

void Link::HangUp() {
  connection_.Close();
  outbox_.Drop();
  silent_since_ = kNever;
}

void Link::Fail(Errc code, const std::string& why) {
  if (connection_.state() == State::kShut) return;
  const auto self = shared_from_this();  // a reply may release the link
  HangUp();
  failed_ = true;
  failure_ = why;
  connection_.BackOff();
  AnswerAll(code, why);
  if (shared_->on_link_changed) shared_->on_link_changed();
}

void Link::AnswerAll(Errc unsent, const std::string& why) {
  auto pending = std::move(pending_);
  pending_.clear();
  for (auto& [id, call] : pending) {
    call.reply(Failure(call.sent ? Errc::kOutcomeUnknown : unsent, why));
  }
}

}  // namespace decree::client
