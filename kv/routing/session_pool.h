// A client's sessions in one shard. A session gives each write a sequence number, by which the
// shard recognizes a repeated attempt. These classes do no I/O: the Caller opens the sessions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "kv/api/command.h"

namespace decree {

class ClientSession {
 public:
  // How far the sequence numbers may run ahead of the oldest unanswered one. It is well below the
  // number of results that a shard keeps for a session (store::SessionLimits).
  static constexpr std::uint64_t kMaxWindow = 1'024;

  // `opened` is the shard's response to the command that opened the session.
  ClientSession(std::uint64_t client, std::uint64_t opened) : client_(client), opened_(opened) {}

  bool HasRoom() const { return answered_.size() <= kMaxWindow; }
  // The window is full only because responses to later writes cannot move it.
  bool IsBlockedByOldest() const { return !HasRoom() && unanswered_ < answered_.size(); }
  // Returns the next sequence number. The session must have room and must not be lost.
  std::uint64_t Begin();
  // Must be called once for each number, when no further attempt will carry it.
  void End(std::uint64_t sequence);
  SessionRef RefOf(std::uint64_t sequence) const { return {client_, sequence, oldest_, opened_}; }

  // The shard has forgotten the session. It is never opened again, because a late duplicate of one
  // of its commands could then run.
  void MarkLost() { lost_ = true; }
  bool lost() const { return lost_; }

 private:
  const std::uint64_t client_;
  const std::uint64_t opened_;
  bool lost_ = false;
  std::uint64_t oldest_ = 1;   // all lower numbers have ended
  std::deque<bool> answered_;  // from `oldest_` on
  std::size_t unanswered_ = 0;
};

// One write that waits for a lock would stop all others once the window is full. The pool then sets
// that session aside and continues with another.
class SessionPool {
 public:
  // The session for the next write, which must wait if that has no room. Null means that a new
  // session must be opened and passed to Add.
  const std::shared_ptr<ClientSession>& Current();
  void Add(std::shared_ptr<ClientSession> session);
  bool is_new() const { return is_new_; }  // nothing was ever added

  void OnWriteExecuted() { losses_ = 0; }
  // The number of sessions that were lost since a write was executed.
  unsigned losses() const { return losses_; }

 private:
  static constexpr std::size_t kMaxSpares = 32;

  std::shared_ptr<ClientSession> current_;
  std::vector<std::shared_ptr<ClientSession>> spares_;
  bool is_new_ = true;
  unsigned losses_ = 0;
};

}  // namespace decree
