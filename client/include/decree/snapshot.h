// Reads of a store, or of the keys with a prefix, as of one instant. Include decree/client.h.
//
//   decree::Result<decree::Snapshot> snapshot = db.TakeSnapshot({.prefix = "account/"});
//   if (!snapshot) return Fail(snapshot.error().ToString());
//   for (decree::Result<decree::Row>& row : snapshot->Rows({.prefix = "account/"})) ...
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "decree/result.h"
#include "decree/scan.h"
#include "decree/types.h"

namespace decree {

class Client;

struct SnapshotOptions {  // of Client::TakeSnapshot
  // Only keys that start with it can be read. With a {tag}, a snapshot costs least.
  std::string prefix{};  // NOLINT(readability-redundant-member-init): may be left out by callers
  // How long it outlives a program that died or was stopped. At most an hour; zero: a minute.
  std::chrono::milliseconds ttl{0};
  std::chrono::milliseconds timeout{0};  // of taking it; zero: the client's, but at least 10 s
};

// The instant lies within the call that took it. It holds every write that was acknowledged before
// that call, and each transaction whole or not at all. Keys do not expire in it.
//
// The reads are those of Client, and ignore ReadOptions::consistency. They fail with
// kInvalidArgument for a key or range that reaches outside the prefix, and with kSnapshotExpired
// once the snapshot has ended or a node that holds a part of it is unreachable.
//
// Thread-safe. Copies and their RowRanges share the snapshot, and the last one releases it without
// waiting. Until then it is renewed in the background. They do not need their Client any more.
class Snapshot {
 public:
  // For Client::TakeSnapshot.
  Snapshot(std::shared_ptr<const Client> reader, std::string id);

  const std::string& id() const { return id_; }  // for ?snapshot= over HTTP
  // Ends it now, and waits up to a second until the nodes know. For a program that exits next.
  Status Release() const;

  Result<Value> Get(std::string_view key, ReadOptions options = {}) const;  // as in Client
  std::vector<Result<Value>> MultiGet(std::vector<std::string> keys,
                                      ReadOptions options = {}) const;              // likewise
  Result<ScanPage> Scan(ScanOptions options = {}) const;                            // likewise
  RowRange Rows(ScanOptions options = {}) const;                                    // likewise
  LimitedRows Rows(ScanOptions options, std::uint64_t max_rows) const;              // likewise
  Result<std::uint64_t> Count(ScanOptions options = {}) const;                      // likewise
  Result<ScanPage> ScanShard(std::uint32_t shard, ScanOptions options = {}) const;  // likewise

  // ---- the same, asynchronously ----
  // Keep the snapshot until they have completed.
  template <class Token>
  auto AsyncGet(std::string_view key, ReadOptions options, Token&& token) const {
    return Reader<Token>().AsyncGet(key, options, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncGet(std::string_view key, Token&& token) const {
    return AsyncGet(key, ReadOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncMultiGet(std::vector<std::string> keys, ReadOptions options, Token&& token) const {
    return Reader<Token>().AsyncMultiGet(std::move(keys), options, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncScan(ScanOptions options, Token&& token) const {
    return Reader<Token>().AsyncScan(std::move(options), std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncCount(ScanOptions options, Token&& token) const {
    return Reader<Token>().AsyncCount(std::move(options), std::forward<Token>(token));
  }

 private:
  // Its type depends on the token only because Client is still incomplete here.
  template <class Token>
  const std::conditional_t<true, Client, Token>& Reader() const {
    return *reader_;
  }

  std::shared_ptr<const Client> reader_;
  std::string id_;
};

}  // namespace decree
