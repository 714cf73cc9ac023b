#include "kv/routing/shard_request.h"

#include <algorithm>
#include <utility>

#include "kv/api/bulk.h"
#include "kv/api/display_detail.h"
#include "kv/api/limits.h"
#include "kv/api/read_bound.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/routing/idempotency.h"

namespace decree {
namespace {

template <class Body>
bool DecodeBody(const std::string& body, Body& into) {
  Result<Body> decoded = Decode<Body>(body);
  if (!decoded) return false;
  into = *std::move(decoded);
  return true;
}

bool DecodeCommandResult(const std::string& body, OperationResult& result) {
  if (!DecodeBody(body, result.command)) return false;
  result.code = result.command.code;
  result.detail = DisplayDetail(result.command.detail);
  return true;
}

DeliveryMode ReadMode(Consistency consistency) {
  return consistency == Consistency::kStale ? DeliveryMode::kStaleRead : DeliveryMode::kRead;
}

Delivery DeliveryOf(const Operation& operation, bool writes = false) {
  const DeliveryMode write =
      operation.session.client == 0 ? DeliveryMode::kWrite : DeliveryMode::kRelayedWrite;
  return {writes ? write : ReadMode(operation.consistency), operation.timeout, operation.retry,
          SizeOf(operation)};
}

// The sender may have heard of a split before this table has.
Destination NamedShard(RoutingTable& table, ShardId shard, std::optional<Depth> depth) {
  if (!depth) return {shard};
  table.LearnSplit({shard, *depth}, {});
  return {.shard = shard, .has_split = table.ranges()->DepthOf(shard) > *depth};
}

class GetRequest final : public ShardRequest {
 public:
  explicit GetRequest(Operation&& get)
      : ShardRequest(DeliveryOf(get)), read_{std::move(get.key), AtOneShard(get.consistency)} {}

  Destination Locate(RoutingTable& table) override { return {table.ranges()->Locate(read_.key)}; }
  void Encode(const SessionRef& /*session*/, RpcRequest& attempt) const override {
    attempt.method = Method::kRead;
    attempt.body = decree::Encode(read_);
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    return DecodeBody(body, result.read);
  }
  bool OnlyReadsRows() const override { return true; }

 private:
  const ReadRequest read_;
};

// A request whose shard and body are given. Its response goes into that field of the result.
template <auto kField>
class EncodedRequest final : public ShardRequest {
 public:
  EncodedRequest(const Delivery& delivery, ShardId shard, std::optional<Depth> depth, Method method,
                 std::string body)
      : ShardRequest(delivery),
        shard_(shard),
        depth_(depth),
        method_(method),
        body_(std::move(body)) {}

  Destination Locate(RoutingTable& table) override { return NamedShard(table, shard_, depth_); }
  void Encode(const SessionRef& /*session*/, RpcRequest& attempt) const override {
    attempt.method = method_;
    attempt.body = body_;
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    return DecodeBody(body, result.*kField);
  }
  bool OnlyReadsRows() const override {
    const MethodTraits::Load load = TraitsOf(method_).load;
    return load == MethodTraits::Load::kScan || method_ == Method::kReadMany;
  }

 private:
  const ShardId shard_;
  const std::optional<Depth> depth_;
  const Method method_;
  const std::string body_;
};

class CommandRequest : public ShardRequest {
 public:
  CommandRequest(Operation& operation, std::optional<OnceToken> once, bool needs_session)
      : ShardRequest(DeliveryOf(operation, needs_session)),
        command_{.kind = KindOf(operation),
                 .session = operation.session,
                 .key = std::move(operation.key),
                 .value = std::move(operation.value),
                 .condition = std::move(operation.condition),
                 .ttl_ms = operation.ttl_ms,
                 .ops = std::move(operation.ops),
                 .once = once},
        bulk_(operation.bulk) {}

  void Encode(const SessionRef& session, RpcRequest& attempt) const override {
    CommandView view = ViewOf(command_);
    if (delivery().mode != DeliveryMode::kRelayedWrite) view.session = session;
    if (bulk_) view.condition = kBulkCondition;
    attempt.method = Method::kWrite;
    attempt.body = decree::Encode(view);
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    return DecodeCommandResult(body, result);
  }

 protected:
  const Command& command() const { return command_; }
  void set_kind(CommandKind kind) { command_.kind = kind; }

 private:
  Command command_;
  const bool bulk_;
};

class WriteRequest final : public CommandRequest {
 public:
  WriteRequest(Operation& write, std::optional<OnceToken> once)
      : CommandRequest(write, once, true), shard_(write.shard), depth_(write.depth) {}

  Destination Locate(RoutingTable& table) override {
    if (command().kind == CommandKind::kMark) return {shard_};
    if (command().kind == CommandKind::kSkip) return NamedShard(table, shard_, depth_);
    return {table.ranges()->Locate(command().key)};
  }

 private:
  const ShardId shard_;
  const std::optional<Depth> depth_;
};

class BatchRequest final : public CommandRequest {
 public:
  // Gets and checks without an idempotency key are safe to repeat. They need no session, which a
  // token with the role read could not open.
  BatchRequest(Operation& batch, std::optional<OnceToken> once, txn::HomeRule rule)
      : CommandRequest(batch, once, once || std::ranges::any_of(batch.ops, Writes, &BatchOp::kind)),
        rule_(rule) {}

