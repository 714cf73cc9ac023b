#include "server/c_api/errors.h"

#include <string>

// NOLINTNEXTLINE(readability-identifier-naming): named by the C header.
struct decree_error_t {
  int code;
  std::string message;
  std::uint64_t version;
};

namespace decree::c_api {

static_assert(DECREE_SNAPSHOT_EXPIRED == static_cast<int>(kMaxErrc),
              "add the new code to decree/c.h");

int Report(Errc code, std::string_view detail, Version present, decree_error_t** out) noexcept {
  const int number = static_cast<int>(code);
  if (out == nullptr) return number;
  try {
    *out = new decree_error_t{number, Error(code, std::string(detail)).ToString(), present.value};
  } catch (const std::exception&) {
    *out = nullptr;
  }
  return number;
}

Error NullArgument(std::string_view name) {
  return {Errc::kInvalidArgument, std::string(name) + " must not be NULL"};
}

}  // namespace decree::c_api

const char* decree_code_name(int code) {
  if (code < 0 || code > static_cast<int>(decree::kMaxErrc)) return "unknown_code";
  // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the names are string literals.
  return decree::ErrcName(static_cast<decree::Errc>(code)).data();
}

int decree_error_code(const decree_error_t* error) {
  return error != nullptr ? error->code : DECREE_OK;
}

const char* decree_error_message(const decree_error_t* error) {
  return error != nullptr ? error->message.c_str() : "";
}

uint64_t decree_error_version(const decree_error_t* error) {
  return error != nullptr ? error->version : 0;
}

void decree_error_free(decree_error_t* error) { delete error; }
