// Decompresses gzip (RFC 1952) as it is read, in constant memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/text/byte_source.h"
#include "kv/text/text_reader.h"

struct z_stream_s;  // NOLINT(readability-identifier-naming): zlib's name

namespace decree::cli::input {

class GzipSource final : public text::ByteSource {
 public:
  // Reads `head` and then `rest`, which must outlive this. Members may follow one another.
  GzipSource(text::Head head, text::ByteSource& rest);
  ~GzipSource() override;
  GzipSource(const GzipSource&) = delete;
  GzipSource& operator=(const GzipSource&) = delete;

  // Returns all bytes before a fault, and then the fault.
  Result<std::size_t> Read(char* buffer, std::size_t size) override;
  std::uint64_t offset() const { return offset_; }  // compressed bytes consumed

 private:
  Status Fill();
  Status StartMember();
  Status Inflate();

  const std::unique_ptr<z_stream_s> stream_;
  text::ByteSource* rest_;  // null once it has ended
  std::string input_;
  std::size_t used_ = 0;  // of input_
  std::uint64_t offset_ = 0;
  bool within_member_ = true;
  Status status_;
};

inline bool IsGzip(std::string_view head) { return head.starts_with("\x1F\x8B"); }

// Whether the head decompresses to something without a fault, as far as it goes.
bool Inflates(const text::Head& head);

}  // namespace decree::cli::input
