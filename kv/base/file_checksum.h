// XXH3-64 of bytes that come one after the other.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace decree {

class FileChecksum {
 public:
  FileChecksum();
  FileChecksum(FileChecksum&&) noexcept;
  FileChecksum& operator=(FileChecksum&&) noexcept;
  ~FileChecksum();

  void Add(std::string_view bytes);
  std::uint64_t Number() const;
  std::string Get() const;  // the number in 8 bytes, big endian

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace decree
