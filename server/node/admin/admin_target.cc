#include "server/node/admin/admin_target.h"

#include <charconv>

#include "kv/base/url.h"

namespace decree::node {
namespace {

constexpr std::string_view kPrefix = "/v1/admin/";

// Splits at the first separator; the second half is empty if there is none.
std::pair<std::string_view, std::string_view> SplitAt(std::string_view text, char separator) {
  const std::size_t at = text.find(separator);
  if (at == std::string_view::npos) return {text, {}};
  return {text.substr(0, at), text.substr(at + 1)};
}

}  // namespace

std::optional<std::uint64_t> ParseNumber(std::string_view digits) {
  std::uint64_t value = 0;
  const char* end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(digits.data(), end, value);
  if (digits.empty() || stop != end || error != std::errc()) return std::nullopt;
  return value;
}

Result<AdminTarget> ParseAdminTarget(std::string_view target) {
  const Error unknown(Errc::kNotFound, "no such resource");
  if (!target.starts_with(kPrefix)) return unknown;
  const url::Parts parts = url::SplitPathAndQuery(target);
  const std::string_view path = parts.path.substr(kPrefix.size());
  AdminTarget parsed;
  const auto [resource, action] = SplitAt(path, ':');
  const auto [collection, name] = SplitAt(resource, '/');
  if (collection.empty() || name.find('/') != std::string_view::npos) return unknown;
  if (resource.size() > collection.size() && name.empty()) return unknown;
  parsed.collection = collection;
  parsed.item = name;
  parsed.action = action;
  for (const url::Parameter& parameter : url::SplitQuery(parts.query)) {
    if (parameter.name.empty()) {
      return Error(Errc::kInvalidArgument, "a query parameter has no name; expected name=value");
    }
    parsed.query[std::string(parameter.name)] = parameter.value;
  }
  return parsed;
}

}  // namespace decree::node
