#include "bench/cluster/load/http_pool.h"

#include <atomic>
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <charconv>
#include <deque>
#include <thread>

#include "kv/auth/wire.h"
#include "kv/base/check.h"
#include "kv/base/url.h"

namespace decree::cli {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;

constexpr int kResponseTimeoutS = 10;

Result<Value> ToKeyReply(http::response<http::string_body>& response) {
  const unsigned status = response.result_int();
  if (status == 404) return Errc::kNotFound;
  if (status >= 300) {
    const bool refused = status < 500 || status == 503 || status == 507;
    return Error(refused ? Errc::kUnavailable : Errc::kOutcomeUnknown, response.body());
  }
  Value value{std::move(response.body())};
  const auto tag = response[http::field::etag];
  if (!tag.empty()) std::from_chars(tag.begin() + 1, tag.end(), value.version.value);
  return value;
}

}  // namespace

// Only its thread uses the connections and the queues.
class HttpPool::Impl {
 public:
  explicit Impl(const Options& options) : options_(options) {
    CheckTimeouts();
    thread_ = std::jthread([this] { io_.run(); });
  }
  ~Impl() { io_.stop(); }

  void SetAddresses(const std::vector<std::string>& addresses) {
    DECREE_CHECK(!addresses.empty());
    asio::post(io_, [this, addresses] {
      if (std::exchange(addresses_, addresses) == addresses) return;
      const std::size_t wanted = options_.connections * (options_.per_node ? addresses.size() : 1);
      while (slots_.size() < wanted) slots_.emplace_back();
      idle_.clear();
      for (std::size_t i = 0; i < slots_.size(); ++i) {
        Slot& slot = slots_[i];
        slot.node = i;
        slot.wanted = i < wanted;
        if (slot.wanted && !slot.exchange) idle_.push_back(&slot);
      }
      StartWaiting();
    });
  }

  void Send(const KeyRequest& request, KeyReply reply) {
    std::string head = request.value ? "PUT /v1/kv/" : "GET /v1/kv/";
    if (request.rows > 0)
      head = "GET /v1/kv?limit=" + std::to_string(request.rows) + "&prefix=" + kBenchPrefix +
             "&start=";
    head.append(url::PercentEncode(request.key)).append(" HTTP/1.1");
    if (!options_.keys.token.empty()) head += "\r\nAuthorization: Bearer " + options_.keys.token;
    if (request.value) {
      head += "\r\nContent-Length: " + std::to_string(request.value->size());
      if (options_.idempotent) head += "\r\nIdempotency-Key: " + std::to_string(++puts_);
    }
    Exchange exchange{std::move(head), std::string(request.value.value_or("")), std::move(reply),
                      !request.value || options_.idempotent};
    asio::post(io_, [this, exchange = std::move(exchange)]() mutable {
      waiting_.push_back(std::move(exchange));
      StartWaiting();
    });
  }

 private:
  struct Exchange {
    std::string head;  // without Host
    std::string body;
    KeyReply reply;
    bool repeatable = false;
    std::size_t tries = 0;
    int age_s = 0;
  };
  struct Connection {
    Wire wire;
    std::string address;
    std::string out;
    boost::beast::flat_buffer in;
    std::unique_ptr<http::response_parser<http::string_body>> parser;  // while a response is due
  };
  struct Slot {
    std::size_t node = 0;  // modulo the number of addresses
    bool wanted = true;    // false once there are too few addresses for it
    std::shared_ptr<Connection> connection;
    std::optional<Exchange> exchange;
  };

  // A handler that keeps the present connection alive, and does nothing once it is replaced.
  template <class Next>
  auto Then(Slot& slot, const Next& next) {
    return [this, &slot, own = slot.connection, next](const Wire::ErrorCode& error,
                                                      const auto&... result) {
      if (own == slot.connection) error ? OnBroken(slot, error.message()) : next(result...);
    };
  }

  void StartWaiting() {
    while (!waiting_.empty() && !idle_.empty()) {
      Slot& slot = *idle_.front();
      idle_.pop_front();
      slot.exchange = std::move(waiting_.front());
      waiting_.pop_front();
      Start(slot);
    }
  }

