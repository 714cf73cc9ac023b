// One dialled connection to another node: dials when there is something to send, says Hello,
// carries envelopes and calls, answers every call once. After a failure it fails fast until the
// next try.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

#include "kv/api/call_frame.h"
#include "kv/base/log_sink.h"
#include "kv/dial/rpc_connection.h"
#include "server/net/address.h"
#include "server/net/asio.h"
#include "server/net/auth/guard.h"
#include "server/net/door.h"
#include "server/net/rpc/peer_tuning.h"
#include "server/net/worker.h"
#include "server/node/common/node_figures.h"

namespace decree::net {

class Peer final : public RpcConnection::Owner, public std::enable_shared_from_this<Peer> {
 public:
  // Node 0: whoever lives at the address. `on_down` runs on the worker when a link that was up is
  // lost. The guard, if there is one, has the certificates of the link.
  Peer(Worker& worker, const LinkIdentity& identity, const PeerTuning& tuning, LogSink log,
       const Guard* guard, std::shared_ptr<Resolver> resolver, NodeId node, std::string address,
       std::function<void()> on_down);

  // ---- any thread ----
  // `encode` appends whole frames to a string. They are dropped when the link is down or its outbox
  // is full.
  template <class Encoder>
  void Send(const Encoder& encode) {
    if (outbox_.size() <= tuning_.consensus_queue_bytes && outbox_.Append(encode).wake) Wake();
  }
  void Call(Executor& on, const RpcRequest& request, RpcReply reply);
  void SetAddress(const std::string& address);
  void IdentityChanged();
  void EndBackoff();
  void Claim();     // dials although there is nothing to send
  void Shutdown();  // answers all calls; dials no more
  void Sever();     // only when no worker runs: lets go of the link
  // Adds what this link did; `shows`: it tells whether the node can be reached.
  void Count(node::PeerFigures& figures, bool shows) const {
    figures.up = figures.up || (shows && up_);
    figures.protocol = std::max(figures.protocol, protocol());
    figures.sent_bytes += outbox_.sent();
    figures.queued_bytes += outbox_.size();
    figures.losses += losses_;
    if (shows) figures.round_trip = round_trip_.load();
  }

  // What the link spoke when it was last made; 0: it was not yet.
  std::uint64_t protocol() const { return protocol_; }
  std::optional<Hello> last_hello() const {
    const std::lock_guard lock(hello_mutex_);
    return last_hello_;
  }

 private:
  using State = RpcConnection::State;
  struct Pending {
    Instant deadline;
    Executor* on = nullptr;
    RpcReply reply;
    bool placed = false;       // in the outbox; until then it counts as sent
    std::uint64_t offset = 0;  // in the outbox's stream
    std::size_t size = 0;
  };

  Result<std::shared_ptr<const TlsContext>> PrepareHandshake(Wire::Socket& socket) override;
  std::string Greeting() override;
  void OnDialFailed(RpcConnection::DialFailure failure, const std::string& detail) override;
  void OnFrame(const Frame& frame) override;
  void OnClosed(const std::string& reason) override;
  // Otherwise each chunk of a snapshot would allocate one, and copy its first part.
  bool KeepsBuffer(std::size_t bytes) const override { return bytes <= std::size_t{1} << 20; }

  void Wake();
  void Kick();
  void Dial();
  void OnHello(const Frame& frame);
  void OnOtherCluster(ClusterId theirs, ClusterId ours);
  void OnResponse(const Frame& frame);
  void Down(const std::string& reason, Errc unsent = Errc::kUnavailable);
  void FailCalls(const Outbox::Dropped& dropped, Errc unsent, const std::string& reason);
  void Refuse(std::uint64_t id, const Error& error);
  bool TakeCall(std::uint64_t id, Pending* pending);
  void Answer(Pending pending, RpcResponse response);
  void SweepAfter(Instant deadline);
  void Sweep(Instant now);
  void Expire(Instant now);
  std::string Name() const;
  std::string address() const;

  Worker& worker_;
  const LinkIdentity& identity_;
  const PeerTuning& tuning_;
  const LogSink log_;
  const Guard* const guard_;
  const NodeId node_;
  const std::function<void()> on_down_;
  Outbox outbox_;

  mutable std::mutex mutex_;  // guards the address and the calls
  std::string address_;
  std::unordered_map<std::uint64_t, Pending> calls_;
  std::uint64_t next_call_ = 1;
  Instant earliest_ = kNever;  // no call's deadline is before it

  std::atomic<bool> up_{false};
  std::atomic<std::uint64_t> protocol_{0};
  mutable std::mutex hello_mutex_;
  std::optional<Hello> last_hello_;
  std::atomic<std::uint64_t> losses_{0};  // while it was up
  std::atomic<Duration> round_trip_{Duration{}};
  // Of the worker.
  std::uint32_t said_node_ = 0;  // in the Hello of this link
  Instant sweep_for_ = kNever;  // the deadline whose timer counts
  Instant measure_at_{};
  Instant claim_at_{};
  bool claims_ = false;     // this connection starts with FrameType::kClaim
  bool told_ = false;       // the failure was logged; once until it works again
  bool http_port_ = false;  // the last connection was answered in HTTP
  RpcConnection connection_;
};

}  // namespace decree::net
