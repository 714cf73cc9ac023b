#include "client/backup/objects/s3/roles.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>
#include <utility>

#include "client/backup/objects/s3/credentials.h"
#include "client/backup/objects/s3/http_client.h"
#include "kv/base/url.h"
#include "kv/fs/posix_file.h"
#include "kv/text/whole_text.h"

namespace decree::objects {
namespace {

template <class T>
using OrRefusal = std::expected<T, Refusal>;

constexpr std::size_t kMaxRoleTokenBytes = std::size_t{64} << 10;
constexpr std::size_t kMaxRoleResponseBytes = std::size_t{256} << 10;
constexpr std::size_t kMaxRoleNameBytes = 128;
// The services of containers and instances are on this machine, if they exist at all.
constexpr HttpTimeouts kLocalServiceTimeouts{.connect = 2s, .idle = 5s, .grace = 10s};

Error BadRole(std::string detail) { return {Errc::kUnauthorized, std::move(detail)}; }

std::unexpected<Refusal> BadRoleAnswer(const std::string& expected) {
  return std::unexpected(Refusal{Error(Errc::kUnavailable, "the answer has no valid " + expected),
                                 Remedy::kRetryBriefly});
}

// Whether a token and credentials may pass without TLS: loopback, or the agents of ECS and EKS.
bool IsOnThisMachine(const std::string& host) {
  constexpr auto kKnown = std::to_array<std::string_view>(
      {"localhost", "::1", "169.254.170.2", "169.254.170.23", "fd00:ec2::23"});
  std::array<unsigned char, 4> ipv4{};
  return std::ranges::contains(kKnown, host) ||
         (::inet_pton(AF_INET, host.c_str(), ipv4.data()) == 1 && ipv4[0] == 127);
}

Result<std::optional<Role>> RoleAt(Role::Kind kind, const std::string& service_url,
                                   const std::string& source, const RoleVariables& variables) {
  std::optional<HttpUrl> service = ParseHttpUrl(service_url);
  if (!service) return BadRole(source + " is not a valid URL");
  if (kind == Role::Kind::kContainer && !service->endpoint.tls &&
      !IsOnThisMachine(service->endpoint.host)) {
    return BadRole(source + " must use https://, or name loopback or the address of ECS or EKS");
  }
  return std::optional(Role{kind, *std::move(service), variables});
}

Result<std::string> CheckedToken(std::string_view text, const std::string& source) {
  const std::string_view token = WithoutBlanks(text);
  if (token.empty()) return BadRole(source + " is empty");
  if (std::ranges::any_of(token, [](char c) { return c < ' ' || c > '~'; })) {
    return BadRole(source + " must hold one token, as one line of ASCII");
  }
  return std::string(token);
}

Result<std::string> ReadRoleToken(const std::string& path, const std::string& variable) {
  const Result<std::string> bytes =
      store::ReadWholeFile(*store::SystemFiles(), path, kMaxRoleTokenBytes);
  if (!bytes) return BadRole("cannot read " + variable + ": " + bytes.error().detail());
  const Result<std::string> text = text::DecodeText(*bytes);
  return CheckedToken(text ? *text : *bytes, variable + " (" + path + ")");
}

// The body of a successful response. The request holds `token`, which no error may quote.
OrRefusal<std::string> AskService(HttpClient& http, const Role& role, HttpRequest request,
                                  const std::string& token) {
  request.headers["host"] = role.service.endpoint.authority;
  request.max_response_bytes = kMaxRoleResponseBytes;
  Result<HttpResponse> response = http.Send(request);
  if (!response) return std::unexpected(ExplainNoResponse(response.error()));
  if (response->status != 200) return std::unexpected(ExplainRoleRefusal(*response, token));
  return std::move(response->body);
}

std::string ServiceTarget(const HttpUrl& service) {
  return (service.path.empty() ? "/" : service.path) + (service.query.empty() ? "" : "?") +
         service.query;
}

OrRefusal<std::string> AskSts(HttpClient& http, const Role& role) {
  const RoleVariables& variables = role.variables;
  const Result<std::string> token =
      ReadRoleToken(variables.web_identity_token_file, "AWS_WEB_IDENTITY_TOKEN_FILE");
  if (!token) return std::unexpected(Refusal{token.error()});
  const std::string form = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=" +
                           url::PercentEncode(WithoutBlanks(variables.role_arn)) +
                           "&RoleSessionName=" + url::PercentEncode(variables.role_session_name) +
                           "&WebIdentityToken=" + url::PercentEncode(*token);
  return AskService(http, role,
                    {.method = "POST",
                     .target = ServiceTarget(role.service),
                     .headers = {{"content-type", "application/x-www-form-urlencoded"}},
                     .body = form},
                    *token);
}

OrRefusal<std::string> AskContainerAgent(HttpClient& http, const Role& role) {
  const RoleVariables& variables = role.variables;
  Result<std::string> token = std::string();
  if (!variables.container_token_file.empty()) {
    token = ReadRoleToken(variables.container_token_file, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  } else if (!variables.container_token.empty()) {
    token = CheckedToken(variables.container_token, "AWS_CONTAINER_AUTHORIZATION_TOKEN");
  }
  if (!token) return std::unexpected(Refusal{token.error()});
  HttpRequest request{.method = "GET", .target = ServiceTarget(role.service)};
  if (!token->empty()) request.headers["authorization"] = *token;
  return AskService(http, role, std::move(request), *token);
}

// Version 2 of the instance metadata service: a session token, the role's name, its credentials.
OrRefusal<std::string> AskInstance(HttpClient& http, const Role& role) {
  const std::string& path = role.service.path;
  const std::string base = path.substr(0, path.find_last_not_of('/') + 1) + "/latest";
  OrRefusal<std::string> session =
      AskService(http, role,
                 {.method = "PUT",
                  .target = base + "/api/token",
                  .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "300"}}},
                 "");
  if (!session) return session;
  const Result<std::string> token = CheckedToken(*session, "");
  if (!token) return BadRoleAnswer("session token");

