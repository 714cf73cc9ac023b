// Inputs for tests of the text and record readers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "kv/text/byte_source.h"

namespace decree::test {

// `encoding` is "UTF-16LE" or "UTF-16BE".
inline std::string Utf16Bytes(std::u16string_view units, std::string_view encoding) {
  std::string bytes;
  for (const char16_t unit : units) {
    const auto low = static_cast<char>(unit & 0xFF);
    const auto high = static_cast<char>(unit >> 8);
    bytes.push_back(encoding == "UTF-16LE" ? low : high);
    bytes.push_back(encoding == "UTF-16LE" ? high : low);
  }
  return bytes;
}

// Delivers its bytes in reads of at most `step` bytes, and then `endless` forever if there is one.
class SteppedSource final : public text::ByteSource {
 public:
  explicit SteppedSource(std::string bytes, std::size_t step = SIZE_MAX, char endless = '\0')
      : bytes_(std::move(bytes)), step_(step), endless_(endless) {}

  Result<std::size_t> Read(char* buffer, std::size_t size) override {
    size = std::min(size, delivered_ < at_once ? at_once - delivered_ : step_);
    if (delivered_ < bytes_.size()) {
      size = bytes_.copy(buffer, size, delivered_);
    } else if (endless_ != '\0') {
      std::fill_n(buffer, size, endless_);
    } else {
      size = 0;
    }
    delivered_ += size;
    return size;
  }
  bool Paused() override { return pauses; }
  std::size_t delivered() const { return delivered_; }

  bool pauses = false;      // after every read
  std::size_t at_once = 0;  // this many first bytes are not limited by `step`

 private:
  const std::string bytes_;
  const std::size_t step_;
  const char endless_;
  std::size_t delivered_ = 0;
};

}  // namespace decree::test
