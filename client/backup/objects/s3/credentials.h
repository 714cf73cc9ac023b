// Finds the credentials in the AWS_ variables or in the shared credentials file. No metadata
// service is asked. Errors are kUnauthorized, and quote no value.
#pragma once

#include <string>
#include <string_view>

#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

Result<Credentials> LoadCredentials(const CredentialSources& sources);

// `bytes` is a shared credentials file. The access key and the token are fit for an HTTP header.
Result<Credentials> ParseCredentialsFile(std::string_view bytes, const std::string& profile);

}  // namespace decree::objects
