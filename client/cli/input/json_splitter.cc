#include "client/cli/input/json_splitter.h"

#include <algorithm>
#include <array>
#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/serialize.hpp>
#include <limits>
#include <optional>
#include <utility>

#include "kv/text/text_reader.h"
#include "kv/text/whole_text.h"

namespace decree::cli::input {

// Receives the parser's events. A document tree would hold the whole file and respell numbers.
// It has external linkage because JsonSplitter::Parser derives from a type that names it.
class ItemBuilder {
 public:
  using Code = boost::system::error_code;
  using Text = boost::json::string_view;

  // NOLINTBEGIN(readability-identifier-naming): Boost.JSON prescribes these names.
  static constexpr std::size_t max_array_size = std::numeric_limits<std::size_t>::max();
  static constexpr std::size_t max_object_size = max_array_size;
  static constexpr std::size_t max_string_size = max_array_size;
  static constexpr std::size_t max_key_size = max_array_size;
  // NOLINTEND(readability-identifier-naming)

  ItemBuilder(JsonLayout layout, std::string member)
      : layout_(layout), member_(std::move(member)) {}

  bool on_document_begin(Code&) {
    depth_ = 0;
    size_ = 0;
    token_.clear();
    item_depth_ = layout_ == JsonLayout::kMember ? kNoItems : 0;
    return true;
  }
  static bool on_document_end(Code&) { return true; }
  bool on_object_begin(Code& code) { return Open(JsonKind::kObject, "{", code); }
  bool on_object_end(std::size_t, Code& code) { return Close("}", code); }
  bool on_array_begin(Code& code) { return Open(JsonKind::kArray, "[", code); }
  bool on_array_end(std::size_t, Code& code) { return Close("]", code); }
  bool on_key_part(Text part, std::size_t, Code& code) { return Gather(part, code); }
  bool on_key(Text part, std::size_t, Code& code) {
    if (!Gather(part, code)) return false;
    name_ = std::exchange(token_, {});
    if (WithinField()) AppendNested(boost::json::serialize(Text(name_)) + ":");
    if (layout_ == JsonLayout::kMember && depth_ == 1 && name_ != member_) NoteOtherMember();
    return true;
  }
  bool on_string_part(Text part, std::size_t, Code& code) { return Gather(part, code); }
  bool on_string(Text part, std::size_t, Code& code) {
    return Scalar(JsonKind::kString, part, code);
  }
  bool on_number_part(Text part, Code& code) { return Gather(part, code); }
  bool on_int64(std::int64_t, Text part, Code& code) { return Numeral(part, code); }
  bool on_uint64(std::uint64_t, Text part, Code& code) { return Numeral(part, code); }
  bool on_double(double, Text part, Code& code) { return Numeral(part, code); }
  bool on_bool(bool value, Code& code) {
    if (value && depth_ == 1 && item_depth_ == kNoItems && name_ == "more") more = true;
    return Scalar(JsonKind::kBoolean, value ? "true" : "false", code);
  }
  bool on_null(Code& code) { return Scalar(JsonKind::kNull, "null", code); }
  static bool on_comment_part(Text, Code&) { return true; }
  static bool on_comment(Text, Code&) { return true; }

  bool is_map() const { return layout_ == JsonLayout::kMap; }

  std::deque<JsonItem> items;
  JsonItem item;
  std::uint64_t line = 0;
  bool has_array = false;
  bool more = false;
  std::vector<std::string> other_members;

 private:
  static constexpr std::size_t kNoItems = kMaxJsonDepth * 2;

  bool InObjectItem() const { return depth_ > item_depth_ && item.kind == JsonKind::kObject; }
  bool WithinField() const { return InObjectItem() && depth_ > item_depth_ + 1; }

  void NoteOtherMember() {
    constexpr std::size_t kMaxNames = 64;
    constexpr std::size_t kMaxNameBytes = 256;
    std::string name = name_.substr(0, kMaxNameBytes);
    if (other_members.size() < kMaxNames && !std::ranges::contains(other_members, name)) {
      other_members.push_back(std::move(name));
    }
  }

  bool Charge(std::size_t bytes, Code& code) {
    size_ += bytes;
    if (size_ <= text::kMaxLineBytes) return true;
    code = boost::json::error::object_too_large;
    return false;
  }

  bool Gather(Text part, Code& code) {
    token_.append(part.data(), part.size());
    return Charge(part.size(), code);
  }

  void AppendNested(std::string_view token) {
    std::string& json = item.fields.back().text;
    if (!json.ends_with('{') && !json.ends_with('[') && !json.ends_with(':')) json.push_back(',');
    json.append(token);
  }

  // A value starts at the current depth.
  bool Begin(JsonKind kind, std::string token, Code& code) {
    if (depth_ == item_depth_) {
      item = {line, kind, {}};
    } else if (WithinField()) {
      AppendNested(kind == JsonKind::kString ? boost::json::serialize(Text(token)) : token);
    } else if (InObjectItem()) {
      if (layout_ == JsonLayout::kMap) item.line = line;
      item.fields.push_back({std::move(name_), kind, std::move(token)});
      return Charge(sizeof(JsonField), code);
    }
    return Charge(1, code);
  }