  Destination Locate(RoutingTable& table) override {
    const ShardRanges& ranges = *table.ranges();
    const std::vector<BatchOp>& ops = command().ops;
    ShardId home = ranges.OwnerOf(txn::HomeHashOf(ops, rule_));
    if (DECREE_BUG(HOME_IS_THE_HIGHEST_ID)) {
      for (const BatchOp& op : ops) home = std::max(home, ranges.OwnerOf(txn::HashSpanOf(op).last));
    }
    const bool crosses_shards = !txn::AreWithin(ops, ranges.RangeOf(home));
    set_kind(crosses_shards ? CommandKind::kCrossShardBatch : CommandKind::kBatch);
    return {home, crosses_shards};
  }
  bool OnlyReadsRows() const override {
    return delivery().mode == DeliveryMode::kRead && command().kind == CommandKind::kBatch;
  }

 private:
  const txn::HomeRule rule_;
};

class PollRequest final : public ShardRequest {
 public:
  PollRequest(ShardAtDepth shard, WatchRequest poll, Duration timeout)
      : ShardRequest({DeliveryMode::kPoll, timeout, {}, poll.prefix.size()}),
        shard_(shard),
        poll_(std::move(poll)) {
    *poll_.with_expiries = true;
    *poll_.with_times = true;
  }

  // The depth was taken from this table. It is higher only if unsafe recovery has undone a split.
  Destination Locate(RoutingTable& table) override {
    return {.shard = shard_.id, .has_split = table.ranges()->DepthOf(shard_.id) != shard_.depth};
  }
  void Encode(const SessionRef& /*session*/, RpcRequest& attempt) const override {
    attempt.method = Method::kWatch;
    attempt.body = decree::Encode(poll_);
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    return DecodeBody(body, result.poll);
  }

 private:
  const ShardAtDepth shard_;
  WatchRequest poll_;
};

class OpenSessionRequest final : public ShardRequest {
 public:
  OpenSessionRequest(Destination destination, std::uint64_t client, Duration timeout)
      : ShardRequest({DeliveryMode::kOpenSession, timeout}),
        destination_(destination),
        client_(client) {}

  Destination Locate(RoutingTable& /*table*/) override { return destination_; }
  void Encode(const SessionRef& /*session*/, RpcRequest& attempt) const override {
    attempt.method = Method::kWrite;
    attempt.body = decree::Encode(CommandView{CommandKind::kOpenSession, {.client = client_}});
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    return DecodeCommandResult(body, result);
  }

 private:
  const Destination destination_;
  const std::uint64_t client_;
};

}  // namespace

std::size_t SizeOf(const Operation& operation) {
  std::size_t bytes = operation.key.size() + operation.value.size() +
                      operation.condition.value.size() + operation.scan.prefix.size() +
                      operation.scan.after.size() + operation.idempotency_key.size() +
                      sizeof operation;
  for (const BatchOp& op : operation.ops) bytes += SizeBound(op) + sizeof op;
  for (const std::string& key : operation.keys) bytes += key.size() + sizeof(std::string);
  return bytes;
}

ShardRequestPtr MakeGetRequest(Operation&& get) {
  return std::make_unique<GetRequest>(std::move(get));
}

ShardRequestPtr MakeReadManyRequest(ShardAtDepth shard, const ReadManyRequest& read,
                                    Duration timeout, RetryPolicy retry) {
  std::string body = Encode(read);
  const Delivery delivery{ReadMode(read.consistency), timeout, retry, body.size()};
  return std::make_unique<EncodedRequest<&OperationResult::many>>(
      delivery, shard.id, shard.depth, Method::kReadMany, std::move(body));
}

ShardRequestPtr MakeScanRequest(Operation&& scan) {
  scan.scan.consistency = scan.consistency;
  return std::make_unique<EncodedRequest<&OperationResult::scan>>(
      DeliveryOf(scan), scan.shard, scan.depth, Method::kScan, Encode(scan.scan));
}

ShardRequestPtr MakeShardCallRequest(Operation&& call) {
  const Delivery delivery = DeliveryOf(call);
  return std::make_unique<EncodedRequest<&OperationResult::command>>(
      delivery, call.shard, call.depth, call.method, std::move(call.value));
}

ShardRequestPtr MakeWriteRequest(Operation&& write, std::optional<OnceToken> once) {
  return std::make_unique<WriteRequest>(write, once);
}

ShardRequestPtr MakeBatchRequest(Operation&& batch, std::optional<OnceToken> once,
                                 txn::HomeRule rule) {
  return std::make_unique<BatchRequest>(batch, once, rule);
}

ShardRequestPtr MakeScanShardsRequest(const ScanShardsRequest& scan, Duration timeout,
                                      RetryPolicy retry) {
  std::string body = Encode(scan);
  const Delivery delivery{ReadMode(scan.consistency), timeout, retry, body.size()};
  return std::make_unique<EncodedRequest<&OperationResult::scan_shards>>(
      delivery, scan.shards.front().shard, scan.DepthAt(0), Method::kScanShards, std::move(body));
}

ShardRequestPtr MakePollRequest(ShardAtDepth shard, WatchRequest poll, Duration timeout) {
  return std::make_unique<PollRequest>(shard, std::move(poll), timeout);
}

ShardRequestPtr MakeOpenSessionRequest(Destination destination, std::uint64_t client,
                                       Duration timeout) {
  return std::make_unique<OpenSessionRequest>(destination, client, timeout);
}

}  // namespace decree
