// Who may ask for what, at a door that asks who one is.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "kv/api/rpc.h"
#include "server/net/auth/guard.h"
#include "server/net/http/http_message.h"

namespace decree::net {

// To whoever shows a token that Guard::With cannot judge yet.
inline constexpr char kTokenNotHeardOf[] =
    "the token is not known yet, because this node is starting or waits for a restore; retry later";

// Whether what is at that path are keys: all that a token with a prefix may ask for.
bool IsData(std::string_view path);

// Limits a range of keys to those that the access allows: what is asked for below its prefix stays,
// what is above becomes the prefix. False: they have nothing in common.
bool Narrow(std::string_view allowed, std::string* prefix);

// Over HTTP. Nullopt: the request may go on; if only with keys of one prefix, it says so from then
// on (HttpRequest::only_prefix), and whoever knows its keys looks.
std::optional<HttpResponse> Refusal(Guard& guard, const Visitor& visitor, HttpRequest& request);
HttpResponse OutsideThePrefix(std::string_view allowed);
// For a request with HttpRequest::read_only. `parse_error` is empty if the batch is well-formed.
HttpResponse NotAReadOnlyBatch(const std::string& parse_error);

// The same where nobody says who he is.
std::optional<HttpResponse> RefusalToPage(const HttpRequest& request, std::string_view own_page);

// All checks of a request before it is routed. Nullopt: it may go on. Without a guard, everybody
// is admitted. A CORS preflight ends here too, because it carries no credentials.
std::optional<HttpResponse> Screen(Guard* guard, const Visitor& visitor, HttpPart part,
                                   HttpRequest& request);

// A native client's. Empty: the request may go on, with a scan or watch narrowed to what is
// allowed; else the reason why not.
std::string WhyNot(const Access& access, RpcRequest& request);

}  // namespace decree::net
