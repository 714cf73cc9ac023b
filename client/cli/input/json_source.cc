#include "client/cli/input/json_source.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/cli/input/json_records.h"
#include "client/cli/input/json_shape.h"
#include "client/cli/input/record_fields.h"
#include "client/cli/output.h"
#include "kv/base/utf8.h"

namespace decree::cli::input {
namespace {

// Whether a member beside the array of records describes the listing rather than holds data.
bool IsEnvelopeMember(std::string_view name) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"complete", "consumedcapacity", "count", "cursor", "header",
                                       "more", "next", "next_cursor", "scannedcount", "total"});
  return std::ranges::count(kNames, NormalizeName(name)) > 0;
}

// A syntax error spoils only its line.
class JsonLinesSource final : public RecordSource {
 public:
  JsonLinesSource(const JsonShape& shape, const InputOptions& options, text::TextReader& lines,
                  ReadState& state)
      : skip_(options.skip),
        lines_(lines),
        state_(state),
        records_(shape.format, options, state.notes) {}

  std::optional<Result<Record>> Next() override {
    while (auto line = lines_.ReadLine()) {
      state_.digest = ExtendDigest(state_.digest, line->text);
      // Concatenated files have a byte-order mark at the start of each.
      const std::string_view mark = text::ByteOrderMark(text::Encoding::kUtf8);
      if (line->text.starts_with(mark)) line->text.remove_prefix(mark.size());
      if (line->number <= skip_ || Trim(line->text).empty()) continue;
      state_.position = line->number;
      if (const Status parsed = Parse(*line); !parsed) return parsed.error();
      state_.status = records_.CheckIsRecord(splitter_.items().front());
      if (!state_.status) return std::nullopt;
      return records_.Convert(splitter_.items().front());
    }
    state_.status = lines_.status();
    return std::nullopt;
  }

 private:
  Status Parse(const text::Line& line) {
    splitter_.Reset();
    Status parsed = splitter_.Write(line.text, line.number);
    if (parsed && splitter_.within_value()) parsed = splitter_.Write(" ", line.number);
    if (!parsed) return IsUtf8(line.text) ? parsed : Invalid("invalid JSON: the text is not UTF-8");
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
        skip_(options.skip),
        lines_(lines),
        state_(state),
        splitter_(shape.layout, shape.member),
        records_(shape.format, options, state.notes) {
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
    if (record && guessed_consul_ && !IsUtf8(record->value) &&
        state_.notes.First(Topic::kNotUtf8)) {
      state_.notes.Warn(item.line,
                        "a value decoded from base64 is not UTF-8; pass --format json if this is "
                        "not a Consul export");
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
    if (!parsed) {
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
    if (splitter_.more_announced() && state_.notes.First(Topic::kTruncatedDump)) {
      state_.notes.Warn(
          "the dump has \"more\":true, so it lacks some keys; create it without --limit");
    }
    WarnAboutOtherMembers();
  }

  // They may follow the records, so they are known only at the end.
  void WarnAboutOtherMembers() {
    std::string list;
    for (const std::string& name : splitter_.other_members()) {
      if (IsEnvelopeMember(name)) continue;
      list.append(list.empty() ? "\"" : ", \"").append(name).push_back('"');
    }
    if (list.empty()) return;
    state_.notes.Warn("ignored the members " + Excerpt(list) + "; only the records in \"" +
                      Excerpt(member_) + "\" are read");
  }

  const bool map_;
  const bool guessed_consul_;
  const std::string member_;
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
  return "JSON, records in \"" + Excerpt(shape.member) + "\"; other members ignored";
}

// etcd omits an empty value, so a dump made with --keys-only would empty every key. Keys and
// values are base64 there, so these words can only be the names of fields.
Status CheckHasValues(const Sample& sample, const InputOptions& options, InputNotes& notes) {
  const auto has = [&sample](const char* name) {
    return sample.text.find(name) != std::string_view::npos;
  };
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

Result<std::unique_ptr<RecordSource>> OpenJson(const Sample& sample, const InputOptions& options,
                                               text::TextReader& lines, ReadState& state) {
  const auto shape = DetectJsonShape(sample, options);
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
