// Transactions.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "decree/c.h"
#include "server/c_api/arguments.h"
#include "server/c_api/errors.h"
#include "server/c_api/handles.h"

// NOLINTNEXTLINE(readability-identifier-naming): named by the C header.
struct decree_transaction_t {
  decree::Transaction& run;
  // Of the first call that failed. The others must not commit without it.
  int failure = DECREE_OK;
  std::string failure_detail;
};

namespace decree::c_api {
namespace {

template <class Body>
int InTransaction(decree_transaction_t* txn, const Body& body) {
  if (txn == nullptr) return DECREE_INVALID_ARGUMENT;
  if (txn->failure != DECREE_OK) return txn->failure;
  const int code = Guard(Effect::kNone, nullptr, [&] {
    Status status = body(txn->run);
    if (!status) txn->failure_detail = status.error().detail();
    return status;
  });
  if (code != DECREE_NOT_FOUND) txn->failure = code;
  return code;
}

}  // namespace

extern "C" {

int decree_transact(decree_t* db, decree_transaction_function_t function, void* context,
                    uint32_t timeout_ms, decree_error_t** error) {
  const auto run_once = [&](Transaction& run) -> Status {
    decree_transaction_t txn{run};
    const int code = function(&txn, context);
    if (txn.failure != DECREE_OK) return Error(static_cast<Errc>(txn.failure), txn.failure_detail);
    if (code == DECREE_OK) return {};
    const bool known = code > 0 && code <= static_cast<int>(kMaxErrc);
    return Error(known ? static_cast<Errc>(code) : Errc::kCancelled,
                 "the transaction's function returned " + std::to_string(code));
  };
  return Guard(Effect::kWrite, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    if (function == nullptr) return NullArgument("function");
    return db->client.Transact(run_once, {.timeout = std::chrono::milliseconds(timeout_ms)});
  });
}

int decree_transaction_get(decree_transaction_t* txn, const char* key, size_t key_size,
                           decree_row_t** row) {
  SetOutput(row, nullptr);
  return InTransaction(txn, [&](Transaction& run) -> Status {
    if (row == nullptr) return NullArgument("row");
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    Result<Value> found = run.Get(*name);
    if (!found) return found.error();
    *row = new OwnedRow(std::string(*name), std::move(found->value), found->version,
                        found->expires_at);
    return {};
  });
}

int decree_transaction_put(decree_transaction_t* txn, const char* key, size_t key_size,
                           const char* value, size_t value_size, uint64_t ttl_ms) {
  return InTransaction(txn, [&](Transaction& run) -> Status {
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    const auto bytes = ToValue(value, value_size);
    if (!bytes) return bytes.error();
    const auto ttl = ToTtl(ttl_ms);
    if (!ttl) return ttl.error();
    run.Put(*name, *bytes, *ttl);
    return {};
  });
}

int decree_transaction_delete(decree_transaction_t* txn, const char* key, size_t key_size) {
  return InTransaction(txn, [&](Transaction& run) -> Status {
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    run.Del(*name);
    return {};
  });
}

int decree_transaction_increment(decree_transaction_t* txn, const char* key, size_t key_size,
                                 int64_t delta) {
  return InTransaction(txn, [&](Transaction& run) -> Status {
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    run.Increment(*name, delta);
    return {};
  });
}

int decree_transaction_touch(decree_transaction_t* txn, const char* key, size_t key_size,
                             uint64_t ttl_ms) {
  return InTransaction(txn, [&](Transaction& run) -> Status {
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    const auto ttl = ToTtl(ttl_ms);
    if (!ttl) return ttl.error();
    run.Touch(*name, *ttl);
    return {};
  });
}

// A page also ends at its size in bytes, so the rows may take several.
int decree_transaction_scan(decree_transaction_t* txn, const decree_scan_options_t* options,
                            decree_results_t** rows) {
  SetOutput(rows, nullptr);
  return InTransaction(txn, [&](Transaction& run) -> Status {
    if (rows == nullptr) return NullArgument("rows");
    Result<ScanOptions> scan = ToOptions(options);
    if (!scan) return scan.error();
    const bool limited = options != nullptr && options->page_rows != 0;
    auto found = std::make_unique<decree_results_t>();
    for (bool complete = false; !complete && scan->limit > 0;) {
      Result<ScanPage> page = run.Scan(*scan);
      if (!page) return page.error();
      complete = page->complete;
      for (Row& row : page->rows) {
        scan->after = row.key;
        if (limited) --scan->limit;
        found->rows.emplace_back(
            row.key, scan->keys_only ? std::nullopt : std::optional(std::move(row.value)),
            row.version, row.expires_at);
      }
    }
    *rows = found.release();
    return {};
  });
}

int decree_transaction_count(decree_transaction_t* txn, const decree_scan_options_t* options,
                             uint64_t* count) {
  SetOutput(count, 0);
  return InTransaction(txn, [&](Transaction& run) -> Status {
    if (count == nullptr) return NullArgument("count");
    const Result<ScanOptions> scan = ToOptions(options);
    if (!scan) return scan.error();
    const Result<std::uint64_t> counted = run.Count(*scan);
    if (!counted) return counted.error();
    *count = *counted;
    return {};
  });
}

}  // extern "C"
}  // namespace decree::c_api
