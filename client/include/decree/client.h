// The client of a Decree store: of a cluster over the network, or of a node embedded in this
// process (decree/node.h), with the same interface.
//
//   auto db = decree::Client::Connect("decree://127.0.0.1:4740,127.0.0.1:4741/?timeout=500ms");
//   if (!db) return Fail(db.error().ToString());
//   decree::Result<decree::Version> put = db->Put("k", "v1");
//   decree::Result<decree::Value> got = db->Get("k");
//   if (!got && got.error() == decree::Errc::kNotFound) ...
//
// Calls find the shard's leader, follow it through elections and live moves, and retry with backoff
// until their timeout, or as the RetryPolicy in their options says. A write executes at most once,
// whatever was retried. Its errors say what is known: kOutcomeUnknown means it may have been
// applied, every other error that it was not.
//
// Each call has a blocking form and an Async form that takes any Asio completion token with the
// signature void(Result<T>): a callback, use_future, use_awaitable, deferred, bind_executor(...).
// Handlers run on their associated executor, whose io_context must be there until they have: make
// the context before the client. One without an executor runs on a thread of Decree and must
// neither block nor throw; a blocking call made there, on whichever client, returns
// kInvalidArgument instead of waiting for itself.
//
// Limits: keys 1..1024 bytes, values up to 1 MiB; both are any bytes. Larger ones are kTooLarge.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "decree/detail/completion.h"
#include "decree/multi_write.h"
#include "decree/result.h"
#include "decree/scan.h"
#include "decree/snapshot.h"
#include "decree/transaction.h"
#include "decree/types.h"
#include "decree/watch.h"
#include "decree/write_batch.h"

