// The files of a closed RocksDB database, handled without RocksDB. A missing directory counts as an
// empty one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/fs/files.h"

namespace decree::store {

bool IsDataFile(const std::string& name);  // a table or a blob file
bool IsManifest(const std::string& name);

// Far above the size of CURRENT and IDENTITY, which RocksDB reads whole.
inline constexpr std::uint64_t kMaxOneLineFileBytes = 4096;

// Whether these are the files of a database whose creation was completed. One that was being
// created when the power went has neither a CURRENT file nor a table. One that lost its CURRENT
// file still has its tables, and is damaged.
bool HoldsDatabase(const std::vector<std::string>& names);

Result<std::vector<std::string>> ListIfPresent(Files& files, const std::string& directory);

// What CURRENT should hold, if it does not name the only manifest. Otherwise none.
Result<std::optional<std::string>> FindCorrectCurrent(Files& files, const std::string& directory);

// For messages: the path of the manifest that CURRENT names, or else that of CURRENT.
std::string CurrentManifestIn(Files& files, const std::string& directory);

// Improves the error of a failed opening. RocksDB blames the file that it did not find, and not
// the damaged one that named it. It also reports a missing CURRENT as an I/O error.
Error NameDamagedFile(Files& files, const std::string& directory, const Error& error);

// Opens every file for writing and reads it to its end.
Status ReadAllFiles(Files& files, const std::string& directory);

// Makes a copy whose contents are durable.
Status CloneFile(Files& files, const std::string& from, const std::string& to);

// Makes a durable copy. Tables and blob files never change, so they are hard links if possible.
Status CloneDatabase(Files& files, const std::string& from, const std::string& to);

}  // namespace decree::store