  HttpRequest request{.method = "GET",
                      .target = base + "/meta-data/iam/security-credentials/",
                      .headers = {{"x-aws-ec2-metadata-token", *token}}};
  OrRefusal<std::string> listed = AskService(http, role, request, *token);
  if (!listed) {
    Error& error = listed.error().error;
    if (error == Errc::kUnauthorized) {
      error = BadRole(error.detail() + ". Check that the instance has a role");
    }
    return listed;
  }
  const std::string_view name = WithoutBlanks(*listed);
  if (!IsPlainName(name, "+=,.@_-", kMaxRoleNameBytes)) return BadRoleAnswer("role name");
  request.target += name;
  return AskService(http, role, std::move(request), *token);
}

OrRefusal<RoleCredentials> AskForCredentials(const Role& role, const std::string& ca_file) {
  const auto tls = LoadTlsFor(role.service.endpoint, ca_file);
  if (!tls) return std::unexpected(Refusal{tls.error()});
  const bool from_sts = role.kind == Role::Kind::kWebIdentity;
  HttpClient http(role.service.endpoint, *tls, from_sts ? HttpTimeouts() : kLocalServiceTimeouts,
                  std::make_shared<Resolver>());
  const OrRefusal<std::string> body = from_sts ? AskSts(http, role)
                                      : role.kind == Role::Kind::kContainer
                                          ? AskContainerAgent(http, role)
                                          : AskInstance(http, role);
  if (!body) return std::unexpected(body.error());
  const std::optional<RoleCredentials> sent = from_sts ? ParseRoleXml(*body) : ParseRoleJson(*body);
  if (!sent) return BadRoleAnswer("credentials");
  const Result<Credentials> checked = CheckedCredentials(sent->credentials, "", "");
  if (!checked) return BadRoleAnswer("credentials");
  return RoleCredentials{*checked, sent->expires_ms};
}

std::string RoleName(Role::Kind kind) {
  switch (kind) {
    case Role::Kind::kWebIdentity:
      return "the web identity";
    case Role::Kind::kContainer:
      return "the container's role";
    case Role::Kind::kInstance:
      break;
  }
  return "the instance's role";
}

}  // namespace

Result<std::optional<Role>> ChooseRole(const CredentialSources& sources) {
  const RoleVariables& roles = sources.roles;
  if (sources.instance) {
    if (roles.instance_disabled) {
      return BadRole("the URL has credentials=instance, but AWS_EC2_METADATA_DISABLED is true");
    }
    return RoleAt(Role::Kind::kInstance, roles.instance_url, "AWS_EC2_METADATA_SERVICE_ENDPOINT",
                  roles);
  }
  if (!sources.variables.access_key.empty() || !sources.variables.secret_key.empty()) {
    return std::optional<Role>();
  }
  if (!roles.web_identity_token_file.empty()) {
    if (roles.role_arn.empty()) {
      return BadRole("AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not");
    }
    return RoleAt(Role::Kind::kWebIdentity, roles.sts_url,
                  "AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL", roles);
  }
  // A mistyped profile must not turn into another identity.
  if (roles.container_url.empty() || sources.profile != "default" || LoadCredentials(sources)) {
    return std::optional<Role>();
  }
  return RoleAt(Role::Kind::kContainer, roles.container_url,
                "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or _FULL_URI", roles);
}

std::expected<RoleCredentials, Refusal> FetchRoleCredentials(const Role& role,
                                                             const std::string& ca_file) {
  OrRefusal<RoleCredentials> fetched = AskForCredentials(role, ca_file);
  if (!fetched && fetched.error().error != Errc::kCancelled) {
    Error& error = fetched.error().error;
    error = Error(error.code(), "no credentials for " + RoleName(role.kind) + " from " +
                                    role.service.endpoint.authority + ": " + error.detail());
  }
  return fetched;
}

}  // namespace decree::objects
