// One connection that carries frames: one buffered reader that parses all that a read brought, one
// writer that sends all that waited. Nodes and clients use it on one thread; its owner decides what
// frames mean.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "kv/auth/wire.h"
#include "kv/base/frame.h"
#include "kv/base/time.h"
#include "kv/dial/outbox.h"

namespace decree {

class FrameLink : public std::enable_shared_from_this<FrameLink> {
 public:
  // All calls come on the link's thread.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void OnFrame(const Frame& frame) = 0;  // may Close the link
    virtual void OnReadDone() {}                   // after the frames of one read
    virtual bool MayRead() { return true; }        // false: paused until Resume (back-pressure)
    virtual void OnClosed(const std::string& reason) = 0;  // once, not after Close by the owner
    // Whether to keep a read buffer that has grown to this size for a large frame.
    virtual bool KeepsBuffer(std::size_t /*bytes*/) const { return false; }
  };

  // The link keeps its owner alive until it is closed.
  FrameLink(Wire wire, std::shared_ptr<Owner> owner, Outbox& outbox);

  void Start(std::string first);  // writes `first` (a Hello) before anything from the outbox
  void OpenOutbox();              // from now on the outbox is written too
  void Kick();                    // something is in the outbox
  void Resume();
  void Close();
  // Room is made for frames of so many bytes; larger ones end the link.
  void LimitFrames(std::size_t bytes) { largest_frame_ = bytes; }
  bool writing() const { return write_busy_; }
  bool has_part() const { return begin_ != end_; }              // of a frame
  bool NothingToRead() const { return wire_.NothingToRead(); }  // by now
  std::string remote();  // "address:port", or empty once the connection has ended
  Duration RoundTrip();  // from what the kernel has seen of the connection; 0: nothing yet

  // For an owner that words OnClosed itself. Without either error, the unparsed bytes are no frame.
  Wire::ErrorCode read_error() const { return read_error_; }
  Wire::ErrorCode write_error() const { return write_error_; }
  std::string_view unparsed() const { return {buffer_.get() + begin_, end_ - begin_}; }

 private:
  void Read();
  void OnRead(std::size_t size);
  void ParseAndRead();
  bool ParseAll();
  bool MakeRoom();
  void Write();
  void ShrinkWriting();
  void Fail(const std::string& reason);

  Wire wire_;
  std::shared_ptr<Owner> owner_;
  Outbox& outbox_;  // the owner's
  Wire::ErrorCode read_error_;
  Wire::ErrorCode write_error_;
  std::unique_ptr<char[]> buffer_;
  std::size_t largest_frame_ = kFrameHeaderBytes + kMaxFramePayload;
  std::size_t size_ = 0;   // of the buffer
  std::size_t begin_ = 0;  // [begin_, end_) is read and not yet parsed
  std::size_t end_ = 0;
  std::string writing_;
  bool write_busy_ = false;
  bool outbox_open_ = false;
  bool read_busy_ = false;
  bool parsing_ = false;
  bool closed_ = false;
};

// Small writes must not wait, and whoever acknowledges nothing for so long is taken for gone.
void TuneSocket(Wire::Socket& socket, Duration user_timeout = 5s);
// Use it instead of comparing with eof, whose result depends on the link order.
bool IsEndOfStream(const Wire::ErrorCode& error);

}  // namespace decree
