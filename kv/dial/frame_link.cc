#include "kv/dial/frame_link.h"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace decree {
namespace {

namespace asio = boost::asio;
using boost::asio::ip::tcp;

constexpr std::size_t kFirstBuffer = std::size_t{16} << 10;   // an idle link stays small
constexpr std::size_t kUsualBuffer = std::size_t{128} << 10;  // a busy one reads in large pieces
constexpr std::size_t kLargestBuffer = kFrameHeaderBytes + kMaxFramePayload;
constexpr std::size_t kKeptWriteBuffer = std::size_t{1} << 20;

}  // namespace

// Compares texts because a node has two copies of Asio's error categories: server/net compiles one,
// and this library takes the other from the headers.
bool IsEndOfStream(const Wire::ErrorCode& error) {
  return error.message() == Wire::ErrorCode(asio::error::eof).message() ||
         error.message() == Wire::ErrorCode(asio::ssl::error::stream_truncated).message();
}

void TuneSocket(tcp::socket& socket, Duration user_timeout) {
  boost::system::error_code ignored;
  socket.set_option(tcp::no_delay(true), ignored);
  socket.set_option(asio::socket_base::keep_alive(true), ignored);
  const auto ms = static_cast<unsigned>(
      std::chrono::duration_cast<std::chrono::milliseconds>(user_timeout).count());
  setsockopt(socket.native_handle(), IPPROTO_TCP, TCP_USER_TIMEOUT, &ms, sizeof ms);
}

FrameLink::FrameLink(Wire wire, std::shared_ptr<Owner> owner, Outbox& outbox)
    : wire_(std::move(wire)),
      owner_(std::move(owner)),
      outbox_(outbox),
      buffer_(std::make_unique_for_overwrite<char[]>(kFirstBuffer)),
      size_(kFirstBuffer) {}

void FrameLink::Start(std::string first) {
  writing_ = std::move(first);
  Write();
  Read();
}

void FrameLink::OpenOutbox() {
  outbox_open_ = true;
  Kick();
}

void FrameLink::Kick() {
  while (!closed_ && !write_busy_ && outbox_open_ && outbox_.Take(writing_)) Write();
}

void FrameLink::Write() {
  const std::size_t sent = wire_.TryWrite(writing_);
  if (sent == writing_.size()) return ShrinkWriting();
  write_busy_ = true;
  wire_.AsyncWrite(asio::buffer(writing_) + sent,
                   [self = shared_from_this()](boost::system::error_code error, std::size_t) {
                     self->write_busy_ = false;
                     self->write_error_ = error;
                     if (error) return self->Fail("write: " + error.message());
                     self->ShrinkWriting();
                     self->Kick();
                     self->Resume();  // the owner may have paused until this was written
                   });
}

void FrameLink::ShrinkWriting() {
  if (writing_.capacity() > kKeptWriteBuffer) std::string().swap(writing_);
}

void FrameLink::Read() {
  if (closed_ || read_busy_ || parsing_ || !owner_->MayRead()) return;
  if (!MakeRoom()) return Fail("received a frame above the size limit");
  read_busy_ = true;
  wire_.AsyncReadSome(
      asio::buffer(buffer_.get() + end_, size_ - end_),
      [self = shared_from_this()](boost::system::error_code error, std::size_t size) {
        self->read_busy_ = false;
        self->read_error_ = error;
        if (!error) return self->OnRead(size);
        self->Fail(IsEndOfStream(error) ? "closed by the remote side" : "read: " + error.message());
      });
}

// Moves what is unparsed to the front; grows while reads fill the buffer, and at once to the size
// of a frame that is larger. False: it is too large.
bool FrameLink::MakeRoom() {
  const std::size_t held = end_ - begin_;
  const std::size_t frame = FrameBytes({buffer_.get() + begin_, held});
  if (frame > largest_frame_) return false;
  const bool full = end_ == size_ && size_ < kUsualBuffer;
  std::size_t size = size_;
  if (full || held == size_) size = 2 * size_;
  if (held == 0 && size > kUsualBuffer && !owner_->KeepsBuffer(size)) size = kUsualBuffer;
  if (frame > size) size = frame + kUsualBuffer;
  size = std::min(size, kLargestBuffer);
  if (size != size_) {
    auto next = std::make_unique_for_overwrite<char[]>(size);
    std::memcpy(next.get(), buffer_.get() + begin_, held);
    buffer_.swap(next);
    size_ = size;
  } else if (begin_ != 0 && held != 0) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, held);
  }
  begin_ = 0;
  end_ = held;
  return true;
}

void FrameLink::OnRead(std::size_t size) {
  if (closed_) return;
  end_ += size;
  ParseAndRead();
}

// Another thread may end a pause at any moment. A read that began with whole frames in the buffer
// would leave them there until the remote side sends more.
void FrameLink::ParseAndRead() {
  while (!ParseAll()) {
    if (closed_ || !owner_->MayRead()) return;
  }
  Read();
}

// True: no whole frame is left.
bool FrameLink::ParseAll() {
  const auto owner = owner_;  // Close lets go of it
  bool drained = false;
  parsing_ = true;
  while (!closed_ && owner->MayRead()) {
    Frame frame;
    std::size_t consumed = 0;
    const FrameState state = ParseFrame(unparsed(), &frame, &consumed);
    drained = state == FrameState::kIncomplete;
    if (drained) break;
    if (state == FrameState::kBad) {
      Fail("received data that is not a Decree protocol frame");
      break;
    }
    begin_ += consumed;
    owner->OnFrame(frame);
  }
  parsing_ = false;
  owner->OnReadDone();
  return drained;
}

void FrameLink::Resume() {
  if (closed_ || read_busy_ || parsing_) return;
  const auto self = shared_from_this();  // the owner may let go of it while frames are handled
  ParseAndRead();
}

std::string FrameLink::remote() {
  boost::system::error_code error;
  const auto remote = wire_.socket().remote_endpoint(error);
  return error ? "" : remote.address().to_string() + ":" + std::to_string(remote.port());
}

Duration FrameLink::RoundTrip() {
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(wire_.socket().native_handle(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0) {
    return {};
  }
  return std::chrono::microseconds(info.tcpi_rtt);
}

void FrameLink::Close() {
  if (std::exchange(closed_, true)) return;
  boost::system::error_code ignored;
  wire_.socket().shutdown(tcp::socket::shutdown_both, ignored);
  wire_.Close();
  owner_.reset();
}

void FrameLink::Fail(const std::string& reason) {
  if (closed_) return;
  const auto owner = owner_;
  Close();
  owner->OnClosed(reason);
}

}  // namespace decree
