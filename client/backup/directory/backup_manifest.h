// The manifest of a backup as text (docs/internals/storage-formats.md), and where things lie in its
// directory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "decree/backup.h"

namespace decree::backup {

inline constexpr char kManifest[] = "/MANIFEST";      // written last: without it there is no backup
inline constexpr char kUnfinished[] = "/UNFINISHED";  // locked by whoever fills the directory

std::string ShardDirectory(const std::string& backup, std::uint32_t shard);

std::string ToText(const BackupManifest& manifest);
// kCorruption: not what ToText made. kImpossible: a later format.
Result<BackupManifest> FromText(std::string_view text);


}  // namespace decree::backup