  void Start(Slot& slot) {
    const std::string& address = addresses_[slot.node % addresses_.size()];
    if (slot.connection && slot.connection->address == address) return Write(slot);
    Close(slot);
    slot.connection = std::make_shared<Connection>(Connection{Wire(Wire::Socket(io_)), address});
    const url::Address node = url::ParseAddress(address).value_or(url::Address());
    const auto ready = [this, &slot] {
      Read(slot);
      Write(slot);
    };
    const auto connected = [this, &slot, node, ready](const auto& /*endpoint*/) {
      Wire& wire = slot.connection->wire;
      wire.socket().set_option(asio::ip::tcp::no_delay(true));
      if (!options_.keys.tls) return ready();
      wire.StartTls(options_.keys.tls->NewDialled(node.host), false, Then(slot, ready));
    };
    resolver_.async_resolve(node.host, std::to_string(node.port),
                            Then(slot, [this, &slot, connected](const auto& found) {
                              asio::async_connect(slot.connection->wire.socket(), found,
                                                  Then(slot, connected));
                            }));
  }

  void Write(Slot& slot) {
    auto& [wire, address, out, in, parser] = *slot.connection;
    parser = std::make_unique<http::response_parser<http::string_body>>();
    parser->body_limit(UINT32_MAX);
    parser->eager(true);
    out.assign(slot.exchange->head).append("\r\nHost: ").append(address).append("\r\n\r\n");
    const std::size_t sent = wire.TryWrite(out.append(slot.exchange->body));
    if (sent < out.size()) wire.AsyncWrite(asio::buffer(out) + sent, Then(slot, [](auto) {}));
  }

  // An idle connection reads too, so that no write is sent after the node has closed it.
  void Read(Slot& slot) {
    slot.connection->wire.AsyncReadSome(
        slot.connection->in.prepare(16384),
        Then(slot, std::bind_front(&Impl::OnRead, this, std::ref(slot))));
  }

  void OnRead(Slot& slot, std::size_t size) {
    auto& [wire, address, out, in, parser] = *slot.connection;
    if (!parser) return Close(slot);
    Wire::ErrorCode error;
    in.commit(size);
    in.consume(parser->put(in.data(), error));
    if (error && error != http::error::need_more) return OnBroken(slot, error.message());
    Read(slot);
    if (!parser->is_done()) return;
    auto response = std::exchange(parser, nullptr)->release();
    // A refusal may arrive while its request is still being written.
    if (!response.keep_alive() || response.result_int() >= 400) Close(slot);
    Finish(slot, ToKeyReply(response));
  }

  void OnBroken(Slot& slot, const std::string& why) {
    const bool sent = slot.connection->parser != nullptr;
    const Error error(sent || options_.idempotent ? Errc::kOutcomeUnknown : Errc::kUnavailable,
                      slot.connection->address + ": " + why);
    Close(slot);
    if (!slot.exchange) return;
    ++slot.node;
    Exchange& exchange = *slot.exchange;
    const bool may_try = ++exchange.tries < addresses_.size() && exchange.age_s < kResponseTimeoutS;
    may_try && (!sent || exchange.repeatable) ? Start(slot) : Finish(slot, error);
  }

  static void Close(Slot& slot) {
    if (slot.connection) std::exchange(slot.connection, nullptr)->wire.Close();
  }

  void Finish(Slot& slot, const Result<Value>& result) {
    std::exchange(slot.exchange, std::nullopt)->reply(result);
    if (slot.wanted) idle_.push_back(&slot);
    StartWaiting();
  }

  void CheckTimeouts() {
    for (Exchange& exchange : waiting_) ++exchange.age_s;
    for (; !waiting_.empty() && waiting_.front().age_s > kResponseTimeoutS; waiting_.pop_front())
      waiting_.front().reply(Error(Errc::kDeadlineExceeded, "all HTTP connections are busy"));
    for (Slot& slot : slots_) {
      if (slot.exchange && ++slot.exchange->age_s > kResponseTimeoutS) OnBroken(slot, "timed out");
    }
    timer_.expires_after(std::chrono::seconds(1));
    timer_.async_wait([this](const Wire::ErrorCode&) { CheckTimeouts(); });
  }

  const Options options_;
  std::atomic<std::uint64_t> puts_{0};
  asio::io_context io_{1};
  asio::steady_timer timer_{io_};
  asio::ip::tcp::resolver resolver_{io_};
  std::vector<std::string> addresses_;
  std::deque<Slot> slots_;  // handlers refer to them, so they never move
  std::deque<Slot*> idle_;
  std::deque<Exchange> waiting_;
  std::jthread thread_;
};

HttpPool::HttpPool(const std::vector<std::string>& addresses, const Options& options)
    : impl_(std::make_unique<Impl>(options)) {
  SetAddresses(addresses);
}

HttpPool::~HttpPool() = default;

void HttpPool::SetAddresses(const std::vector<std::string>& addresses) {
  impl_->SetAddresses(addresses);
}

KeyTransport HttpPool::transport() { return std::bind_front(&Impl::Send, impl_.get()); }

}  // namespace decree::cli
