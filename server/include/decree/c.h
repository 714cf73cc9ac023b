// The C API of Decree (C99): an embedded store or a client of a cluster, for programs in C and for
// bindings to other languages. Link with `pkg-config --cflags --libs decree`.
//
// Errors. A function that can fail returns DECREE_OK or an error code. Its last argument, `error`,
// may be NULL. Otherwise it receives NULL on success, and on failure an object to pass to
// decree_error_free. On failure all other outputs are set to NULL or zero. A required pointer that
// is NULL gives DECREE_INVALID_ARGUMENT. No C++ exception leaves the library.
//
// Memory. Arguments are copied. An object returned through a non-const pointer belongs to the
// caller, who frees it with the function named for it; those functions accept NULL. Keys and values
// are arbitrary bytes with a size, and the pointer may be NULL if the size is zero.
//
// Threads. Calls block. Any number of threads may share a decree_t. Other objects may be read by
// several threads, but changed by only one at a time.
//
// Compatibility. Later releases only append fields to structs. Options begin with their own size,
// and zero is the default of every other field: `decree_write_options_t o = {sizeof o};`. A NULL
// pointer to options selects all defaults.
#pragma once

// NOLINTBEGIN(readability-identifier-naming, modernize-use-using): this header is C.

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// Error codes, equal to those of decree::Errc. Later releases may add more.
enum decree_code {
  DECREE_OK = 0,                   // success
  DECREE_NOT_FOUND = 1,            // the key does not exist
  DECREE_PRECONDITION_FAILED = 2,  // a condition was false
  DECREE_UNAVAILABLE = 3,          // no quorum or no leader; not applied
  DECREE_OUTCOME_UNKNOWN = 4,      // the write may or may not have been applied
  DECREE_DEADLINE_EXCEEDED = 5,    // timed out; not applied
  DECREE_TOO_LARGE = 6,            // a key, value or batch is over its limit
  DECREE_INVALID_ARGUMENT = 7,     // the message names the argument
  DECREE_SESSION_EXPIRED = 8,      // the client's session is unknown; not applied
  DECREE_SHUTTING_DOWN = 9,        // the node or client is stopping
  DECREE_CONFLICT = 10,            // a conflicting operation is running
  DECREE_BUSY = 11,                // overloaded or out of memory; try again later
  DECREE_IMPOSSIBLE = 12,          // valid, but cannot be done; the message says why
  DECREE_CORRUPTION = 13,          // stored or received bytes are damaged
  DECREE_IO = 14,                  // the operating system refused a request
  DECREE_NO_SPACE = 15,            // the disk is full
  DECREE_WRONG_CLUSTER = 16,       // the data or the peer belongs to another cluster
  DECREE_LOCKED = 17,              // the directory is in use
  DECREE_NOT_LEADER = 18,          // internal: the client follows the leader
  DECREE_STALE_MAP = 19,           // internal: the client refreshes its shard map
  DECREE_CANCELLED = 20,           // the call was abandoned
  DECREE_UNAUTHORIZED = 21,        // the token is missing or wrong
  DECREE_SNAPSHOT_EXPIRED = 22     // the snapshot has ended, or a node that holds it is gone
};

// Bits of the `flags` fields. Each is valid only in the options named here.
enum decree_flag {
  DECREE_IF_ABSENT = 1,      // write: only if the key does not exist
  DECREE_IF_PRESENT = 2,     // write: only if the key exists
  DECREE_STALE = 4,          // read, scan: any replica may answer, and may miss recent writes
  DECREE_REVERSE = 8,        // scan: in descending key order
  DECREE_KEYS_ONLY = 16,     // scan: without values
  DECREE_IF_VERSION = 32,    // write: an `if_version` of 0 means that the key must not exist
  DECREE_RESUME = 64,        // restore: continue an interrupted one
  DECREE_ACCEPT_LOSS = 128,  // restore: accept a partial backup; recover: perform it
  DECREE_OVERWRITE = 256,    // restore of a prefix: replace existing keys
  DECREE_FULL = 512,         // backup: share no files with an earlier one
  DECREE_TAKE_OVER = 1024,   // backup: the location's newest one may be another cluster's
  DECREE_PER_SHARD = 2048,   // read, scan: each shard and page may show an instant of its own
  DECREE_TTL_IF_NEW = 4096   // add: only a key that was absent gets `ttl_ms`
};

