// Splits streamed JSON into items, one per record, in memory bounded by the size of an item.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"

namespace decree::cli::input {

inline constexpr std::size_t kMaxJsonDepth = 64;

enum class JsonKind { kNull, kBoolean, kNumber, kString, kArray, kObject };
std::string KindName(JsonKind kind);  // "a number"

struct JsonField {
  std::string name;
  JsonKind kind = JsonKind::kNull;
  // A string's content. Anything else as compact JSON, with numbers spelled as in the input.
  std::string text;
};

struct JsonItem {
  std::uint64_t line = 0;  // where it starts
  JsonKind kind = JsonKind::kObject;
  std::vector<JsonField> fields;  // of an object
};

std::string CompactJson(const JsonItem& object);  // with numbers spelled as in the input

// Where the items are.
enum class JsonLayout {
  kValues,    // each top-level value
  kElements,  // the same, but a top-level array stands for its elements
  kMember,    // the elements of one array within each top-level object
  kMap,       // each member of the top-level object, as an item with one field
};

class JsonSplitter {
 public:
  // `member` names the array of JsonLayout::kMember.
  explicit JsonSplitter(JsonLayout layout, std::string member = {});
  ~JsonSplitter();

  // Parses more text of line `line`. After an error, only Reset may follow.
  Status Write(std::string_view piece, std::uint64_t line);
  void Reset();

  std::deque<JsonItem>& items();       // complete ones, for the caller to remove
  const JsonItem& unfinished() const;  // the fields read so far
  bool within_value() const { return within_value_; }
  std::uint64_t values() const { return values_; }  // top-level values begun
  bool has_member() const;                          // kMember: its array was seen
  bool more_announced() const;                      // kMember: etcd's "more":true was seen
  // kMember: the names of the first other members of the top-level objects.
  const std::vector<std::string>& other_members() const;

 private:
  struct Parser;
  std::unique_ptr<Parser> parser_;
  bool within_value_ = false;
  std::uint64_t values_ = 0;
  std::uint64_t line_ = 0;
  std::uint64_t column_ = 0;  // bytes of the line that were parsed
};

}  // namespace decree::cli::input
