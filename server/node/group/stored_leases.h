// What a disk remembers about the leases that its replicas may have granted, so that they can
// outwait them after a restart. Any thread may read. Only a metadata job may store.
#pragma once

#include <string_view>

#include "consensus/replica.h"
#include "kv/engine/disk.h"

namespace decree::node {

// A sole voter on this disk has granted a lease to a client. No peer remembers such a lease, so the
// disk's sole voters wait after each start. Other stores start without delay.
inline constexpr std::string_view kLeaseMarkerKey = "client_leases";
// The length of the longest lease that may still last. Absent: the default.
inline constexpr std::string_view kLeaseLengthKey = "lease_length";

inline bool HasLeaseMarker(store::Disk& disk) {
  const auto marker = disk.GetMeta(kLeaseMarkerKey);
  return marker && marker->has_value();
}

// After a failure the marker is absent, so no lease is granted.
inline Status StoreLeaseMarker(store::Disk& disk) {
  return HasLeaseMarker(disk) ? Status() : disk.PutMeta(kLeaseMarkerKey, "1");
}

inline Duration LoadLeaseLength(store::Disk& disk) {
  const auto stored = disk.GetMeta(kLeaseLengthKey);
  const Result<std::int64_t> ns = Decode<std::int64_t>(stored ? stored->value_or("") : "");
  return ns ? Duration{*ns} : consensus::Options().lease;
}

inline Status StoreLeaseLength(store::Disk& disk, Duration length) {
  return disk.PutMeta(kLeaseLengthKey, Encode(std::int64_t{length.count()}));
}

}  // namespace decree::node