typedef struct decree_t decree_t;                    // an embedded store, or a client of a cluster
typedef struct decree_error_t decree_error_t;        // why a call failed
typedef struct decree_iterator_t decree_iterator_t;  // a scan in progress
typedef struct decree_batch_t decree_batch_t;        // operations to execute atomically
typedef struct decree_results_t decree_results_t;    // the results of a batch
typedef struct decree_transaction_t decree_transaction_t;  // one run of a transaction's function
typedef struct decree_snapshot_t decree_snapshot_t;        // the store as of one instant

// As the ttl_ms of a put: the key keeps its expiry, and a new key gets none.
#define DECREE_KEEP_TTL (UINT64_C(1) << 63)

// A key and what was read or written. Only the library allocates rows. Key and value are followed
// by a zero byte that their sizes do not count.
struct decree_row_t {
  const char* key;        // never NULL
  size_t key_size;        // in bytes
  const char* value;      // NULL if no value was read
  size_t value_size;      // in bytes
  uint64_t version;       // 0: the key does not exist
  int64_t expires_at_ms;  // Unix time; 0: never
};
typedef struct decree_row_t decree_row_t;  // see the struct

// Options of decree_get.
struct decree_read_options_t {
  size_t struct_size;   // sizeof this struct
  uint32_t timeout_ms;  // 0: the connection's timeout, by default 2 s
  uint32_t flags;       // DECREE_STALE or DECREE_PER_SHARD
};
typedef struct decree_read_options_t decree_read_options_t;  // see the struct

// Options of a write, with at most one condition. In a batch, timeout_ms and idempotency_key are
// set in decree_batch_options_t instead.
struct decree_write_options_t {
  size_t struct_size;           // sizeof this struct
  uint32_t timeout_ms;          // 0: the connection's timeout
  uint32_t flags;               // DECREE_IF_ABSENT, _IF_PRESENT or _IF_VERSION; DECREE_TTL_IF_NEW
  uint64_t ttl_ms;              // the key expires this long after the write; 0: no TTL
  uint64_t if_version;          // only at this version; 0: no condition, unless DECREE_IF_VERSION
  const char* idempotency_key;  // a write repeated under this string runs once; NULL: none
};
typedef struct decree_write_options_t decree_write_options_t;  // see the struct

// Options of decree_scan. A key must satisfy all bounds, in either direction.
struct decree_scan_options_t {
  size_t struct_size;   // sizeof this struct
  uint32_t timeout_ms;  // for each page; 0: the connection's timeout
  uint32_t flags;       // DECREE_REVERSE, DECREE_KEYS_ONLY, DECREE_STALE or DECREE_PER_SHARD
  const char* prefix;   // only keys that start with it
  size_t prefix_size;   // 0: any key
  const char* start;    // only keys at or above it
  size_t start_size;    // 0: no lower bound
  const char* end;      // only keys below it
  size_t end_size;      // 0: no upper bound
  size_t page_rows;     // rows fetched per request, at most 10,000; 0: growing up to 1,000
};
typedef struct decree_scan_options_t decree_scan_options_t;  // see the struct

// Options of decree_batch_execute.
struct decree_batch_options_t {
  size_t struct_size;           // sizeof this struct
  uint32_t timeout_ms;          // 0: the connection's timeout
  uint32_t flags;               // must be 0
  const char* idempotency_key;  // a batch repeated under this string runs once; NULL: none
};
typedef struct decree_batch_options_t decree_batch_options_t;  // see the struct

// Options of decree_snapshot_take.
struct decree_snapshot_options_t {
  size_t struct_size;   // sizeof this struct
  uint32_t timeout_ms;  // 0: the connection's timeout, but at least 10 s
  uint32_t flags;       // must be 0
  const char* prefix;   // only keys that start with it can be read
  size_t prefix_size;   // 0: any key
  uint64_t ttl_ms;      // it outlives a dead program this long, at most an hour; 0: a minute
};
typedef struct decree_snapshot_options_t decree_snapshot_options_t;  // see the struct

// Options of decree_restore_with_options.
struct decree_restore_options_t {
  size_t struct_size;   // sizeof this struct
  uint32_t flags;       // DECREE_RESUME, DECREE_ACCEPT_LOSS, DECREE_OVERWRITE
  int64_t at_ms;        // as for decree_restore_at; 0: the location's newest backup
  const char* prefix;   // only these keys, into a store that may be in use; NULL: a whole restore
  size_t prefix_size;   // in bytes
  const char* scratch;  // where a location's backup is fetched to; NULL: the store's directory
};
typedef struct decree_restore_options_t decree_restore_options_t;  // see the struct

