#include "client/backup/objects/s3/http_client.h"

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/beast/core/flat_static_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <chrono>
#include <filesystem>
#include <optional>
#include <utility>

#include "client/backup/objects/pause.h"
#include "kv/auth/wire.h"
#include "kv/base/interrupt.h"
#include "kv/base/process_exit.h"
#include "kv/base/random.h"
#include "kv/dial/dialer.h"
#include "kv/dial/frame_link.h"

namespace decree::objects {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using ResponseParser = http::response_parser<http::string_body>;

// Amazon closes an idle connection after about 20 s, and a firewall may drop it without a word.
constexpr Duration kMaxIdleAge = 15s;
constexpr std::size_t kMaxIdleConnections = 8;
constexpr std::size_t kReadBufferBytes = std::size_t{256} << 10;
constexpr std::uint32_t kMaxHeaderBytes = std::uint32_t{64} << 10;

// A bundled OpenSSL knows only the paths of the machine that built it.
constexpr std::array kSystemCaFiles = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Alpine, Arch
    "/etc/pki/tls/certs/ca-bundle.crt",                   // Red Hat, Amazon Linux
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem"};

Instant SteadyNow() {
  return Instant{Duration(std::chrono::steady_clock::now().time_since_epoch()).count()};
}

Error TransportError(std::string detail) { return {Errc::kUnavailable, std::move(detail)}; }

std::string WholeSeconds(Duration duration) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(duration).count()) + " s";
}

// A program can hold two copies of Beast's error category, which then compare as different.
bool IsHttpError(const Wire::ErrorCode& error, http::error wanted) {
  const Wire::ErrorCode other = make_error_code(wanted);
  return error.value() == other.value() &&
         std::string_view(error.category().name()) == other.category().name();
}

std::string RequestHead(const HttpRequest& request) {
  std::string head = request.method + " " + request.target + " HTTP/1.1\r\n";
  for (const auto& [name, value] : request.headers) {
    head.append(name).append(": ").append(value).append("\r\n");
  }
  if (request.method == "PUT" || request.method == "POST") {
    head += "content-length: " + std::to_string(request.body.size()) + "\r\n";
  }
  return head + "user-agent: decree\r\n\r\n";
}

}  // namespace

// An event loop that runs only while its caller waits.
class CallerLoop final : public Executor {
 public:
  void Post(Task task) override { asio::post(io_, std::move(task)); }
  TimerId RunAt(Instant when, Task task) override { return timers_.Add(when, std::move(task)); }
  void Cancel(TimerId timer) override { timers_.Cancel(timer); }
  Instant Now() override { return SteadyNow(); }
  WallMs WallNow() override {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<WallMs>(std::chrono::duration_cast<milliseconds>(now).count());
  }
  std::uint64_t RandomWord() override { return random_.Next(); }

  asio::io_context& io() { return io_; }

  // Waits briefly for events, and runs them. False: the caller has to stop.
  [[nodiscard]] bool Step() {
    PauseIfExiting();
    if (Interrupted()) return false;
    if (io_.run_one_for(kStopCheckInterval) > 0) io_.poll();
    while (timers_.first() <= Now()) timers_.RunFirst();
    return true;
  }

 private:
  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> work_ = make_work_guard(io_);
  TimerQueue timers_;
  Random random_{static_cast<std::uint64_t>(SteadyNow().ns)};
};

// After an error it must be destroyed unused: its pending operations refer to the failed call's
// buffers, and are harmless only because the loop never runs again.
class HttpClient::Connection {
 public:
  explicit Connection(const HttpClient& client) : client_(client) {}

  Status Connect() {
    const Endpoint& endpoint = client_.endpoint_;
    Dialer dialer(loop_, loop_.io(), client_.resolver_, client_.timeouts_.connect);
    std::optional<Result<Dialer::Socket>> dialled;
    dialer.Dial(endpoint.host, endpoint.port,
                [&](Result<Dialer::Socket> socket) { dialled.emplace(std::move(socket)); });
    while (!dialled) {
      if (!loop_.Step()) return GivenUp();
    }
    if (!*dialled) {
      return TransportError("cannot connect to " + endpoint.authority + ": " +
                            dialled->error().detail());
    }
    wire_ = std::make_unique<Wire>(std::move(**dialled));
    TuneSocket(wire_->socket(), 2 * client_.timeouts_.idle);
    return client_.tls_ ? Handshake() : Status();
  }