namespace decree {

class ClientBackend;

struct ClientOptions {  // where a cluster is, and how patient its client
  // host:port of any nodes' --listen addresses; the others are learnt from these. IPv6 in brackets.
  std::vector<std::string> endpoints{};
  // Of every call that does not name its own. Milliseconds, above zero.
  std::chrono::milliseconds timeout = kDefaultTimeout;
  // Of nodes that speak TLS: the file with the certificate of the CA that signed theirs. Every node
  // must show one that names the host it was dialled by. Empty: connections are plain.
  std::string tls_ca{};
  // What this client shows, where nodes ask for it: its certificate, and the key to it.
  std::string tls_cert{};
  std::string tls_key{};
  // What says who this client is, where nodes ask for it; or the file that it stands in.
  std::string token{};
  std::string token_file{};
  // Allows a token without TLS to an address other than loopback, where others could read it.
  bool insecure = false;
  // Memory for the keys that are read repeatedly; 0: none. Gets stay linearizable. Set it only if
  // this process's clock never stops while others run, as that of a frozen virtual machine does.
  std::uint64_t cache_bytes = 0;
};

// What a client's cache has done so far. All are zero without a cache.
struct CacheStatistics {
  std::uint64_t hits = 0;         // gets that it has answered
  std::uint64_t misses = 0;       // gets that were sent to a node instead
  std::uint64_t revocations = 0;  // keys that a leader has told it to drop
  std::uint64_t bytes = 0;        // that it uses now
};

// "decree://host:port,host:port/?timeout=500ms". The port may be left out (4740); times are a
// number with ms, s or m. The other options are tls-ca, tls-cert, tls-key and token-file, with a
// path each, in which %XX stands for a byte, insecure=true, and cache with a size such as 64MiB.
// kInvalidArgument names a mistake.
Result<ClientOptions> ParseClientUri(std::string_view uri);
// "500ms", "2s", "10m", "1h", "7d", also "1.5s" and "1h30m"; above zero, up to 100 years.
Result<std::chrono::milliseconds> ParseDuration(std::string_view text);

// A request to the administration interface, the same as over HTTP.
struct AdminCall {
  std::string method{};                  // GET POST PATCH DELETE
  std::string target{};                  // "/v1/admin/moves/7"
  std::string body{};                    // JSON or empty
  std::chrono::milliseconds timeout{0};  // zero: the client's
  std::string idempotency_key{};         // sent again under it, it gets the first answer
};
// What it answers.
struct AdminReply {
  std::uint32_t status = 200;  // an HTTP status
  std::string location;        // of a 202: where to look; else empty
  std::string body;            // JSON; application/problem+json from 400 up
};

namespace detail {

template <class T>
using Done = std::function<void(Result<T>)>;

struct GetCall {
  std::string key;
  ReadOptions options;
};
struct PutCall {
  std::string key;
  std::string value;
  WriteOptions options;
};
struct DelCall {
  std::string key;
  WriteOptions options;
};
struct CasCall {
  std::string key;
  std::string expected;
  std::string value;
  WriteOptions options;
};
struct BatchCall {
  WriteBatch batch;
  BatchOptions options;
};
struct ExecuteCall {
  WriteBatch batch;
  BatchOptions options;
};
struct AddCall {
  std::string key;
  std::int64_t delta = 0;
  WriteOptions options;
};
struct TouchCall {
  std::string key;
  std::chrono::milliseconds ttl{0};
  WriteOptions options;
};
struct CountCall {
  ScanOptions options;
};
struct DelPrefixCall {
  std::string prefix;
  DelPrefixOptions options;
};
struct ScanShardCall {
  std::uint32_t shard = 0;
  ScanOptions options;
};
struct ScanCall {
  ScanOptions options;
};
struct WatchCall {
  WatchOptions options;
};
struct MultiGetCall {
  std::vector<std::string> keys;
  ReadOptions options;
};
struct MultiWriteCall {
  std::vector<KeyWrite> writes;
  MultiWriteOptions options;
};

struct CountShardsCall {
  ReadOptions options;
};

struct TakeSnapshotCall {
  SnapshotOptions options;
};

struct TransactCall {
  Transaction::Function function;
  TransactOptions options;
};

// For Lock: a short watch of one key.
Result<WatchStream> WatchOneShard(const Client& client, WatchOptions options);
// For the command line, which also works on the shards that splits have created.
std::shared_ptr<ClientBackend> BackendOf(const Client& client);

using StatePtr = std::shared_ptr<ClientState>;
std::uint64_t NewCall(const StatePtr& state);
void CancelCall(const std::weak_ptr<ClientState>& state, std::uint64_t call);
void Launch(const StatePtr& state, std::uint64_t call, GetCall get, Done<Value> done);
void Launch(const StatePtr& state, std::uint64_t call, PutCall put, Done<Version> done);
void Launch(const StatePtr& state, std::uint64_t call, DelCall del, Done<bool> done);
void Launch(const StatePtr& state, std::uint64_t call, CasCall cas, Done<Version> done);
void Launch(const StatePtr& state, std::uint64_t call, BatchCall batch,
            Done<std::vector<Version>> done);
void Launch(const StatePtr& state, std::uint64_t call, ExecuteCall execute,
            Done<std::vector<OpResult>> done);
void Launch(const StatePtr& state, std::uint64_t call, AddCall add, Done<std::int64_t> done);
void Launch(const StatePtr& state, std::uint64_t call, TouchCall touch, Done<Version> done);
void Launch(const StatePtr& state, std::uint64_t call, CountCall count, Done<std::uint64_t> done);
void Launch(const StatePtr& state, std::uint64_t call, DelPrefixCall del, Done<std::uint64_t> done);
void Launch(const StatePtr& state, std::uint64_t call, ScanShardCall scan, Done<ScanPage> done);
void Launch(const StatePtr& state, std::uint64_t call, ScanCall scan, Done<ScanPage> done);
void Launch(const StatePtr& state, std::uint64_t call, WatchCall watch, Done<WatchStream> done);
void Launch(const StatePtr& state, std::uint64_t call, CountShardsCall count,
            Done<std::uint32_t> done);
void Launch(const StatePtr& state, std::uint64_t call, AdminCall admin, Done<AdminReply> done);
void Launch(const StatePtr& state, std::uint64_t call, TransactCall transact, Done<void> done);
void Launch(const StatePtr& state, std::uint64_t call, TakeSnapshotCall take, Done<Snapshot> done);
void Launch(const StatePtr& state, std::uint64_t call, MultiGetCall get,
            std::function<void(std::vector<Result<Value>>)> done);
void Launch(const StatePtr& state, std::uint64_t call, MultiWriteCall write,
            std::function<void(std::vector<Result<Version>>)> done);

// Everything is copied into the initiation, which a lazy token runs later or never.
template <class Answer, class Call, class Token>
auto StartAsync(StatePtr state, Call call, Token&& token) {
  return boost::asio::async_initiate<Token, void(Answer)>(
      [state = std::move(state)](auto&& handler, Call request) {
        auto start = [&state, &request](std::uint64_t id, std::function<void(Answer)> done) {
          Launch(state, id, std::move(request), std::move(done));
        };
        auto cancel = [weak = std::weak_ptr<ClientState>(state)](std::uint64_t id) {
          CancelCall(weak, id);
        };
        using Handler = std::decay_t<decltype(handler)>;
        Initiate<Answer, Handler>(std::forward<decltype(handler)>(handler), NewCall(state),
                                  std::move(start), std::move(cancel));
      },
      token, std::move(call));
}

}  // namespace detail

// Thread-safe: any number of threads may call. Movable; a client that was moved from may only be
// assigned to or destroyed. The destructor cancels what is pending, never waits for the network,
// and loses no handler: pending calls answer kCancelled, or kOutcomeUnknown for a write already
// sent. A client of an embedded node does not wait for that; another one has called its handlers
// when the destructor returns, or posted them to their executors (a future is ready a moment
// later), unless it runs on a thread of Decree.
class Client {
 public:
  // Checks the options and returns at once; the network is first used by the first call, so a
  // client may be made before its cluster is up. kInvalidArgument: a bad URI, no or bad endpoints,
  // no timeout.
  static Result<Client> Connect(std::string_view uri);
  static Result<Client> Connect(const ClientOptions& options);

