// Converts text between encodings, which have the names that `iconv -l` lists.
#pragma once

#include <iconv.h>

#include <string>
#include <string_view>

namespace decree::text {

inline constexpr char kUtf8[] = "UTF-8";
inline constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";  // in UTF-8

// The encoding that a byte-order mark at the start of `head` declares, or else `unmarked`.
std::string DeclaredEncoding(std::string_view head, const std::string& unmarked = kUtf8);

bool IsKnownEncoding(const std::string& name);

// Whether it is UTF-8 without a zero byte. UTF-16 and most binary files have zero bytes.
bool IsText(std::string_view bytes);

// Converts a stream that arrives in pieces of any size. If both encodings are the same, it passes
// any bytes through.
class Converter {
 public:
  explicit Converter(const std::string& from, const std::string& to = kUtf8);
  ~Converter();
  Converter(const Converter&) = delete;
  Converter& operator=(const Converter&) = delete;

  // Returns false at an invalid character, after appending the text before it.
  bool Append(std::string_view bytes, std::string& out);
  // Ends the stream. Returns false if that is within a character.
  bool Finish(std::string& out);

 private:
  bool Convert(char** in, std::size_t* in_left, std::string& out);

  const bool same_;
  iconv_t descriptor_;   // null if `same_`, or if an encoding is unknown
  std::string pending_;  // the start of a character
};

}  // namespace decree::text
