#include "client/backup/objects/s3/credentials.h"

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <filesystem>
#include <locale>
#include <optional>
#include <utility>

#include "kv/fs/posix_file.h"
#include "kv/text/whole_text.h"

namespace decree::objects {
namespace {

constexpr std::size_t kMaxCredentialsFileBytes = std::size_t{1} << 20;

Error NoCredentials(std::string detail) { return {Errc::kUnauthorized, std::move(detail)}; }

// Inside a word, '#' and ';' are part of a value.
std::string_view WithoutComment(std::string_view line) {
  for (std::size_t at = 0; at < line.size(); ++at) {
    const bool starts_word = at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t';
    if (starts_word && (line[at] == '#' || line[at] == ';')) return line.substr(0, at);
  }
  return line;
}

void ApplyCredentialLine(std::string_view line, Credentials& credentials) {
  const std::size_t equals = line.find('=');
  if (equals == line.npos) return;
  const auto is = [name = WithoutBlanks(line.substr(0, equals))](const char* wanted) {
    return boost::iequals(name, wanted, std::locale::classic());
  };
  const std::string_view value = line.substr(equals + 1);
  if (is("aws_access_key_id")) credentials.access_key = value;
  if (is("aws_secret_access_key")) credentials.secret_key = value;
  if (is("aws_session_token")) credentials.session_token = value;
}

}  // namespace

// A variable that was filled from a file often ends in a newline.
Result<Credentials> CheckedCredentials(const Credentials& given, const std::string& missing_key,
                                       const std::string& missing_secret) {
  Credentials credentials{std::string(WithoutBlanks(given.access_key)),
                          std::string(WithoutBlanks(given.secret_key)),
                          std::string(WithoutBlanks(given.session_token))};
  if (credentials.access_key.empty()) return NoCredentials(missing_key);
  if (credentials.secret_key.empty()) return NoCredentials(missing_secret);
  if (credentials.access_key.find_first_of("\"'") == 0) {
    return NoCredentials("the access key ID is in quotes; write the credentials without them");
  }
  if (!std::ranges::all_of(credentials.access_key + credentials.session_token,
                           [](char c) { return c > ' ' && c <= '~'; })) {
    return NoCredentials("the access key ID or the session token has an invalid character");
  }
  return credentials;
}

Result<Credentials> ParseCredentialsFile(std::string_view bytes, const std::string& profile) {
  const Result<std::string> text = text::DecodeText(bytes);
  if (!text) return NoCredentials("the file is not UTF-8 text");
  std::optional<Credentials> found;
  bool in_profile = false;
  for (std::string_view rest = *text; !rest.empty();) {
    const std::size_t end = std::min(rest.find('\n'), rest.size() - 1) + 1;
    const std::string_view line = WithoutBlanks(WithoutComment(rest.substr(0, end)));
    rest.remove_prefix(end);
    if (line.starts_with('[')) {
      in_profile = WithoutBlanks(line.substr(1, line.find(']') - 1)) == profile;
      if (in_profile && !found) found.emplace();
    } else if (in_profile && found) {
      ApplyCredentialLine(line, *found);
    }
  }
  const std::string name = "profile [" + profile + "]";
  if (!found) return NoCredentials("there is no " + name);
  return CheckedCredentials(*found, name + " has no aws_access_key_id",
                            name + " has no aws_secret_access_key");
}

Result<Credentials> LoadCredentials(const CredentialSources& sources) {
  if (!sources.variables.access_key.empty() || !sources.variables.secret_key.empty()) {
    return CheckedCredentials(sources.variables, "AWS_ACCESS_KEY_ID is not set",
                              "AWS_SECRET_ACCESS_KEY is not set");
  }
  std::error_code error;
  if (!std::filesystem::is_regular_file(sources.file, error)) {
    const std::string why = error ? error.message() : "not a regular file";
    return NoCredentials(
        "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
        "AWS_SHARED_CREDENTIALS_FILE" +
        (sources.file.empty() ? "" : " (" + sources.file + ": " + why + ")") +
        ". To use the role of an EC2 instance, add credentials=instance to the URL");
  }
  const Result<std::string> bytes =
      store::ReadWholeFile(*store::SystemFiles(), sources.file, kMaxCredentialsFileBytes);
  if (!bytes) return NoCredentials("cannot read the S3 credentials: " + bytes.error().detail());
  Result<Credentials> credentials = ParseCredentialsFile(*bytes, sources.profile);
  if (credentials) return credentials;
  return NoCredentials("no S3 credentials in " + sources.file + ": " +
                       credentials.error().detail());
}

}  // namespace decree::objects
