// The words of the public interface. No thread-safety concerns: plain values.
#pragma once

#include <algorithm>
#include <chrono>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace decree {

// Version of a key: strictly increasing within its shard and never used again, also after a delete,
// a move of the shard or an expiry. Zero means "absent".
struct Version {
  std::uint64_t value = 0;                           // means nothing but its order
  auto operator<=>(const Version&) const = default;  // of one key: earlier is less
};

struct Value {                                                      // what a read finds
  std::string value;                                                // any bytes
  Version version;                                                  // for if_version of a write
  std::optional<std::chrono::system_clock::time_point> expires_at;  // unset: never
};

enum class Consistency : std::uint8_t {  // what a read may miss
  // The read shows one instant, and sees every write that was acknowledged before it began.
  kLinearizable = 0,
  kStale = 1,  // any replica answers from what it has applied
  // It sees those writes too. But a read of several keys may show each shard, and each page, at an
  // instant of its own. That saves a round trip, and never takes a snapshot.
  kPerShard = 2,
};

// How long a call may take when neither it nor its client says otherwise.
inline constexpr std::chrono::milliseconds kDefaultTimeout{2000};

// What a call does about failures that may pass, until its timeout. However often a write is sent,
// it runs at most once. Being told who leads a shard, and going there, is no failure.
struct RetryPolicy {
  std::uint32_t max_attempts = 0;  // the first one included; 0: as many as there is time for
  // Before it is sent again: a random time up to backoff_first, doubled each time up to
  // backoff_max. Above zero, at most a minute. A node that can be asked instead is asked at once.
  std::chrono::milliseconds backoff_first{5};
  std::chrono::milliseconds backoff_max{200};
  // Whether a write that was sent and not answered is sent again. If not, that is the end of it
  // (kOutcomeUnknown), unless its answer still comes in time.
  bool when_outcome_unknown = true;
  bool operator==(const RetryPolicy&) const = default;
};

// Options of one call. A timeout of zero means the client's default, which is always finite; one
// below zero is over: nothing is sent.
struct ReadOptions {
  std::chrono::milliseconds timeout{0};                  // of the whole call
  Consistency consistency = Consistency::kLinearizable;  // a stale read needs no majority
  // Of a stale read: how old at most what it finds may be. Only a majority knows what is new, so
  // such a read needs one, and is answered as a linearizable one. Zero: as old as it may be.
  std::chrono::milliseconds max_staleness{0};
  RetryPolicy retry = {};  // about failures that may pass
};

// Up to 255 bytes, kept in place, so that options need no allocation.
class IdempotencyKey {
 public:
  static constexpr std::size_t kMaxBytes = 255;  // one more stands for all that is too long

  IdempotencyKey() {}  // NOLINT: the bytes are left as they are
  template <class Text>
  requires std::convertible_to<const Text&, std::string_view> IdempotencyKey(
      const Text& text) {  // NOLINT: implicit on purpose, for designated initialisers
    Set(text);
  }
  // These copy what is used of it. A growing WriteBatch moves its values only if they cannot throw.
  IdempotencyKey(const IdempotencyKey& other) noexcept { Set(other.view()); }
  IdempotencyKey& operator=(const IdempotencyKey& other) noexcept {
    Set(other.view());
    return *this;
  }

  std::string_view view() const { return {bytes_, size_}; }  // its bytes
  bool empty() const { return size_ == 0; }                  // none was given

 private:
  void Set(std::string_view text) {
    size_ = static_cast<std::uint16_t>(std::min(text.size(), kMaxBytes + 1));
    std::memmove(bytes_, text.data(), size_);
  }

  std::uint16_t size_ = 0;
  char bytes_[kMaxBytes + 1];
};

// As the ttl of a put: the key keeps its expiry, and a new key gets none.
inline constexpr std::chrono::milliseconds kKeepTtl = std::chrono::milliseconds::min();

struct WriteOptions {                    // conditions are decided in the replicated log
  std::chrono::milliseconds timeout{0};  // of the whole call
  std::chrono::milliseconds ttl{0};      // gone this long after the write; zero: never
  std::optional<Version> if_version{};   // only if the key has this version
  bool if_absent = false;                // only if the key does not exist
  bool if_present = false;               // only if it does, whatever its version
  // Bytes of your own choice. Whoever sends the same write again under the same key
  // within an hour, from whichever process, gets the first answer, and nothing runs twice: so a
  // write whose outcome is unknown can be repeated. Another write under it is kImpossible. Empty:
  // none.
  IdempotencyKey idempotency_key{};
  RetryPolicy retry = {};
  // Of an add, instead of `ttl`: only a key that was absent gets it, and another keeps its expiry.
  std::chrono::milliseconds ttl_if_new{0};
};

// Limits of the data model.
inline constexpr std::size_t kMaxKeyBytes = 1024;
inline constexpr std::size_t kMaxValueBytes = std::size_t{1} << 20;
inline constexpr std::size_t kMaxRangeKeys = 10'000;  // in all ranges of one transaction or batch

}  // namespace decree
