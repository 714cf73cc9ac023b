// Where backups are kept: s3://BUCKET/PATH or file:///PATH, with the optional parameters
// `endpoint`, `region`, `addressing`, `credentials` and `key_file` (docs/object-stores.md).
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "client/backup/objects/object_store.h"
#include "decree/result.h"

namespace decree::objects {

// What the argument of a backup or a restore names.
enum class TargetKind : std::uint8_t {
  kDirectory,
  kAmbiguous,  // "name:word": a directory as in earlier releases, but it may be meant as a remote
  kLocation,   // it begins with s3: or file:, so it goes to Location::Parse
  kRemote,     // "-", another scheme, "host:/path", "user@host:path" or "remote:bucket/path"
};
TargetKind ClassifyTarget(std::string_view target);
// kInvalidArgument for a kRemote target. It says what is supported, and to write "./" before the
// name of a local directory.
Error RefuseRemoteTarget(std::string_view target);

enum class Access : std::uint8_t { kRead, kCreate };  // kCreate makes a missing directory

class Location {
 public:
  // Does no I/O. It reads the AWS_ variables and the working directory, so that no background
  // thread has to. kInvalidArgument says what is wrong, without quoting what may be a secret.
  static Result<Location> Parse(std::string_view url);

  const std::string& name() const;      // the URL without its parameters, for messages and status
  const std::string& key_file() const;  // absolute; empty: the objects are not encrypted

  // The content of the key file, or nothing without one. kInvalidArgument: it holds no key.
  Result<std::string> ReadKey() const;

  // The same location, whose stores report their outages to `listener`.
  Location WithOutageListener(OutageListener listener) const;

  // Reads the credentials file again, and sends no request. The stores of a location and of its
  // copies share a role's credentials. A directory that is missing is an empty store if its parent
  // exists, and otherwise kUnavailable, as is a missing bucket.
  Result<std::shared_ptr<ObjectStore>> Open(Access access) const;

 private:
  struct Parts;
  explicit Location(std::shared_ptr<const Parts> parts) : parts_(std::move(parts)) {}

  std::shared_ptr<const Parts> parts_;
};

}  // namespace decree::objects
