// The messages between a caching client and a shard's leader (docs/internals/cache.md), from format
// level 8 on. A client has one registration at the leader, which names it in all of them.
//
// The node narrows each `prefix` to that of the client's token, so that no client can use the
// registration of another tenant.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/api/command.h"
#include "kv/base/frame.h"
#include "kv/base/ids.h"
#include "kv/base/time.h"

namespace decree {

using RegistrationId = std::uint64_t;  // random, and never 0
using KeyHash = std::uint64_t;         // of a whole key, whereas HashOfKey may cover only its tag

inline KeyHash CacheHashOf(std::string_view key) { return Hash64(key); }

// Method::kFillCache: a linearizable get whose answer the client would like to keep.
struct CacheFill {
  std::string key;
  RegistrationId registration = 0;  // 0: the client asks for a new one
  std::string prefix;
  DECREE_FIELDS(key, registration, prefix)
};
struct CacheTerms {
  RegistrationId registration = 0;  // 0: it has ended, or none was made
  bool cacheable = false;
  std::int64_t valid_ns = 0;  // of a key with a TTL, from the sending of the request; 0: no limit
  DECREE_FIELDS(registration, cacheable, valid_ns)
};
struct CacheFillResult {
  ReadResult row;  // version 0: the key is absent
  CacheTerms terms;
  DECREE_FIELDS(row, terms)
};

// Method::kPollCache: acknowledges revocations, and waits for the next ones. kNotFound: the
// registration has ended, and the client should drop its entries and release it.
struct CachePoll {
  RegistrationId registration = 0;
  std::uint64_t processed = 0;  // the client has dropped the keys of so many revocations
  std::string prefix;
  DECREE_FIELDS(registration, processed, prefix)
};
struct CacheRevocations {
  std::vector<KeyHash> keys;  // of the revocations that follow those
  DECREE_FIELDS(keys)
};
// A leader answers a poll after this time, also if it has no revocation.
inline constexpr milliseconds kMaxCachePollWait{5'000};

struct ShardRegistration {
  ShardId shard;
  RegistrationId id = 0;
  DECREE_FIELDS(shard, id)
};
// Method::kRenewCache, for any shards that one node leads.
struct CacheRenewal {
  std::vector<ShardRegistration> renewed;
  std::vector<ShardRegistration> released;  // the client will never serve their entries again
  std::string prefix;
  DECREE_FIELDS(renewed, released, prefix)
};
struct CacheGrant {
  std::int64_t lease_ns = 0;      // from the sending of the request; 0: none was granted
  std::uint64_t revocations = 0;  // the lease counts only once the client has processed so many
  DECREE_FIELDS(lease_ns, revocations)
};
struct CacheRenewalResult {
  std::vector<CacheGrant> grants;  // one for each of `renewed`
  DECREE_FIELDS(grants)
};

}  // namespace decree