// What a restore has done. The caller sets struct_size, and the library the other fields.
struct decree_restore_summary_t {
  size_t struct_size;  // sizeof this struct
  int64_t time_ms;     // Unix time of the backup; for a directory, of its start
  uint64_t records;    // restored
  uint64_t skipped;    // with a prefix, because their keys exist
  uint64_t expired;    // since the backup, and so not restored
};
typedef struct decree_restore_summary_t decree_restore_summary_t;  // see the struct

// What a cache has done so far. The caller sets struct_size, and the library the other fields.
struct decree_cache_stats_t {
  size_t struct_size;    // sizeof this struct
  uint64_t hits;         // gets that it has answered
  uint64_t misses;       // gets that were sent to a node instead
  uint64_t revocations;  // keys that a leader has told it to drop
  uint64_t bytes;        // that it uses now
};
typedef struct decree_cache_stats_t decree_cache_stats_t;  // see the struct

// The library's release, such as "0.1.0". The string is static.
const char* decree_version(void);
// The name of a code, such as "not_found", or "unknown_code". The string is static.
const char* decree_code_name(int code);

// The code that the failed call returned; DECREE_OK for NULL.
int decree_error_code(const decree_error_t* error);
// The code's name and the details. Valid until the error is freed; empty for NULL.
const char* decree_error_message(const decree_error_t* error);
// After DECREE_PRECONDITION_FAILED, the key's current version; 0 if the key does not exist.
uint64_t decree_error_version(const decree_error_t* error);
// Frees an error.
void decree_error_free(decree_error_t* error);

// Opens the embedded store in `directory`, and creates it if needed. `settings` is NULL or a
// NULL-terminated array of "name=value" strings, such as "shards=4"; docs/c-api.md lists them.
int decree_open(const char* directory, const char* const* settings, decree_t** db,
                decree_error_t** error);
// Creates a new store and closes it; the arguments are as for decree_open. A store with an address
// other than loopback needs this once, unless it has `join` or `bootstrap_expect`. Until then,
// decree_open returns DECREE_NOT_FOUND. DECREE_PRECONDITION_FAILED: a store exists already.
int decree_init(const char* directory, const char* const* settings, decree_error_t** error);
// Saves what can be saved of a closed store without peers that has damaged files. `directory` and
// `settings` are as for decree_open. Without DECREE_ACCEPT_LOSS in `flags` it changes nothing.
// `report` may be NULL, and receives a text that names what is lost.
int decree_recover(const char* directory, const char* const* settings, uint32_t flags,
                   char** report, decree_error_t** error);
// Frees a report from decree_recover.
void decree_report_free(char* report);
// Creates a client for "decree://host:port,host:port/?timeout=500ms". It connects on first use.
int decree_connect(const char* uri, decree_t** db, decree_error_t** error);
// The port that an embedded store bound for its `listen` setting; otherwise 0.
uint16_t decree_listen_port(const decree_t* db);
// Waits until every shard of an embedded store's cluster has a leader. A store that has just joined
// also waits until it has caught up, and the cluster has replaced the voters that it has lost.
int decree_wait_ready(decree_t* db, uint32_t timeout_ms, decree_error_t** error);
// Moves the replicas of an embedded store to the other nodes, and removes it from its cluster. Then
// close it, and delete its directory. DECREE_IMPOSSIBLE: the other nodes cannot take them.
int decree_leave(decree_t* db, uint32_t timeout_ms, decree_error_t** error);
// The statistics of the cache, which "cache=64MiB" turns on in a URI or among the settings.
int decree_cache_stats(const decree_t* db, decree_cache_stats_t* stats, decree_error_t** error);
// Reads an embedded store's certificates and auth file again, as SIGHUP makes decreed do.
// DECREE_INVALID_ARGUMENT names a file that cannot be used; what was read from it before stays.
int decree_read_keys_again(decree_t* db, decree_error_t** error);
// Backs up an embedded store's whole cluster into a new directory, as `decree backup` does.
// Here and below, `directory` may also be the URL of a location (docs/scheduled-backups.md).
int decree_backup(decree_t* db, const char* directory, decree_error_t** error);
// The same with DECREE_FULL or DECREE_TAKE_OVER.
int decree_backup_with_flags(decree_t* db, const char* directory, uint32_t flags,
                             decree_error_t** error);
