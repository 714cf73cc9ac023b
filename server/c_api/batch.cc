// Batches and their results.
#include <memory>
#include <new>
#include <string>
#include <utility>

#include "decree/c.h"
#include "server/c_api/arguments.h"
#include "server/c_api/errors.h"
#include "server/c_api/handles.h"

// NOLINTBEGIN(readability-identifier-naming): named by the C header.
struct decree_batch_t {
  decree::WriteBatch operations;
  // Of the first operation that could not be added. The rest must not run without it.
  int failure = DECREE_OK;
  std::string failure_detail;
};
// NOLINTEND(readability-identifier-naming)

namespace decree::c_api {
namespace {

// `append` takes the converted key and options, and returns a Status.
template <class Append>
int AppendOperation(decree_batch_t* batch, const char* key, size_t key_size,
                    const decree_write_options_t* options, const Append& append) {
  if (batch == nullptr) return DECREE_INVALID_ARGUMENT;
  if (batch->failure != DECREE_OK) return batch->failure;
  const auto convert_and_append = [&]() -> Status {
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    const auto write = ToOptions(options);
    if (!write) return write.error();
    return append(*name, *write);
  };
  batch->failure = Guard(Effect::kNone, nullptr, [&] {
    Status appended = convert_and_append();
    if (!appended) batch->failure_detail = appended.error().detail();
    return appended;
  });
  return batch->failure;
}

Error FailureOf(const decree_batch_t& batch) {
  return {static_cast<Errc>(batch.failure),
          "operation " + std::to_string(batch.operations.size()) + ": " +
              (batch.failure_detail.empty() ? "out of memory" : batch.failure_detail)};
}

}  // namespace

extern "C" {

decree_batch_t* decree_batch_create() { return new (std::nothrow) decree_batch_t; }

void decree_batch_free(decree_batch_t* batch) { delete batch; }

int decree_batch_put(decree_batch_t* batch, const char* key, size_t key_size, const char* value,
                     size_t value_size, const decree_write_options_t* options) {
  return AppendOperation(batch, key, key_size, options,
                         [&](std::string_view name, const WriteOptions& write) -> Status {
                           const auto bytes = ToValue(value, value_size);
                           if (!bytes) return bytes.error();
                           batch->operations.Put(name, *bytes, write);
                           return {};
                         });
}

int decree_batch_delete(decree_batch_t* batch, const char* key, size_t key_size,
                        const decree_write_options_t* options) {
  return AppendOperation(batch, key, key_size, options,
                         [&](std::string_view name, const WriteOptions& write) -> Status {
                           batch->operations.Del(name, write);
                           return {};
                         });
}

int decree_batch_check(decree_batch_t* batch, const char* key, size_t key_size, uint64_t version) {
  return AppendOperation(batch, key, key_size, nullptr,
                         [&](std::string_view name, const WriteOptions&) -> Status {
                           batch->operations.Check(name, Version{version});
                           return {};
                         });
}

int decree_batch_get(decree_batch_t* batch, const char* key, size_t key_size) {
  return AppendOperation(batch, key, key_size, nullptr,
                         [&](std::string_view name, const WriteOptions&) -> Status {
                           batch->operations.Get(name);
                           return {};
                         });
}

int decree_batch_add(decree_batch_t* batch, const char* key, size_t key_size, int64_t delta,
                     const decree_write_options_t* options) {
  return AppendOperation(batch, key, key_size, options,
                         [&](std::string_view name, const WriteOptions& write) -> Status {
                           batch->operations.Add(name, delta, write);
                           return {};
                         });
}

int decree_batch_touch(decree_batch_t* batch, const char* key, size_t key_size, uint64_t ttl_ms,
                       const decree_write_options_t* options) {
  return AppendOperation(batch, key, key_size, options,
                         [&](std::string_view name, const WriteOptions& write) -> Status {
                           if (write.ttl.count() != 0) {
                             return Error(Errc::kInvalidArgument,
                                          "pass the TTL of a touch as its ttl_ms argument");
                           }
                           const auto ttl = ToTtl(ttl_ms);
                           if (!ttl) return ttl.error();
                           batch->operations.Touch(name, *ttl, write);
                           return {};
                         });
}

int decree_batch_execute(decree_t* db, const decree_batch_t* batch,
                         const decree_batch_options_t* options, decree_results_t** results,
                         decree_error_t** error) {
  SetOutput(results, nullptr);
  return Guard(Effect::kWrite, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    if (batch == nullptr) return NullArgument("batch");
    if (batch->failure != DECREE_OK) return FailureOf(*batch);
    const auto execution = ToOptions(options);
    if (!execution) return execution.error();
    auto executed = db->client.Execute(batch->operations, *execution);
    if (!executed) return executed.error();
    if (results == nullptr) return {};
    auto owned = std::make_unique<decree_results_t>();
    for (OpResult& result : *executed) {
      owned->rows.emplace_back(batch->operations.ops().at(owned->rows.size()).key,
                               std::move(result.value), result.version, result.expires_at);
    }
    *results = owned.release();
    return {};
  });
}

size_t decree_results_count(const decree_results_t* results) {
  return results != nullptr ? results->rows.size() : 0;
}

const decree_row_t* decree_results_at(const decree_results_t* results, size_t index) {
  return index < decree_results_count(results) ? &results->rows[index] : nullptr;
}

void decree_results_free(decree_results_t* results) { delete results; }

}  // extern "C"
}  // namespace decree::c_api
