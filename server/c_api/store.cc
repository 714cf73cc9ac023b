// Opening, connecting, and the operations on one key.
#include <chrono>
#include <cstring>
#include <memory>
#include <utility>

#include "decree/c.h"
#include "server/c_api/arguments.h"
#include "server/c_api/errors.h"
#include "server/c_api/get_row.h"
#include "server/c_api/handles.h"
#include "server/c_api/settings.h"

namespace decree::c_api {

// Functions with C linkage are the same in every namespace.
extern "C" {

const char* decree_version() { return DECREE_VERSION; }

int decree_open(const char* directory, const char* const* settings, decree_t** db,
                decree_error_t** error) {
  SetOutput(db, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    auto options = ParseSettings(directory, settings);
    if (!options) return options.error();
    auto node = Node::Open(std::move(*options));
    if (!node) return node.error();
    Client client = (*node)->client();
    *db = new decree_t{std::move(*node), std::move(client)};
    return {};
  });
}

int decree_init(const char* directory, const char* const* settings, decree_error_t** error) {
  return Guard(Effect::kWrite, error, [&]() -> Status {
    auto options = ParseSettings(directory, settings);
    return options ? Node::Init(std::move(*options)) : options.error();
  });
}

int decree_recover(const char* directory, const char* const* settings, uint32_t flags,
                   char** report, decree_error_t** error) {
  SetOutput(report, nullptr);
  const bool accept_loss = (flags & DECREE_ACCEPT_LOSS) != 0;
  return Guard(accept_loss ? Effect::kWrite : Effect::kNone, error, [&]() -> Status {
    if ((flags & ~uint32_t{DECREE_ACCEPT_LOSS}) != 0) {
      return Error(Errc::kInvalidArgument, "a recovery accepts only DECREE_ACCEPT_LOSS");
    }
    const auto options = ParseSettings(directory, settings);
    if (!options) return options.error();
    const auto recovered = Node::Recover(options->dirs, {accept_loss});
    if (!recovered) return recovered.error();
    if (report == nullptr) return {};
    *report = new char[recovered->text.size() + 1]();
    recovered->text.copy(*report, recovered->text.size());
    return {};
  });
}

void decree_report_free(char* report) { const std::unique_ptr<char[]> owned(report); }

int decree_connect(const char* uri, decree_t** db, decree_error_t** error) {
  SetOutput(db, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (uri == nullptr) return NullArgument("uri");
    if (db == nullptr) return NullArgument("db");
    auto client = Client::Connect(std::string_view(uri));
    if (!client) return client.error();
    *db = new decree_t{nullptr, std::move(*client)};
    return {};
  });
}

uint16_t decree_listen_port(const decree_t* db) {
  return db != nullptr && db->node ? db->node->rpc_port() : 0;
}

int decree_wait_ready(decree_t* db, uint32_t timeout_ms, decree_error_t** error) {
  return WithNode(db, Effect::kNone, error, [&](Node& node) {
    return node.WaitReady(std::chrono::milliseconds(timeout_ms));
  });
}

int decree_leave(decree_t* db, uint32_t timeout_ms, decree_error_t** error) {
  return WithNode(db, Effect::kWrite, error,
                  [&](Node& node) { return node.Leave(std::chrono::milliseconds(timeout_ms)); });
}

int decree_cache_stats(const decree_t* db, decree_cache_stats_t* stats, decree_error_t** error) {
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (stats == nullptr) return NullArgument("stats");
    const std::size_t size = stats->struct_size;
    if (Status sized = CheckStructSize(size, sizeof *stats, sizeof *stats, "stats"); !sized) {
      return sized;
    }
    std::memset(stats, 0, size);
    stats->struct_size = size;
    if (db == nullptr) return NullArgument("db");
    const CacheStatistics counted = db->client.CacheStats();
    *stats = {size, counted.hits, counted.misses, counted.revocations, counted.bytes};
    return {};
  });
}

int decree_read_keys_again(decree_t* db, decree_error_t** error) {
  return WithNode(db, Effect::kNone, error, [](Node& node) { return node.ReadKeysAgain(); });
}

void decree_close(decree_t* db) { decree_close_and_report(db, nullptr); }

int decree_close_and_report(decree_t* db, decree_error_t** error) {
  // Time for a member of a cluster to hand over the shards that it leads.
  static constexpr std::chrono::seconds kGrace{5};
  const std::unique_ptr<decree_t> owned(db);
  return Guard(Effect::kNone, error, [&] {
    return owned && owned->node ? owned->node->StopAndReport(kGrace) : Status();
  });
}

int decree_get(decree_t* db, const char* key, size_t key_size, const decree_read_options_t* options,
               decree_row_t** row, decree_error_t** error) {
  SetOutput(row, nullptr);
  return Guard(Effect::kNone, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    return GetOwnedRow(db->client, key, key_size, options, row);
  });
}

void decree_row_free(decree_row_t* row) { delete static_cast<OwnedRow*>(row); }

int decree_put(decree_t* db, const char* key, size_t key_size, const char* value, size_t value_size,
               const decree_write_options_t* options, uint64_t* version, decree_error_t** error) {
  // Set last, because `version` may point to the options' if_version.
  Version new_version;
  const int code = Guard(Effect::kWrite, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    const auto bytes = ToValue(value, value_size);
    if (!bytes) return bytes.error();
    const auto write = ToOptions(options);
    if (!write) return write.error();
    const auto written = db->client.Put(*name, *bytes, *write);
    if (!written) return written.error();
    new_version = *written;
    return {};
  });
  SetOutput(version, new_version.value);
  return code;
}

int decree_delete(decree_t* db, const char* key, size_t key_size,
                  const decree_write_options_t* options, int* deleted, decree_error_t** error) {
  SetOutput(deleted, 0);
  return Guard(Effect::kWrite, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    const auto name = ToKey(key, key_size);
    if (!name) return name.error();
    const auto write = ToOptions(options);
    if (!write) return write.error();
    const auto existed = db->client.Del(*name, *write);
    if (!existed) return existed.error();
    SetOutput(deleted, *existed ? 1 : 0);
    return {};
  });
}

}  // extern "C"
}  // namespace decree::c_api
