// A flat set of named objects: a path in an S3 bucket, or a directory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"

namespace decree::objects {

struct ObjectInfo {
  std::string name;  // with its folder, such as "packs/0123-1"
  std::uint64_t bytes = 0;
  std::uint64_t stored_ms = 0;  // since 1970, by the store's clock
};

// Receives the cause of each failed request while a call waits for the end of an outage. It runs on
// the thread of that call, so several threads may run it at once.
using OutageListener = std::function<void(const Error&)>;

// Thread-safe. Every call blocks, repeats what may succeed on another try, and ends with kCancelled
// soon after Interrupted() (kv/base/interrupt.h) becomes true on its thread. The retries are brief
// until one call has succeeded. After that, a call may wait for minutes for an outage to end.
//
// kUnavailable: the store or its bucket cannot be reached. kUnauthorized: it refuses the
// credentials. kNoSpace: it is full. Errors name the object and the cause, and never a secret.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // After success the object is durable and is listed. It is never seen in part.
  //
  // An object of that name is replaced atomically: the name is never missing, and one Get reads
  // from one version. Two Gets, or a List and a Get, may see different versions. Of concurrent
  // Puts, any may win. A request that timed out can still take effect later, even after another
  // Put.
  virtual Status Put(const std::string& name, std::string_view bytes) = 0;
  // Fewer than `length` bytes only if the object ends before. kNotFound: there is no such object.
  virtual Result<std::string> Get(const std::string& name, std::uint64_t offset,
                                  std::size_t length) = 0;
  // All objects whose names begin with `prefix`, sorted. The prefix has a folder, as in "index/".
  // What lies in folders below that one is left out.
  virtual Result<std::vector<ObjectInfo>> List(const std::string& prefix) = 0;
  // Durable after success. A missing object is no error.
  virtual Status Delete(const std::string& name) = 0;
  // The present time by the clock of ObjectInfo::stored_ms. It may need the right to write.
  virtual Result<std::uint64_t> NowMs() = 0;
};

}  // namespace decree::objects
