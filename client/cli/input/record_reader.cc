#include "client/cli/input/record_reader.h"

#include <algorithm>
#include <utility>

#include "client/cli/input/export_shape.h"
#include "client/cli/input/json_shape.h"
#include "client/cli/input/json_source.h"
#include "client/cli/input/table_dialect.h"
#include "client/cli/input/table_header.h"
#include "client/cli/input/table_source.h"
#include "client/cli/output.h"
#include "kv/api/limits.h"

namespace decree::cli::input {
namespace {

constexpr std::size_t kSampleBytes = std::size_t{1} << 20;
// Holds the largest value with every byte escaped, and the names that follow it.
constexpr std::size_t kLongSampleBytes = 8 * kSampleBytes;

// Whether the start of a live feed is read in the same way whatever follows it, unless that is a
// fault. Only then are records written before the sample is complete.
bool SettlesFormat(std::string_view head, const InputOptions& options) {
  if (head.starts_with(text::kByteOrderMark)) head.remove_prefix(text::kByteOrderMark.size());
  const Sample first{head.substr(0, head.find('\n') + 1)};
  const std::string_view line = first.text.substr(0, first.text.find_first_of("\r\n"));
  if (options.skip > 0 || line.empty() || !text::IsText(line)) return false;
  const bool has_tab = line.contains('\t');
  if (IsJson(first, options)) return !has_tab && IsJsonRecordLine(line, options);
  const bool tsv = options.format == FileFormat::kTsv || options.format == FileFormat::kTsvRaw;
  const bool stated = tsv || (options.format == FileFormat::kCsv && options.separator);
  if (stated && options.header == false) return true;
  const auto dialect = DetectDialect(first, options);
  if (!dialect || (!stated && dialect->separator == '|')) return false;
  const std::vector<TableRow> rows = SampleRows(first, *dialect);
  if (rows.empty() || DependsOnLaterRows(SampleRows({head}, *dialect), options)) return false;
  if (stated && options.header == true) return true;
  const bool named = FindNamedHeader(rows, options) != nullptr;
  if (!has_tab) return named && dialect->csv && rows.front().LacksPadding();
  return !named && HasExportShape(head, /*complete=*/true) &&
         std::ranges::count(head, '"') % 2 == 0;
}

bool MayBeExport(std::string_view content, bool complete, const InputOptions& options) {
  return (options.format == FileFormat::kAuto || options.format == FileFormat::kTsv) &&
         !options.separator && HasExportShape(content, complete);
}

// The first key of a TSV export is raw bytes, which may start like gzip.
bool IsCompressed(const text::Head& head, const InputOptions& options) {
  return options.may_be_compressed && IsGzip(head.bytes) &&
         (!MayBeExport(head.bytes, head.complete, options) || Inflates(head));
}

// They may also start like a byte-order mark, so a stated UTF-8 overrides one.
std::string ChooseEncoding(std::string_view head, const InputOptions& options) {
  if (options.encoding == text::kUtf8) return text::kUtf8;
  return text::DeclaredEncoding(head, options.encoding.empty() ? text::kUtf8 : options.encoding);
}

// The end of an incomplete sample may be within a character.
Status CheckIsText(const Sample& sample) {
  std::string_view rest = sample.text;
  while (!sample.complete && !rest.empty() && static_cast<unsigned char>(rest.back()) > 0x7F) {
    rest.remove_suffix(1);
  }
  for (std::uint64_t number = 1; !rest.empty(); ++number) {
    const std::string_view line = rest.substr(0, rest.find('\n'));
    if (!text::IsText(line)) return NotTextAt(number);
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  }
  return {};
}

}  // namespace

RecordReader::RecordReader(text::ByteSource& bytes, const InputOptions& options)
    : key_prefix_(options.key_prefix), repeats_(options.repeats) {
  state_.status = Open(bytes, options);
}

Status RecordReader::Open(text::ByteSource& bytes, const InputOptions& options) {
  auto head = text::ReadHead(bytes, kSampleBytes, [&options](std::string_view start) {
    return SettlesFormat(start, options);
  });
  if (head && IsCompressed(*head, options)) {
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
  const std::string encoding = ChooseEncoding(head->bytes, options);
  if (encoding != text::kUtf8) state_.notes.Note("converted from " + encoding + " to UTF-8");
  lines_.emplace(*head, encoding, gzip_ ? &*gzip_ : &bytes);
  const std::string_view content = lines_->buffered();
  // An export has a byte-order mark only to protect a first key that starts with one.
  const bool marked =
      head->bytes.starts_with(text::kByteOrderMark) && !content.starts_with(text::kByteOrderMark);
  const Sample sample{
      content, head->complete,
      encoding == text::kUtf8 && !marked && MayBeExport(content, head->complete, options)};
  auto source = IsJson(sample, options) ? OpenJson(sample, options, *lines_, state_)
                                        : OpenTable(sample, options, *lines_, state_);
  if (!source) {
    // Whatever else is wrong with a file that is not text follows from that.
    const Status is_text = options.allows_bytes() ? Status() : CheckIsText(sample);
    return is_text ? source.error() : is_text.error();
  }
  source_ = std::move(*source);
  return {};
}

std::optional<Result<Record>> RecordReader::Next() {
  while (source_ && state_.status) {
    auto record = source_->Next();
    if (!record) break;
    if (!*record) return record;
    const std::string& key = (*record)->key.insert(0, key_prefix_);
    if (!key_prefix_.empty() && key.size() > kMaxKeyBytes) {
      return Error(Errc::kTooLarge, "with --prefix, the key has " + std::to_string(key.size()) +
                                        " bytes; the limit is " + std::to_string(kMaxKeyBytes));
    }
    if (Keeps(**record)) return record;
  }
  source_.reset();
  if (const std::uint64_t count = std::exchange(skipped_repeats_, 0); count > 0) {
    state_.notes.Note("records skipped because they repeat a key: " + std::to_string(count));
  }
  return std::nullopt;
}

// The importer writes the records of a key in order, so the last one wins without any help.
bool RecordReader::Keeps(const Record& record) {
  if (repeats_ == Repeats::kLast) return true;
  const RepeatedKeys::Match match = keys_.Add(record);
  if (match == RepeatedKeys::Match::kNone) return true;
  if (repeats_ == Repeats::kFirst) {
    ++skipped_repeats_;
    return false;
  }
  if (match == RepeatedKeys::Match::kSameRecord) return true;
  state_.status = Invalid(std::string(unit()) + " " + std::to_string(position()) + ": the key '" +
                          Excerpt(record.key) +
                          "' is repeated with another value or expiry; pass --repeats first or "
                          "--repeats last, or choose another --key-column");
  return false;
}

}  // namespace decree::cli::input
