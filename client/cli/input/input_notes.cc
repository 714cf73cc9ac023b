#include "client/cli/input/input_notes.h"

#include "client/cli/output.h"

namespace decree::cli::input {

void InputNotes::SetFormat(const std::string& description) {
  lines_.insert(lines_.begin(), "format: " + description);
}

void InputNotes::Note(const std::string& message) { lines_.push_back("note: " + message); }

void InputNotes::Warn(const std::string& message) { lines_.push_back("warning: " + message); }

void InputNotes::Warn(std::uint64_t line, const std::string& message) {
  Warn("line " + std::to_string(line) + ": " + message);
}

void InputNotes::Ignore(std::string_view kind, const std::string& name) {
  constexpr std::size_t kMaxReported = 10;
  if (ignored_.size() > kMaxReported || !ignored_.insert(name).second) return;
  Warn(ignored_.size() > kMaxReported
           ? "ignored further " + std::string(kind) + "s"
           : "ignored the " + std::string(kind) + " \"" + Excerpt(name) + "\"");
}

}  // namespace decree::cli::input