  Client(Client&&) noexcept;             // the other one has nothing left to cancel
  Client& operator=(Client&&) noexcept;  // this one ends as when it is destroyed
  ~Client();

  // kNotFound: no such key. Linearizable unless the options say otherwise.
  Result<Value> Get(std::string_view key, ReadOptions options = {}) const;
  // Writes and returns the new version. With if_version, if_absent or if_present, of which one may
  // be given: kPreconditionFailed when it is false; Error::present() is the version that is there.
  Result<Version> Put(std::string_view key, std::string_view value,
                      WriteOptions options = {}) const;
  Result<Version> PutIfAbsent(std::string_view key, std::string_view value,
                              WriteOptions options = {}) const;
  // True if a key was removed, false if there was none: both are success. if_version and if_present
  // as in Put.
  Result<bool> Del(std::string_view key, WriteOptions options = {}) const;
  // Replaces the value if it equals `expected`; else (also of an absent key) kPreconditionFailed.
  Result<Version> Cas(std::string_view key, std::string_view expected, std::string_view value,
                      WriteOptions options = {}) const;
  // Adds to a counter and returns the sum. The value is a signed 64-bit decimal number, and an
  // absent key counts as 0. The key keeps its expiry unless the options have a ttl; ttl_if_new is
  // only for an absent key. kImpossible: the value is not such a number, or the sum overflows.
  // Conditions as in Put.
  Result<std::int64_t> Add(std::string_view key, std::int64_t delta,
                           WriteOptions options = {}) const;
  // Keeps the value, sets the time to live (zero: never expires; options.ttl is not used) and
  // returns the new version. kPreconditionFailed: no such key, or a false condition as in Put.
  Result<Version> Touch(std::string_view key, std::chrono::milliseconds ttl,
                        WriteOptions options = {}) const;
  // Deletes the keys that start with the prefix, and returns how many it removed. Not atomic: a key
  // that is written meanwhile may stay. kOutcomeUnknown: it stopped part-way, and is safe to
  // repeat. kInvalidArgument: the prefix is empty.
  Result<std::uint64_t> DelPrefix(std::string_view prefix, DelPrefixOptions options = {}) const;

