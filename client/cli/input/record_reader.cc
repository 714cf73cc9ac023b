#include "client/cli/input/record_reader.h"

#include <algorithm>
#include <utility>

#include "client/cli/input/export_shape.h"
#include "client/cli/input/file_type.h"
#include "client/cli/input/json_shape.h"
#include "client/cli/input/json_source.h"
#include "client/cli/input/table_dialect.h"
#include "client/cli/input/table_header.h"
#include "client/cli/input/table_source.h"
#include "kv/api/limits.h"

namespace decree::cli::input {
namespace {

using text::Encoding;

constexpr std::size_t kSampleBytes = std::size_t{1} << 20;
// Holds the largest value with every byte escaped, and the names that follow it.
constexpr std::size_t kLongSampleBytes = 8 * kSampleBytes;

// Whether the start of a live feed is read in the same way whatever follows it, unless that is a
// fault. Only then are records written before the sample is complete.
bool SettlesFormat(std::string_view head, const InputOptions& options) {
  const std::string_view mark = text::ByteOrderMark(Encoding::kUtf8);
  if (head.starts_with(mark)) head.remove_prefix(mark.size());
  const Sample first{head.substr(0, head.find('\n') + 1)};
  const std::string_view line = first.text.substr(0, first.text.find_first_of("\r\n"));
  if (options.skip > 0 || line.empty() || !IsPlainText(line)) return false;
  const bool has_tab = line.find('\t') != std::string_view::npos;
  if (IsJson(first, options)) return !has_tab && IsJsonRecordLine(line, options);
  const bool tsv = options.format == FileFormat::kTsv || options.format == FileFormat::kTsvRaw;
  const bool stated = tsv || (options.format == FileFormat::kCsv && options.separator);
  if (stated && options.header == false) return true;
  const auto dialect = DetectDialect(first, options);
  if (!dialect || (!stated && dialect->separator == '|')) return false;
  const std::vector<TableRow> rows = SampleRows(first, *dialect);
  if (rows.empty() || DependsOnLaterRows(rows, options)) return false;
  if (stated && options.header == true) return true;
  const bool named = FindNamedHeader(rows, options) != nullptr;
  if (!has_tab) return named && dialect->csv && rows.front().LacksPadding();
  return !named && !RespellsKeyAndValue(line) && HasExportShape(head, /*complete=*/true) &&
         std::ranges::count(head, '"') % 2 == 0;
}

// A TSV export holds keys and values as raw bytes, which may resemble any signature or encoding.
bool MayBeRawExport(const text::Head& head, const InputOptions& options) {
  return (options.format == FileFormat::kAuto || options.format == FileFormat::kTsv) &&
         (head.complete ? head.bytes.ends_with('\n') : !IsTar(head.bytes)) &&
         HasExportShape(head.bytes, head.complete);
}

// Whether each tab and LF byte is half of such a character in UTF-16.
bool HasOnlyWideSeparators(std::string_view head, Encoding encoding) {
  const std::size_t low = encoding == Encoding::kUtf16Le ? 0 : 1;
  for (std::size_t i = 0; i < head.size(); ++i) {
    if (head[i] != '\t' && head[i] != '\n') continue;
    if (i % 2 != low || ((i ^ 1) < head.size() && head[i ^ 1] != '\0')) return false;
  }
  return true;
}

Result<Encoding> ChooseEncoding(const text::Head& head, const InputOptions& options,
                                InputNotes& notes) {
  if (options.encoding) return *options.encoding;
  const Encoding detected = text::DetectEncoding(head.bytes);
  if (!MayBeRawExport(head, options)) {
    Status plain = RejectKnownBinaryFile(head.bytes);
    if (plain && detected == Encoding::kUtf8 && options.format == FileFormat::kAuto) {
      plain = RejectOtherBinaryFile(head.bytes);
    }
    if (!plain) return plain.error();
    return detected;
  }
  if (detected == Encoding::kUtf8 || !HasOnlyWideSeparators(head.bytes, detected)) {
    return Encoding::kUtf8;
  }
  if (head.complete && head.bytes.size() % 2 != 0) return Encoding::kUtf8;
  if (head.bytes.starts_with(text::ByteOrderMark(detected))) return detected;
  notes.Warn(std::string("keys and values are read as bytes; if this is text, pass --encoding ") +
             (detected == Encoding::kUtf16Le ? "utf-16le" : "utf-16be"));
  return Encoding::kUtf8;
}

bool MayBeExport(const text::Head& head, Encoding encoding, std::string_view content,
                 const InputOptions& options) {
  if (options.format != FileFormat::kAuto && options.format != FileFormat::kTsv) return false;
  if (encoding != Encoding::kUtf8 || options.separator) return false;
  // An export has a byte-order mark only to protect a first key that starts with one.
  const std::string_view mark = text::ByteOrderMark(encoding);
  if (head.bytes.starts_with(mark) && !content.starts_with(mark)) return false;
  return HasExportShape(content, head.complete) &&
         (options.header == false || !StartsWithHeader(content));
}

}  // namespace

RecordReader::RecordReader(text::ByteSource& bytes, const InputOptions& options)
    : key_prefix_(options.key_prefix), repeats_(options.first_wins) {
  state_.status = Open(bytes, options);
}

Status RecordReader::Open(text::ByteSource& bytes, const InputOptions& options) {
  auto head = text::ReadHead(bytes, kSampleBytes, [&options](std::string_view start) {
    return SettlesFormat(start, options);
  });
  if (head && options.may_be_compressed && IsGzip(head->bytes) &&
      (!MayBeRawExport(*head, options) || Inflates(*head))) {
    gzip_.emplace(std::move(*head), bytes);
    state_.notes.Note("decompressed gzip");
    head = text::ReadHead(*gzip_, kSampleBytes);
  }
  if (!head) return head.error();
  if (head->bytes.size() == kSampleBytes && EndsInFirstMember(head->bytes)) {
    const auto more = text::ReadHead(gzip_ ? *gzip_ : bytes, kLongSampleBytes - kSampleBytes);
    if (!more) return more.error();
    head->bytes += more->bytes;
    head->complete = more->complete;
  }
  sample_bytes_ = head->bytes.size();
  sample_is_all_ = head->complete;
  const auto encoding = ChooseEncoding(*head, options, state_.notes);
  if (!encoding) return encoding.error();
  if (*encoding != Encoding::kUtf8) {
    state_.notes.Note("converted from " + std::string(text::EncodingName(*encoding)) + " to UTF-8");
  }
  lines_.emplace(*head, *encoding, gzip_ ? &*gzip_ : &bytes);
  const std::string_view content = lines_->buffered();
  const Sample sample{content, head->complete, MayBeExport(*head, *encoding, content, options)};
  const bool json = IsJson(sample, options);
  if (!json && !sample.may_be_export && options.format == FileFormat::kAuto && !options.separator) {
    if (Status table = RejectOtherText(sample, options.skip); !table) return table;
  }
  auto source = json ? OpenJson(sample, options, *lines_, state_)
                     : OpenTable(sample, options, *lines_, state_);
  if (!source) return source.error();
  source_ = std::move(*source);
  return {};
}

std::optional<Result<Record>> RecordReader::Next() {
  if (!source_) return std::nullopt;
  auto record = source_->Next();
  if (!record) {
    source_.reset();
    if (const auto warning = repeats_.Warning()) state_.notes.Warn(*warning);
  } else if (*record) {
    const std::string& key = (*record)->key.insert(0, key_prefix_);
    if (!key_prefix_.empty() && key.size() > kMaxKeyBytes) {
      return Error(Errc::kTooLarge, "with --prefix, the key has " + std::to_string(key.size()) +
                                        " bytes; the limit is " + std::to_string(kMaxKeyBytes));
    }
    repeats_.Add(key, unit(), position());
  }
  return record;
}

}  // namespace decree::cli::input
