// Operations on any keys that are done together or not at all: Client::Batch and Client::Execute.
//
//   decree::WriteBatch batch;
//   batch.Put("{order 7}/state", "paid", {.if_version = seen}).Put("{order 7}/paid_at", now);
//   batch.Check("{order 7}/owner", owner_version);
//   auto versions = db.Batch(batch);
//
// Conditions and gets see the keys as they are before the batch; if a condition is false, nothing
// is done. At most 512 operations of 2 MiB together, which read at most 2 MiB of values. A batch
// costs least if its keys are in one shard: give them one {tag}.
//
// Unconditional puts and deletes of one key act in their order, and all return the version and
// expiry of the last. No other operation may write a key that another one writes.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "decree/types.h"

namespace decree {

// A plain value: to be filled by one thread, and may be used again, as Client::Batch copies it.
// What is wrong with it (a key too long, too many operations), Client::Batch answers.
class WriteBatch {
 public:
  // The options are those of Client::Put, without timeout, idempotency_key and retry, which are
  // those of the whole batch.
  WriteBatch& Put(std::string_view key, std::string_view value, WriteOptions options = {}) {
    return Append({Kind::kPut, std::string(key), std::string(value), options});
  }
  WriteBatch& PutIfAbsent(std::string_view key, std::string_view value, WriteOptions options = {}) {
    options.if_absent = true;
    return Put(key, value, options);
  }
  // With if_version, or of whatever there is, also of nothing.
  WriteBatch& Del(std::string_view key, WriteOptions options = {}) {
    return Append({Kind::kDelete, std::string(key), {}, options});
  }
  // Changes nothing: the key must have this version; zero: must not exist.
  WriteBatch& Check(std::string_view key, Version version) {
    WriteOptions options;
    options.if_absent = version == Version{};
    if (!options.if_absent) options.if_version = version;
    return Append({Kind::kCheck, std::string(key), {}, options});
  }
  // Changes nothing: the range of this `range_token` from the HTTP API must be unchanged. In C++,
  // use Transaction::Scan instead.
  WriteBatch& CheckRange(std::string_view token) {
    return Append({Kind::kCheckRange, {}, std::string(token), {}});
  }
  // Reads the key; Client::Execute returns its value.
  WriteBatch& Get(std::string_view key) { return Append({Kind::kGet, std::string(key), {}, {}}); }
  // As Client::Add; Client::Execute returns the sum.
  WriteBatch& Add(std::string_view key, std::int64_t delta, WriteOptions options = {}) {
    return Append({Kind::kAdd, std::string(key), std::to_string(delta), options});
  }
  // As Client::Touch. An absent key is a false condition.
  WriteBatch& Touch(std::string_view key, std::chrono::milliseconds ttl,
                    WriteOptions options = {}) {
    options.ttl = ttl;
    return Append({Kind::kTouch, std::string(key), {}, options});
  }

  std::size_t size() const { return ops_.size(); }  // operations, checks too
  bool empty() const { return ops_.empty(); }       // then Client::Batch always succeeds
  void Clear() { ops_.clear(); }                    // to be filled anew

  // Of an operation.
  enum class Kind : std::uint8_t { kPut, kDelete, kCheck, kGet, kAdd, kTouch, kCheckRange };
  struct Op {                // one operation, as it was given
    Kind kind = Kind::kPut;  // what it does
    std::string key;         // of which key
    std::string value;       // of a put; of an add, the delta in decimal; of a range, its token
    WriteOptions options;    // its conditions and time to live
  };
  const std::vector<Op>& ops() const { return ops_; }       // in the order of the answers
  std::vector<Op> TakeOps() && { return std::move(ops_); }  // leaves an empty batch

 private:
  WriteBatch& Append(Op op) {
    ops_.push_back(std::move(op));
    return *this;
  }
  std::vector<Op> ops_;
};

// What one operation of a batch did: Client::Execute.
struct OpResult {
  // The new version, or the one that a get or check found. Zero: there was no such key.
  Version version{};
  std::optional<std::string> value{};  // of a get that found its key; of an add, the sum
  bool created = false;                // a put or add made a new key, or a delete removed one
  // Of the key that was read with a get, or written. Unset: never.
  std::optional<std::chrono::system_clock::time_point> expires_at{};
};

// Options of one batch. A timeout of zero means the client's default.
struct BatchOptions {
  std::chrono::milliseconds timeout{0};  // of the whole call
  IdempotencyKey idempotency_key{};      // as in WriteOptions
  RetryPolicy retry = {};                // about failures that may pass
};

}  // namespace decree
