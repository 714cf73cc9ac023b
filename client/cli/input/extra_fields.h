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
  kExpiryTime,      // also the one that --expiry-column names
  kPossibleExpiry,  // by its name
};

FieldRole RoleOf(std::string_view name, const InputOptions& options);

// `role` must not be kNone. An error refuses the file, because every record may have this field.
Status SetField(FieldRole role, const std::string& name, std::string_view content,
                const InputOptions& options, RecordFields& fields, InputNotes& notes);

}  // namespace decree::cli::input