// Restores a backup into an empty embedded store, as `decree restore` does.
int decree_restore(decree_t* db, const char* directory, decree_error_t** error);
// The same with DECREE_RESUME or DECREE_ACCEPT_LOSS.
int decree_restore_with_flags(decree_t* db, const char* directory, uint32_t flags,
                              decree_error_t** error);
// The same from a location's newest backup that is not from after the Unix time `unix_ms`.
// DECREE_NOT_FOUND if there is none.
int decree_restore_at(decree_t* db, const char* url, int64_t unix_ms, uint32_t flags,
                      decree_error_t** error);
// Any restore. That of a prefix keeps existing keys unless DECREE_OVERWRITE is set, deletes
// nothing, and is not atomic. `summary` may be NULL.
int decree_restore_with_options(decree_t* db, const char* directory,
                                const decree_restore_options_t* options,
                                decree_restore_summary_t* summary, decree_error_t** error);
// Creates a backup location, so that `restore_if_new` may start an empty store there.
int decree_init_backups(const char* url, decree_error_t** error);
// Ends an unfinished restore, after which the store serves what it holds.
int decree_abandon_restore(decree_t* db, decree_error_t** error);
// Stops an embedded store and frees `db`. No other call on `db` may be running.
void decree_close(decree_t* db);
// The same, but returns the error of the last backup that `backup_to` makes. It always frees `db`.
int decree_close_and_report(decree_t* db, decree_error_t** error);

// Reads a key. DECREE_NOT_FOUND if it does not exist. Free the row with decree_row_free.
int decree_get(decree_t* db, const char* key, size_t key_size, const decree_read_options_t* options,
               decree_row_t** row, decree_error_t** error);
// Frees a row from decree_get. Other rows belong to their iterator or results.
void decree_row_free(decree_row_t* row);
// Writes a key. `version` may be NULL, and receives the new version.
int decree_put(decree_t* db, const char* key, size_t key_size, const char* value, size_t value_size,
               const decree_write_options_t* options, uint64_t* version, decree_error_t** error);
// Deletes a key; a missing key is no error. `deleted` may be NULL, and receives 1 if it existed.
int decree_delete(decree_t* db, const char* key, size_t key_size,
                  const decree_write_options_t* options, int* deleted, decree_error_t** error);

// Starts a scan in key order and fetches its first page. Its rows show one instant, unless
// DECREE_PER_SHARD is set. Free the iterator with decree_iterator_free.
int decree_scan(decree_t* db, const decree_scan_options_t* options, decree_iterator_t** iterator,
                decree_error_t** error);
// Sets `row` to the next row, or to NULL at the end. The row is valid until the next call on the
// iterator. After an error, later calls return the same error.
int decree_iterator_next(decree_iterator_t* iterator, const decree_row_t** row,
                         decree_error_t** error);
// Frees an iterator, before or after decree_close.
void decree_iterator_free(decree_iterator_t* iterator);

// Takes a snapshot, whose reads all see one instant. They fail with DECREE_INVALID_ARGUMENT outside
// its prefix, and with DECREE_SNAPSHOT_EXPIRED once it has ended. Threads may share it.
// It is renewed in the background until it is freed.
int decree_snapshot_take(decree_t* db, const decree_snapshot_options_t* options,
                         decree_snapshot_t** snapshot, decree_error_t** error);
// As decree_get.
int decree_snapshot_get(const decree_snapshot_t* snapshot, const char* key, size_t key_size,
                        const decree_read_options_t* options, decree_row_t** row,
                        decree_error_t** error);
// Reads `count` keys. The value of a result is NULL if its key does not exist. Free the results
// with decree_results_free.
int decree_snapshot_multi_get(const decree_snapshot_t* snapshot, const char* const* keys,
                              const size_t* key_sizes, size_t count,
                              const decree_read_options_t* options, decree_results_t** results,
                              decree_error_t** error);
// As decree_scan. The iterator keeps the snapshot.
int decree_snapshot_scan(const decree_snapshot_t* snapshot, const decree_scan_options_t* options,
                         decree_iterator_t** iterator, decree_error_t** error);
// Counts the keys of a range.
int decree_snapshot_count(const decree_snapshot_t* snapshot, const decree_scan_options_t* options,
                          uint64_t* count, decree_error_t** error);
// Releases a snapshot, before or after decree_close.
void decree_snapshot_free(decree_snapshot_t* snapshot);

