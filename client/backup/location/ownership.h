// Decides which cluster owns a location, and when another may claim it. It does no I/O and reads no
// clock: the caller (owner.h) lists the location, does what Decide returns, and lists again.
//
// A claim takes two writes, because some servers ignore conditional ones. A cluster proposes a
// generation, and confirms it only if a later listing shows no rival. Of two rivals at least one
// sees the other, so no generation is confirmed twice. The highest confirmed claim is the owner's.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace decree::bulk {

inline constexpr std::chrono::milliseconds kMaxHeartbeatPeriod = std::chrono::seconds(20);
inline constexpr int kSilentPeriods = 3;  // after which an owner counts as stopped

// At least a second, because an S3 server states its times in seconds.
inline std::chrono::milliseconds HeartbeatPeriod(std::chrono::milliseconds backup_interval) {
  return std::clamp(backup_interval, std::chrono::milliseconds(1000), kMaxHeartbeatPeriod);
}

struct ClaimingCluster {
  std::uint64_t id = 0;
  std::uint64_t min_generation = 0;  // of its store, as far as the cluster knows
};

struct Claim {
  std::uint64_t generation = 0;
  std::uint64_t cluster = 0;
  bool confirmed = false;
  std::chrono::milliseconds age{0};  // by the store's clock
};

struct SeenHeartbeat {
  std::chrono::milliseconds period{0};  // 0: it is released
  std::uint64_t version = 0;            // differs for each write
  std::chrono::milliseconds age{0};     // by the store's clock
};

// What a listing has shown. Only a successor needs the heartbeat and the ages.
struct OwnershipView {
  bool created = false;
  std::vector<Claim> claims;
  std::optional<Claim> newest_backup;      // its writer, as an unconfirmed claim
  std::optional<SeenHeartbeat> heartbeat;  // of Owner()

  // The newest backup decides if its claim is missing, as at a location of release 0.7.0.
  std::optional<Claim> Owner() const;
};

class Ownership {
 public:
  enum class Mode : std::uint8_t {
    kContinue,  // claims only a location that has no other owner
    kSucceed,   // waits until the location was created, and its owner has stopped
    kTakeOver,  // does not wait
  };
  enum class Action : std::uint8_t {
    kOwn,
    kPropose,  // write the proposal, and list again
    kConfirm,  // write the confirmation, and list again
    kRefuse,
    kAwaitCreation,
    kAwaitOwner,
    kAwaitRival,
  };
  struct Decision {
    Action action = Action::kOwn;
    std::uint64_t generation = 0;
    std::uint64_t cluster = 0;  // whose generation that is
  };

  Ownership(const ClaimingCluster& cluster, Mode mode) : cluster_(cluster), mode_(mode) {}

  // `now` is by a monotonic clock.
  Decision Decide(const OwnershipView& view, std::chrono::milliseconds now);
  // A request has failed. The owner's may have failed too, so its silence until now proves nothing.
  void OnError();

  const ClaimingCluster& cluster() const { return cluster_; }
  Mode mode() const { return mode_; }

 private:
  // Measures for how long a heartbeat has not changed.
  class Silence {
   public:
    // The heartbeat's age at the first look counts, up to `max_credit`.
    bool HasLasted(const SeenHeartbeat& heartbeat, std::chrono::milliseconds max_credit,
                   std::chrono::milliseconds now);
    void Interrupt() { interrupted_ = true; }

   private:
    std::optional<std::uint64_t> version_;
    std::chrono::milliseconds seen_at_{0};
    std::chrono::milliseconds credit_{0};
    std::chrono::milliseconds watched_{0};
    bool interrupted_ = false;
  };

  bool HasStopped(const Claim& owner, const OwnershipView& view, std::chrono::milliseconds now);
  Decision ClaimAbove(std::uint64_t generation, const OwnershipView& view,
                      std::chrono::milliseconds now);

  const ClaimingCluster cluster_;
  const Mode mode_;
  Silence owner_silence_;
  Silence rival_silence_;
  std::uint64_t proposed_ = 0;  // by the previous decision
};

}  // namespace decree::bulk
