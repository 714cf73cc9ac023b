// The connection that a client or a node dials to a node: TCP, TLS, a deadline for the handshakes,
// the frames, and the backoff after a failure. Its owner judges the other side's Hello, and tracks
// the calls. Use on the executor's thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kv/base/scope.h"
#include "kv/dial/dialer.h"
#include "kv/dial/frame_link.h"

namespace decree {

class RpcConnection {
 public:
  enum class State : std::uint8_t { kIdle, kConnecting, kGreeting, kOpen, kShut };
  enum class DialFailure : std::uint8_t { kConnect, kRefusedByOwner, kTls, kTimeout };

  struct Timing {
    Duration connect_timeout;  // each: the lookup, an address, the handshakes
    Duration backoff_first;
    Duration backoff_max;
  };

  class Owner : public FrameLink::Owner {
   public:
    // Runs before anything is sent. Returns the certificates, or null for a plain connection.
    virtual Result<std::shared_ptr<const TlsContext>> PrepareHandshake(Wire::Socket& socket) = 0;
    // The first frames, among them the Hello.
    virtual std::string Greeting() = 0;
    // The owner then calls Close and BackOff, as after any other failure.
    virtual void OnDialFailed(DialFailure failure, const std::string& detail) = 0;
  };

  // `executor` runs `io`. The outbox is the owner's, and is written from Open on.
  RpcConnection(Executor& executor, boost::asio::io_context& io, std::shared_ptr<Resolver> resolver,
                const Timing& timing, Outbox& outbox);

  // Only when idle. Calls the owner later, never inside this call.
  void Dial(std::weak_ptr<Owner> owner, const std::string& host, std::uint16_t port);
  // The owner has accepted the other side's Hello.
  void Open();
  void Flush();
  // Ends the connection or the attempt without calling the owner.
  void Close();
  // Closes for good.
  void Shut();

  // Starts a pause, and doubles the next one.
  void BackOff();
  void EndPause() { pause_until_ = {}; }
  void ResetBackoff() { backoff_ = timing_.backoff_first; }
  bool pausing() const { return state_ == State::kIdle && executor_.Now() < pause_until_; }
  Duration backoff() const { return backoff_; }  // the longest pause after the next failure

  State state() const { return state_; }
  FrameLink& frames() const;  // from the greeting until Close

 private:
  void OnDialled(Result<Dialer::Socket> socket, const std::string& host);
  void Greet();
  void Fail(DialFailure failure, const std::string& detail);

  Executor& executor_;
  const Timing timing_;
  Outbox& outbox_;
  Dialer dialer_;
  std::weak_ptr<Owner> owner_;
  State state_ = State::kIdle;
  Scope handshakes_;
  std::optional<Wire> wire_;  // until frames_ takes it
  std::shared_ptr<FrameLink> frames_;
  Duration backoff_;
  Instant pause_until_{};
};

}  // namespace decree
