// The fields and columns beside key and value: Decree's own, and those in which other stores keep
// an expiry or an encoding.
#pragma once

#include <string>
#include <string_view>

#include "client/cli/input/input_notes.h"
#include "client/cli/input/input_options.h"
#include "client/cli/input/record_fields.h"

namespace decree::cli::input {

enum class FieldRole {
  kNone,
  kEnc,
  kTtl,
  kExpiresAt,
  // Of other stores.
  kBase64Flag,
  kTtlSeconds,
  kTtlMilliseconds,
  kExpiryTime,
};

FieldRole RoleOf(std::string_view name, const InputOptions& options);

// `role` must not be kNone.
void SetField(FieldRole role, const std::string& name, std::string_view content,
              RecordFields& fields, InputNotes& notes);

// Warns that keys will not expire, if the name of a field that is not read suggests an expiry.
void WarnIfExpiry(const std::string& name, InputNotes& notes);

}  // namespace decree::cli::input
