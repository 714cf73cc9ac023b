#include "client/src/transport/link.h"

#include <algorithm>
#include <cstring>

#include "client/src/transport/address.h"
#include "kv/api/hello.h"
#include "kv/api/relay.h"
#include "kv/auth/token.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"

namespace decree::client {
namespace {

using boost::asio::ip::tcp;
using ErrorCode = boost::system::error_code;

constexpr std::size_t kReadChunk = 64 * 1024;
constexpr Duration kSweepEvery = 20ms;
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
      options_(options),
      dialer_(loop, loop.io(), shared_->resolver, options.connect_timeout),
      wire_(tcp::socket(loop.io())),
      backoff_(options.backoff_first) {}

std::uint64_t Link::Call(RpcRequest request, RpcReply reply, NodeId relay_to) {
  if (request.body.size() > kMaxFramePayload - kRequestOverhead) {
    return Refuse(std::move(reply), Errc::kTooLarge,
                  "the request exceeds the frame limit of 16 MiB");
  }
  if (out_.size() > options_.max_queued_bytes) {
    return Refuse(std::move(reply), Errc::kUnavailable,
                  "the send queue to " + address_ + " is full");
  }
  if (state_ == State::kClosed)
    return Refuse(std::move(reply), Errc::kUnavailable, "the client is closing");
  if (resting()) return Refuse(std::move(reply), Errc::kUnavailable, failure_);
  if (failed_ && state_ != State::kOpen) {
    if (state_ == State::kIdle) Connect();
    return Refuse(std::move(reply), Errc::kUnavailable, failure_ + "; reconnecting");
  }
  const std::uint64_t id = next_id_++;
  Pending& pending = pending_[id];
  pending.reply = std::move(reply);
  pending.deadline = loop_.Now() + milliseconds(request.timeout_ms);
  pending.request = std::move(request);
  pending.relay_to = relay_to;
  next_late_ = std::min(next_late_, pending.deadline);
  if (state_ == State::kOpen) Send(id, pending);
  if (state_ == State::kIdle) Connect();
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
  if (state_ == State::kClosed) return;
  state_ = State::kClosed;
  ++generation_;
  dialer_.Cancel();
  wire_.Close();
  AnswerAll(Errc::kUnavailable, "the client is closing");
}

// ---- connecting ----

void Link::Dial() {
  if (state_ == State::kIdle && !resting()) Connect();
}

void Link::Connect() {
  ++generation_;
  state_ = State::kConnecting;
  wire_.Keep(std::exchange(in_, {}));
  held_ = 0;
  wire_ = Wire(tcp::socket(loop_.io()));
  out_.clear();
  dialer_.Dial(HostOf(address_), PortOf(address_),
               [this](Result<Dialer::Socket> socket) { OnDialled(std::move(socket)); });
}

void Link::OnDialled(Result<Dialer::Socket> socket) {
  const auto self = shared_from_this();  // a reply may release the link
  if (!socket) {
    return Fail(Errc::kUnavailable,
                "cannot connect to " + address_ + ": " + socket.error().detail());
  }
  wire_ = Wire(std::move(*socket));
  loop_.RunAt(loop_.Now() + options_.connect_timeout, Guard([](Link& link) {
                if (link.open()) return;
                link.Fail(Errc::kUnavailable, "timed out connecting to " + link.address_);
              }));
  shared_->keys.tls ? Secure() : OnConnected();
}

void Link::Secure() {
  wire_.StartTls(shared_->keys.tls->NewDialled(HostOf(address_)), false,
                 Guard([](Link& link, const ErrorCode& code) {
                   if (!code) return link.OnConnected();
                   link.Fail(Errc::kUnavailable, "TLS handshake failed with " + link.address_ +
                                                     ": " + link.wire_.WhyNot(code));
                 }));
}

void Link::OnConnected() {
  state_ = State::kGreeting;
  ErrorCode ignored;
  wire_.socket().set_option(tcp::no_delay(true), ignored);
  Hello hello;
  hello.cluster = shared_->cluster;
  AppendFrame(out_, static_cast<std::uint16_t>(FrameType::kHello), Encode(hello));
  if (!shared_->keys.token.empty()) AppendFrame(out_, kTokenFrame, shared_->keys.token);
  ScheduleFlush();
  Read();
}

// ---- receiving ----

void Link::Read() {
  if (in_.size() < held_ + kReadChunk) in_.resize(held_ + kReadChunk);
  wire_.AsyncReadSome(boost::asio::buffer(in_) + held_,
                      Guard([](Link& link, const ErrorCode& code, std::size_t size) {
                        link.held_ += size;
                        if (code) return link.OnEnd(code);
                        if (link.OnBytes()) link.Read();
                      }));
}

// A crowded node hangs up on whoever asks nothing. That is no failure: the next call connects.
void Link::OnEnd(const ErrorCode& code) {
  if (open() && pending_.empty()) return HangUp();
  Fail(Errc::kUnavailable, "the connection to " + address_ + " ended: " + code.message());
}

// False: the link failed or was closed on the way, by bad bytes or by a reply's owner.
bool Link::OnBytes() {
  const std::uint64_t generation = generation_;
  silent_since_ = kNever;
  std::size_t done = 0;
  while (true) {
    Frame frame;
    std::size_t consumed = 0;
    const FrameState state = ParseFrame({in_.data() + done, held_ - done}, &frame, &consumed);
    if (state == FrameState::kIncomplete) break;
    if (state == FrameState::kBad || !OnFrame(frame.type, frame.payload)) {
      if (generation == generation_) {
        const bool http = std::string_view(in_.data(), held_).starts_with("HTTP/");
        Fail(Errc::kUnavailable, address_ + " does not speak Decree's protocol" +
                                     (http ? ": it is an HTTP port, not a node's --listen port"
                                           : "; check that it is a node's --listen port"));
      }
      return false;
    }
    if (generation != generation_) return false;
    done += consumed;
  }
  held_ -= done;
  if (done != 0) std::memmove(in_.data(), in_.data() + done, held_);
  return true;
}

bool Link::OnFrame(std::uint16_t type, std::string_view payload) {
  const auto frame = static_cast<FrameType>(type);
  if (state_ == State::kGreeting) return frame == FrameType::kHello && OnHello(payload);
  return frame == FrameType::kResponse && OnResponse(payload);
}

bool Link::OnHello(std::string_view payload) {
  const auto hello = Decode<Hello>(payload);
  if (!hello) return false;
  const auto protocol = CommonProtocol({}, *hello);
  if (!protocol) {
    Fail(Errc::kUnavailable, address_ + ": " + protocol.error().detail());
    return false;
  }
  if (hello->cluster && shared_->cluster && hello->cluster != shared_->cluster) {
    Fail(shared_->has_map ? Errc::kUnavailable : Errc::kWrongCluster,
         address_ + " belongs to cluster " + ToString(hello->cluster) + ", not to " +
             ToString(shared_->cluster));
    return false;
  }
  if (hello->cluster) shared_->cluster = hello->cluster;
  state_ = State::kOpen;
  protocol_ = *protocol;
  node_ = hello->node;
  std::vector<std::uint64_t> ids;
  for (const auto& [id, pending] : pending_) ids.push_back(id);
  std::sort(ids.begin(), ids.end());
  for (const std::uint64_t id : ids) Send(id, pending_.at(id));
  return true;
}

bool Link::OnResponse(std::string_view payload) {
  Reader reader(payload);
  const std::uint64_t id = reader.Varint();
  RpcResponse response;
  Get(reader, response);
  if (!reader.done()) return false;
  // Not its Hello: one that is full says Hello too before it hangs up.
  backoff_ = options_.backoff_first;
  failed_ = false;
  const auto found = pending_.find(id);
  if (found == pending_.end()) return true;  // its caller was answered already: too late
  const Pending pending = std::move(found->second);
  pending_.erase(found);
  pending.reply(std::move(response));
  return true;
}

// ---- sending ----

void Link::Send(std::uint64_t id, Pending& pending) {
  if (pending.sent) return;
  pending.sent = true;
  pending.request.timeout_ms = MillisLeft(pending.deadline, loop_.Now());
  const std::size_t begin = BeginFrame(out_);
  Writer writer(out_);
  writer.Varint(id);
  AppendEncoded(out_, RelayedTo(pending.relay_to, std::move(pending.request)));
  FinishFrame(out_, begin, static_cast<std::uint16_t>(FrameType::kRequest));
  pending.request = {};
  ScheduleFlush();
}

void Link::ScheduleFlush() {
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  loop_.Post([self = shared_from_this()] {
    self->flush_scheduled_ = false;
    self->Flush();
  });
}

void Link::Flush() {
  const bool connected = state_ == State::kGreeting || state_ == State::kOpen;
  if (!connected || !writing_.empty() || out_.empty()) return;
  writing_.swap(out_);
  const std::size_t sent = wire_.TryWrite(writing_);
  if (sent == writing_.size()) return writing_.clear();
  const auto written = [self = shared_from_this(), generation = generation_](const ErrorCode& code,
                                                                             std::size_t) {
    self->writing_.clear();  // of an earlier connection too: the buffer is free again
    if (code && self->generation_ == generation) {
      self->Fail(Errc::kUnavailable, "cannot write to " + self->address_ + ": " + code.message());
    }
    self->Flush();
  };
  wire_.AsyncWrite(boost::asio::buffer(writing_) + sent, written);
}

// ---- failing ----

// One timer for all calls: their deadlines are looked through while there are any.
void Link::Sweep() {
  if (sweeping_ || pending_.empty()) return;
  sweeping_ = true;
  loop_.RunAt(loop_.Now() + kSweepEvery, [self = shared_from_this()] {
    self->sweeping_ = false;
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
  ++generation_;
  state_ = State::kIdle;
  dialer_.Cancel();
  wire_.Close();
  silent_since_ = kNever;
}

void Link::Fail(Errc code, const std::string& why) {
  if (state_ == State::kClosed) return;
  HangUp();
  failed_ = true;
  failure_ = why;
  // Full jitter up to the present ceiling, which doubles until a call is answered.
  const auto ceiling = static_cast<std::uint64_t>(backoff_.count());
  next_attempt_ = loop_.Now() + Duration(static_cast<std::int64_t>(loop_.RandomWord() % ceiling));
  backoff_ = std::min(backoff_ * 2, options_.backoff_max);
  AnswerAll(code, why);
}

void Link::AnswerAll(Errc unsent, const std::string& why) {
  auto pending = std::move(pending_);
  pending_.clear();
  for (auto& [id, call] : pending) {
    call.reply(Failure(call.sent ? Errc::kOutcomeUnknown : unsent, why));
  }
}

}  // namespace decree::client