  // All of the writes or none: the version of each operation, in their order; a check gives the one
  // that it found, a delete of nothing zero. kPreconditionFailed: the detail names the first
  // operation, counted from 0, whose condition is false, and the present version of its key.
  // The keys may be of any shards. kImpossible: an add failed, or the batch needs a newer format
  // level than the cluster has; the detail says which.
  Result<std::vector<Version>> Batch(const WriteBatch& batch, BatchOptions options = {}) const;
  // The same, with the whole result of each operation: the values of gets and adds too.
  Result<std::vector<OpResult>> Execute(const WriteBatch& batch, BatchOptions options = {}) const;
  // Runs the function on this thread, and commits its writes if nothing that it read has changed.
  // Otherwise runs it again, as it does after a read that failed with kConflict. Any other error or
  // exception of the function is returned or thrown, and nothing is written.
  // kConflict: every run until the timeout met a change.
  // kOutcomeUnknown: the last run may have committed.
  Status Transact(const Transaction::Function& function, TransactOptions options = {}) const;

  // Many keys, also thousands, at one instant. The shards are asked in parallel. Each key has the
  // result that Get would give, at its own place. The timeout is that of the whole call; a key that
  // it ended too early for has an error that says so.
  std::vector<Result<Value>> MultiGet(std::vector<std::string> keys,
                                      ReadOptions options = {}) const;
  // Many writes likewise, also thousands. Each is done or not by itself (Batch does all or none),
  // and has a result of its own: the new version, of a delete of nothing zero. Those of one key are
  // done in their order.
  std::vector<Result<Version>> MultiWrite(std::vector<KeyWrite> writes,
                                          MultiWriteOptions options = {}) const;

  // A page of the rows of all shards at one instant, in key order. Asks every shard, unless the
  // prefix holds a whole {tag}. Two pages show two instants, unless they are those of a Snapshot.
  Result<ScanPage> Scan(ScanOptions options = {}) const;
  // All rows at one instant: for (auto& row : db.Rows({.prefix = "a/"})). See decree/scan.h.
  RowRange Rows(ScanOptions options = {}) const;
  // At most `max_rows` of them in total, whereas ScanOptions::limit is the size of a page.
  LimitedRows Rows(ScanOptions options, std::uint64_t max_rows) const;
  // How many rows Rows would give, without transferring them; `limit` is not used. The
  // timeout is that of each request, so that any number of keys fits.
  Result<std::uint64_t> Count(ScanOptions options = {}) const;
  // The shards are numbered 0..count-1, and each can be scanned by itself, with prefix, after,
  // limit and reverse. Scanning every shard visits every key. These are the shards that the store
  // was created with: each stands for all that it has split into.
  Result<std::uint32_t> ShardCount(ReadOptions options = {}) const;
  Result<ScanPage> ScanShard(std::uint32_t shard, ScanOptions options = {}) const;

  // The store as of one instant, for any number of reads (decree/snapshot.h). On a busy store,
  // writes pause briefly unless the prefix holds a whole {tag}. kBusy: a node's limit on snapshots
  // is reached.
  Result<Snapshot> TakeSnapshot(SnapshotOptions options = {}) const;

  // What is written from now on, or since an earlier watch (decree/watch.h): whatever is put or
  // deleted after this returned is seen. kUnavailable: a shard has no majority now. Asks every
  // shard all the time, unless the prefix holds a whole {tag}.
  Result<WatchStream> Watch(WatchOptions options = {}) const;

