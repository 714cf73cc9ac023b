// Before protocol 4, a response had no ResponseInfo. Peers recognized these facts by the text of
// its detail instead. Connections translate at their ends, so that no other code reads a detail.
// Released programs send and compare these texts, so they must never change.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "kv/api/rpc.h"

namespace decree {

inline constexpr std::uint64_t kResponseInfoProtocol = 4;

inline constexpr std::string_view kAtFormatLevel3 = "format level 3";
inline constexpr std::string_view kOtherClientsActive = "other clients are active";
inline constexpr std::string_view kLegacyKeyLocked =
    "a key is locked by a transaction; retry later";
inline constexpr std::string_view kLegacyReplicaBehind = "replica has applied";  // its start

// For a peer of an earlier protocol, which would reject the additional field.
inline RpcResponse ToLegacyResponse(RpcResponse response) {
  const ResponseInfo info = std::exchange(*response.info, {});
  if (info.format_level >= kFormatLevel3) response.detail = kAtFormatLevel3;
  if (info.others_active) response.detail = kOtherClientsActive;
  if (info.cause == RefusalCause::kKeyLocked) response.detail = kLegacyKeyLocked;
  if (info.cause == RefusalCause::kReplicaBehind) {
    response.detail = std::string(kLegacyReplicaBehind) + " too few slots; retry later";
  }
  return response;
}

// The info that a response from such a peer stands for.
inline ResponseInfo InfoOfLegacyResponse(const RpcResponse& response) {
  ResponseInfo info;
  if (response.code == Errc::kOk) {
    if (response.detail == kAtFormatLevel3) info.format_level = kFormatLevel3;
    info.others_active = response.detail == kOtherClientsActive;
  } else if (response.code == Errc::kBusy) {
    if (response.detail == kLegacyKeyLocked) info.cause = RefusalCause::kKeyLocked;
    if (response.detail.starts_with(kLegacyReplicaBehind))
      info.cause = RefusalCause::kReplicaBehind;
  }
  return info;
}

}  // namespace decree
