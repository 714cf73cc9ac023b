#include "client/cli/input/json_shape.h"

#include <algorithm>

#include "client/cli/input/json_records.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/output.h"

namespace decree::cli::input {
namespace {

std::string_view FirstLine(std::string_view content) {
  return content.substr(0, content.find_first_of("\r\n"));
}

std::string_view AfterLine(std::string_view content) {
  content.remove_prefix(FirstLine(content).size());
  content.remove_prefix(content.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, content.size()));
  return content;
}

// From the first line that is not skipped, blank, a comment or a code fence. The parser reports
// the last two.
std::string_view JsonStart(const Sample& sample, std::uint64_t skip) {
  std::string_view content = sample.text;
  for (; skip > 0 && !content.empty(); --skip) content = AfterLine(content);
  if (Trim(content).empty()) content = sample.text;
  for (; !content.empty(); content = AfterLine(content)) {
    const std::string_view line = Trim(FirstLine(content));
    const bool comment = line.starts_with("//") || line.starts_with('#') || line.starts_with("```");
    if (!line.empty() && !comment) break;
  }
  return content;
}

bool IsOneValue(std::string_view line) {
  JsonSplitter splitter(JsonLayout::kValues);
  return splitter.Write(line, 1) && splitter.values() == 1 && !splitter.within_value();
}

// The first item, or as much of it as `content` has.
JsonItem FirstItem(JsonSplitter& splitter, std::string_view content) {
  constexpr std::size_t kStepBytes = 4096;
  for (std::size_t at = 0; at < content.size() && splitter.items().empty(); at += kStepBytes) {
    if (!splitter.Write(content.substr(at, kStepBytes), 1)) break;
  }
  return splitter.items().empty() ? splitter.unfinished() : splitter.items().front();
}

bool IsSingleValue(std::string_view content) {
  JsonSplitter splitter(JsonLayout::kValues);
  [[maybe_unused]] const Status reported_when_read = splitter.Write(content, 1);
  return splitter.values() <= 1;
}

bool HasRecordField(const JsonItem& item, const InputOptions& options) {
  if (!options.key_column.empty())
    return JsonSelection(item, options.key_column).field() != nullptr;
  return FindField(item, "key") || FindField(item, "key_b64") || FindField(item, "value") ||
         FindField(item, "value_b64");
}

// Then the file is a sequence of records, even if its first one lacks the field.
bool HasTopLevelRecord(std::string_view content, const InputOptions& options) {
  JsonSplitter splitter(JsonLayout::kValues);
  [[maybe_unused]] const Status reported_when_read = splitter.Write(content, 1);
  return std::ranges::any_of(splitter.items(),
                             [&](const JsonItem& item) { return HasRecordField(item, options); });
}

// The member of a top-level object that holds the records, as in {"items":[...]}; or null.
const JsonField* FindRecordArray(const JsonItem& top, const InputOptions& options) {
  for (const JsonField& field : top.fields) {
    if (field.kind != JsonKind::kArray) continue;
    if (field.name == "items" && field.text == "[]") return &field;
    if (field.name == "Items" && FindField(top, "ScannedCount") != nullptr) return &field;
    JsonSplitter splitter(JsonLayout::kElements);
    if (HasRecordField(FirstItem(splitter, field.text), options)) return &field;
  }
  return nullptr;
}

bool IsEtcdResponse(const JsonItem& top) {
  const JsonField* header = FindField(top, "header");
  const JsonField* kvs = FindField(top, "kvs");
  return header != nullptr && header->kind == JsonKind::kObject &&
         (header->text.find("\"cluster_id\"") != std::string::npos || kvs != nullptr);
}

// One line of a DynamoDB export, which would pass for an object of one key and its value.
bool IsDynamoDbItem(const JsonItem& top) {
  return top.fields.size() == 1 && top.fields.front().name == "Item" &&
         top.fields.front().kind == JsonKind::kObject;
}

// Decides the layout of a file that starts with an object which is not a record.
Status DetectContainer(const JsonItem& top, std::string_view content, const InputOptions& options,
                       JsonShape& shape) {
  const JsonField* array = FindRecordArray(top, options);
  if (array != nullptr && array->name == "ops") {
    return Invalid("{\"ops\":[...]} is a batch; use `decree batch`");
  }
  if (array != nullptr || IsEtcdResponse(top)) {
    shape.layout = JsonLayout::kMember;
    shape.member = array != nullptr ? array->name : "kvs";
    if (IsEtcdResponse(top) && options.format == FileFormat::kAuto)
      shape.format = FileFormat::kEtcd;
    return {};
  }
  const bool may_be_map =
      options.format == FileFormat::kJson ||
      (options.format == FileFormat::kAuto && !IsDynamoDbItem(top) &&
       !HasExtension(options.file_name, ".jsonl") && !HasExtension(options.file_name, ".ndjson"));
  if (may_be_map && options.key_column.empty() && options.value_column.empty() &&
      !top.fields.empty() && IsSingleValue(content)) {
    shape.layout = JsonLayout::kMap;
  }
  return {};
}

}  // namespace

