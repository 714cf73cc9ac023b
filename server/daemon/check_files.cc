#include "server/daemon/check_files.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>

#include "client/backup/objects/location.h"
#include "server/net/auth/guard.h"

namespace decree {
namespace {

Status CheckLocationFiles(const objects::Location& location, std::vector<std::string>& warnings) {
  const std::string& key_file = location.key_file();
  if (!key_file.empty() && ::access(key_file.c_str(), R_OK) != 0) {
    const std::string cause = std::generic_category().message(errno);
    warnings.push_back("cannot read the key_file of backup-to: " + cause +
                       "; backups will fail without it");
  } else if (const Result<std::string> key = location.ReadKey(); !key) {
    return Error(Errc::kInvalidArgument, "backup-to: " + key.error().detail());
  }
  // Opening loads the credentials and the CA file, and sends no request. They come from the
  // environment, which may differ from that of the service, so a failure is only a warning.
  if (const auto store = location.Open(objects::Access::kRead); !store) {
    warnings.push_back("cannot open backup-to: " + store.error().detail());
  }
  return {};
}

}  // namespace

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
  if (const auto location = objects::Location::Parse(options.backup_to)) {
    if (Status valid = CheckLocationFiles(*location, warnings); !valid) return valid;
  }
  const TlsFiles tls{if_readable("tls-cert", options.tls_cert),
                     if_readable("tls-key", options.tls_key),
                     if_readable("tls-ca", options.tls_ca)};
  if (tls.any()) {
    if (Status valid = TlsContext::CheckFiles(tls); !valid) return valid;
  }
  const auto guard = net::Guard::Open({}, if_readable("auth-file", options.auth_file), nullptr);
  return guard ? Status() : guard.error();
}

}  // namespace decree
