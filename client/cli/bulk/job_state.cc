#include "client/cli/bulk/job_state.h"

#include <fcntl.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "client/cli/bulk/file_access.h"
#include "client/cli/descriptor.h"
#include "client/cli/output.h"
#include "kv/base/frame.h"
#include "kv/text/whole_text.h"

namespace decree::cli {
namespace {

constexpr std::size_t kMaxJobStateBytes = std::size_t{4} << 20;  // above any command line, in hex
constexpr char kJobStateFormat[] = "decree job 1";

std::string CheckLine(std::string_view body) { return "check " + ToHex64(Hash64(body)) + "\n"; }

std::string JobStateText(const JobState& state) {
  const std::string position =
      std::to_string(state.position.line) + " " + std::to_string(state.position.digest);
  std::string body = (state.options.empty() ? position : "0 1") + "\n" + kJobStateFormat +
                     "\ncluster " + ToHex64(state.cluster) + "\nposition " + position + "\n";
  for (const auto& [name, value] : state.options) {
    body.append("option ").append(name).append(" ").append(ToHex(value)).append("\n");
  }
  return body + CheckLine(body);
}

std::optional<JobState> ParseJobState(const std::string& text) {
  std::istringstream in(text);
  JobState state;
  for (std::string line; std::getline(in, line);) {
    std::istringstream words(line);
    std::string kind;
    words >> kind;
    if (kind == "cluster") words >> std::hex >> state.cluster;
    if (kind == "position") words >> state.position.line >> state.position.digest;
    if (kind != "option") continue;
    std::string name;
    std::string value;
    words >> name >> value;
    if (!FromHex(value, &state.options[name])) return std::nullopt;
  }
  // This comparison covers the format, the checksum and every line that was not understood.
  return JobStateText(state) == text ? std::optional(state) : std::nullopt;
}

}  // namespace

Result<std::optional<JobState>> ReadJobState(const std::string& path) {
  if (const Status regular = RejectSpecialFile(path); !regular) return regular.error();
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    if (errno == ENOENT || errno == ENOTDIR || errno == ENAMETOOLONG) {
      return std::optional<JobState>();
    }
    return Error(Errc::kIo, "cannot read " + path + ": " + LastSystemError());
  }
  std::error_code unknown;
  if (std::filesystem::file_size(path, unknown) <= kMaxJobStateBytes) {
    text::StreamSource bytes(file);
    const auto content = text::ReadBytes(bytes, kMaxJobStateBytes);
    if (!content) return Error(Errc::kIo, "cannot read " + path + ": " + content.error().detail());
    if (auto state = ParseJobState(*content)) return state;
  }
  return Error(Errc::kCorruption, path + " is damaged, or was written by another release");
}

Status WriteJobState(const std::string& path, const JobState& state) {
  const std::string next = path + ".new";
  const std::string content = JobStateText(state);
  const Descriptor file(CreateNewFile(next));
  Status done;
  if (!file.valid() ||
      write(file.get(), content.data(), content.size()) != static_cast<ssize_t>(content.size())) {
    done = Error(Errc::kIo, LastSystemError());
  } else {
    done = ReplaceDurably(file, next, path);
  }
  if (done) return done;
  unlink(next.c_str());
  return Error(Errc::kIo, "cannot write " + path + ": " + done.error().detail());
}

void RemoveJobState(const std::string& path) { unlink(path.c_str()); }

}  // namespace decree::cli
