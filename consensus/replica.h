// One replica of one shard: Multi-Paxos with epochs, learners and Seal
// (docs/internals/consensus.md). Pure: an event in, an Output out. No clock, no thread, no I/O;
// randomness from a seed. Copyable and hashable, so that a model checker can branch on it.
// ReplicaHost drives it.
//
// The host calls one event function, then takes the output before the next event.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "consensus/output.h"
#include "consensus/read_lease.h"
#include "kv/base/random.h"
#include "kv/base/time.h"

namespace decree::consensus {

struct Options {
  Duration heartbeat = 50ms;
  Duration election_min = 250ms;  // randomised per attempt in [min, max]
  Duration election_max = 500ms;
  // Leases (docs/internals/consensus.md says what they assume of clocks). Off: this replica asks
  // for none and grants none. `lease` counts all the same: a restarted replica promises nothing
  // before it is over, as it may have granted one in its life before. A lease not shorter than
  // election_min is not used.
  bool leases = true;
  Duration lease = 200ms;
  std::uint32_t lease_drift_ppm = 10'000;  // rho: by how much two clocks' rates may differ
  Duration lease_margin = 1ms;             // epsilon: what else a holder takes off its lease
  // A shard with several voters that had nothing to do for so long sleeps, if all of them agree;
  // zero: never. The leader of a sleeping shard may be dead without anybody noticing: see Wake.
  Duration sleep_after = 10s;
  // Followers hear what is chosen with the next Accept; if none comes, of a command so long after.
  Duration announce_after = 10ms;
  std::size_t max_inflight = 64;          // slots proposed and not yet chosen
  std::size_t max_page_bytes = 1u << 20;  // of a Promise, Accept or Learned message
  // Whether a leader grants read leases. If it was on before a restart, it must be on afterwards,
  // because it also makes a restarted leader wait for the leases that it may have granted.
  // Writes wait for every holder, so the host must drop the requests of one that does not vote.
  bool grants_read_leases = false;
  // A sole voter has granted a lease from this disk, so it waits too. The host must store that fact
  // before the first grant.
  bool has_granted_alone = false;
  Duration earlier_lease = {};  // before the restart, which waits for the longer of the two
};

// How much of a span on a grantor's clock a holder may count on its own.
Duration LessClockAllowance(const Options& options, Duration span);

enum class Role : std::uint8_t { kFollower, kPreCandidate, kCandidate, kLeader };

enum class ProposeCode : std::uint8_t {
  kProposed,  // `slot` is set; the fate of the slot is seen in Output::chosen
  kNotLeader,
  kNotReady,  // leader, but its barrier is not chosen yet, or it is handing over: try again later
  kFull,      // max_inflight slots are open
  kNotNow,    // membership decree: another one is open, or the pipeline is not drained (Seal)
  kRefused,   // does not fit the configuration; `detail` says why; do not retry
};
struct ProposeResult {
  ProposeCode code = ProposeCode::kNotLeader;
  Slot slot;
  const char* detail = "";
};

enum class LeaseVerdict : std::uint8_t { kPending, kGranted, kRefused };

struct ModelAccess;  // tests/model: takes clocks and counters out of a state, so that states repeat

class Replica {
 public:
  // A replica that was never a member of anything (a learner shell) has an empty Config: it only
  // learns. `seed` must differ at each start, because it tells read lease requests apart.
  Replica(ReplicaId self, Recovered recovered, Options options, std::uint64_t seed, Instant now);

