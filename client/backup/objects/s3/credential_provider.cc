#include "client/backup/objects/s3/credential_provider.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "client/backup/objects/s3/credentials.h"
#include "client/backup/objects/s3/roles.h"

namespace decree::objects {
namespace {

constexpr std::uint64_t kRenewalLeadMs = std::uint64_t{15} * 60 * 1000;  // as in botocore
constexpr std::uint64_t kMinRenewalPauseMs = 10'000;

// Near the end, each renewal comes after half of the remaining time. A service that fails, or that
// still has only the same credentials, is so asked several times but not for every request.
std::uint64_t RenewalTimeMs(const RoleCredentials& current, std::uint64_t now_ms) {
  if (!current.expires_ms) return std::numeric_limits<std::uint64_t>::max();
  const std::uint64_t left_ms = *current.expires_ms - std::min(now_ms, *current.expires_ms);
  return now_ms + std::max(left_ms - std::min(left_ms / 2, kRenewalLeadMs), kMinRenewalPauseMs);
}

}  // namespace

Status CredentialProvider::Reload() {
  const Result<std::optional<Role>> role = ChooseRole(sources_);
  if (!role) return role.error();
  if (role->has_value()) return {};
  Result<Credentials> keys = LoadCredentials(sources_);
  if (!keys) return keys.error();
  const std::lock_guard lock(mutex_);
  current_ = RoleCredentials{*std::move(keys), std::nullopt};
  renew_at_ms_ = RenewalTimeMs(*current_, 0);
  return {};
}

std::expected<Credentials, Refusal> CredentialProvider::Get(std::uint64_t now_ms) {
  std::unique_lock lock(mutex_);
  if (current_) {
    if (now_ms < renew_at_ms_) return current_->credentials;
    renew_at_ms_ = RenewalTimeMs(*current_, now_ms);  // other threads go on meanwhile
  }
  lock.unlock();
  std::expected<RoleCredentials, Refusal> found = Find();
  lock.lock();
  if (found) {
    current_ = *std::move(found);
    renew_at_ms_ = RenewalTimeMs(*current_, now_ms);
  } else if (!current_ || found.error().error == Errc::kCancelled) {
    return std::unexpected(found.error());
  }
  return current_->credentials;
}

void CredentialProvider::Forget(const Credentials& refused) {
  const std::lock_guard lock(mutex_);
  if (current_ && current_->credentials == refused) current_.reset();
}

std::expected<RoleCredentials, Refusal> CredentialProvider::Find() const {
  const Result<std::optional<Role>> chosen = ChooseRole(sources_);
  if (!chosen) return std::unexpected(Refusal{chosen.error()});
  if (const std::optional<Role>& role = *chosen) return FetchRoleCredentials(*role, ca_file_);
  Result<Credentials> keys = LoadCredentials(sources_);
  if (!keys) return std::unexpected(Refusal{keys.error()});
  return RoleCredentials{*std::move(keys), std::nullopt};
}

}  // namespace decree::objects
