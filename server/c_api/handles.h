// The objects that several parts of the C API share.
#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "decree/c.h"
#include "decree/node.h"
#include "server/c_api/errors.h"

// NOLINTNEXTLINE(readability-identifier-naming): named by the C header.
struct decree_t {
  std::unique_ptr<decree::Node> node;  // null for a client of a cluster
  decree::Client client;
};

// NOLINTNEXTLINE(readability-identifier-naming): named by the C header.
struct decree_snapshot_t {
  decree::Snapshot reads;
};

namespace decree::c_api {

template <class Body>
int WithNode(decree_t* db, Effect effect, decree_error_t** error, const Body& body) {
  return Guard(effect, error, [&]() -> Status {
    if (db == nullptr) return NullArgument("db");
    if (!db->node) return Error(Errc::kInvalidArgument, "this call needs a store from decree_open");
    return body(*db->node);
  });
}

// A decree_row_t with the bytes that it points to. It cannot be moved, as that would move them.
class OwnedRow : public decree_row_t {
 public:
  OwnedRow(std::string key_bytes, std::optional<std::string> value_bytes, Version row_version,
           std::optional<std::chrono::system_clock::time_point> expiry)
      : decree_row_t{}, key_(std::move(key_bytes)), value_(std::move(value_bytes)) {
    key = key_.c_str();
    key_size = key_.size();
    if (value_) {
      value = value_->c_str();
      value_size = value_->size();
    }
    version = row_version.value;
    if (expiry) {
      expires_at_ms =
          std::chrono::duration_cast<std::chrono::milliseconds>(expiry->time_since_epoch()).count();
    }
  }
  OwnedRow(const OwnedRow&) = delete;
  OwnedRow& operator=(const OwnedRow&) = delete;

 private:
  const std::string key_;
  const std::optional<std::string> value_;
};

}  // namespace decree::c_api

// NOLINTNEXTLINE(readability-identifier-naming): named by the C header.
struct decree_results_t {
  std::deque<decree::c_api::OwnedRow> rows;
};
