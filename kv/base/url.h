// URL syntax for HTTP targets, admin targets and decree:// URIs, implemented with Boost.URL.
//
// The syntax is a superset of RFC 3986: a component may hold any byte except the delimiter that
// ends it, because clients send keys such as "{user}|é" unescaped. Splitting neither decodes nor
// validates escapes. All returned views point into the argument or to static storage.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace decree::url {

// A component that is absent is empty.
struct Parts {
  std::string_view authority;
  std::string_view path;
  std::string_view query;
};

// path ["?" query]. '#' is an ordinary byte.
Parts SplitPathAndQuery(std::string_view text);

// What follows "scheme://": authority [path] ["?" query]. '#' is an ordinary byte.
Parts SplitAfterScheme(std::string_view text);

// An HTTP request target in origin form ("/a?b") or absolute form ("http://host/a?b"). Drops the
// fragment. "//a" is a path. An authority extends to the next '/'; without one the path is "/".
Parts SplitRequestTarget(std::string_view text);

struct Parameter {
  std::string_view text;  // "name=value", as written
  std::string_view name;
  std::string_view value;
};
// The parameters in order. Empty ones are kept, except after a final '&'.
std::vector<Parameter> SplitQuery(std::string_view query);

// The entries of a comma-separated authority. Empty ones are kept, except after a final ','.
std::vector<std::string_view> SplitAuthority(std::string_view authority);

struct HostPort {
  std::string_view host;                 // may be empty; an IPv6 address keeps its brackets
  std::optional<std::string_view> port;  // one or more digits
};
// host [":" port], or nullopt.
std::optional<HostPort> ParseHostPort(std::string_view text);

struct Address {
  std::string host;  // may be empty; without brackets
  std::uint16_t port = 0;
};
// host ":" port with a port of 0..65535, or nullopt. Unlike ParseHostPort, it takes a stray bracket
// as part of the name, as the options of a node always have.
std::optional<Address> ParseAddress(std::string_view text);

// Escapes all but the unreserved characters of RFC 3986.
std::string PercentEncode(std::string_view bytes);
// Replaces each %XX with its byte. Nullopt if a '%' lacks its two hexadecimal digits.
std::optional<std::string> PercentDecode(std::string_view text);
// Like PercentDecode, but '+' is a space, as in HTML forms.
std::optional<std::string> FormDecode(std::string_view text);

}  // namespace decree::url
