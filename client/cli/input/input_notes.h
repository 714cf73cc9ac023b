// What the user should know about how a file was read. Each topic is reported once.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace decree::cli::input {

enum class Topic {
  kBase64Flag,
  kForeignTtl,
  kFormula,
  kIgnoredExpiry,
  kJsonText,
  kLostMetadata,
  kRedisDatabases,
  kRedisTtl,
  kSpaces,
};

class InputNotes {
 public:
  // True the first time it is called for a topic.
  bool First(Topic topic) { return topics_.insert(topic).second; }

  void SetFormat(const std::string& description);
  void Note(const std::string& message);
  void Warn(const std::string& message);
  void Warn(std::uint64_t line, const std::string& message);
  // `kind` is "field" or "column". Only the first few names are reported.
  void Ignore(std::string_view kind, const std::string& name);

  // "format: ...", then "note: ..." and "warning: ..." in the order found. It only grows.
  const std::vector<std::string>& lines() const { return lines_; }

 private:
  std::set<Topic> topics_;
  std::set<std::string> ignored_;
  std::vector<std::string> lines_;
};

}  // namespace decree::cli::input
