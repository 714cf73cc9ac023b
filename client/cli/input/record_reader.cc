#include "client/cli/input/record_reader.h"

#include <array>
#include <utility>

#include "client/cli/input/json_shape.h"
#include "client/cli/input/json_source.h"
#include "client/cli/input/table_dialect.h"
#include "client/cli/input/table_source.h"

namespace decree::cli::input {
namespace {

using text::Encoding;

constexpr std::size_t kSampleBytes = std::size_t{1} << 20;

Status RejectBinaryFormats(std::string_view head) {
  using std::string_view_literals::operator""sv;
  constexpr std::array<std::pair<std::string_view, const char*>, 8> kSignatures = {{
      {"\x1F\x8B", "it is compressed; run `gunzip -c FILE | decree import -`"},
      {"\x28\xB5\x2F\xFD", "it is compressed; run `zstd -dc FILE | decree import -`"},
      {"\xFD\x37zXZ", "it is compressed; run `xz -dc FILE | decree import -`"},
      {"BZh91AY", "it is compressed; run `bunzip2 -c FILE | decree import -`"},
      {"PK\x03\x04", "it is a ZIP archive or a workbook; unpack it, or save the sheet as CSV"},
      {"\xD0\xCF\x11\xE0", "it is an Excel workbook; save the sheet as CSV"},
      {"\xFF\xFE\0\0"sv, "it is UTF-32; convert it with `iconv -f utf-32 -t utf-8`"},
      {"\0\0\xFE\xFF"sv, "it is UTF-32; convert it with `iconv -f utf-32 -t utf-8`"},
  }};
  for (const auto& [signature, advice] : kSignatures) {
    if (head.starts_with(signature)) return Invalid(advice);
  }
  return {};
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

// A TSV export holds keys and values as raw bytes, which may resemble any signature or encoding.
Result<Encoding> ChooseEncoding(const text::Head& head, const InputOptions& options,
                                InputNotes& notes) {
  if (options.encoding) return *options.encoding;
  const Encoding detected = text::DetectEncoding(head.bytes);
  const bool may_be_export =
      (options.format == FileFormat::kAuto || options.format == FileFormat::kTsv) &&
      (!head.complete || head.bytes.ends_with('\n')) && HasExportShape(head.bytes, head.complete);
  if (!may_be_export) {
    if (const Status plain = RejectBinaryFormats(head.bytes); !plain) return plain.error();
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
  return HasExportShape(content, head.complete);
}

}  // namespace

RecordReader::RecordReader(text::ByteSource& bytes, const InputOptions& options) {
  state_.status = Open(bytes, options);
}

Status RecordReader::Open(text::ByteSource& bytes, const InputOptions& options) {
  const auto head = text::ReadHead(bytes, kSampleBytes);
  if (!head) return head.error();
  sample_bytes_ = head->bytes.size();
  sample_is_all_ = head->complete;
  const auto encoding = ChooseEncoding(*head, options, state_.notes);
  if (!encoding) return encoding.error();
  if (*encoding != Encoding::kUtf8) {
    state_.notes.Note("converted from " + std::string(text::EncodingName(*encoding)) + " to UTF-8");
  }
  lines_.emplace(*head, *encoding, &bytes);
  const std::string_view content = lines_->buffered();
  const Sample sample{content, head->complete, MayBeExport(*head, *encoding, content, options)};
  auto source = IsJson(sample, options) ? OpenJson(sample, options, *lines_, state_)
                                        : OpenTable(sample, options, *lines_, state_);
  if (!source) return source.error();
  source_ = std::move(*source);
  return {};
}

std::optional<Result<Record>> RecordReader::Next() {
  if (!source_) return std::nullopt;
  auto record = source_->Next();
  if (!record) source_.reset();
  return record;
}

}  // namespace decree::cli::input
