// Fetches the temporary credentials of a role, as Amazon's SDKs do.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include "client/backup/objects/s3/refusal.h"
#include "client/backup/objects/s3/responses.h"
#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

struct Role {
  enum class Kind : std::uint8_t { kWebIdentity, kContainer, kInstance };

  Kind kind = Kind::kWebIdentity;
  HttpUrl service;
  RoleVariables variables;
};

// Sends no request. Nothing: stored keys are to be used. The SDKs' order applies: keys in
// variables, a web identity, the credentials file, a container's role. The instance's role is used
// only if the URL asks for it, and then instead of all those. Errors are kUnauthorized.
Result<std::optional<Role>> ChooseRole(const CredentialSources& sources);

// One attempt. It reads the role's token file again, because the platform replaces that.
std::expected<RoleCredentials, Refusal> FetchRoleCredentials(const Role& role,
                                                             const std::string& ca_file);

}  // namespace decree::objects
