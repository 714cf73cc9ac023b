// A web service with sessions and a rate limit. Any number of copies can run, and come and go:
//   session_service PORT decree://HOST,HOST,HOST/?cache=64MiB         a caching client
//   session_service PORT --member DIRECTORY OWN_ADDRESS ADDRESS...    an ephemeral member
//
//   POST /login, with a user's name    answers with a token for the header Authorization
//   GET /me                            answers with the name
//   POST /orders                       counts an order; at most 100 a minute for each user
//   POST /logout                       ends the session, at once on all copies
//
// It listens on loopback, for a proxy that checks passwords and ends slow connections.
// docs/many-copies.md explains it.
#include <decree/node.h>
#include <pthread.h>
#include <sys/socket.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <vector>

namespace {

namespace http = boost::beast::http;
using boost::asio::ip::tcp;
using namespace std::chrono_literals;

constexpr auto kSessionTtl = 30min;
constexpr std::int64_t kOrdersPerMinute = 100;

struct Answer {
  http::status status = http::status::ok;
  std::string text;
};

Answer Failure(const decree::Error& error) {
  if (error == decree::Errc::kNotFound) return {http::status::unauthorized, "please log in"};
  return {http::status::service_unavailable, error.ToString()};
}

Answer LogIn(const decree::Client& db, const std::string& user) {
  if (user.empty() || user.size() > 100) return {http::status::bad_request, "no user name"};
  std::random_device random;
  std::string token;
  while (token.size() < 32) token += "0123456789abcdef"[random() % 16];
  const auto stored = db.Put("session/" + token, user, {.ttl = kSessionTtl});
  return stored ? Answer{http::status::created, token} : Failure(stored.error());
}

// A touch is a write, which takes the key out of all caches. So it waits until half of the TTL is
// used up. It fails if the user has just logged out, so it never brings a session back.
decree::Result<std::string> UserOf(const decree::Client& db, const std::string& key) {
  const auto session = db.Get(key);
  if (!session) return session.error();
  if (session->expires_at < std::chrono::system_clock::now() + kSessionTtl / 2) {
    if (const auto touched = db.Touch(key, kSessionTtl); !touched) return touched.error();
  }
  return session->value;
}

// The first order of a user begins a window of one minute.
Answer Order(const decree::Client& db, const std::string& user) {
  const auto orders = db.Add("rate/" + user, 1, {.ttl_if_new = 1min});
  if (!orders) return Failure(orders.error());
  if (*orders > kOrdersPerMinute) return {http::status::too_many_requests, "try again later"};
  return {http::status::created, std::to_string(*orders)};
}

Answer Handle(const decree::Client& db, const http::request<http::string_body>& request) {
  const std::string route =
      std::string(request.method_string()) + " " + std::string(request.target());
  if (route == "POST /login") return LogIn(db, request.body());
  const std::string key =
      "session/" + std::string(request[http::field::authorization].substr(0, 64));
  const auto user = UserOf(db, key);
  if (!user) return Failure(user.error());
  if (route == "GET /me") return {http::status::ok, *user};
  if (route == "POST /orders") return Order(db, *user);
  if (route != "POST /logout") return {http::status::not_found, "no such page"};
  const auto deleted = db.Del(key);
  return deleted ? Answer{http::status::ok, "goodbye"} : Failure(deleted.error());
}

// One request on each connection, until the listening socket is shut down.
void Serve(const decree::Client& db, tcp::acceptor& acceptor) {
  for (boost::system::error_code error; error != std::errc::invalid_argument;) {
    tcp::socket socket = acceptor.accept(error);
    boost::beast::flat_buffer buffer;
    http::request<http::string_body> request;
    if (!error) http::read(socket, buffer, request, error);
    if (error) continue;
    const Answer answer = Handle(db, request);
    http::response<http::string_body> response(answer.status, request.version(), answer.text);
    response.set(http::field::content_type, "text/plain");
    response.keep_alive(false);
    response.prepare_payload();
    http::write(socket, response, error);
  }
}

// It listens only once the node is ready, so a rollout that probes the port waits for that.
std::unique_ptr<decree::Node> OpenMember(const std::string& directory, const std::string& address,
                                         const std::vector<std::string>& servers) {
  decree::NodeOptions options{.dirs = {directory}, .listen = address, .join = servers};
  options.ephemeral = true;
  options.client_cache_bytes = 64 << 20;
  options.on_fatal = [](const std::string& reason) {  // as when it was taken for crashed
    std::cerr << reason << '\n';
    std::_Exit(1);
  };
  auto node = decree::Node::Open(options).value();
  node->WaitReady(15min).value();
  return node;
}

void Run(const std::vector<std::string>& words) {
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  sigaddset(&stop, SIGINT);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);  // before any thread starts

  const auto node = words.at(1) == "--member"
                        ? OpenMember(words.at(2), words.at(3), {words.begin() + 4, words.end()})
                        : nullptr;
  const decree::Client db = node ? node->client() : decree::Client::Connect(words[1]).value();
  boost::asio::io_context io;
  tcp::acceptor acceptor(io, {boost::asio::ip::address_v4::loopback(),
                              static_cast<std::uint16_t>(std::stoi(words[0]))});
  std::vector<std::jthread> threads(8);
  for (std::jthread& thread : threads) thread = std::jthread([&] { Serve(db, acceptor); });
  std::cout << "listening on port " << acceptor.local_endpoint().port() << std::endl;

  int signal = 0;
  sigwait(&stop, &signal);
  shutdown(acceptor.native_handle(), SHUT_RD);
  threads.clear();
  std::cout << db.CacheStats().hits << " gets came from the cache" << std::endl;
  if (node) node->StopAndReport(5s).value();  // hands its replicas to the other nodes
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3 || (argv[2] == std::string("--member") && argc < 6)) {
    std::cerr << "usage: session_service PORT URI\n"
                 "       session_service PORT --member DIRECTORY OWN_ADDRESS ADDRESS...\n";
    return 2;
  }
  try {
    Run({argv + 1, argv + argc});
    return 0;
  } catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