Error NoSuchArray(const std::string& member) {
  return Invalid("--key-column: the file is not an object with an array \"" + Excerpt(member) +
                 "\"");
}

bool IsJson(const Sample& sample, const InputOptions& options) {
  if (options.format != FileFormat::kAuto) {
    return options.format != FileFormat::kCsv && options.format != FileFormat::kTsv &&
           options.format != FileFormat::kTsvRaw;
  }
  if (options.separator) return false;
  // An empty file has no header in which to look up a name. DynamoDB exports include such files.
  if (sample.complete && Trim(sample.text).empty() && !options.key_column.empty()) return true;
  const std::string_view content = JsonStart(sample, options.skip);
  const std::string_view line = FirstLine(content);
  // A key may start with a bracket too, as a hash tag does.
  const std::string_view start = Trim(content);
  const std::string_view next = Trim(start.substr(std::min<std::size_t>(1, start.size())));
  const std::string_view openers = start.starts_with('{') ? "\"}'/" : "{[]\"";
  if (!start.starts_with('{') && !start.starts_with('[')) return false;
  if (!next.empty() && openers.find(next.front()) == std::string_view::npos) {
    return !line.contains('\t') && IsOneValue(line);  // as [1,2] is
  }
  if (sample.may_be_export) {
    if (!Trim(FirstLine(sample.text)).starts_with('{') || !line.starts_with('{')) return false;
    if (HasExtension(options.file_name, ".tsv")) return false;
  }
  if (line.find('\t', line.find_first_of("{[")) == std::string_view::npos) return true;
  return IsOneValue(line) && line.find("\"key\"") != std::string_view::npos;
}

bool IsJsonRecordLine(std::string_view line, const InputOptions& options) {
  JsonSplitter splitter(JsonLayout::kValues);
  return line.starts_with('{') && IsOneValue(line) &&
         HasRecordField(FirstItem(splitter, line), options);
}

bool EndsInFirstMember(std::string_view text) {
  const std::size_t start = text.find_first_not_of("\xEF\xBB\xBF \t\r\n");
  if (start == std::string_view::npos || text[start] != '{') return false;
  JsonSplitter splitter(JsonLayout::kValues);
  return FirstItem(splitter, text.substr(start)).fields.empty() && splitter.items().empty();
}

Result<JsonShape> DetectJsonShape(const Sample& sample, const InputOptions& options,
                                  const std::string& member) {
  JsonShape shape;
  if (options.format == FileFormat::kEtcd || options.format == FileFormat::kConsul) {
    shape.format = options.format;
  }
  const std::string_view content = JsonStart(sample, options.skip);
  if (!member.empty()) {
    if (!Trim(content).starts_with('{')) return NoSuchArray(member);
    shape.layout = JsonLayout::kMember;
    shape.member = member;
    shape.member_is_stated = true;
    JsonSplitter splitter(JsonLayout::kValues);
    if (options.format == FileFormat::kAuto && IsEtcdResponse(FirstItem(splitter, content))) {
      shape.format = FileFormat::kEtcd;
    }
  } else if (Trim(content).starts_with('{')) {
    JsonSplitter splitter(JsonLayout::kValues);
    const JsonItem top = FirstItem(splitter, content);
    if (!HasRecordField(top, options) && !HasTopLevelRecord(content, options)) {
      const Status detected = DetectContainer(top, content, options, shape);
      if (!detected) return detected.error();
    }
    const std::string_view second = FirstLine(AfterLine(content));
    shape.lines = shape.layout == JsonLayout::kElements &&
                  (options.format == FileFormat::kJsonLines || IsOneValue(FirstLine(content)) ||
                   (second.starts_with('{') && IsOneValue(second)));
  } else {
    shape.lines = options.format == FileFormat::kJsonLines && !Trim(content).starts_with('[');
  }
  // Release 0.1.0 stored JSON Lines as they are, whatever other fields they had.
  if (options.format == FileFormat::kAuto && !shape.lines && shape.layout != JsonLayout::kMap &&
      shape.format == FileFormat::kJson && options.value_column != kWholeRecord) {
    JsonSplitter splitter(shape.layout, shape.member);
    shape.format = OriginOf(FirstItem(splitter, content));
  }
  if (shape.lines) shape.layout = JsonLayout::kValues;
  return shape;
}

}  // namespace decree::cli::input