  // ---- events ----
  void Tick(Instant now);
  void Receive(Instant now, const Member& from, Message message);
  ProposeResult Propose(Instant now, Decree decree);
  // Step 7 of the Seal: from now on Propose refuses commands with kNotReady, so that the pipeline
  // drains; Propose(Seal) is taken once all below is chosen and applied. Resume takes it back.
  void HoldProposals();
  void ResumeProposals();
  void RequestRead(Instant now, ReadId id);  // linearizable: answered in Output::reads
  // The same at a follower, which asks ReadIndexSource. The read fails if there is none.
  void RequestReadIndex(Instant now, ReadId id);
  void TransferLeadership(Instant now, ReplicaId target);
  // While it is wanted, a voter requests a read lease at each heartbeat. False releases the lease.
  void WantReadLease(Instant now, bool wanted);
  // Leases for clients, by the rule of read leases. Call RequestLease after a client has asked, and
  // then DecideLease until it is not pending. After a grant, no other ballot leads before the
  // request's `until`. Nor does a transfer, Seal or Split happen before OnClientLeasesEnded.
  LeaseRequest RequestLease(Instant now);
  LeaseVerdict DecideLease(Instant now, const LeaseRequest& request);  // has no output
  void OnClientLeasesEnded(Instant now);
  // Whoever is asleep has no timer and holds no lease; what concerns the shard wakes it: messages,
  // proposals, reads. A follower hears of neither a dead leader nor a client that looks for one, so
  // its host wakes it when a client asks here, or when the leader's node is lost. It calls the
  // leader, and campaigns if it hears nothing. Nothing happens if the replica is awake.
  void Wake(Instant now);
  void Persisted(Instant now, PersistId id);  // in order
  void Applied(Instant now, Slot slot);       // in order; everything <= slot is applied
  // The rows hold everything <= slot durably; the log may forget slots <= slot (P10). Memory
  // follows.
  void Trim(Slot slot);

  Output TakeOutput();

  // ---- facts, for the host, status pages and checkers ----
  ReplicaId self() const;
  Role role() const;
  bool ReadyLeader() const;  // leader with its barrier chosen: serves reads and writes
  const Ballot& promised() const;
  const Config& config() const;  // as of chosen()
  const ShardRange& range() const;  // as of chosen(); depth 0 before the first Split
  Slot chosen() const;
  Slot durable_chosen() const;
  Slot applied() const;
  Slot trimmed() const;
  std::size_t log_bytes() const;  // of decrees held in memory
  std::size_t LogBytesAbove(Slot slot) const;
  std::size_t LogBytesAt(Slot slot) const;
  std::size_t inflight() const;
  std::optional<Member> leader() const;  // last heard of; this replica itself when it leads
  std::optional<Slot> DurableChosenOf(
      ReplicaId member) const;                             // leader only: last report of a member
  std::optional<Instant> HeardAt(ReplicaId member) const;  // leader only: of that report
  Slot VotedBy(ReplicaId member) const;                    // leader only: cumulative, in its ballot
  bool HandingOver() const;                                // leader with a transfer under way
  // A ready leader that may serve reads by itself, without a round: until then, on its clock.
  std::optional<Instant> LeaseUntil() const;
  // The same, kNever for a leader that has no peers: until then its rows answer reads, once they
  // hold all that was chosen when it became ready.
  std::optional<Instant> ReadsUntil() const;
  // Of a follower: until then, on its clock, no replica applies a slot above received(). Its rows
  // may answer a read that no unapplied slot up to there affects. Readers must see both values
  // before any output is sent.
  std::optional<Instant> ReadLeaseUntil() const;
  // Of a follower among three voters: the leader of its promise, unless it lags. Otherwise null.
  const Member* ReadIndexSource() const;
  Slot received() const;
  const Decree& ReceivedAt(Slot slot) const;  // above applied and <= received
  // Of a leader: the last slot that had a quorum and still waited for the holder of a read lease.
  Slot delayed_by_holders() const;
  bool asleep() const;
  std::optional<ChosenDecree> ChosenAt(Slot slot) const;  // above trimmed and <= chosen
  const Vote* VoteAt(Slot slot) const;                    // for checkers
  std::uint64_t StateHash() const;

  Replica(const Replica&);
  Replica& operator=(const Replica&);
  Replica(Replica&&) noexcept;
  Replica& operator=(Replica&&) noexcept;
  ~Replica();

 private:
  friend struct ModelAccess;
  class Core;
  std::unique_ptr<Core> core_;
};

}  // namespace decree::consensus
