// Boost.URL's ready-made parsers accept only RFC 3986, which has neither raw '{' nor several hosts,
// so the rules here are composed from its grammar library with wider character sets. This is the
// only file that includes Boost.URL, whose headers are slow to compile.
#include "kv/base/url.h"

#include <algorithm>
#include <boost/url/encode.hpp>
#include <boost/url/encoding_opts.hpp>
#include <boost/url/grammar/ci_string.hpp>
#include <boost/url/grammar/delim_rule.hpp>
#include <boost/url/grammar/digit_chars.hpp>
#include <boost/url/grammar/lut_chars.hpp>
#include <boost/url/grammar/parse.hpp>
#include <boost/url/grammar/token_rule.hpp>
#include <boost/url/grammar/tuple_rule.hpp>
#include <boost/url/pct_string_view.hpp>
#include <boost/url/rfc/unreserved_chars.hpp>
#include <charconv>

#include "kv/base/check.h"

namespace decree::url {
namespace {

namespace grammar = boost::urls::grammar;

// A non-empty run of bytes that contains none of the delimiters.
constexpr auto Until(const char* delimiters) {
  return grammar::token_rule(~grammar::lut_chars(delimiters));
}

constexpr auto kAuthorityRule = Until("/?");
constexpr auto kPathRule = Until("?");
constexpr auto kHttpAuthorityRule = Until("/");
constexpr auto kHttpPathRule = Until("?#");
constexpr auto kHttpQueryRule = Until("#");
constexpr auto kParameterRule = Until("&");
constexpr auto kParameterNameRule = Until("=");
constexpr auto kEndpointRule = Until(",");
constexpr auto kPortRule =
    grammar::tuple_rule(grammar::delim_rule(':'), grammar::token_rule(grammar::digit_chars));

// Removes what the rule matches from the front of `text` and returns it; empty if it does not
// match.
template <class Rule>
std::string_view Consume(std::string_view& text, const Rule& rule) {
  const char* next = text.data();
  if (!grammar::parse(next, text.data() + text.size(), rule)) return text.substr(0, 0);
  const auto length = static_cast<std::size_t>(next - text.data());
  DECREE_CHECK(length <= text.size());
  const std::string_view match = text.substr(0, length);
  text.remove_prefix(length);
  return match;
}

bool ConsumePrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// `scheme` is in lower case. In `text` it may have any case (RFC 3986, 3.1).
bool ConsumeScheme(std::string_view& text, std::string_view scheme) {
  const auto same = [](char lower, char c) { return lower == grammar::to_lower(c); };
  if (!std::ranges::equal(scheme, text.substr(0, scheme.size()), same)) return false;
  text.remove_prefix(scheme.size());
  return true;
}

// Consumes a component and the delimiter that ends it, if there is one.
template <class Rule>
std::string_view ConsumeField(std::string_view& text, const Rule& rule, char delimiter) {
  const std::string_view field = Consume(text, rule);
  if (text.empty()) return field;
  DECREE_CHECK(text.front() == delimiter);
  text.remove_prefix(1);
  return field;
}

bool IsBracketed(std::string_view host) { return host.starts_with('[') && host.ends_with(']'); }

// A host may contain a colon only between brackets.
std::optional<HostPort> SplitHostPort(std::string_view text) {
  const std::string_view host = IsBracketed(text) ? text : text.substr(0, text.rfind(':'));
  text.remove_prefix(host.size());
  const std::string_view port = Consume(text, kPortRule);
  if (!text.empty() || (!IsBracketed(host) && host.find(':') != host.npos)) return std::nullopt;
  return HostPort{host, port.empty() ? std::nullopt : std::optional(port.substr(1))};
}

std::optional<std::string> DecodeEscapes(std::string_view text, bool plus_is_space) {
  const auto encoded = boost::urls::make_pct_string_view(text);
  if (!encoded) return std::nullopt;
  boost::urls::encoding_opts options;
  options.space_as_plus = plus_is_space;
  return encoded->decode(options);
}

}  // namespace

Parts SplitPathAndQuery(std::string_view text) {
  Parts parts;
  parts.path = ConsumeField(text, kPathRule, '?');
  parts.query = text;
  return parts;
}

Parts SplitAfterScheme(std::string_view text) {
  const std::string_view authority = Consume(text, kAuthorityRule);
  Parts parts = SplitPathAndQuery(text);
  parts.authority = authority;
  return parts;
}

Parts SplitRequestTarget(std::string_view text) {
  Parts parts;
  if (ConsumeScheme(text, "http://") || ConsumeScheme(text, "https://")) {
    parts.authority = Consume(text, kHttpAuthorityRule);
    if (text.empty()) text = "/";
  }
  parts.path = Consume(text, kHttpPathRule);
  if (ConsumePrefix(text, "?")) parts.query = Consume(text, kHttpQueryRule);
  DECREE_CHECK(text.empty() || text.front() == '#');
  return parts;
}

std::vector<Parameter> SplitQuery(std::string_view query) {
  std::vector<Parameter> parameters;
  while (!query.empty()) {
    const std::string_view text = ConsumeField(query, kParameterRule, '&');
    std::string_view value = text;
    const std::string_view name = ConsumeField(value, kParameterNameRule, '=');
    parameters.push_back({text, name, value});
  }
  return parameters;
}

std::vector<std::string_view> SplitAuthority(std::string_view authority) {
  std::vector<std::string_view> entries;
  while (!authority.empty()) entries.push_back(ConsumeField(authority, kEndpointRule, ','));
  return entries;
}

std::optional<HostPort> ParseHostPort(std::string_view text) {
  const auto parsed = SplitHostPort(text);
  if (!parsed || !text.starts_with('[')) return parsed;
  return text.find(']') == parsed->host.size() - 1 ? parsed : std::nullopt;
}

std::optional<Address> ParseAddress(std::string_view text) {
  const auto parsed = SplitHostPort(text);
  if (!parsed || !parsed->port) return std::nullopt;
  const std::string_view host = parsed->host;
  const std::string_view port = *parsed->port;
  Address address{std::string(IsBracketed(host) ? host.substr(1, host.size() - 2) : host), 0};
  const auto number = std::from_chars(port.data(), port.data() + port.size(), address.port);
  if (number.ec != std::errc()) return std::nullopt;
  return address;
}

std::optional<std::string> PercentDecode(std::string_view text) {
  return DecodeEscapes(text, /*plus_is_space=*/false);
}

std::optional<std::string> FormDecode(std::string_view text) {
  return DecodeEscapes(text, /*plus_is_space=*/true);
}

std::string PercentEncode(std::string_view bytes) {
  return boost::urls::encode(bytes, boost::urls::unreserved_chars);
}

}  // namespace decree::url
