// Streams a text of any size as UTF-8 lines, in bounded memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "decree/result.h"
#include "kv/text/byte_source.h"
#include "kv/text/encoding.h"

namespace decree::text {

// Holds the largest value, 1 MiB, at six characters per byte.
inline constexpr std::size_t kMaxLineBytes = std::size_t{8} << 20;

// The start of an input, from which a caller learns its encoding and format.
struct Head {
  std::string bytes;
  bool complete = false;  // nothing follows
};

// Reads `size` bytes, or all of a shorter input, however they arrive. Stops earlier only if the
// producer pauses after a whole line and `is_enough` accepts the bytes so far.
Result<Head> ReadHead(ByteSource& source, std::size_t size,
                      const std::function<bool(std::string_view)>& is_enough = {});

// Valid until the next call of the reader.
struct Line {
  std::string_view text;
  std::string_view ending;  // LF, CRLF or CR; empty at the end of the input, or within a line
  std::uint64_t number = 0;
};

class TextReader {
 public:
  // Reads `head`, without its byte-order mark, and then `rest`, which may be null.
  TextReader(const Head& head, std::string encoding, ByteSource* rest);

  // LF and CRLF always end a line. A CR by itself does unless this is turned off.
  void set_cr_ends_line(bool ends) { cr_ends_line_ = ends; }

  // Both return nothing at the end of the input, and after a failure.
  std::optional<Line> ReadLine();   // kTooLarge beyond kMaxLineBytes
  std::optional<Line> ReadPiece();  // a line of any length, in one or more pieces
  const Status& status() const { return status_; }

  std::string_view buffered() const { return std::string_view(buffer_).substr(begin_); }
  std::uint64_t offset() const;  // input bytes consumed; exact only for UTF-8

 private:
  std::size_t FindEnding(std::size_t from);
  Line Take(std::size_t size);
  void Decode(std::string_view bytes, bool last);
  bool Fill();
  bool Failed();

  const std::string encoding_;
  Converter converter_;
  ByteSource* rest_;  // null once it has ended
  bool cr_ends_line_ = true;
  std::string buffer_;
  std::size_t begin_ = 0;
  std::uint64_t bytes_read_ = 0;
  std::uint64_t bytes_decoded_ = 0;  // what those have become
  std::uint64_t line_ = 1;
  Status input_status_;  // reported once the text before the failure has been read
  Status status_;
};

}  // namespace decree::text
