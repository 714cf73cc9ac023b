// Calls between clients and nodes, and between nodes. A call is a method, the shard it concerns and
// a body that the method defines; an answer has a code from the common vocabulary.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/api/methods.h"
#include "kv/base/codec.h"
#include "kv/base/format_level.h"
#include "kv/base/ids.h"
#include "kv/base/shard_range.h"
#include "kv/base/time.h"

namespace decree {

// The view of a shard that a read snapshot has pinned (kv/api/read_snapshot.h).
struct ViewRef {
  std::uint64_t snapshot = 0;  // 0: the request is for the present rows
  NodeId holder;
  bool operator==(const ViewRef&) const = default;
  DECREE_FIELDS(snapshot, holder)
};

struct RpcRequest {
  Method method = Method::kGetMap;
  ShardId shard;
  std::uint64_t timeout_ms = 2000;  // how long the caller will wait
  std::string body;
  Trailing<Depth> depth = {};  // of the shard, as the caller knows it (kv/api/split.h)
  Trailing<ViewRef> view = {};

  bool reads_view() const { return view->snapshot != 0; }
  // A view keeps the range that it was pinned with. But `view` can only follow an encoded depth.
  void SetView(ViewRef ref) {
    *depth = kMaxDepth + 1;
    *view = ref;
  }
  DECREE_FIELDS(method, shard, timeout_ms, body, depth, view)
};

// Where a caller needs to know more about a refusal than its code.
enum class RefusalCause : std::uint8_t {
  kNone = 0,
  kKeyLocked = 1,      // kBusy: the request has waited for a lock, so the node may well be idle
  kReplicaBehind = 2,  // kBusy: the replica has not reached the slot that a backup asks for
  kMax = kReplicaBehind
};

struct ResponseInfo {
  RefusalCause cause = RefusalCause::kNone;
  bool others_active = false;    // of a bulk write: its node has just served another client
  FormatLevel format_level = 0;  // of kGetMap: the cluster has reached it
  bool operator==(const ResponseInfo&) const = default;
  DECREE_FIELDS(cause, others_active, format_level)
};

struct RpcResponse {
  Errc code = Errc::kOk;
  std::string detail;             // for people
  NodeId leader;                  // hint with kNotLeader; 0: unknown
  NodeId served_by;               // the node that held the shard
  Epoch epoch;                    // of the shard, as that node knows it
  std::uint64_t map_version = 0;  // of the answering node
  std::string body;
  Trailing<ResponseInfo> info = {};
  DECREE_FIELDS(code, detail, leader, served_by, epoch, map_version, body, info)
};
using RpcReply = std::function<void(RpcResponse)>;

template <Method kMethod>
RpcRequest MakeCall(ShardId shard, std::uint64_t timeout_ms, const RequestOf<kMethod>& body,
                    Depth depth = 0) {
  return {kMethod, shard, timeout_ms, Encode(body), {depth}};
}
template <Method kMethod>
Result<RequestOf<kMethod>> DecodeRequest(const RpcRequest& request) {
  return Decode<RequestOf<kMethod>>(request.body);
}
// Reads only the body, so the caller checks the code.
template <Method kMethod>
Result<ResponseOf<kMethod>> DecodeResponse(const RpcResponse& response) {
  return Decode<ResponseOf<kMethod>>(response.body);
}

// The administration interface, the same over HTTP and over the native protocol.
struct AdminRequest {
  std::string method;  // GET POST PUT PATCH DELETE
  std::string target;  // "/v1/admin/moves/7"
  std::string body;    // JSON
  // How long the caller will wait. Not encoded: the call that carries it says what is left.
  std::uint64_t timeout_ms = 5000;
  std::string once = {};  // an Idempotency-Key: sent again, it gets the first answer; empty: none
  DECREE_FIELDS(method, target, body, once)
};
// A plan is not run, nor does a comparison of copies change them.
inline bool OnlyReads(std::string_view method, std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  return method == "GET" ||
         (method == "POST" && (path == "/v1/admin/plan" || path.ends_with(":check")));
}
struct AdminResponse {
  std::uint32_t status = 200;
  std::string location;  // of a 202; else empty
  std::string body;      // JSON; for status >= 400 problem+json
  std::string allow;     // of a 405: the methods that the resource takes
  // Not encoded: who was asked no longer leads, and asking the next leader does no harm.
  bool ask_next_leader = false;
  DECREE_FIELDS(status, location, body, allow)
};

// Frame types of the native protocol (kv/base/frame.h).
enum class FrameType : std::uint16_t {
  kHello = 1,      // Hello (kv/api/hello.h), first on each connection, both ways
  kRequest = 2,    // varint call id, RpcRequest
  kResponse = 3,   // varint call id, RpcResponse
  kConsensus = 4,  // sequence of consensus::Envelope
  // 5 is kTokenFrame (kv/auth/token.h).
  kClaim = 6,     // empty, before Hello: the sender's cluster has a member at the dialled address
  kRestorer = 7,  // empty, after Hello; level 8: this client is served during a restore
};

}  // namespace decree
