// Keeps the credentials of a location, and renews a role's before they expire. Thread-safe.
#pragma once

#include <cstdint>
#include <expected>
#include <mutex>
#include <optional>
#include <string>

#include "client/backup/objects/s3/refusal.h"
#include "client/backup/objects/s3/responses.h"
#include "client/backup/objects/s3/settings.h"

namespace decree::objects {

class CredentialProvider {
 public:
  explicit CredentialProvider(const S3Settings& settings)
      : sources_(settings.credentials), ca_file_(settings.ca_file) {}

  // Reads stored keys again, or checks the settings of a role. Sends no request.
  Status Reload();

  // It may ask a credential service, once. If a renewal fails, the former credentials are returned:
  // only the store can tell whether they have expired. `now_ms` counts from 1970.
  std::expected<Credentials, Refusal> Get(std::uint64_t now_ms);

  // The store has refused these, so the next Get looks for others.
  void Forget(const Credentials& refused);

 private:
  std::expected<RoleCredentials, Refusal> Find() const;

  const CredentialSources sources_;
  const std::string ca_file_;
  // Never held during I/O, because a wait for it cannot be interrupted.
  std::mutex mutex_;
  std::optional<RoleCredentials> current_;
  std::uint64_t renew_at_ms_ = 0;
};

}  // namespace decree::objects