  // Reads while it writes, because a server may refuse a request without reading its body.
  Result<HttpResponse> Exchange(const HttpRequest& request) {
    const std::string head = RequestHead(request);
    unsent_head_ = head;
    unsent_body_ = request.body;
    max_response_bytes_ = request.max_response_bytes;
    answered_ = false;
    StartResponse();
    const HttpTimeouts& timeouts = client_.timeouts_;
    const Instant started = active_ = SteadyNow();
    while (!parser_->is_done()) {
      StartTransfers();
      if (!loop_.Step()) return GivenUp();
      if (const Status parsed = Parse(); !parsed) return parsed.error();
      if (parser_->is_done()) break;
      const std::size_t moved =
          request.body.size() - unsent_body_.size() + parser_->get().body().size();
      const Instant now = SteadyNow();
      if (now - active_ > timeouts.idle) {
        return Failure("timed out: no progress for " + WholeSeconds(timeouts.idle));
      }
      if (now - started > timeouts.grace + std::chrono::seconds(moved / timeouts.min_bytes_per_s)) {
        return Failure("timed out: the transfer is too slow");
      }
    }
    return TakeResponse();
  }

  bool reusable() const { return reusable_; }
  // Whatever has arrived since the last response would be taken for the next one.
  bool IsFresh() const { return SteadyNow() - active_ < kMaxIdleAge && wire_->NothingToRead(); }
  bool ClosedWithoutAnswer() const { return read_error_.failed() && !answered_; }

 private:
  Status Handshake() {
    const std::string failed = "TLS handshake with " + client_.endpoint_.authority + " failed: ";
    std::optional<Wire::ErrorCode> outcome;
    wire_->StartTls(client_.tls_->NewDialled(client_.endpoint_.host), /*accepted=*/false,
                    [&](const Wire::ErrorCode& error) { outcome = error; });
    const Instant deadline = SteadyNow() + client_.timeouts_.connect;
    while (!outcome) {
      if (SteadyNow() > deadline) return TransportError(failed + "timed out");
      if (!loop_.Step()) return GivenUp();
    }
    if (!*outcome) return {};
    const std::string why = wire_->WhyNot(*outcome);
    if (why != outcome->message()) {
      return Error(Errc::kImpossible, failed + "invalid certificate: " + why +
                                          ". For a private CA, set AWS_CA_BUNDLE");
    }
    const bool not_tls = std::string_view(outcome->category().name()) == "asio.ssl";
    return TransportError(failed + why + (not_tls ? ". Check the endpoint's scheme and port" : ""));
  }

  void StartResponse() {
    parser_ = std::make_unique<ResponseParser>();
    parser_->header_limit(kMaxHeaderBytes);
    parser_->body_limit(max_response_bytes_);
  }

  void StartTransfers() {
    std::string_view& unsent = unsent_head_.empty() ? unsent_body_ : unsent_head_;
    if (!writing_ && !write_failed_ && !unsent.empty()) {
      writing_ = true;
      wire_->AsyncWriteSome(asio::buffer(unsent),
                            [this, &unsent](const Wire::ErrorCode& error, std::size_t size) {
                              writing_ = false;
                              write_failed_ = error.failed();
                              unsent.remove_prefix(size);
                              active_ = SteadyNow();
                            });
    }
    if (std::exchange(reading_, true)) return;
    wire_->AsyncReadSome(buffer_.prepare(buffer_.max_size() - buffer_.size()),
                         [this](const Wire::ErrorCode& error, std::size_t size) {
                           reading_ = false;
                           read_error_ = error;
                           buffer_.commit(size);
                           answered_ = answered_ || size > 0;
                           active_ = SteadyNow();
                         });
  }

  Status Parse() {
    if (reading_) return {};
    Wire::ErrorCode error;
    while (buffer_.size() > 0 && !parser_->is_done() && !error) {
      buffer_.consume(parser_->put(buffer_.data(), error));
      if (parser_->is_done() && parser_->get().result_int() < 200) StartResponse();  // interim
    }
    if (IsHttpError(error, http::error::body_limit)) {
      return Failure("the response is longer than expected");
    }
    if (error &&
        (!IsHttpError(error, http::error::need_more) || buffer_.size() == buffer_.max_size())) {
      return Failure("invalid HTTP response: " + error.message());
    }
    if (!read_error_ || parser_->is_done()) return {};
    if (!IsEndOfStream(read_error_)) return Failure(read_error_.message());
    if (!parser_->is_header_done() || !parser_->need_eof() || parser_->chunked() ||
        parser_->content_length()) {
      return Failure("the connection closed before the end of the response");
    }
    parser_->put_eof(error);
    return error ? Failure(error.message()) : Status();
  }

