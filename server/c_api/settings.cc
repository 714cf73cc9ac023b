#include "server/c_api/settings.h"

#include <string>
#include <string_view>

#include "kv/base/byte_size.h"
#include "server/c_api/errors.h"
#include "server/net/node_settings.h"

namespace decree::c_api {
namespace {

// Two fields of NodeOptions are named unlike their flags. C programs may use either name.
std::string_view FlagName(std::string_view name) {
  if (name == "memory_bytes") return "memory";
  return name == "dirs" ? "data" : name;
}

Status ParseSetting(std::string_view text, NodeOptions& options) {
  const auto invalid = [text](const std::string& problem) {
    const std::size_t url = text.find("://");  // the rest of it may hold a secret
    const std::string shown = std::string(text.substr(0, url)) + (url == text.npos ? "" : "://...");
    return Error(Errc::kInvalidArgument, "setting \"" + shown + "\": " + problem);
  };
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos) return invalid("expected name=value");
  const std::string name(FlagName(text.substr(0, equals)));
  // It concerns the program's own gets, so decreed has no such flag.
  if (name == "client_cache_bytes" || name == "cache") {
    const std::optional<std::uint64_t> bytes = ParseByteSize(text.substr(equals + 1));
    if (!bytes) return invalid("expected a size such as 64MiB");
    options.client_cache_bytes = *bytes;
    return {};
  }
  const Setting* const setting = FindSetting(NodeSettings(), name);
  if (setting == nullptr) {
    std::string names;
    for (const Setting& each : NodeSettings()) names.append(each.name).append(", ");
    return invalid("unknown name; use one of " + names + "cache");
  }
  if (equals + 1 == text.size()) return invalid("the value is empty; omit the setting instead");
  const ExpectedValue expected = setting->field.parse(text.substr(equals + 1), options);
  if (!expected.empty()) return invalid("expected " + expected);
  return {};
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