  // The administration interface as documented for HTTP: Admin("GET", "/v1/admin/cluster"). An
  // answer with a status from 400 up is a value, not an error; an error means that nobody answered.
  Result<AdminReply> Admin(std::string_view method, std::string_view target,
                           std::string_view body = {},
                           std::chrono::milliseconds timeout = {}) const;
  Result<AdminReply> Admin(AdminCall call) const;

  // See ClientOptions::cache_bytes. The clients of an embedded node share one cache.
  CacheStatistics CacheStats() const;

  // ---- the same, asynchronously ----
  // Each answers what the call without Async returns, to any Asio completion token.
  template <class Token>
  auto AsyncGet(std::string_view key, ReadOptions options, Token&& token) const {
    return detail::StartAsync<Result<Value>>(state_, detail::GetCall{std::string(key), options},
                                             std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncGet(std::string_view key, Token&& token) const {
    return AsyncGet(key, ReadOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncPut(std::string_view key, std::string_view value, WriteOptions options,
                Token&& token) const {
    return detail::StartAsync<Result<Version>>(
        state_, detail::PutCall{std::string(key), std::string(value), options},
        std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncPut(std::string_view key, std::string_view value, Token&& token) const {
    return AsyncPut(key, value, WriteOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncPutIfAbsent(std::string_view key, std::string_view value, WriteOptions options,
                        Token&& token) const {
    options.if_absent = true;
    return AsyncPut(key, value, options, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncPutIfAbsent(std::string_view key, std::string_view value, Token&& token) const {
    return AsyncPutIfAbsent(key, value, WriteOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncDel(std::string_view key, WriteOptions options, Token&& token) const {
    return detail::StartAsync<Result<bool>>(state_, detail::DelCall{std::string(key), options},
                                            std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncDel(std::string_view key, Token&& token) const {
    return AsyncDel(key, WriteOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncCas(std::string_view key, std::string_view expected, std::string_view value,
                WriteOptions options, Token&& token) const {
    return detail::StartAsync<Result<Version>>(
        state_,
        detail::CasCall{std::string(key), std::string(expected), std::string(value), options},
        std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncCas(std::string_view key, std::string_view expected, std::string_view value,
                Token&& token) const {
    return AsyncCas(key, expected, value, WriteOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncBatch(WriteBatch batch, BatchOptions options, Token&& token) const {
    return detail::StartAsync<Result<std::vector<Version>>>(
        state_, detail::BatchCall{std::move(batch), options}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncBatch(WriteBatch batch, Token&& token) const {
    return AsyncBatch(std::move(batch), BatchOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncExecute(WriteBatch batch, BatchOptions options, Token&& token) const {
    return detail::StartAsync<Result<std::vector<OpResult>>>(
        state_, detail::ExecuteCall{std::move(batch), options}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncExecute(WriteBatch batch, Token&& token) const {
    return AsyncExecute(std::move(batch), BatchOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncAdd(std::string_view key, std::int64_t delta, WriteOptions options,
                Token&& token) const {
    return detail::StartAsync<Result<std::int64_t>>(
        state_, detail::AddCall{std::string(key), delta, options}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncAdd(std::string_view key, std::int64_t delta, Token&& token) const {
    return AsyncAdd(key, delta, WriteOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncTouch(std::string_view key, std::chrono::milliseconds ttl, WriteOptions options,
                  Token&& token) const {
    return detail::StartAsync<Result<Version>>(
        state_, detail::TouchCall{std::string(key), ttl, options}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncTouch(std::string_view key, std::chrono::milliseconds ttl, Token&& token) const {
    return AsyncTouch(key, ttl, WriteOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncDelPrefix(std::string_view prefix, DelPrefixOptions options, Token&& token) const {
    return detail::StartAsync<Result<std::uint64_t>>(
        state_, detail::DelPrefixCall{std::string(prefix), options}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncDelPrefix(std::string_view prefix, Token&& token) const {
    return AsyncDelPrefix(prefix, DelPrefixOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncCount(ScanOptions options, Token&& token) const {
    return detail::StartAsync<Result<std::uint64_t>>(state_, detail::CountCall{std::move(options)},
                                                     std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncCount(Token&& token) const {
    return AsyncCount(ScanOptions{}, std::forward<Token>(token));
  }

  // The function's reads block, so it runs on a thread of Decree: at most 64 at a time, and the
  // others in their order. An exception becomes kInvalidArgument. The handler is called after the
  // function has returned and is destroyed, which may be after the client's destructor. So wait for
  // the handler before you destroy its io_context, or anything that the function uses.
  template <class Token>
  auto AsyncTransact(Transaction::Function function, TransactOptions options, Token&& token) const {
    return detail::StartAsync<Status>(state_, detail::TransactCall{std::move(function), options},
                                      std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncTransact(Transaction::Function function, Token&& token) const {
    return AsyncTransact(std::move(function), TransactOptions{}, std::forward<Token>(token));
  }

  // These two have the signatures void(std::vector<Result<Value>>) and
  // void(std::vector<Result<Version>>).
  template <class Token>
  auto AsyncMultiGet(std::vector<std::string> keys, ReadOptions options, Token&& token) const {
    return detail::StartAsync<std::vector<Result<Value>>>(
        state_, detail::MultiGetCall{std::move(keys), options}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncMultiGet(std::vector<std::string> keys, Token&& token) const {
    return AsyncMultiGet(std::move(keys), ReadOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncMultiWrite(std::vector<KeyWrite> writes, MultiWriteOptions options,
                       Token&& token) const {
    return detail::StartAsync<std::vector<Result<Version>>>(
        state_, detail::MultiWriteCall{std::move(writes), options}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncMultiWrite(std::vector<KeyWrite> writes, Token&& token) const {
    return AsyncMultiWrite(std::move(writes), MultiWriteOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncScan(ScanOptions options, Token&& token) const {
    return detail::StartAsync<Result<ScanPage>>(state_, detail::ScanCall{std::move(options)},
                                                std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncScan(Token&& token) const {
    return AsyncScan(ScanOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncScanShard(std::uint32_t shard, ScanOptions options, Token&& token) const {
    return detail::StartAsync<Result<ScanPage>>(
        state_, detail::ScanShardCall{shard, std::move(options)}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncTakeSnapshot(SnapshotOptions options, Token&& token) const {
    return detail::StartAsync<Result<Snapshot>>(
        state_, detail::TakeSnapshotCall{std::move(options)}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncWatch(WatchOptions options, Token&& token) const {
    return detail::StartAsync<Result<WatchStream>>(state_, detail::WatchCall{std::move(options)},
                                                   std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncWatch(Token&& token) const {
    return AsyncWatch(WatchOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncShardCount(ReadOptions options, Token&& token) const {
    return detail::StartAsync<Result<std::uint32_t>>(state_, detail::CountShardsCall{options},
                                                     std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncShardCount(Token&& token) const {
    return AsyncShardCount(ReadOptions{}, std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncAdmin(AdminCall call, Token&& token) const {
    return detail::StartAsync<Result<AdminReply>>(state_, std::move(call),
                                                  std::forward<Token>(token));
  }
  template <class Token>
  auto AsyncAdmin(std::string_view method, std::string_view target, Token&& token) const {
    return AsyncAdmin(AdminCall{std::string(method), std::string(target)},
                      std::forward<Token>(token));
  }

  // For the embedded node, which brings its own way of carrying calls.
  Client(std::shared_ptr<ClientBackend> backend, std::chrono::milliseconds timeout);

 private:
  friend std::shared_ptr<ClientBackend> detail::BackendOf(const Client& client);
  friend class Snapshot;
  friend Result<WatchStream> detail::WatchOneShard(const Client& client, WatchOptions options);

  std::shared_ptr<detail::ClientState> state_;
};

}  // namespace decree
