#include "kv/dial/dialer.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "kv/base/check.h"
#include "kv/dial/private_socket.h"

namespace decree {
namespace {

constexpr Duration kFreshAnswerWait = 100ms;  // before the last known addresses are used
constexpr Duration kNextAddressDelay = 250ms;

}  // namespace

// One Dial. Only the dialer owns it, so that callbacks find nothing after a Cancel.
class Dialer::Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(Dialer& dialer, std::string host, std::uint16_t port, Done done)
      : dialer_(dialer), host_(std::move(host)), port_(port), done_(std::move(done)) {}
  ~Attempt() {
    if (ticket_ != 0) dialer_.resolver_->Cancel(host_, ticket_);
  }
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  void Start() {
    ErrorCode not_numeric;
    boost::asio::ip::make_address(host_, not_numeric);
    if (!not_numeric) return ConnectToAny({host_});
    const bool known = !dialer_.resolver_->LastKnown(host_).empty();
    After(known ? kFreshAnswerWait : dialer_.timeout_, [](Attempt& self) {
      self.OnLookup(Error(Errc::kUnavailable, "timed out waiting for the name server"));
    });
    ticket_ = dialer_.resolver_->Refresh(
        host_, [executor = &dialer_.executor_, weak = weak_from_this()](const Status& status) {
          executor->Post([weak, status] {
            if (const auto self = weak.lock()) self->OnLookup(status);
          });
        });
  }

 private:
  using ErrorCode = boost::system::error_code;

  void After(Duration delay, std::function<void(Attempt&)> task) {
    dialer_.executor_.RunAt(dialer_.executor_.Now() + delay,
                            [weak = weak_from_this(), task = std::move(task)] {
                              if (const auto self = weak.lock()) task(*self);
                            });
  }

  void OnLookup(const Status& status) {
    if (!addresses_.empty()) return;
    IpAddresses known = dialer_.resolver_->LastKnown(host_);
    if (!known.empty()) return ConnectToAny(std::move(known));
    DECREE_CHECK(!status);
    Finish(Error(Errc::kUnavailable, "cannot resolve " + host_ + ": " + status.error().detail()));
  }

  void ConnectToAny(IpAddresses addresses) {
    const auto last = std::ranges::find(addresses, dialer_.last_connected_);
    if (last != addresses.end()) std::rotate(addresses.begin(), last + 1, addresses.end());
    addresses_ = std::move(addresses);
    ConnectToNext();
  }

  void ConnectToNext() {
    const std::size_t index = sockets_.size();
    if (index == addresses_.size()) return;
    sockets_.push_back(std::make_unique<Socket>(dialer_.io_));
    const boost::asio::ip::tcp::endpoint endpoint(boost::asio::ip::make_address(addresses_[index]),
                                                  port_);
    if (const ErrorCode error = OpenPrivately(*sockets_.back(), endpoint.protocol())) {
      return After(Duration{}, [index, error](Attempt& self) { self.OnEnd(index, error); });
    }
    sockets_.back()->async_connect(endpoint,
                                   [weak = weak_from_this(), index](const ErrorCode& error) {
                                     if (const auto self = weak.lock()) self->OnEnd(index, error);
                                   });
    After(dialer_.timeout_,
          [index](Attempt& self) { self.OnEnd(index, boost::asio::error::timed_out); });
    After(kNextAddressDelay, [index](Attempt& self) {
      if (self.sockets_.size() == index + 1) self.ConnectToNext();
    });
  }

  void OnEnd(std::size_t index, const ErrorCode& error) {
    const std::unique_ptr<Socket> socket = std::move(sockets_[index]);
    if (!socket) return;
    if (!error) {
      dialer_.last_connected_ = addresses_[index];
      return Finish(std::move(*socket));
    }
    if (++failures_ < addresses_.size()) return ConnectToNext();
    Finish(Error(Errc::kUnavailable, error.message()));
  }

  void Finish(Result<Socket> result) {
    DECREE_CHECK(dialer_.attempt_.get() == this);
    // `done` may destroy the dialer, which the destructor must then leave alone.
    if (ticket_ != 0) dialer_.resolver_->Cancel(host_, std::exchange(ticket_, 0));
    dialer_.attempt_.reset();  // the running callback keeps this object alive
    done_(std::move(result));
  }

  Dialer& dialer_;
  const std::string host_;
  const std::uint16_t port_;
  const Done done_;
  std::uint64_t ticket_ = 0;
  IpAddresses addresses_;
  std::vector<std::unique_ptr<Socket>> sockets_;  // by address, as started; null once it has ended
  std::size_t failures_ = 0;
};

Dialer::Dialer(Executor& executor, boost::asio::io_context& io, std::shared_ptr<Resolver> resolver,
               Duration timeout)
    : executor_(executor), io_(io), resolver_(std::move(resolver)), timeout_(timeout) {}

Dialer::~Dialer() { Cancel(); }

void Dialer::Dial(const std::string& host, std::uint16_t port, Done done) {
  attempt_ = std::make_shared<Attempt>(*this, host, port, std::move(done));
  attempt_->Start();
}

void Dialer::Cancel() { attempt_.reset(); }

}  // namespace decree
