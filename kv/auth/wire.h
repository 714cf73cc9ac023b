// A TCP connection, with TLS over it or without: what the ends of connections read and write. One
// that is plain costs one branch a call more than its socket.
#pragma once

#include <openssl/bio.h>
#include <openssl/ssl.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl/error.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "kv/auth/tls_context.h"

namespace decree {

class Wire {
 public:
  using Socket = boost::asio::ip::tcp::socket;
  using ErrorCode = boost::system::error_code;

  explicit Wire(Socket socket) : plain_(std::move(socket)) {}

  Socket& socket() { return tls_ ? tls_->next_layer() : plain_; }
  TlsIdentity identity() const {
    return tls_ ? IdentityOf(tls_->native_handle()) : TlsIdentity::kNone;
  }

  // From here on everything goes through the session (TlsContext), which the wire takes. `done`
  // hears an error code once both sides know each other; nothing is read or written before.
  template <class Done>
  void StartTls(ssl_st* session, bool accepted, Done done) {
    if (session == nullptr) {
      return boost::asio::post(plain_.get_executor(), [done = std::move(done)]() mutable {
        done(make_error_code(boost::system::errc::not_supported));
      });
    }
    tls_ = std::make_shared<Tls>(std::move(plain_), session);
    tls_->async_handshake(
        accepted ? Tls::server : Tls::client,
        [tls = tls_, done = std::move(done)](const ErrorCode& error) mutable { done(error); });
  }

  // In words, after StartTls failed: what is wrong with a certificate is not in the error.
  std::string WhyNot(const ErrorCode& error) const {
    if (!tls_) return "OpenSSL has shut down or is out of memory";
    const long found = SSL_get_verify_result(tls_->native_handle());
    return found == X509_V_OK ? error.message() : X509_verify_cert_error_string(found);
  }

  template <class Buffer, class Handler>
  void AsyncReadSome(const Buffer& buffer, Handler handler) {
    if (!tls_) return plain_.async_read_some(buffer, std::move(handler));
    tls_->async_read_some(buffer, Holding(std::move(handler)));
  }
  template <class Buffer, class Handler>
  void AsyncWriteSome(const Buffer& buffer, Handler handler) {
    if (!tls_) return plain_.async_write_some(buffer, std::move(handler));
    tls_->async_write_some(buffer, Holding(std::move(handler)));
  }
  // What the socket takes at once, in bytes; spares a turn of the event loop. The rest, and what
  // went wrong, is for AsyncWrite.
  std::size_t TryWrite(std::string_view bytes) {
    if (tls_) return 0;
    ErrorCode left_to_async_write;
    if (!plain_.non_blocking()) plain_.non_blocking(true, left_to_async_write);
    return plain_.write_some(boost::asio::buffer(bytes), left_to_async_write);
  }
  // All of the buffer.
  template <class Buffer, class Handler>
  void AsyncWrite(const Buffer& buffer, Handler handler) {
    if (!tls_) return boost::asio::async_write(plain_, buffer, std::move(handler));
    boost::asio::async_write(*tls_, buffer, Holding(std::move(handler)));
  }

  // Tells the other side that nothing more comes; what it sends can still be read. After the last
  // write is done.
  void FinishSending() {
    ErrorCode ignored;
    if (!tls_) {
      plain_.shutdown(Socket::shutdown_send, ignored);
      return;
    }
    tls_->async_shutdown([tls = tls_](const ErrorCode&) {
      ErrorCode late;
      tls->next_layer().shutdown(Socket::shutdown_send, late);
    });
  }

  // Whether nothing has come by now that was not read.
  bool NothingToRead() const {
    ErrorCode ignored;
    if (!tls_) return plain_.available(ignored) == 0;
    const SSL* const session = tls_->native_handle();
    return SSL_has_pending(session) == 0 && BIO_ctrl_pending(SSL_get_rbio(session)) == 0 &&
           tls_->next_layer().available(ignored) == 0;
  }

  void Close() {
    ErrorCode ignored;
    socket().close(ignored);
  }

 private:
  using Tls = boost::asio::ssl::stream<Socket>;

  // What is under way uses the session after the wire was closed, replaced or destroyed. An end
  // without a farewell is an end like any other: frames and requests say themselves how long they
  // are.
  template <class Handler>
  auto Holding(Handler handler) {
    return [tls = tls_, handler = std::move(handler)](ErrorCode error, std::size_t size) mutable {
      if (error == boost::asio::ssl::error::stream_truncated) error = boost::asio::error::eof;
      handler(error, size);
    };
  }

  Socket plain_;  // unused once there is TLS
  std::shared_ptr<Tls> tls_;
};

}  // namespace decree
