#include "client/backup/objects/location.h"

#include <algorithm>
#include <array>
#include <boost/algorithm/string/predicate.hpp>
#include <filesystem>
#include <fstream>
#include <locale>
#include <optional>

#include "client/backup/objects/directory_store.h"
#include "client/backup/objects/s3/s3_store.h"
#include "client/backup/objects/s3/settings.h"
#include "kv/auth/crypto.h"
#include "kv/base/url.h"
#include "kv/base/utf8.h"

namespace decree::objects {
namespace {

struct UrlParameters : S3Parameters {
  std::string key_file;
};

struct KnownParameter {
  std::string_view name;
  std::string UrlParameters::* field;
};
constexpr std::array<KnownParameter, 5> kKnownParameters{{
    {"endpoint", &UrlParameters::endpoint},
    {"region", &UrlParameters::region},
    {"addressing", &UrlParameters::addressing},
    {"credentials", &UrlParameters::credentials},
    {"key_file", &UrlParameters::key_file},
}};

Error BadLocation(const std::string& detail) {
  return {Errc::kInvalidArgument, "invalid backup location: " + detail};
}

bool HasControlCharacter(std::string_view text) {
  return std::ranges::any_of(text, [](char c) { return std::iscntrl(c, std::locale::classic()); });
}

Result<std::string> DecodeComponent(std::string_view text, const std::string& what) {
  std::optional<std::string> decoded = url::PercentDecode(text);
  if (!decoded) return BadLocation(what + " has a '%' without two hex digits. Write '%' as %25");
  if (HasControlCharacter(*decoded)) return BadLocation(what + " has a control character");
  return *std::move(decoded);
}

Result<UrlParameters> ParseUrlParameters(std::string_view query) {
  constexpr std::size_t kMaxQuotedName = 32;
  UrlParameters parameters;
  for (const auto& [text, name, value] : url::SplitQuery(query)) {
    if (text.empty()) continue;
    const auto* const known = std::ranges::find(kKnownParameters, name, &KnownParameter::name);
    const std::string what = "parameter '" + std::string(name) + "'";
    if (known == kKnownParameters.end()) {
      // Text without a '=' may be a value whose name was forgotten.
      const bool is_name = text != name && IsPlainName(name, "-_", kMaxQuotedName);
      return BadLocation(
          "unknown " + (is_name ? what : "parameter") +
          ". The parameters are endpoint, region, addressing, credentials and key_file");
    }
    std::string& field = parameters.*known->field;
    if (!field.empty()) return BadLocation("the " + what + " is given twice");
    // An unset shell variable must not turn encryption off, or send the backup to Amazon.
    if (value.empty()) return BadLocation("the " + what + " has no value");
    Result<std::string> decoded = DecodeComponent(value, "the " + what);
    if (!decoded) return decoded.error();
    field = *std::move(decoded);
  }
  return parameters;
}

Error ExplainScheme(std::string_view text) {
  if (boost::istarts_with(text, "s3:", std::locale::classic())) {
    return BadLocation("write s3://BUCKET/PATH, with two slashes");
  }
  const TargetKind kind = ClassifyTarget(text);
  if (kind == TargetKind::kLocation) return BadLocation("write file:///PATH, with three slashes");
  if (kind == TargetKind::kRemote || text.empty()) {
    return BadLocation("expected s3://BUCKET/PATH or file:///PATH");
  }
  return BadLocation(
      "expected s3://BUCKET/PATH or file:///PATH. For a directory, write file:// before its "
      "absolute path, as in file:///var/backups/decree");
}

Status CheckFileUrl(const url::Parts& parts, const UrlParameters& parameters) {
  if (!parts.authority.empty() &&
      !boost::iequals(parts.authority, "localhost", std::locale::classic())) {
    return BadLocation("file:// needs an absolute path and no host. Write file:///PATH");
  }
  if (parts.path.find_first_not_of('/') == parts.path.npos) {
    return BadLocation("file:// needs a directory. Write file:///PATH");
  }
  for (const auto& [name, field] : kKnownParameters) {
    if (field == &UrlParameters::key_file || (parameters.*field).empty()) continue;
    return BadLocation("the parameter '" + std::string(name) + "' applies only to s3://");
  }
  return {};
}

std::string_view WithoutFinalSlashes(std::string_view path) {
  return path.substr(0, path.find_last_not_of('/') + 1);
}

}  // namespace

struct Location::Parts {
  std::string name;
  std::string key_file;
  std::string directory;  // of file://
  std::optional<S3Settings> s3;
  S3Context s3_context;
};

Result<Location> Location::Parse(std::string_view url) {
  const bool is_s3 = boost::istarts_with(url, "s3://", std::locale::classic());
  if (!is_s3 && !boost::istarts_with(url, "file://", std::locale::classic())) {
    return ExplainScheme(url);
  }
  const std::string_view rest = url.substr(url.find("//") + 2);
  const url::Parts split = url::SplitAfterScheme(rest);
  // A secret key may contain a '/', which ends the authority before the '@'.
  const bool has_password = split.authority.find(':') != rest.npos && rest.find('@') != rest.npos;
  if (has_password || split.authority.find('@') != rest.npos) {
    return BadLocation(
        "the URL must not contain credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY "
        "instead");
  }
  // A parameter after the wrong delimiter would leave the objects unencrypted.
  for (const KnownParameter& known : kKnownParameters) {
    if (split.path.contains("&" + std::string(known.name) + "=")) {
      return BadLocation("write '?' before the parameters");
    }
  }
  if (split.query.find('?') != rest.npos) return BadLocation("write '&' between the parameters");
  const Result<UrlParameters> parameters = ParseUrlParameters(split.query);
  if (!parameters) return parameters.error();
  const Result<std::string> decoded = DecodeComponent(split.path, "the path");
  if (!decoded) return decoded.error();
  const std::string_view path = WithoutFinalSlashes(*decoded);
  const Result<std::string> key_file = AbsolutePath(parameters->key_file);
  if (!key_file) return key_file.error();

  Parts parts{.name = "file://", .key_file = *key_file};
  if (is_s3) {
    if (split.authority.empty()) return BadLocation("no bucket. Write s3://BUCKET/PATH");
    Result<S3Settings> settings =
        MakeS3Settings(split.authority, path.substr(path.empty() ? 0 : 1), *parameters);
    if (!settings) return BadLocation(settings.error().detail());
    parts.name = "s3://" + settings->bucket;
    parts.s3_context.credentials = std::make_shared<CredentialProvider>(*settings);
    parts.s3 = *std::move(settings);
  } else {
    if (const Status valid = CheckFileUrl({split.authority, path}, *parameters); !valid) {
      return valid.error();
    }
    parts.directory = path;
  }
  parts.name += ToUtf8(std::string(WithoutFinalSlashes(split.path)));
  return Location(std::make_shared<const Parts>(std::move(parts)));
}

const std::string& Location::name() const { return parts_->name; }
const std::string& Location::key_file() const { return parts_->key_file; }

Result<std::string> Location::ReadKey() const {
  const std::string& path = parts_->key_file;
  if (path.empty()) return std::string();
  const auto bad = [&path](const std::string& problem) {
    return Error(Errc::kInvalidArgument, "key_file " + path + problem);
  };
  std::error_code error;
  const std::uintmax_t bytes = std::filesystem::file_size(path, error);  // refuses a FIFO
  if (error) return bad(" cannot be read: " + error.message());
  if (bytes != crypto::kKeyBytes) {
    // The file may be the only copy of a location's key, so the advice must not be to replace it.
    return bad(" has " + std::to_string(bytes) +
               " bytes, but must have 32, without a line end or an encoding. Only for a new "
               "location, create a key with `head -c 32 /dev/urandom`");
  }
  std::string key(crypto::kKeyBytes, '\0');
  if (!std::ifstream(path, std::ios::binary).read(key.data(), crypto::kKeyBytes)) {
    return bad(" cannot be read; check its permissions");
  }
  return key;
}

Location Location::WithOutageListener(OutageListener listener) const {
  Parts parts = *parts_;
  parts.s3_context.on_outage = std::move(listener);
  return Location(std::make_shared<const Parts>(std::move(parts)));
}

Result<std::shared_ptr<ObjectStore>> Location::Open(Access access) const {
  if (parts_->s3) return OpenS3Store(*parts_->s3, parts_->s3_context);
  return OpenDirectoryStore(parts_->directory, access);
}

}  // namespace decree::objects
