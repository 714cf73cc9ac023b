// The dashboard at /ui/: files of server/ui, which the build makes a part of the program.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/net/http/http_message.h"

namespace decree::net {

inline constexpr std::string_view kUiPrefix = "/ui/";

struct UiFile {
  std::string_view name;
  std::string_view content_type;
  std::uint64_t version;  // of its bytes
  std::string_view body;
};
extern const std::span<const UiFile> kUiFiles;  // written by server/ui/embed.cmake

// Also / and /ui, which lead there.
constexpr bool IsUi(std::string_view path) {
  return path == "/" || path == "/ui" || path.starts_with(kUiPrefix);
}

// For a path that IsUi.
HttpResponse UiResponse(const HttpRequest& request, std::string_view path);

// Tags an answer with the version of its bytes; a browser that has them is told so instead.
void TagAnswer(HttpResponse& response, std::uint64_t version,
               const std::optional<std::string>& if_none_match);

}  // namespace decree::net
