// One accepted connection of a peer or a native client.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "consensus/messages.h"
#include "kv/base/log_sink.h"
#include "kv/dial/frame_link.h"
#include "server/net/acceptor_impl.h"
#include "server/net/door.h"
#include "server/net/request_memory.h"
#include "server/net/rpc/native_listener.h"

namespace decree::net {

class NativeSession final : public FrameLink::Owner,
                            public std::enable_shared_from_this<NativeSession> {
 public:
  NativeSession(Acceptor::Accepted accepted, NodeDoor& door, const LinkIdentity& identity,
                LogSink log, std::function<void(NativeSession*)> on_end);

  void Start(const NativeTuning& tuning);
  void Close(const std::string& reason);  // with a log line unless the reason is empty
  // Takes no more requests of clients. True while some are not answered yet. May be asked again.
  bool Drain();

 private:
  struct PendingRequest {
    std::uint64_t id = 0;
    RpcRequest request;
    NodeId relay_to;
    std::shared_ptr<RequestMemory::Reservation> reservation;  // null: it needs none
    bool reads_values = false;
  };

  void OnFrame(const Frame& frame) override;
  void OnReadDone() override;
  bool MayRead() override;
  void OnClosed(const std::string& reason) override;

  void OnHello(const Frame& frame);
  void OnToken(const Frame& frame);
  void OnRequest(const Frame& frame);
  std::shared_ptr<RequestMemory::Reservation> Reserve(const RpcRequest& request, bool reads_values);
  void OnMemoryGranted();
  void Serve(PendingRequest pending);
  void OnWatch(std::uint64_t id, RpcRequest&& request, NodeId relay_to);
  void OnConsensus(const Frame& frame);
  void Reply(std::uint64_t id, const RpcResponse& response);     // any thread
  void Refuse(std::uint64_t id, Errc code, std::string detail);  // instead of asking the door
  bool IsPeer() const;
  bool IsStranger() const;  // it may ask for nothing
  void UseSeat();
  Status Admit(RpcRequest& request);  // whether it may ask for that
  void Recognize();                   // by the token that it has shown
  bool Leave();                       // closes, unless it is in use: then false
  void End();

  Worker& worker_;
  NodeDoor& door_;
  const LinkIdentity& identity_;
  const LogSink log_;
  const std::function<void(NativeSession*)> on_end_;
  std::shared_ptr<Seat> seat_;
  Guard* const guard_;
  const Visitor visitor_;
  const bool crowded_;        // what is left of the port's connections is for nodes of the cluster
  std::optional<Wire> wire_;  // until Start
  Outbox outbox_;
  std::shared_ptr<FrameLink> link_;
  bool greeted_ = false;
  bool claims_ = false;                      // it has sent FrameType::kClaim
  bool restorer_ = false;                    // see FrameType::kRestorer
  Hello hello_;                              // the other side's
  Instant heard_;
  std::string remote_;
  std::optional<TokenHash> token_;              // the client's, if the guard takes any
  std::optional<Access> access_;                // Guard::With or Without, where it asks...
  std::uint64_t generation_ = 0;                // ...as of then
  std::vector<consensus::Envelope> envelopes_;  // of the read that is being parsed
  bool told_strange_ = false;
  bool draining_ = false;
  std::atomic<std::size_t> unanswered_{0};
  std::atomic<std::size_t> serving_{0};  // of these, the requests that any client may make
  std::atomic<std::size_t> watches_{0};  // not among them
  std::atomic<bool> paused_{false};
  std::function<void(NodeId)> on_peer_;
  std::shared_ptr<RequestMemory> memory_;
  std::optional<PendingRequest> waiting_;  // for memory; nothing is read meanwhile
  ReadSizeEstimate read_size_;
};

}  // namespace decree::net
