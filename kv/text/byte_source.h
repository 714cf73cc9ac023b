// Where input comes from: a file, a pipe or memory.
#pragma once

#include <cstddef>
#include <istream>

#include "decree/result.h"

namespace decree::text {

class ByteSource {
 public:
  virtual ~ByteSource() = default;

  // Waits for at least one byte. Returns 0 at the end of the input.
  virtual Result<std::size_t> Read(char* buffer, std::size_t size) = 0;
  // Whether the producer has paused, so that Read may wait indefinitely.
  virtual bool Paused() { return false; }
};

class StreamSource final : public ByteSource {
 public:
  explicit StreamSource(std::istream& in) : in_(in) {}

  Result<std::size_t> Read(char* buffer, std::size_t size) override {
    in_.read(buffer, static_cast<std::streamsize>(size));
    // A stream that did not open fails without reaching its end. A directory opens, and goes bad.
    if (in_.bad() || (in_.fail() && !in_.eof())) {
      return Error(Errc::kIo, "not a readable file");
    }
    return static_cast<std::size_t>(in_.gcount());
  }

 private:
  std::istream& in_;
};

}  // namespace decree::text
