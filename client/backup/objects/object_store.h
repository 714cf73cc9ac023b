// A flat set of named, immutable objects: a path in an S3 bucket, or a directory.
#pragma once

#include <cstddef>
#include <cstdint>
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

// Thread-safe. Every call blocks, repeats what may succeed on another try, and ends with kCancelled
// soon after Interrupted() (kv/base/interrupt.h) becomes true on its thread.
//
// kUnavailable: the store or its bucket cannot be reached. kUnauthorized: it refuses the
// credentials. kNoSpace: it is full. Errors name the object and the cause, and never a secret.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // After success the object is durable and is listed. It is never seen in part.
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