// Creates an empty batch, or returns NULL if memory is exhausted. If adding an operation fails,
// decree_batch_execute fails with the same code and a message, so one check at the end is enough.
decree_batch_t* decree_batch_create(void);
// Frees a batch.
void decree_batch_free(decree_batch_t* batch);
// Adds a put.
int decree_batch_put(decree_batch_t* batch, const char* key, size_t key_size, const char* value,
                     size_t value_size, const decree_write_options_t* options);
// Adds a delete.
int decree_batch_delete(decree_batch_t* batch, const char* key, size_t key_size,
                        const decree_write_options_t* options);
// Adds the condition that the key has this version, or for 0 that it does not exist.
int decree_batch_check(decree_batch_t* batch, const char* key, size_t key_size, uint64_t version);
// Adds a read. The value of its result is NULL if the key does not exist.
int decree_batch_get(decree_batch_t* batch, const char* key, size_t key_size);
// Adds `delta` to the decimal number in the key; a missing key counts as 0. The value of its result
// is the new number. DECREE_IMPOSSIBLE on execution if the value is no number or would overflow.
int decree_batch_add(decree_batch_t* batch, const char* key, size_t key_size, int64_t delta,
                     const decree_write_options_t* options);
// Adds a touch, which sets the TTL of an existing key and keeps its value; 0 removes the TTL. The
// ttl_ms of the options must be 0.
int decree_batch_touch(decree_batch_t* batch, const char* key, size_t key_size, uint64_t ttl_ms,
                       const decree_write_options_t* options);
// Executes all operations or none, on any keys. The batch can be executed again. `results` may be
// NULL; otherwise free it with decree_results_free.
int decree_batch_execute(decree_t* db, const decree_batch_t* batch,
                         const decree_batch_options_t* options, decree_results_t** results,
                         decree_error_t** error);

// The number of results, one for each operation; 0 for NULL.
size_t decree_results_count(const decree_results_t* results);
// The result of an operation, counted from 0, or NULL if there is none. Valid until the results are
// freed.
const decree_row_t* decree_results_at(const decree_results_t* results, size_t index);
// Frees the results of a batch.
void decree_results_free(decree_results_t* results);

// Returns DECREE_OK to commit. Any other code discards the writes, and decree_transact returns it,
// or DECREE_CANCELLED if it is no decree_code. `txn` is valid until the function returns.
// After a read has failed with DECREE_CONFLICT, the function runs again whatever it returns.
typedef int (*decree_transaction_function_t)(decree_transaction_t* txn, void* context);
// Runs the function, and commits its writes if nothing that it read has changed. Otherwise it runs
// it again, and returns DECREE_CONFLICT at the timeout (0: the connection's). Reads see the run's
// own writes. Any error of the calls below, except DECREE_NOT_FOUND, fails the transaction.
int decree_transact(decree_t* db, decree_transaction_function_t function, void* context,
                    uint32_t timeout_ms, decree_error_t** error);
// Reads a key. Free the row with decree_row_free.
int decree_transaction_get(decree_transaction_t* txn, const char* key, size_t key_size,
                           decree_row_t** row);
// Writes a key at the commit. A ttl_ms of 0 means no TTL.
int decree_transaction_put(decree_transaction_t* txn, const char* key, size_t key_size,
                           const char* value, size_t value_size, uint64_t ttl_ms);
// Deletes a key at the commit.
int decree_transaction_delete(decree_transaction_t* txn, const char* key, size_t key_size);
// Adds to a counter at the commit. It does not read the key, so it does not conflict.
int decree_transaction_increment(decree_transaction_t* txn, const char* key, size_t key_size,
                                 int64_t delta);
// Sets a key's TTL at the commit, likewise; 0 removes it. If the key does not exist, the
// transaction fails with DECREE_PRECONDITION_FAILED.
int decree_transaction_touch(decree_transaction_t* txn, const char* key, size_t key_size,
                             uint64_t ttl_ms);
// Reads the first `page_rows` rows of a range, or for 0 all of them. Only a change up to the last
// of those conflicts. Free the rows with decree_results_free.
int decree_transaction_scan(decree_transaction_t* txn, const decree_scan_options_t* options,
                            decree_results_t** rows);
// Counts the keys of a range. The scans and counts of one run may find 10,000 keys together.
int decree_transaction_count(decree_transaction_t* txn, const decree_scan_options_t* options,
                             uint64_t* count);

#ifdef __cplusplus
}
#endif

// NOLINTEND(readability-identifier-naming, modernize-use-using)