  Result<HttpResponse> TakeResponse() {
    auto& message = parser_->get();
    const bool all_sent = unsent_head_.empty() && unsent_body_.empty();
    if (!all_sent && message.result_int() < 300) {
      return Failure("the server reported success before it had the whole request");
    }
    reusable_ = all_sent && parser_->keep_alive() && buffer_.size() == 0 && !read_error_;
    return HttpResponse{.status = message.result_int(),
                        .date = std::string(message[http::field::date]),
                        .content_range = std::string(message[http::field::content_range]),
                        .bucket_region = std::string(message["x-amz-bucket-region"]),
                        .retry_after = std::string(message[http::field::retry_after]),
                        .body = std::move(message.body()),
                        .has_length = parser_->chunked() || parser_->content_length()};
  }

  Error Failure(const std::string& what) const {
    const std::string status = std::to_string(parser_->get().result_int());
    return TransportError(client_.endpoint_.authority + ": " + what +
                          (parser_->is_header_done() ? " (HTTP " + status + ")" : ""));
  }

  const HttpClient& client_;
  CallerLoop loop_;
  std::unique_ptr<Wire> wire_;
  boost::beast::flat_static_buffer<kReadBufferBytes> buffer_;
  std::unique_ptr<ResponseParser> parser_;
  std::size_t max_response_bytes_ = 0;
  std::string_view unsent_head_;
  std::string_view unsent_body_;
  Wire::ErrorCode read_error_;
  Instant active_;  // when a read or write last ended
  bool reading_ = false;
  bool writing_ = false;
  bool write_failed_ = false;
  bool answered_ = false;  // a byte of the response has arrived
  bool reusable_ = false;
};

HttpClient::HttpClient(Endpoint endpoint, std::shared_ptr<const TlsContext> tls,
                       HttpTimeouts timeouts, std::shared_ptr<Resolver> resolver)
    : endpoint_(std::move(endpoint)),
      tls_(std::move(tls)),
      timeouts_(timeouts),
      resolver_(std::move(resolver)) {}

HttpClient::~HttpClient() = default;

Result<HttpResponse> HttpClient::Send(const HttpRequest& request) {
  try {
    return SendOnAnyConnection(request);
  } catch (const boost::system::system_error& error) {  // an event loop needs file descriptors
    return TransportError("cannot connect to " + endpoint_.authority + ": " +
                          error.code().message());
  }
}

Result<HttpResponse> HttpClient::SendOnAnyConnection(const HttpRequest& request) {
  for (std::unique_ptr<Connection> connection = TakeIdle();; connection.reset()) {
    const bool kept = connection != nullptr;
    if (!kept) {
      connection = std::make_unique<Connection>(*this);
      if (const Status connected = connection->Connect(); !connected) return connected.error();
    }
    Result<HttpResponse> response = connection->Exchange(request);
    if (!response && kept && connection->ClosedWithoutAnswer()) continue;
    if (response && connection->reusable()) Keep(std::move(connection));
    return response;
  }
}

std::unique_ptr<HttpClient::Connection> HttpClient::TakeIdle() {
  const std::lock_guard lock(mutex_);
  while (!idle_.empty()) {
    std::unique_ptr<Connection> connection = std::move(idle_.back());
    idle_.pop_back();
    if (connection->IsFresh()) return connection;
  }
  return nullptr;
}

void HttpClient::Keep(std::unique_ptr<Connection> connection) {
  const std::lock_guard lock(mutex_);
  if (idle_.size() < kMaxIdleConnections) idle_.push_back(std::move(connection));
}

Result<std::shared_ptr<const TlsContext>> LoadTlsFor(const Endpoint& endpoint,
                                                     const std::string& ca_file) {
  if (!endpoint.tls) return std::shared_ptr<const TlsContext>();
  std::error_code error;
  if (!ca_file.empty()) {
    if (std::filesystem::is_regular_file(ca_file, error)) return TlsContext::Load({.ca = ca_file});
    return Error(Errc::kInvalidArgument, "cannot load the CA certificates '" + ca_file + "': " +
                                             (error ? error.message() : "not a regular file"));
  }
  for (const char* const file : kSystemCaFiles) {
    if (std::filesystem::is_regular_file(file, error)) return TlsContext::Load({.ca = file});
  }
  return Error(Errc::kUnavailable,
               "this system has no CA certificates. Install ca-certificates, or set AWS_CA_BUNDLE");
}

}  // namespace decree::objects
