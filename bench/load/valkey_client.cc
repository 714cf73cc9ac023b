#include "bench/load/valkey_client.h"

#include <sys/socket.h>

#include <array>
#include <boost/crc.hpp>
#include <utility>

#include "bench/load/loopback.h"

namespace decree::bench {
namespace {

constexpr std::size_t kSlots = 16384;

std::size_t SlotOf(std::string_view key) {
  boost::crc_optimal<16, 0x1021> xmodem;
  xmodem.process_bytes(key.data(), key.size());
  return xmodem.checksum() % kSlots;
}

void AppendBulk(std::string& bytes, std::string_view text) {
  bytes.append("$").append(std::to_string(text.size())).append("\r\n").append(text).append("\r\n");
}

// The first line of the next reply, without its line ending. A value after it is skipped.
std::optional<std::string> ReadReply(std::FILE* stream) {
  std::array<char, 1024> buffer{};
  if (std::fgets(buffer.data(), buffer.size(), stream) == nullptr) return std::nullopt;
  std::string line(buffer.data());
  Require(line.ends_with("\r\n"), "Valkey sent an incomplete reply");
  line.resize(line.size() - 2);
  if (line.starts_with('$') && line != "$-1") {
    std::string value(std::stoul(line.substr(1)) + 2, '\0');
    if (std::fread(value.data(), value.size(), 1, stream) != 1) return std::nullopt;
  }
  return line;
}

}  // namespace

ValkeyClient::ValkeyClient(int port) : port_of_slot_(kSlots, port) {}

ValkeyClient::~ValkeyClient() {
  for (auto& [port, connection] : connections_) {
    shutdown(fileno(connection.stream), SHUT_RDWR);
    connection.reader.join();
    std::fclose(connection.stream);
  }
}

void ValkeyClient::Send(const cli::KeyRequest& request, cli::KeyReply done) {
  const auto& [key, value, rows] = request;
  std::string bytes = value ? "*3\r\n$3\r\nSET\r\n" : "*2\r\n$3\r\nGET\r\n";
  AppendBulk(bytes, key);
  if (value) AppendBulk(bytes, *value);
  Route({SlotOf(key), std::move(bytes), std::move(done)}, std::nullopt);
}

void ValkeyClient::Route(Request request, std::optional<int> moved_to) {
  const std::lock_guard lock(mutex_);
  if (moved_to) port_of_slot_[request.slot] = *moved_to;
  Connection& connection = Connect(port_of_slot_[request.slot]);
  const std::string& bytes = connection.pending.emplace_back(std::move(request)).bytes;
  const ssize_t sent = send(fileno(connection.stream), bytes.data(), bytes.size(), MSG_NOSIGNAL);
  Require(std::cmp_equal(sent, bytes.size()), "failed to send a request to Valkey");
}

ValkeyClient::Connection& ValkeyClient::Connect(int port) {
  Connection& connection = connections_[port];
  if (connection.stream != nullptr) return connection;
  connection.stream = fdopen(ConnectToLoopback(port), "r");
  Require(connection.stream != nullptr, "failed to allocate a stream");
  connection.reader = std::thread([this, &connection] { ReadReplies(connection); });
  return connection;
}

void ValkeyClient::ReadReplies(Connection& connection) {
  while (const auto reply = ReadReply(connection.stream)) {
    std::unique_lock lock(mutex_);
    Require(!connection.pending.empty(), "Valkey sent a reply without a request");
    Request request = std::move(connection.pending.front());
    connection.pending.pop_front();
    lock.unlock();
    if (reply->starts_with("-MOVED ")) {
      Route(std::move(request), std::stoi(reply->substr(reply->rfind(':') + 1)));
    } else if (*reply == "$-1") {
      request.done(Errc::kNotFound);
    } else {
      request.done(reply->starts_with('-') ? Result<Value>(Error(Errc::kIo, *reply)) : Value{});
    }
  }
  const std::lock_guard lock(mutex_);
  Require(connection.pending.empty(), "Valkey closed a connection with requests in flight");
}

}  // namespace decree::bench
