#include "client/cli/input/gzip_source.h"

#include <zlib.h>

#include <algorithm>
#include <climits>
#include <utility>

#include "client/cli/input/record_source.h"
#include "kv/base/check.h"

namespace decree::cli::input {

GzipSource::GzipSource(text::Head head, text::ByteSource& rest)
    : stream_(std::make_unique<z_stream>()),
      rest_(head.complete ? nullptr : &rest),
      input_(std::move(head.bytes)) {
  constexpr int kGzipWindow = 16 + MAX_WBITS;  // 16 selects the gzip header and trailer
  if (inflateInit2(stream_.get(), kGzipWindow) != Z_OK) {
    status_ = Error(Errc::kIo, "zlib cannot be initialized");
  }
}

GzipSource::~GzipSource() { inflateEnd(stream_.get()); }

Result<std::size_t> GzipSource::Read(char* buffer, std::size_t size) {
  DECREE_CHECK(size > 0 && size <= UINT_MAX);
  stream_->next_out = reinterpret_cast<Bytef*>(buffer);
  stream_->avail_out = static_cast<uInt>(size);
  while (status_ && stream_->avail_out == size) {
    const bool drained = used_ == input_.size();
    if (drained && rest_ != nullptr) {
      status_ = Fill();
    } else if (within_member_) {
      status_ = Inflate();
    } else if (!drained) {
      status_ = StartMember();
    } else {
      break;
    }
  }
  const std::size_t produced = size - stream_->avail_out;
  if (produced == 0 && !status_) return status_.error();
  return produced;
}

Status GzipSource::Fill() {
  input_.resize(std::size_t{32} << 10);
  const auto read = rest_->Read(input_.data(), input_.size());
  if (!read) return read.error();
  input_.resize(*read);
  used_ = 0;
  if (*read == 0) rest_ = nullptr;
  return {};
}

// Tools that write in blocks pad the file with zeros.
Status GzipSource::StartMember() {
  const std::size_t start = std::min(input_.find_first_not_of('\0', used_), input_.size());
  offset_ += start - std::exchange(used_, start);
  if (used_ == input_.size()) return {};
  if (input_[used_] != '\x1F') return Invalid("other data follows the end of the gzip data");
  within_member_ = true;
  inflateReset(stream_.get());
  return {};
}

Status GzipSource::Inflate() {
  const std::size_t available = input_.size() - used_;
  stream_->next_in = reinterpret_cast<Bytef*>(input_.data() + used_);
  stream_->avail_in = static_cast<uInt>(available);
  const int result = inflate(stream_.get(), Z_NO_FLUSH);
  used_ += available - stream_->avail_in;
  offset_ += available - stream_->avail_in;
  within_member_ = result != Z_STREAM_END;
  if (result == Z_OK || result == Z_STREAM_END) return {};
  // zlib can make no progress, and there is no more input to give it.
  if (result == Z_BUF_ERROR) return Invalid("the gzip data ends early; the file is truncated");
  return Invalid(std::string("the gzip data is corrupt: ") +
                 (stream_->msg != nullptr ? stream_->msg : zError(result)));
}

bool Inflates(const text::Head& head) {
  class Unread final : public text::ByteSource {
    Result<std::size_t> Read(char* /*buffer*/, std::size_t /*size*/) override {
      return Errc::kCancelled;
    }
  } rest;
  GzipSource source(head, rest);
  std::string buffer(std::size_t{64} << 10, '\0');
  for (bool any = false;; any = true) {
    const Result<std::size_t> read = source.Read(buffer.data(), buffer.size());
    if (!read) return any && read.error() == Errc::kCancelled;
    if (*read == 0) return any;
  }
}

}  // namespace decree::cli::input
