#include "client/cli/input/json_source.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/cli/input/json_records.h"
#include "client/cli/input/json_shape.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/output.h"
#include "kv/base/shell_word.h"
#include "kv/base/utf8.h"

namespace decree::cli::input {
namespace {

// In --key-column, it follows the name of the array of records: users[].id.
constexpr std::string_view kEachElement = "[].";

// Whether a member beside the array of records describes the listing rather than holds data.
bool IsEnvelopeMember(std::string_view name) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"complete", "consumedcapacity", "count", "cursor", "header",
                                       "more", "next", "next_cursor", "scannedcount", "total"});
  return std::ranges::count(kNames, NormalizeName(name)) > 0;
}

Error NotJsonTextAt(std::uint64_t line) {
  return InvalidAt(line,
                   "invalid JSON: this is not UTF-8 text; pass --encoding with the file's "
                   "encoding, such as cp1252 or utf-16le");
}

// A piece of a long line may start and end within a character.
bool MayBeText(std::string_view piece) {
  const auto is_ascii = [](char c) { return static_cast<unsigned char>(c) < 0x80; };
  while (!piece.empty() && !is_ascii(piece.front())) piece.remove_prefix(1);
  while (!piece.empty() && !is_ascii(piece.back())) piece.remove_suffix(1);
  return text::IsText(piece);
}

// A syntax error spoils only its line.
class JsonLinesSource final : public RecordSource {
 public:
  JsonLinesSource(const JsonShape& shape, const InputOptions& options, text::TextReader& lines,
                  ReadState& state)
      : skip_(options.skip), lines_(lines), state_(state), records_(shape.format, options, state) {}

  std::optional<Result<Record>> Next() override {
    while (auto line = lines_.ReadLine()) {
      state_.digest = ExtendDigest(state_.digest, line->text);
      // Concatenated files have a byte-order mark at the start of each.
      const std::string_view mark = text::kByteOrderMark;
      if (line->text.starts_with(mark)) line->text.remove_prefix(mark.size());
      if (line->number <= skip_ || Trim(line->text).empty()) continue;
      state_.position = line->number;
      if (const Status parsed = Parse(*line); !parsed) {
        if (text::IsText(line->text)) return parsed.error();
        state_.status = NotJsonTextAt(line->number);
        return std::nullopt;
      }
      state_.status = records_.CheckIsRecord(splitter_.items().front());
      if (!state_.status) return std::nullopt;
      auto record = records_.Convert(splitter_.items().front());
      if (!state_.status) return std::nullopt;
      return record;
    }
    state_.status = lines_.status();
    return std::nullopt;
  }

 private:
  Status Parse(const text::Line& line) {
    splitter_.Reset();
    Status parsed = splitter_.Write(line.text, line.number);
    if (parsed && splitter_.within_value()) parsed = splitter_.Write(" ", line.number);
    if (!parsed) return parsed;
    if (splitter_.within_value()) return Invalid("invalid JSON: the line ends within a value");
    if (splitter_.values() > 1) return Invalid("invalid JSON Lines: more than one value on a line");
    return {};
  }

  const std::uint64_t skip_;
  text::TextReader& lines_;
  ReadState& state_;
  JsonSplitter splitter_{JsonLayout::kValues};
  JsonRecords records_;
};

// Records are numbered, because the whole document may be one line.
class JsonDocumentSource final : public RecordSource {
 public:
  JsonDocumentSource(const JsonShape& shape, const InputOptions& options, text::TextReader& lines,
                     ReadState& state)
      : map_(shape.layout == JsonLayout::kMap),
        guessed_consul_(shape.format == FileFormat::kConsul && options.format != shape.format),
        member_(shape.member),
        member_is_stated_(shape.member_is_stated),
        key_field_(options.key_column.empty() ? "key" : options.key_column),
        skip_(options.skip),
        lines_(lines),
        state_(state),
        splitter_(shape.layout, shape.member),
        records_(shape.format, options, state) {
    state_.unit = "record";
  }

  std::optional<Result<Record>> Next() override {
    while (splitter_.items().empty()) {
      // The items before a fault come first, so that it does not matter where a piece ends.
      if (!fault_) state_.status = fault_;
      if (!fault_ || !Feed()) return std::nullopt;
    }
    const JsonItem item = std::move(splitter_.items().front());
    splitter_.items().pop_front();
    ++state_.position;
    for (const JsonField& field : item.fields) {
      state_.digest = ExtendDigest(ExtendDigest(state_.digest, field.name), field.text);
    }
    if (!map_) state_.status = records_.CheckIsRecord(item);
    if (!state_.status) return std::nullopt;
    auto record = map_ ? records_.ConvertMember(item) : records_.Convert(item);
    if (!state_.status) return std::nullopt;
    if (record && guessed_consul_ && !IsUtf8(record->value)) {
      record = Invalid("a value decoded from base64 is not UTF-8");
    }
    if (record) return record;
    const Error& error = record.error();
    if (guessed_consul_ && error == Errc::kInvalidArgument) {
      state_.status = InvalidAt(item.line, error.detail() +
                                               "; pass --format json if this is not a Consul "
                                               "export, or --format consul if it is");
      return std::nullopt;
    }
    return Error(error.code(), error.detail() + " (line " + std::to_string(item.line) + ")");
  }

