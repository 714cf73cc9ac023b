#include "kv/text/text_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "kv/text/whole_text.h"

namespace decree::text {
namespace {

constexpr std::size_t kPieceBytes = std::size_t{32} << 10;

// In short pieces, because a file may have only one of the two.
std::size_t FindCrOrLf(std::string_view text, std::size_t from) {
  constexpr std::size_t kSearchBytes = 512;
  for (; from < text.size(); from += kSearchBytes) {
    const std::string_view piece = text.substr(from, kSearchBytes);
    const std::size_t lf = piece.find('\n');
    const std::size_t first = std::min(lf, piece.substr(0, lf).find('\r'));
    if (first != std::string_view::npos) return from + first;
  }
  return std::string_view::npos;
}

}  // namespace

Result<Head> ReadHead(ByteSource& source, std::size_t size,
                      const std::function<bool(std::string_view)>& is_enough) {
  Head head;
  std::array<char, kPieceBytes> piece;
  while (head.bytes.size() < size && !head.complete) {
    if (is_enough && head.bytes.ends_with('\n') && source.Paused() && is_enough(head.bytes)) break;
    const auto read = source.Read(piece.data(), std::min(piece.size(), size - head.bytes.size()));
    if (!read) return read.error();
    head.bytes.append(piece.data(), *read);
    head.complete = *read == 0;
  }
  return head;
}

TextReader::TextReader(const Head& head, std::string encoding, ByteSource* rest)
    : encoding_(std::move(encoding)), converter_(encoding_), rest_(rest) {
  Decode(head.bytes, head.complete);
  if (buffer_.starts_with(kByteOrderMark)) begin_ = kByteOrderMark.size();
}

std::optional<Line> TextReader::ReadLine() {
  for (std::size_t searched = 0; status_;) {
    const std::size_t end = FindEnding(searched);
    searched = std::min(end, buffered().size());
    if (searched > kMaxLineBytes) {
      status_ =
          Error(Errc::kTooLarge, "line " + std::to_string(line_) + " is longer than the limit of " +
                                     LimitText(kMaxLineBytes));
    } else if (end != std::string_view::npos) {
      return Take(end);
    } else if (!Fill()) {
      if (Failed() || searched == 0) break;
      return Take(searched);
    }
  }
  return std::nullopt;
}

std::optional<Line> TextReader::ReadPiece() {
  while (buffered().empty()) {
    if (Fill()) continue;
    Failed();
    return std::nullopt;
  }
  const std::size_t end = FindEnding(0);
  return Take(std::min(end, buffered().size()));
}

std::uint64_t TextReader::offset() const {
  if (buffered().empty()) return bytes_read_;
  const double scale = static_cast<double>(bytes_read_) / static_cast<double>(bytes_decoded_);
  return bytes_read_ - static_cast<std::uint64_t>(static_cast<double>(buffered().size()) * scale);
}

// Reads on if the buffer ends in a CR, which may be half of a CRLF.
std::size_t TextReader::FindEnding(std::size_t from) {
  std::string_view text = buffered();
  for (std::size_t at = from; (at = FindCrOrLf(text, at)) != std::string_view::npos; ++at) {
    if (text[at] == '\n') return at;
    while (at + 1 == buffered().size() && Fill()) {
    }
    text = buffered();
    if (cr_ends_line_ || at + 1 == text.size() || text[at + 1] == '\n') return at;
    if (at > kMaxLineBytes) break;
  }
  return std::string_view::npos;
}

Line TextReader::Take(std::size_t size) {
  const std::string_view rest = buffered().substr(size);
  const Line line{buffered().substr(0, size), rest.substr(0, rest.starts_with("\r\n") ? 2 : 1),
                  line_};
  begin_ += size + line.ending.size();
  if (!line.ending.empty()) ++line_;
  return line;
}

void TextReader::Decode(std::string_view bytes, bool last) {
  const std::size_t before = buffer_.size();
  const bool valid = converter_.Append(bytes, buffer_) && (!last || converter_.Finish(buffer_));
  bytes_read_ += bytes.size();
  bytes_decoded_ += buffer_.size() - before;
  if (!valid) input_status_ = Error(Errc::kInvalidArgument, "the text is not valid " + encoding_);
  if (!valid || last) rest_ = nullptr;
}

bool TextReader::Fill() {
  if (rest_ == nullptr) return false;
  buffer_.erase(0, begin_);
  begin_ = 0;
  std::array<char, kPieceBytes> piece;
  const auto read = rest_->Read(piece.data(), piece.size());
  if (!read) {
    rest_ = nullptr;
    input_status_ = read.error();
    return false;
  }
  Decode({piece.data(), *read}, /*last=*/*read == 0);
  return true;
}

bool TextReader::Failed() {
  if (input_status_) return false;
  status_ = Error(input_status_.error().code(),
                  "line " + std::to_string(line_) + ": " + input_status_.error().detail());
  return true;
}

}  // namespace decree::text
