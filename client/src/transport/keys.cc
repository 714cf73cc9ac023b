#include "client/src/transport/keys.h"

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <utility>

#include "kv/base/url.h"
#include "kv/dial/loopback.h"
#include "kv/text/token_file.h"

namespace decree::client {
namespace {

// Changes whenever the file does. Empty unless it is a regular file: a pipe can be read only once.
std::string StampOf(const std::string& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) return {};
  return std::to_string(file.st_ino) + ' ' + std::to_string(file.st_size) + ' ' +
         std::to_string(file.st_ctim.tv_sec) + ' ' + std::to_string(file.st_ctim.tv_nsec) + ' ';
}

std::string StampOf(const TlsFiles& files) {
  std::string all;
  for (const std::string& path : {files.cert, files.key, files.ca}) {
    const std::string stamp = StampOf(path);
    if (stamp.empty() && !path.empty()) return {};
    all += stamp;
  }
  return all;
}

// The program may change its working directory later.
std::string Absolute(const std::string& path) {
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error || path.empty() ? path : absolute.string();
}

Result<std::string> ReadToken(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return ReadTokenFile(file);
}

}  // namespace

Status Keys::CheckTokenMayGoTo(const std::string& host) const {
  if (token.empty() || tls || insecure || IsLoopbackHost(host)) return {};
  return Error(Errc::kInvalidArgument,
               "the token would travel to " + host +
                   " in clear text; set --tls-ca, or --insecure on a trusted network (in a URI, "
                   "tls-ca or insecure=true)");
}

void Keys::RefreshTls() {
  std::string stamp = StampOf(tls_files);
  if (stamp.empty() || stamp == tls_stamp) return;
  auto renewed = TlsContext::Load(tls_files);
  if (!renewed) return;
  tls = *std::move(renewed);
  tls_stamp = std::move(stamp);
}

void Keys::RefreshToken() {
  std::string stamp = StampOf(token_file);
  if (stamp.empty() || stamp == token_stamp) return;
  auto renewed = ReadToken(token_file);
  if (!renewed) return;
  token = *std::move(renewed);
  token_stamp = std::move(stamp);
}

Result<Keys> LoadKeys(const ClientOptions& options) {
  Keys keys;
  keys.token = options.token;
  if (!options.token_file.empty()) {
    keys.token_file = Absolute(options.token_file);
    keys.token_stamp = StampOf(keys.token_file);
    auto token = ReadToken(options.token_file);
    if (!token) {
      return Error(Errc::kInvalidArgument, "cannot read a token from the file '" +
                                               options.token_file + "': " + token.error().detail());
    }
    keys.token = std::move(*token);
  }
  const TlsFiles files{options.tls_cert, options.tls_key, options.tls_ca};
  keys.insecure = options.insecure;
  if (!files.any()) {
    for (const std::string& endpoint : options.endpoints) {
      const auto address = url::ParseAddress(endpoint);
      const Status safe = keys.CheckTokenMayGoTo(address ? address->host : endpoint);
      if (!safe) return safe.error();
    }
    return keys;
  }
  if (files.ca.empty()) {
    return Error(Errc::kInvalidArgument, "tls-ca is required to verify the nodes' certificates");
  }
  keys.tls_files = {Absolute(files.cert), Absolute(files.key), Absolute(files.ca)};
  keys.tls_stamp = StampOf(keys.tls_files);
  auto tls = TlsContext::Load(files);
  if (!tls) return tls.error();
  keys.tls = std::move(*tls);
  return keys;
}

}  // namespace decree::client