 private:
  bool Feed() {
    const auto piece = lines_.ReadPiece();
    if (!piece) {
      Finish();
      return false;
    }
    line_ = piece->number;
    if (line_ <= skip_) return true;
    Status parsed = splitter_.Write(piece->text, line_);
    if (parsed) parsed = splitter_.Write(piece->ending, line_);
    if (!parsed && !MayBeText(piece->text)) {
      fault_ = NotJsonTextAt(line_);
    } else if (!parsed) {
      fault_ = Error(parsed.error().code(),
                     "line " + std::to_string(line_) + ": " + parsed.error().detail());
    }
    return true;
  }

  void Finish() {
    state_.status = lines_.status();
    if (state_.status && splitter_.within_value()) {
      state_.status = InvalidAt(line_, "the JSON is incomplete; the file may be truncated");
    }
    if (state_.status) state_.status = CheckOtherMembers();
  }

  // They may follow the records, so they are known only at the end.
  Status CheckOtherMembers() const {
    if (member_is_stated_) return splitter_.has_member() ? Status() : NoSuchArray(member_);
    const std::string flag =
        "--key-column " + ShellWord(member_ + std::string(kEachElement) + key_field_);
    if (splitter_.more_announced()) {
      return Invalid(
          "the dump has \"more\":true, so it lacks some keys; create it without --limit, or pass " +
          flag + " to import this part");
    }
    std::string list;
    for (const std::string& name : splitter_.other_members()) {
      if (IsEnvelopeMember(name)) continue;
      list.append(list.empty() ? "\"" : ", \"").append(name).push_back('"');
    }
    if (list.empty()) return {};
    return Invalid("the members " + Excerpt(list) + " would be dropped; pass " + flag +
                   " to import only the records in \"" + Excerpt(member_) + "\"");
  }

  const bool map_;
  const bool guessed_consul_;
  const std::string member_;
  const bool member_is_stated_;
  const std::string key_field_;
  const std::uint64_t skip_;
  text::TextReader& lines_;
  ReadState& state_;
  JsonSplitter splitter_;
  JsonRecords records_;
  std::uint64_t line_ = 1;
  Status fault_;
};

std::string DescribeJson(const JsonShape& shape) {
  if (shape.format == FileFormat::kEtcd) return "etcd JSON; base64 decoded, revisions ignored";
  if (shape.format == FileFormat::kConsul) return "Consul JSON; base64 decoded, flags ignored";
  if (shape.lines) return "JSON Lines";
  if (shape.layout == JsonLayout::kMap) return "JSON object, one record per member";
  if (shape.layout == JsonLayout::kElements) return "JSON";
  return "JSON, records in \"" + Excerpt(shape.member) + "\"";
}

// etcd omits an empty value, so a dump made with --keys-only would empty every key. Keys and
// values are base64 there, so these words can only be the names of fields.
Status CheckHasValues(const Sample& sample, const InputOptions& options, InputNotes& notes) {
  const auto has = [&sample](const char* name) { return sample.text.contains(name); };
  if (!has("\"key\"") || has("\"value\"") || !options.value_column.empty()) return {};
  const std::string problem =
      std::string(sample.complete ? "no record" : "none of the first records") +
      " of this etcd dump has a value, as with `etcdctl get --keys-only`";
  if (options.format != FileFormat::kEtcd) {
    return Invalid(problem + "; pass --format etcd to store empty values");
  }
  notes.Warn(problem + ", so empty values are stored");
  return {};
}

}  // namespace

Result<std::unique_ptr<RecordSource>> OpenJson(const Sample& sample, const InputOptions& given,
                                               text::TextReader& lines, ReadState& state) {
  InputOptions options = given;
  std::string member;
  if (const std::size_t end = given.key_column.find(kEachElement); end != std::string::npos) {
    member = given.key_column.substr(0, end);
    options.key_column.erase(0, end + kEachElement.size());
    if (options.key_column == "key") options.key_column.clear();  // which includes key_b64
  }
  const auto shape = DetectJsonShape(sample, options, member);
  if (!shape) return shape.error();
  if (shape->format == FileFormat::kEtcd) {
    const Status checked = CheckHasValues(sample, options, state.notes);
    if (!checked) return checked.error();
  }
  state.notes.SetFormat(DescribeJson(*shape));
  using Source = std::unique_ptr<RecordSource>;
  if (shape->lines) return Source(std::make_unique<JsonLinesSource>(*shape, options, lines, state));
  return Source(std::make_unique<JsonDocumentSource>(*shape, options, lines, state));
}

}  // namespace decree::cli::input
