// Streams the records of a file in any format that `decree import` reads (docs/import-export.md).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/input/gzip_source.h"
#include "client/cli/input/input_options.h"
#include "client/cli/input/record_source.h"
#include "client/cli/input/repeated_keys.h"
#include "kv/text/text_reader.h"

namespace decree::cli::input {

class RecordReader {
 public:
  // Reads the start of the input and detects its format. `bytes` must outlive the reader.
  RecordReader(text::ByteSource& bytes, const InputOptions& options);
  RecordReader(const RecordReader&) = delete;
  RecordReader& operator=(const RecordReader&) = delete;

  // An error concerns one record, and reading may go on. Returns nothing at the end of the input,
  // and if the input as a whole is unreadable or ambiguous, which status() then tells.
  std::optional<Result<Record>> Next();
  const Status& status() const { return state_.status; }

  // Of the last record; see ReadState.
  std::uint64_t position() const { return state_.position; }
  const char* unit() const { return state_.unit; }
  std::uint64_t digest() const {  // covers the prefix, so that an import resumes only with the same
    return state_.digest + (key_prefix_.empty() || position() == 0 ? 0 : prefix_hash_);
  }

  std::uint64_t offset() const {
    return gzip_ ? gzip_->offset() : text_offset();
  }  // bytes consumed
  // Whether the next record starts in the part of the input that was read for detection.
  bool within_sample() const { return sample_is_all_ || text_offset() < sample_bytes_; }
  const std::vector<std::string>& notes() const { return state_.notes.lines(); }

 private:
  Status Open(text::ByteSource& bytes, const InputOptions& options);
  bool Keeps(const Record& record);
  std::uint64_t text_offset() const { return lines_ ? lines_->offset() : 0; }

  const std::string key_prefix_;
  const std::uint64_t prefix_hash_ = std::hash<std::string>()(key_prefix_);
  const Repeats repeats_;
  RepeatedKeys keys_;
  std::uint64_t skipped_repeats_ = 0;
  ReadState state_;
  std::optional<GzipSource> gzip_;
  std::optional<text::TextReader> lines_;
  std::unique_ptr<RecordSource> source_;  // null once reading has ended
  std::uint64_t sample_bytes_ = 0;
  bool sample_is_all_ = false;
};

}  // namespace decree::cli::input
