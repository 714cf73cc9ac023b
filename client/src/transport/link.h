// One connection to one node over the native protocol (kv/base/frame.h, kv/api/rpc.h): Hello both
// ways, then calls with ids. It connects when it is first needed, and again after a failure, with
// backoff. What is queued in one turn of the loop goes out as one write. On the loop's thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/src/transport/io_loop.h"
#include "client/src/transport/keys.h"
#include "kv/api/rpc.h"
#include "kv/base/flat_map.h"
#include "kv/base/url.h"
#include "kv/dial/rpc_connection.h"

namespace decree::client {

struct LinkOptions {
  Duration connect_timeout = 1s;  // each: the lookup, an address, the handshakes
  Duration backoff_first = 20ms;
  Duration backoff_max = 1s;
  std::size_t max_queued_bytes = std::size_t{64} << 20;
};

// What all links of a client share: its keys, the cluster they belong to (0: not known yet),
// whether its map has come, and the addresses of host names.
struct LinkShared {
  Keys keys = {};
  ClusterId cluster;
  bool has_map = false;
  bool restorer = false;  // see FrameType::kRestorer
  std::shared_ptr<Resolver> resolver = std::make_shared<Resolver>();
  std::function<void()> on_link_changed = nullptr;  // a link has opened or failed
};

class Link final : public RpcConnection::Owner, public std::enable_shared_from_this<Link> {
 public:
  Link(IoLoop& loop, std::shared_ptr<LinkShared> shared, std::string address,
       LinkOptions options = {});

  // Answers exactly once, never inside this call. kUnavailable: certainly not sent; at once while
  // a link that failed is dialled again.
  // kOutcomeUnknown: sent, then the link broke or request.timeout_ms passed. kWrongCluster: another
  // cluster lives there (with a map, which names others to ask: kUnavailable).
  // With `relay_to`, the node at this address forwards the call to that node.
  // Returns the call's number; 0: it is refused.
  std::uint64_t Call(RpcRequest request, RpcReply reply, NodeId relay_to = {});
  bool IsWaiting(std::uint64_t call) const;  // for the connection
  // Takes back a call that IsWaiting, with its time left.
  std::pair<RpcRequest, RpcReply> Withdraw(std::uint64_t call);
  // Starts connecting, unless the link is connecting, open or resting.
  void Dial();
  // Withdraws the shard calls that wait for the connection, oldest first, with their time left.
  std::vector<std::pair<RpcRequest, RpcReply>> TakeWaitingShardCalls();
  // Answers what is pending; nothing is connected or called afterwards.
  void Close();

  bool open() const { return connection_.state() == State::kOpen; }
  bool dialling() const {
    return connection_.state() == State::kConnecting || connection_.state() == State::kGreeting;
  }
  bool failed() const { return failed_; }  // and no call was answered since
  NodeId node() const { return node_; }    // as of the last Hello; 0: unknown
  ClusterId cluster() const { return cluster_; }  // likewise, even if it was refused
  // In the pause after a failure: a call would be refused at once.
  bool resting() const { return connection_.pausing(); }
  // Calls have timed out since anything was heard: somebody else may know better.
  bool silent() const { return silent_since_ != kNever; }
  std::uint64_t protocol() const { return protocol_; }  // of all frames after Hello
  Duration backoff() const { return connection_.backoff(); }
  const std::string& address() const { return address_; }

 private:
  using State = RpcConnection::State;
  struct Pending {
    RpcReply reply;
    Instant deadline;
    RpcRequest request;  // kept until it is sent
    NodeId relay_to;
    bool sent = false;
  };

  std::uint64_t Refuse(RpcReply reply, Errc code, const std::string& why);
  Result<std::shared_ptr<const TlsContext>> PrepareHandshake(Wire::Socket& socket) override;
  std::string Greeting() override;
  void OnDialFailed(RpcConnection::DialFailure failure, const std::string& detail) override;
  void OnFrame(const Frame& frame) override;
  void OnReadDone() override { silent_since_ = kNever; }
  void OnClosed(const std::string& reason) override;
  void OnForeignBytes();
  void OnHello(std::string_view payload);
  void OnResponse(std::string_view payload);
  void Send(std::uint64_t id, Pending& pending);
  bool RenewToken();  // true: the node has to be told
  void Sweep();
  void EndLate();
  void EndSilence();
  void HangUp();
  void Fail(Errc code, const std::string& why);
  void AnswerAll(Errc unsent, const std::string& why);

  IoLoop& loop_;
  const std::shared_ptr<LinkShared> shared_;
  const std::string address_;
  const url::Address target_;
  const LinkOptions options_;
  std::uint64_t protocol_ = 0;
  NodeId node_;
  ClusterId cluster_;
  std::string token_;  // that the node has for this connection
  std::uint64_t first_call_with_token_ = 0;
  Instant check_token_at_;
  Outbox outbox_{SIZE_MAX};  // Call applies the limit
  RpcConnection connection_;
  bool failed_ = false;  // since a call was answered: nobody is kept waiting for the next try
  std::string failure_;  // the latest
  Instant silent_since_ = kNever;  // when a call timed out and nothing was heard since
  std::uint64_t next_id_ = 1;
  FlatMap<std::uint64_t, Pending> pending_;
  Instant sweep_at_ = kNever;
  Instant next_late_ = kNever;  // no deadline is earlier
};

}  // namespace decree::client
