#include "server/c_api/settings.h"

#include <algorithm>
#include <charconv>
#include <concepts>
#include <string>
#include <string_view>

#include "kv/base/byte_size.h"
#include "server/c_api/errors.h"

namespace decree::c_api {
namespace {

// Each returns what it expected, or nothing on success.
using Expected = std::string_view;

Expected ParseValue(std::string_view text, std::string& field) {
  field = text;
  return {};
}

Expected ParseValue(std::string_view text, std::optional<std::string>& field) {
  field = text;
  return {};
}

Expected ParseValue(std::string_view text, std::vector<std::string>& field) {
  field.emplace_back(text);
  return text.empty() ? "a value" : "";
}

Expected ParseValue(std::string_view text, bool& field) {
  field = text == "true" || text == "on" || text == "1";
  return field || text == "false" || text == "off" || text == "0" ? "" : "true or false, on or off";
}

template <std::unsigned_integral Number>
Expected ParseValue(std::string_view text, Number& field) {
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), field);
  return parsed.ec == std::errc() && parsed.ptr == end ? "" : "an unsigned integer in range";
}

Expected ParseValue(std::string_view text, std::chrono::milliseconds& field) {
  const auto parsed = ParseDuration(text);
  if (!parsed) return "a duration such as 30s";
  field = *parsed;
  return {};
}

template <auto Field>
Expected ParseField(std::string_view text, NodeOptions& options) {
  return ParseValue(text, options.*Field);
}

Expected ParseShards(std::string_view text, NodeOptions& options) {
  options.shards = kAutoShards;
  return text == "auto" ? Expected() : ParseValue(text, options.shards);
}

Expected ParseMemory(std::string_view text, NodeOptions& options) {
  if (ParseValue(text, options.memory_bytes).empty()) return {};
  const std::optional<std::uint64_t> bytes = ParseByteSize(text);
  options.memory_bytes = bytes.value_or(0);
  return bytes ? "" : "a size such as 512MiB, or a number of bytes";
}

// One address, or several with commas between them.
Expected ParseJoin(std::string_view text, NodeOptions& options) {
  for (;;) {
    const std::size_t comma = text.find(',');
    const Expected expected = ParseValue(text.substr(0, comma), options.join);
    if (!expected.empty() || comma == std::string_view::npos) return expected;
    text.remove_prefix(comma + 1);
  }
}

// The flags of decreed are also accepted, without their leading dashes.
std::string FieldName(std::string name) {
  std::ranges::replace(name, '-', '_');
  if (name == "memory") return "memory_bytes";
  return name == "data" ? "dirs" : name;
}

struct Setting {
  std::string_view name;
  Expected (*parse)(std::string_view, NodeOptions&);
};

// The names are those of the fields of NodeOptions.
constexpr Setting kSettings[] = {
    {"dirs", ParseField<&NodeOptions::dirs>},
    {"create_if_missing", ParseField<&NodeOptions::create_if_missing>},
    {"shards", ParseShards},
    {"replicas", ParseField<&NodeOptions::replicas>},
    {"format_level", ParseField<&NodeOptions::format_level>},
    {"workers", ParseField<&NodeOptions::workers>},
    {"memory_bytes", ParseMemory},
    {"name", ParseField<&NodeOptions::name>},
    {"zone", ParseField<&NodeOptions::zone>},
    {"all_shards", ParseField<&NodeOptions::all_shards>},
    {"listen", ParseField<&NodeOptions::listen>},
    {"advertise", ParseField<&NodeOptions::advertise>},
    {"http", ParseField<&NodeOptions::http>},
    {"join", ParseJoin},
    {"join_timeout", ParseField<&NodeOptions::join_timeout>},
    {"bootstrap_expect", ParseField<&NodeOptions::bootstrap_expect>},
    {"tls_cert", ParseField<&NodeOptions::tls_cert>},
    {"tls_key", ParseField<&NodeOptions::tls_key>},
    {"tls_ca", ParseField<&NodeOptions::tls_ca>},
    {"auth_file", ParseField<&NodeOptions::auth_file>},
    {"insecure", ParseField<&NodeOptions::insecure>},
    {"leases", ParseField<&NodeOptions::leases>},
    {"backup_to", ParseField<&NodeOptions::backup_to>},
    {"backup_every", ParseField<&NodeOptions::backup_every>},
    {"backup_keep_all", ParseField<&NodeOptions::backup_keep_all>},
    {"backup_keep", ParseField<&NodeOptions::backup_keep>},
    {"restore_if_new", ParseField<&NodeOptions::restore_if_new>},
};

Status ParseSetting(std::string_view text, NodeOptions& options) {
  const auto invalid = [text](const std::string& problem) {
    const std::size_t url = text.find("://");  // the rest of it may hold a secret
    const std::string shown = std::string(text.substr(0, url)) + (url == text.npos ? "" : "://...");
    return Error(Errc::kInvalidArgument, "setting \"" + shown + "\": " + problem);
  };
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos) return invalid("expected name=value");
  const std::string name = FieldName(std::string(text.substr(0, equals)));
  std::string names;
  for (const Setting& setting : kSettings) {
    if (setting.name == name) {
      const Expected expected = setting.parse(text.substr(equals + 1), options);
      if (expected.empty()) return {};
      return invalid("expected " + std::string(expected));
    }
    names.append(names.empty() ? "" : ", ").append(setting.name);
  }
  return invalid("unknown name; use one of " + names);
}

}  // namespace

Result<NodeOptions> ParseSettings(const char* directory, const char* const* settings) {
  if (directory == nullptr) return NullArgument("directory");
  if (*directory == '\0')
    return Error(Errc::kInvalidArgument, "directory must not be an empty string");
  NodeOptions options;
  options.dirs = {directory};
  for (; settings != nullptr && *settings != nullptr; ++settings) {
    if (const Status parsed = ParseSetting(*settings, options); !parsed) return parsed.error();
  }
  return options;
}

}  // namespace decree::c_api
