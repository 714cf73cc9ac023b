// /v1/snapshots: POST takes a read snapshot, and DELETE of /v1/snapshots/{id} releases it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/api/read_snapshot.h"
#include "kv/routing/operation.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kSnapshotsPath = "/v1/snapshots";
bool IsSnapshotPath(std::string_view path);

// The value of ?snapshot=.
Result<std::shared_ptr<const ReadSnapshotId>> ParseSnapshot(std::string_view text);
// What the limits per token count by; 0 without a token.
std::uint64_t SnapshotOwnerOf(const std::optional<TokenHash>& token);
// For a caller without the role admin: if the target of its admin request is the list of snapshots,
// that will show only the IDs of its own. An ID lets any reader read old values, or release them.
void LimitSnapshotList(const std::optional<TokenHash>& token, std::string* target);

// Sets a take or a release, or returns the refusal. Either way the operation's `key` is the prefix.
std::optional<HttpResponse> ParseSnapshotRequest(const HttpRequest& request, const Target& target,
                                                 Operation* operation);
HttpResponse SnapshotResponse(const OperationResult& result);

}  // namespace decree::net
