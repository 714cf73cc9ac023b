#include "client/cli/bulk/resumable_job.h"

#include <algorithm>
#include <ostream>
#include <utility>

#include "client/cli/command_tree.h"
#include "client/src/transport/node_calls.h"
#include "kv/base/check.h"
#include "kv/base/shell_word.h"

namespace decree::cli {
namespace {

constexpr char kResumeFlag[] = "--resume";

bool IsFlagOption(const CLI::Option& option) { return option.get_expected_max() == 0; }

// The options of `command` that were given, on the command line or in the environment.
JobOptions GivenOptions(const CLI::App& command) {
  JobOptions given;
  for (const CLI::Option* option : OwnOptions(command)) {
    if (!option->nonpositional()) continue;
    DECREE_CHECK(!option->get_lnames().empty() && option->get_expected_max() <= 1);
    if (option->count() == 0) continue;
    std::string& value = given["--" + option->get_lnames().front()];
    value = option->results().back();
    if (IsFlagOption(*option)) value = option->as<bool>() ? "true" : "false";
  }
  return given;
}

// Starts with a space, unless there are no options.
std::string OptionsText(const CLI::App& command, const JobOptions& options) {
  std::string text;
  for (const auto& [name, value] : options) {
    const CLI::Option* option = command.get_option_no_throw(name);
    const bool flag = option != nullptr && IsFlagOption(*option);
    text.append(" ").append(name);
    if (flag && value == "true") continue;
    text.append(flag || value.starts_with('-') ? "=" : " ").append(ShellWord(value));
  }
  return text;
}

}  // namespace

Result<std::uint64_t> FetchClusterId(Context& context) {
  // The client's errors tell more, such as that a token was refused.
  if (const auto shards = context.db().ShardCount(); !shards) return shards.error();
  const auto options = context.ConnectOptions();
  if (!options) return options.error();
  auto keys = client::LoadKeys(*options);
  if (!keys) return keys.error();
  client::NodeCalls calls(options->endpoints, std::move(*keys));
  const auto map = calls.FetchMap(context.patience());
  if (!map) return map.error();
  return (*map)->cluster.value;
}

ResumableJob::ResumableJob(CLI::App& command, std::string path, JobRules rules)
    : command_(command),
      path_(std::move(path)),
      rules_(std::move(rules)),
      options_(GivenOptions(command)) {
  options_.erase(kResumeFlag);
  for (const std::string& name : rules_.per_run) {
    DECREE_CHECK(command_.get_option_no_throw(name) != nullptr);
    options_.erase(name);
  }
}

std::string ResumableJob::ResumeCommandWith(const JobOptions& remembered) const {
  JobOptions options = GivenOptions(command_);
  std::erase_if(options,
                [this](const auto& given) { return !rules_.per_run.contains(given.first); });
  for (const auto& [name, value] : remembered) options[name] = value;
  const CLI::App& program = *command_.get_parent();
  const bool has_flag = command_.get_option_no_throw(kResumeFlag) != nullptr;
  return program.get_name() + OptionsText(program, GivenOptions(program)) + " " +
         command_.get_name() + (has_flag ? " --resume" : "") + OptionsText(command_, options) +
         " " + ShellPath(path_);
}

std::string ResumableJob::HowToRestart(const std::string& state_path) const {
  if (command_.get_option_no_throw(kResumeFlag) == nullptr) {
    return "to use other options, delete " + state_path;
  }
  return "to start again, repeat the whole command without --resume";
}

bool ResumableJob::IsExcluded(const std::string& name, const JobOptions& by) const {
  const CLI::Option* option = command_.get_option_no_throw(name);
  return option != nullptr && std::ranges::any_of(by, [&](const auto& other) {
           return option->get_excludes().contains(command_.get_option_no_throw(other.first));
         });
}

std::optional<std::string> ResumableJob::FindConflict(const JobOptions& saved) const {
  for (const auto& [name, value] : options_) {
    const auto earlier = saved.find(name);
    const bool fits = earlier != saved.end() ? earlier->second == value
                                             : value.empty() || (rules_.addable.contains(name) &&
                                                                 !IsExcluded(name, saved));
    if (!fits) return OptionsText(command_, {{name, value}});
  }
  return std::nullopt;
}

Status ResumableJob::Apply(const std::string& name, const std::string& value) {
  try {
    CLI::Option* option = command_.get_option(name);
    option->add_result(EscapeForParser(value));
    option->run_callback();
  } catch (const CLI::Error&) {
    return Error(Errc::kImpossible, "this release does not support the saved option" +
                                        OptionsText(command_, {{name, value}}));
  }
  options_[name] = value;
  return {};
}

std::optional<int> ResumableJob::Resume(Context& context, const JobState& saved,
                                        const std::string& state_path) {
  if (const auto conflict = saved.cluster == 0 ? std::nullopt : FindConflict(saved.options)) {
    const std::string began =
        saved.options.empty() ? "out it" : OptionsText(command_, saved.options);
    return context.FailWith(
        kExitError,
        "cannot resume with" + *conflict + ": the " + command_.get_name() + " was started with" +
            began + "; nothing was changed",
        "run `" + ResumeCommandWith(saved.options) + "`; " + HowToRestart(state_path));
  }
  JobOptions added = saved.options;
  std::erase_if(added, [this](const auto& option) {
    return options_.contains(option.first) || IsExcluded(option.first, options_);
  });
  for (const auto& [name, value] : added) {
    if (const Status set = Apply(name, value); !set)
      return RefuseState(context, set.error(), state_path);
  }
  if (!added.empty()) {
    context.err << "note: using the options saved in " << Printable(state_path) << ":"
                << OptionsText(command_, added) << '\n';
  }
  return std::nullopt;
}

int ResumableJob::RefuseState(Context& context, const Error& error,
                              const std::string& state_path) const {
  return context.FailWith(kExitError, "cannot resume: " + error.detail() + "; nothing was changed",
                          HowToRestart(state_path));
}

int ResumableJob::RefuseCluster(Context& context, const std::string& state_path) const {
  return context.FailWith(kExitError,
                          "cannot resume: the " + command_.get_name() +
                              " was started on another cluster than " + context.endpoints +
                              "; nothing was changed",
                          "check --endpoints; " + HowToRestart(state_path));
}

}  // namespace decree::cli
