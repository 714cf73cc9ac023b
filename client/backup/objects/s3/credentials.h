// Finds stored keys, in the AWS_ variables or in the shared credentials file. Errors are
// kUnauthorized, and quote no value.
#pragma once

#include <string>
#include <string_view>

#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

Result<Credentials> LoadCredentials(const CredentialSources& sources);

// `bytes` is a shared credentials file.
Result<Credentials> ParseCredentialsFile(std::string_view bytes, const std::string& profile);

// Trims them, and checks that the access key and the token are fit for an HTTP header. The other
// arguments are the details of the errors for a missing key.
Result<Credentials> CheckedCredentials(const Credentials& given, const std::string& missing_key,
                                       const std::string& missing_secret);

}  // namespace decree::objects
