// Objects as the files of a directory, which may be on a network file system.
#pragma once

#include <memory>
#include <string>

#include "client/backup/objects/location.h"

namespace decree::objects {

// `root` is absolute. Only this call creates it, and never its parent: a volume that is not mounted
// must neither look empty nor be replaced by a directory on the disk below it.
Result<std::shared_ptr<ObjectStore>> OpenDirectoryStore(const std::string& root, Access access);

}  // namespace decree::objects
