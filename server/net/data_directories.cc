#include "server/net/data_directories.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <iterator>
#include <string>
#include <utility>

#include "kv/base/check.h"
#include "kv/engine/rocksdb/disk/file_disk.h"
#include "kv/engine/rocksdb/disk/offline_file_disk.h"
#include "kv/fs/file_limit.h"
#include "kv/fs/file_mode.h"
#include "server/net/acceptor.h"
#include "server/net/address.h"
#include "server/node/control/startup/metadata_check.h"
#include "server/node/control/startup/missing_disk_check.h"
#include "server/node/control/state/catalog.h"

namespace decree::net {
namespace {

// Such as after a join that never succeeded. A disk that has lost its identity is not unused.
bool IsUnusedDisk(store::Disk& disk) {
  const auto identity = node::Catalog(disk).LoadIdentity();
  return identity && !*identity && disk.log().Replicas().empty();
}

Error MustNotCreate(const std::string& problem) {
  return {Errc::kNotFound, problem + ", and create_if_missing is false"};
}

Status CheckDirectoriesExist(const std::vector<std::string>& dirs) {
  for (const std::string& dir : dirs) {
    std::error_code error;  // If the answer is unknown, opening the directory reports the cause.
    if (!std::filesystem::exists(dir, error) && !error) {
      return MustNotCreate("the data directory " + dir + " does not exist");
    }
  }
  return {};
}

std::optional<std::string> FindReachableAddress(const ServerOptions& options) {
  for (const auto* address : {&options.listen, &options.http, &options.admin_http}) {
    if (!*address) continue;
    const Result<HostPort> parsed = ParseHostPort(**address);
    DECREE_CHECK(parsed.has_value());  // CheckOptions came first
    if (!IsLoopback(*parsed)) return *address;
  }
  return std::nullopt;
}

// Clients may still know this address as that of a member of their cluster.
Status CheckMayStartEmpty(const ServerOptions& options) {
  const std::optional<std::string> address = FindReachableAddress(options);
  if (!address || !options.join.empty() || options.bootstrap_expect > 0) return {};
  return Error(Errc::kNotFound,
               options.dirs.front() +
                   " holds no store, and a node that other machines can reach (" + *address +
                   ") does not create one by itself. If this node had data, check that its disk "
                   "is mounted. To enter an existing cluster, start with --join. To create a new "
                   "cluster, run once with --init (embedded: Node::Init or decree_init)");
}

// The directory is absent or has no part of a store. False if that cannot be determined.
bool IsBlankDirectory(const std::string& path) {
  constexpr std::array kStoreParts = {"/IDENTITY", "/FAILED", "/log", "/meta", "/rows"};
  return std::ranges::none_of(kStoreParts, [&](const char* part) {
    std::error_code error;
    return std::filesystem::exists(path + part, error) || error;
  });
}

Status CheckNewDirectories(const ServerOptions& options, const DataDirectories& not_blank,
                           std::vector<std::string> unused) {
  std::vector<store::Disk*> opened;
  for (const auto& disk : not_blank.disks) {
    opened.push_back(disk.get());
    if (IsUnusedDisk(*disk)) unused.push_back(disk->path());
  }
  if (unused.empty()) return {};
  if (unused.size() < options.dirs.size()) {
    return node::CheckNoOnlyCopyIsMissing(opened, unused.front());
  }
  if (options.init) return {};
  if (options.create_if_missing) return CheckMayStartEmpty(options);
  return MustNotCreate("the data directory " + options.dirs.front() + " holds no store");
}

// A writable opening would already replay logs and delete files.
Status CheckNoStoreExists(const std::vector<std::string>& dirs) {
  for (const std::string& path : dirs) {
    const auto disk = store::OpenOfflineDisk(path);
    if (!disk && disk.error() == Errc::kInvalidArgument) continue;  // no store was ever used there
    if (!disk) return disk.error();
    if (!(*disk)->meta_damage() && IsUnusedDisk(**disk)) continue;
    return Error(Errc::kPreconditionFailed,
                 path +
                     " already holds a store, which was not changed; start it without --init "
                     "(embedded: Node::Open or decree_open)");
  }
  return {};
}

// Earlier releases left these open to all users. The directory itself may be a mount point that
// others use too.
void MakeRowsPrivate(const std::string& path) {
  for (const char* part : {"/log", "/meta", "/rows", "/staging", "/evidence", "/damaged"}) {
    store::MakePrivate(path + part);
  }
}

// What opens is used; the node decides whether it can do without the rest. A directory that another
// process uses, or a newer Decree has used, is no broken disk but a mistake, and so are too few
// open files.
Status OpenEachDirectory(const std::vector<std::string>& paths, const ServerOptions& options,
                         const node::MemoryBudget& memory, DataDirectories& directories,
                         std::vector<Error>& errors) {
  const std::uint64_t for_rows = DescriptorsForRows(store::OpenFileLimit());
  for (const std::string& path : paths) {
    store::FileDiskOptions disk;
    disk.path = path;
    disk.block_cache_bytes = memory.block_cache_bytes;
    disk.write_buffer_bytes = memory.write_buffer_bytes;
    disk.cache_charge_bytes = memory.cache_charge_bytes;
    disk.only_disk = options.dirs.size() == 1;
    disk.open_files = std::max<std::uint64_t>(1, for_rows / options.dirs.size());
    disk.log = options.log;
    auto opened = store::OpenFileDisk(std::move(disk));
    if (opened) {
      MakeRowsPrivate(path);
      directories.disks.push_back(std::move(*opened));
    } else if (opened.error() == Errc::kLocked || opened.error() == Errc::kBusy ||
               opened.error() == Errc::kImpossible) {
      return opened.error();
    } else {
      errors.push_back(opened.error());
    }
  }
  return {};
}

}  // namespace

// Blank directories come last, so that a refused start writes nothing into a mount point.
Result<DataDirectories> OpenDataDirectories(const ServerOptions& options,
                                            const node::MemoryBudget& memory) {
  if (!options.create_if_missing && !options.init) {
    if (const Status exists = CheckDirectoriesExist(options.dirs); !exists) return exists.error();
  }
  std::vector<std::string> blank;
  std::vector<std::string> others;
  std::ranges::partition_copy(options.dirs, std::back_inserter(blank), std::back_inserter(others),
                              IsBlankDirectory);
  DataDirectories directories;
  std::vector<Error> errors;
  Status status = options.init ? CheckNoStoreExists(others) : Status();
  if (status) status = OpenEachDirectory(others, options, memory, directories, errors);
  if (status) status = CheckNewDirectories(options, directories, blank);
  if (status) status = OpenEachDirectory(blank, options, memory, directories, errors);
  if (!status) return status.error();
  DECREE_CHECK(directories.disks.size() + errors.size() == options.dirs.size());
  if (directories.disks.empty()) return node::WithRecoveryAdvice(errors.front());
  std::ranges::sort(directories.disks, {}, [&](const std::unique_ptr<store::Disk>& disk) {
    return std::ranges::find(options.dirs, disk->path());
  });
  if (!errors.empty()) directories.lost_disk = errors.front();
  for (const Error& error : errors) {
    const std::string reason = node::WithRecoveryAdvice(error).ToString();
    if (options.log)
      options.log(LogLevel::kError, "skipping an unusable data directory: " + reason);
  }
  return directories;
}

}  // namespace decree::net
