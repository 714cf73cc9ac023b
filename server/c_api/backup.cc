// Backups and restores of an embedded store.
#include <chrono>
#include <cstddef>
#include <cstring>

#include "decree/c.h"
#include "server/c_api/arguments.h"
#include "server/c_api/errors.h"
#include "server/c_api/handles.h"

namespace decree::c_api {
namespace {

Result<RestoreOptions> WholeRestoreOptions(std::uint32_t flags) {
  if ((flags & ~uint32_t{DECREE_RESUME | DECREE_ACCEPT_LOSS}) != 0) {
    return Error(Errc::kInvalidArgument,
                 "a restore accepts only DECREE_RESUME and DECREE_ACCEPT_LOSS");
  }
  return RestoreOptions{(flags & DECREE_RESUME) != 0, (flags & DECREE_ACCEPT_LOSS) != 0};
}

// Also clears the fields of a newer header, which this library cannot fill.
Status ClearSummary(decree_restore_summary_t* summary) {
  if (summary == nullptr) return {};
  const std::size_t size = summary->struct_size;
  constexpr std::size_t kFirstSize = offsetof(decree_restore_summary_t, expired) + sizeof(uint64_t);
  if (Status sized = CheckStructSize(size, kFirstSize, sizeof *summary, "summary"); !sized) {
    return sized;
  }
  std::memset(summary, 0, size);
  summary->struct_size = size;
  return {};
}

}  // namespace

extern "C" {

int decree_backup(decree_t* db, const char* directory, decree_error_t** error) {
  return decree_backup_with_flags(db, directory, 0, error);
}

int decree_backup_with_flags(decree_t* db, const char* directory, uint32_t flags,
                             decree_error_t** error) {
  return WithNode(db, Effect::kNone, error, [&](Node& node) -> Status {
    if (directory == nullptr) return NullArgument("directory");
    if ((flags & ~uint32_t{DECREE_FULL | DECREE_TAKE_OVER}) != 0) {
      return Error(Errc::kInvalidArgument,
                   "a backup accepts only DECREE_FULL and DECREE_TAKE_OVER");
    }
    return node.BackupWithOptions(directory,
                                  {(flags & DECREE_FULL) != 0, (flags & DECREE_TAKE_OVER) != 0});
  });
}

int decree_restore(decree_t* db, const char* directory, decree_error_t** error) {
  return decree_restore_with_flags(db, directory, 0, error);
}

int decree_restore_with_flags(decree_t* db, const char* directory, uint32_t flags,
                              decree_error_t** error) {
  return WithNode(db, Effect::kWrite, error, [&](Node& node) -> Status {
    if (directory == nullptr) return NullArgument("directory");
    const auto options = WholeRestoreOptions(flags);
    return options ? node.Restore(directory, *options) : options.error();
  });
}

int decree_restore_at(decree_t* db, const char* url, int64_t unix_ms, uint32_t flags,
                      decree_error_t** error) {
  return WithNode(db, Effect::kWrite, error, [&](Node& node) -> Status {
    if (url == nullptr) return NullArgument("url");
    auto options = WholeRestoreOptions(flags);
    if (!options) return options.error();
    const auto at = ToTime(unix_ms, "unix_ms");
    if (!at) return at.error();
    options->at = *at;
    return node.Restore(url, *options);
  });
}

int decree_restore_with_options(decree_t* db, const char* directory,
                                const decree_restore_options_t* options,
                                decree_restore_summary_t* summary, decree_error_t** error) {
  const int cleared = Guard(Effect::kNone, error, [summary] { return ClearSummary(summary); });
  if (cleared != DECREE_OK) return cleared;
  return WithNode(db, Effect::kWrite, error, [&](Node& node) -> Status {
    if (directory == nullptr) return NullArgument("directory");
    const auto restore = ToOptions(options);
    if (!restore) return restore.error();
    const Result<RestoreSummary> done = node.RestoreAndReport(directory, *restore);
    if (!done) return done.error();
    if (summary == nullptr) return {};
    summary->time_ms = done->time.time_since_epoch() / std::chrono::milliseconds(1);
    summary->records = done->records;
    summary->skipped = done->skipped;
    summary->expired = done->expired;
    return {};
  });
}

int decree_init_backups(const char* url, decree_error_t** error) {
  return Guard(Effect::kNone, error, [url]() -> Status {
    if (url == nullptr) return NullArgument("url");
    return Node::InitBackups(url);
  });
}

int decree_abandon_restore(decree_t* db, decree_error_t** error) {
  return WithNode(db, Effect::kWrite, error, [](Node& node) { return node.AbandonRestore(); });
}

}  // extern "C"
}  // namespace decree::c_api
