#include "server/daemon/check_files.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "client/objects/location.h"
#include "server/net/auth/guard.h"

namespace decree {

Status CheckNamedFiles(const net::ServerOptions& options, std::vector<std::string>& warnings) {
  for (const std::string& directory : options.dirs) {
    std::error_code error;
    if (std::filesystem::is_regular_file(directory, error) || error == std::errc::not_a_directory) {
      return Error(Errc::kInvalidArgument, "data '" + directory + "' is not a directory");
    }
  }
  const auto if_readable = [&warnings](const std::string& setting, const std::string& path) {
    if (path.empty() || ::access(path.c_str(), R_OK) == 0) return path;
    const std::string cause = std::generic_category().message(errno);
    warnings.push_back("cannot check " + setting + " '" + path + "': " + cause +
                       "; the node will not start without it");
    return std::string();
  };
  if (const auto location = objects::Location::Parse(options.backup.to)) {
    const std::string& key = location->key_file();
    if (!key.empty() && ::access(key.c_str(), R_OK) != 0) {
      const std::string cause = std::generic_category().message(errno);
      warnings.push_back("cannot read the key_file of backup-to: " + cause +
                         "; backups will fail without it");
    }
  }
  const TlsFiles tls{if_readable("tls-cert", options.tls.cert),
                     if_readable("tls-key", options.tls.key),
                     if_readable("tls-ca", options.tls.ca)};
  if (tls.any()) {
    if (Status valid = TlsContext::CheckFiles(tls); !valid) return valid;
  }
  const auto guard = net::Guard::Open({}, if_readable("auth-file", options.auth_file), nullptr);
  return guard ? Status() : guard.error();
}

}  // namespace decree
