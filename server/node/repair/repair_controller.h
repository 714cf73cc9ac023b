// Decides how one damaged replica gets new rows. It has no clock and does no I/O: events go in, and
// actions come out. The replica keeps its id, because its promises and votes are in the disk's log.
//
// One rule makes a repair safe: a copy is installed only if the replica's own log leads from the
// copy's slot to every slot that the log knows to be chosen. The replica then opens as after a
// crash that lost its unflushed rows, and replays. So the source may be behind, and needs nothing
// from the damaged replica. The log is read for that while the replica is closed and cannot trim.
//
//   the shard can do without the replica:  poll -> close -> read the log -> transfer -> install
//   it needs the replica's vote:           poll -> transfer -> close -> read the log -> install
//
// The caller must carry out the actions in order. The last one says which event is due next, and
// the caller passes that event exactly once. OnOpening, OnOpened and the end of the repair may come
// at any time, and cancel what is due.
//
// The old rows go only when the new ones are verified, in one atomic step. A repair therefore has
// no durable state, and a controller may be dropped at any moment.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "consensus/membership.h"
#include "decree/result.h"
#include "kv/base/time.h"
#include "rebalance/move/move.h"

namespace decree::node {

struct RepairAction {
  enum class Kind : std::uint8_t {
    // ---- these take effect at once ----
    kWarn,      // log `error`
    kHandOver,  // give up the leadership, if the replica has it
    kVerify,    // start reading all its files, which confirms the damage or clears it
    kClose,     // close it, unless it is closed
    // ---- one of these ends each list ----
    kWait,      // for `pause`, and drop any finished copy; then OnTimer
    kPoll,      // ask the other members for their status; then OnPolled
    kReadLog,   // after all that is queued for it; then OnLogRead
    kTransfer,  // copy and verify the rows of `source`; then OnTransferred
    kInstall,   // open the replica with the copy; then OnOpening
    kReopen,    // open it with its old rows; then OnOpening
    kFailDisk,  // with `error`
    kEnd,       // the files are whole after all
  };
  struct Source {
    consensus::Member member;
    Slot at_least;
    std::uint64_t bytes = 0;
    bool retry = false;  // an earlier transfer has failed
  };

  Kind kind;
  Duration pause = {};
  Source source = {};
  Error error;
};

class RepairController {
 public:
  enum class State : std::uint8_t {
    kOpening,  // somebody opens the replica; a repair also begins here
    kWaiting,
    kPolling,
    kReadingLog,
    kTransferring,
    kEnded,
  };
  using Actions = std::vector<RepairAction>;

  // The damaged replica at the moment of an event, if it is open.
  struct OpenReplica {
    bool damaged = true;     // false: all its files have been read since, and are whole
    bool confirmed = false;  // they have been read, and are not
    Slot applied;
    Slot trimmed;  // the disk's log holds every chosen slot above this one
    Status room;   // for a second copy of its rows
  };
  using Local = std::optional<OpenReplica>;
  struct Peer {
    consensus::Member member;
    bool voter = false;
    bool relayed = false;                            // the direct link to its node is down
    std::optional<rebalance::ReplicaStatus> status;  // none: it did not answer
  };
  // By the shard map, because the replica's own list of members is among its rows.
  struct Members {
    bool self_votes = false;
    std::vector<Peer> others;
  };

  // `damage` is kIo for a failed read. That may pass, so it counts only if it happens again.
  // With `retires_disk`, confirmed damage fails the disk instead of being repaired.
  RepairController(Error damage, bool retires_disk);

  void OnOpening();
  Actions OnOpened();  // with its old rows, or not at all; also starts the repair
  Actions OnTimer();
  Actions OnPolled(const Members& members, const Local& local, Instant now);
  // `lowest` is the lowest slot from which the log leads on. kBusy is temporary.
  Actions OnLogRead(const Result<Slot>& lowest);
  // The copy holds at least `slot`.
  Actions OnTransferred(const Result<Slot>& slot, const Local& local, Instant now);

  State state() const { return state_; }
  const Error& damage() const { return damage_; }
  // kOk unless the repair keeps failing, and the other voters could replace this one.
  Errc stuck_on() const { return stuck_on_; }

 private:
  using Kind = RepairAction::Kind;
  struct Candidate {
    consensus::Member member;
    Slot applied;
    std::uint64_t bytes = 0;
    // It reports a problem: either it is damaged and will refuse, or it only waits in vain for a
    // transfer from this replica. A status does not tell which.
    bool doubtful = false;
  };

  void Survey(const Members& members);
  bool Confirm(const Local& local);
  void DecideWhileOpen(const OpenReplica& replica, Instant now);
  void DecideWhileClosed();
  std::optional<Candidate> PickSource() const;
  void Transfer(const Candidate& source);
  void ReadLog();
  void Install();
  void OnTransferFailed(const Error& error, bool open, Instant now);
  void NoteFailure(const Error& error, Instant now);
  void Wait();
  void Wait(Duration pause);
  void Enter(State state, RepairAction action);
  Actions TakeActions();

  const Error damage_;
  Actions actions_;  // empty between events
  const bool retires_disk_;
  State state_ = State::kOpening;
  bool confirmed_;
  bool reopened_to_confirm_ = false;

  // Of the last poll.
  unsigned polls_ = 0;
  bool has_successor_ = false;         // an intact voter
  bool is_spare_ = false;              // intact voters that keep up have a quorum without it
  bool is_replaceable_ = false;        // the same, counting damaged voters that still work
  std::vector<Candidate> candidates_;  // the best first
  Slot applied_;                       // by the old rows, as of the poll before

  Slot lowest_;               // no copy below it will do; it never falls
  bool log_read_ = false;     // since the replica closed, so that `lowest_` is exact
  bool outrun_ = false;       // the open replica's log has dropped what the last copy needed
  Candidate source_;          // of the last transfer
  std::optional<Slot> copy_;  // that waits for the log to be read
  std::map<ReplicaId, unsigned> failures_by_source_;
  Instant failing_since_ = kNever;
  unsigned failed_transfers_ = 0;
  Errc logged_failure_ = Errc::kOk;
  Errc stuck_on_ = Errc::kOk;
};

}  // namespace decree::node
