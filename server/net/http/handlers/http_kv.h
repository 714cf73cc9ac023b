// /v1/kv/{key}: requests to operations, results to answers. Pure but for the call to the node.
#pragma once

#include "kv/api/read_bound.h"
#include "kv/routing/operation.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"

namespace decree::net {

inline constexpr std::string_view kKvPrefix = "/v1/kv/";
inline constexpr std::string_view kKvAllow = "GET, HEAD, PUT, DELETE";

Error BadParameter(const std::string& name, const std::string& value, const char* wanted);
// ?timeout= of any request.
Result<Duration> ParseTimeout(const std::string& value);
Status SetFlag(const std::string& name, const std::string& text, bool* flag);

// An Idempotency-Key, empty if there is none; kInvalidArgument if it says nothing, or too much.
Result<std::string> TakeIdempotencyKey(HttpRequest& request);
// The same for a write.
Status SetIdempotencyKey(HttpRequest& request, Operation* operation);

// ?consistency= and ?max_staleness= of a read.
class ReadBound {
 public:
  // Whether it is one of the two; kInvalidArgument if it is and its value makes no sense.
  Result<bool> Take(const std::string& name, const std::string& value);
  Consistency consistency() const { return ConsistencyOf(options_); }

 private:
  ReadOptions options_;
};

// What the response needs to know of its request.
struct KvRequest {
  OperationKind kind = OperationKind::kGet;
  // Of GET and HEAD: compared with what was read. Of a write: set only if it is a list.
  std::optional<std::string> if_match;
  std::optional<std::string> if_none_match;
  std::shared_ptr<Operation> listed_write;  // with such a list: the write as it was last tried
};
// Sets the operation that a request asks for, or says why it is none (kInvalidArgument, kTooLarge).
Result<KvRequest> ParseKvRequest(HttpRequest& request, const Target& target, Operation* operation);

// A condition in the log names one version. If a write with a list in If-Match failed, but the
// key's current version is in the list, this returns that version, with which to try again.
// Versions are never reused, so each is tried at most once.
std::optional<std::uint64_t> NextListedVersion(const KvRequest& request,
                                               const OperationResult& result);

// Which shard, epoch and node answered, as fields of the answer.
void AddPlace(const OperationResult& result, HttpResponse* response);

// The same of an answer that several shards may have a part in: "0-7", and the highest epoch.
class Places {
 public:
  void Add(ShardId shard, const OperationResult& result);
  void AddTo(HttpResponse* response) const;

 private:
  OperationResult last_;
  std::optional<ShardId> first_shard_;
  ShardId last_shard_;
  Epoch epoch_;
};
// What to tell people of an error: the reason that came with it, else what the code means.
std::string DetailOf(Errc code, const OperationResult& result);

HttpResponse KvResponse(const KvRequest& request, OperationResult&& result);

}  // namespace decree::net
