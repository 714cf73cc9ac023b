// The options of a command that can be resumed. Every option of the command is remembered unless
// its rules say otherwise, so a new option needs no code here.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "client/cli/bulk/job_state.h"
#include "client/cli/context.h"

namespace decree::cli {

struct JobRules {
  std::set<std::string> per_run;  // not remembered, because they do not affect the result
  std::set<std::string> addable;  // remembered, but a resume may add them
};

class ResumableJob {
 public:
  // `command` has been parsed, and outlives the job. `path` is its positional argument.
  ResumableJob(CLI::App& command, std::string path, JobRules rules);

  const JobOptions& options() const { return options_; }  // those to remember

  // Sets the saved options that were not given, as if they had been. Returns an exit code if the
  // given ones conflict with them, which it reports.
  [[nodiscard]] std::optional<int> Resume(Context& context, const JobState& saved,
                                          const std::string& state_path);
  // Both report why the job cannot be resumed, and return the exit code.
  int RefuseState(Context& context, const Error& error, const std::string& state_path) const;
  int RefuseCluster(Context& context, const std::string& state_path) const;

  // The command that resumes the job, with all options, quoted for a shell.
  std::string ResumeCommand() const { return ResumeCommandWith(options_); }
  // The same with these in place of the remembered options. They override those of this run.
  std::string ResumeCommandWith(const JobOptions& remembered) const;

 private:
  std::string HowToRestart(const std::string& state_path) const;
  bool IsExcluded(const std::string& name, const JobOptions& by) const;
  std::optional<std::string> FindConflict(const JobOptions& saved) const;
  Status Apply(const std::string& name, const std::string& value);

  CLI::App& command_;
  const std::string path_;
  const JobRules rules_;
  JobOptions options_;
};

// Identifies the cluster, whichever of its nodes --endpoints names.
Result<std::uint64_t> FetchClusterId(Context& context);

}  // namespace decree::cli