  // A value has ended at the current depth.
  void End() {
    const bool map = layout_ == JsonLayout::kMap && item.kind == JsonKind::kObject;
    if (depth_ == item_depth_ + (map ? 1 : 0)) {
      items.push_back(std::exchange(item, {}));
      size_ = 0;
    }
    if (item_depth_ == kNoItems) size_ = 0;
  }

  bool Numeral(Text part, Code& code) { return Scalar(JsonKind::kNumber, part, code); }

  bool Scalar(JsonKind kind, Text part, Code& code) {
    if (!Gather(part, code) || !Begin(kind, std::exchange(token_, {}), code)) return false;
    End();
    return true;
  }

  bool Open(JsonKind kind, const char* bracket, Code& code) {
    const bool holds_items = kind == JsonKind::kArray &&
                             ((layout_ == JsonLayout::kElements && depth_ == 0) ||
                              (layout_ == JsonLayout::kMember && depth_ == 1 && name_ == member_));
    if (holds_items) {
      has_array = true;
      item_depth_ = ++depth_;
      return true;
    }
    const bool fits = Begin(kind, bracket, code);
    ++depth_;
    return fits;
  }

  bool Close(const char* bracket, Code& code) {
    if (depth_ == item_depth_) item_depth_ = kNoItems;
    if (WithinField()) item.fields.back().text.append(bracket);
    --depth_;
    End();
    return Charge(1, code);
  }

  const JsonLayout layout_;
  const std::string member_;
  std::size_t depth_ = 0;       // open arrays and objects
  std::size_t item_depth_ = 0;  // the depth at which an item starts
  std::size_t size_ = 0;        // of the current item
  std::string token_;           // the parts of a string or number so far
  std::string name_;            // of the current member
};

namespace {

boost::json::parse_options DepthLimit() {
  boost::json::parse_options options;
  options.max_depth = kMaxJsonDepth;
  return options;
}

Error JsonError(const boost::system::error_code& code, std::uint64_t column) {
  if (code == boost::json::error::object_too_large) {
    return {Errc::kTooLarge,
            "a record is larger than the limit of " + text::LimitText(text::kMaxLineBytes)};
  }
  if (code == boost::json::error::too_deep) {
    return {Errc::kTooLarge,
            "JSON is nested deeper than the limit of " + std::to_string(kMaxJsonDepth) + " levels"};
  }
  return {Errc::kInvalidArgument,
          "invalid JSON at column " + std::to_string(column) + ": " + code.message()};
}

}  // namespace

std::string KindName(JsonKind kind) {
  constexpr std::array<const char*, 6> kNames = {"null",     "a boolean", "a number",
                                                 "a string", "an array",  "an object"};
  return kNames[static_cast<std::size_t>(kind)];
}

std::string CompactJson(const JsonItem& object) {
  const auto quote = [](const std::string& content) {
    return boost::json::serialize(boost::json::string_view(content));
  };
  std::string json = "{";
  for (const JsonField& field : object.fields) {
    if (json.size() > 1) json.push_back(',');
    json.append(quote(field.name)).push_back(':');
    json.append(field.kind == JsonKind::kString ? quote(field.text) : field.text);
  }
  return json + '}';
}

struct JsonSplitter::Parser : boost::json::basic_parser<ItemBuilder> {
  Parser(JsonLayout layout, std::string member)
      : basic_parser(DepthLimit(), layout, std::move(member)) {}
};

JsonSplitter::JsonSplitter(JsonLayout layout, std::string member)
    : parser_(std::make_unique<Parser>(layout, std::move(member))) {}

JsonSplitter::~JsonSplitter() = default;

Status JsonSplitter::Write(std::string_view piece, std::uint64_t line) {
  if (std::exchange(line_, line) != line) column_ = 0;
  parser_->handler().line = line;
  while (!piece.empty()) {
    std::size_t used = within_value_ ? 0 : piece.find_first_not_of(" \t\r\n");
    if (used == 0) {
      if (!std::exchange(within_value_, true) && ++values_ > 1 && parser_->handler().is_map()) {
        return Error(Errc::kInvalidArgument, "more JSON follows the object of keys and values");
      }
      boost::system::error_code code;
      used = parser_->write_some(true, piece.data(), piece.size(), code);
      if (code) return JsonError(code, column_ + used + 1);
      if (parser_->done()) {
        parser_->reset();
        within_value_ = false;
      }
    }
    used = std::min(used, piece.size());
    column_ += used;
    piece.remove_prefix(used);
  }
  return {};
}

void JsonSplitter::Reset() {
  parser_->reset();
  items().clear();
  within_value_ = false;
  values_ = 0;
}

std::deque<JsonItem>& JsonSplitter::items() { return parser_->handler().items; }

const JsonItem& JsonSplitter::unfinished() const { return parser_->handler().item; }

bool JsonSplitter::has_member() const { return parser_->handler().has_array; }

bool JsonSplitter::more_announced() const { return parser_->handler().more; }

const std::vector<std::string>& JsonSplitter::other_members() const {
  return parser_->handler().other_members;
}

}  // namespace decree::cli::input
