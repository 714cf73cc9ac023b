#include "server/net/http/handlers/http_ui.h"

#include <algorithm>

#include "server/net/http/http_target.h"

namespace decree::net {
namespace {

// The page needs nothing from elsewhere, runs no script but its own files, and is nobody's frame:
// what it shows has been written by people and other programs.
constexpr std::string_view kPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

HttpResponse FileResponse(const HttpRequest& request, const UiFile& file) {
  HttpResponse response;
  response.AddField("Cache-Control", "no-cache");  // kept, but asked about: a node may be upgraded
  response.AddField("Content-Security-Policy", kPolicy);
  response.AddField("Referrer-Policy", "no-referrer");
  response.content_type = file.content_type;
  response.body = file.body;
  TagAnswer(response, file.version, request.if_none_match);
  return response;
}

}  // namespace

void TagAnswer(HttpResponse& response, std::uint64_t version,
               const std::optional<std::string>& if_none_match) {
  response.AddField("ETag", '"' + std::to_string(version) + '"');
  if (!if_none_match || !NamesVersion(*if_none_match, version)) return;
  response.status = 304;
  response.content_type.clear();
  response.body.clear();
}

HttpResponse UiResponse(const HttpRequest& request, std::string_view path) {
  if (!request.safe()) return MethodNotAllowed(request.method, "GET, HEAD");
  if (path.size() < kUiPrefix.size()) {
    HttpResponse response;
    response.status = 308;
    response.content_type = "text/plain";
    response.body =
        "Decree: keys are at /v1/kv/{key}, the dashboard at /ui/, the API reference at "
        "/openapi.json\n";
    // Relative, so that it also holds behind a proxy that serves the node under a sub-path.
    response.AddField("Location", kUiPrefix.substr(1));
    return response;
  }
  const std::string_view name = path == kUiPrefix ? "index.html" : path.substr(kUiPrefix.size());
  const auto file = std::find_if(kUiFiles.begin(), kUiFiles.end(),
                                 [name](const UiFile& one) { return one.name == name; });
  return file == kUiFiles.end() ? NotFoundRoute(path) : FileResponse(request, *file);
}

}  // namespace decree::net
