// The argument of the backup commands, which names a directory or a location, and the hints for
// mistakes in it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/backup/location/repository.h"
#include "client/backup/objects/location.h"
#include "client/cli/context.h"

namespace decree::cli {

enum class TargetUse : std::uint8_t { kRead, kWrite };

struct BackupTarget {
  std::string text;                           // as given; it holds no secret
  std::optional<objects::Location> location;  // unset: `text` is a directory
};

// Without a value, each has reported a usage error.
std::optional<BackupTarget> ParseTarget(Context& context, const std::string& text, TargetUse use);
std::optional<BackupTarget> ParseLocationTarget(Context& context, const std::string& text);
// For an argument that cannot be a location. False: a usage error was reported.
[[nodiscard]] bool CheckLocalDirectory(Context& context, const char* argument,
                                       const std::string& text, TargetUse use);

// Both are empty unless the target holds what the other way of naming it would find.
std::string HintForDirectory(const std::string& directory);
std::string HintForLocation(const BackupTarget& target);
// Whether a file:// URL names a backup directory.
bool HoldsSingleBackup(const objects::Location& location);
// Empty unless the error may concern the scratch directory.
std::string HintForScratch(const Error& error);

// Reports an error of the location, with no advice that is meant for the cluster. `next_step` is
// for causes that have no hint of their own.
int FailAtLocation(Context& context, const BackupTarget& target, const Error& error,
                   const std::string& next_step = {});

// The options that choose a backup at a location, and the place to which it is fetched.
struct BackupChoice {
  std::optional<std::uint64_t> at_ms;
  std::optional<std::string> scratch;

  void AddAtOption(CLI::App& command);
  void AddScratchOption(CLI::App& command, const char* help);
  // False: they do not fit the target, which was reported as a usage error.
  [[nodiscard]] bool Check(Context& context, const BackupTarget& target) const;
  std::string ScratchParent() const;
};

struct ChosenBackup {
  bulk::Repository repository;
  bulk::BackupIndex index;
};
// Without a value: it failed, was reported, and `*exit` is set.
std::optional<ChosenBackup> ChooseBackup(Context& context, const BackupTarget& target,
                                         const BackupChoice& choice, int* exit);

}  // namespace decree::cli
