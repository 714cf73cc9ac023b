// Handling of the files that a job keeps beside its input or output.
#pragma once

#include <string>

#include "client/cli/descriptor.h"
#include "decree/result.h"

namespace decree::cli {

// kCorruption: the path leads to a FIFO, a device or a directory. A missing file is no error.
Status RejectSpecialFile(const std::string& path);
// As `open` for writing, but replaces whatever has that name instead of opening it.
int CreateNewFile(const std::string& path);
// Syncs `file`, which is at `path`, and renames it to `target`, whose permissions it takes over.
Status ReplaceDurably(const Descriptor& file, const std::string& path, const std::string& target);

}  // namespace decree::cli
