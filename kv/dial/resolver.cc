#include "kv/dial/resolver.h"

#include <netdb.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <thread>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/host_process.h"

namespace decree {

Result<IpAddresses> SystemLookup(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = getaddrinfo(host.c_str(), nullptr, &hints, &found); code != 0) {
    return Error(Errc::kUnavailable,
                 code == EAI_SYSTEM ? std::generic_category().message(errno) : gai_strerror(code));
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(found, freeaddrinfo);
  IpAddresses addresses;
  for (const addrinfo* entry = found; entry != nullptr; entry = entry->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (getnameinfo(entry->ai_addr, entry->ai_addrlen, text.data(), text.size(), nullptr, 0,
                    NI_NUMERICHOST) == 0) {
      addresses.emplace_back(text.data());
    }
  }
  return addresses;
}

std::uint64_t Resolver::Refresh(const std::string& host, Done done) {
  const std::lock_guard lock(mutex_);
  Name& name = names_[host];
  name.waiters.emplace(++last_ticket_, std::move(done));
  if (std::exchange(name.in_flight, true)) return last_ticket_;
  try {
    StartThread([self = shared_from_this(), host] { self->RunLookup(host); }).detach();
  } catch (const std::system_error& error) {
    FinishLookup(name,
                 Error(Errc::kUnavailable, "cannot start a thread: " + error.code().message()));
  }
  return last_ticket_;
}

void Resolver::Cancel(const std::string& host, std::uint64_t ticket) {
  const std::lock_guard lock(mutex_);
  names_.at(host).waiters.erase(ticket);
}

IpAddresses Resolver::LastKnown(const std::string& host) const {
  const std::lock_guard lock(mutex_);
  const auto name = names_.find(host);
  return name == names_.end() ? IpAddresses() : name->second.addresses;
}

void Resolver::RunLookup(const std::string& host) {
  Result<IpAddresses> found = lookup_(host);
  if (found && found->empty()) found = Error(Errc::kUnavailable, "the name has no address");
  const std::lock_guard lock(mutex_);
  Name& name = names_.at(host);
  if (!found) return FinishLookup(name, found.error());
  name.addresses = *std::move(found);
  FinishLookup(name, {});
}

// Runs under the lock, which makes Cancel final.
void Resolver::FinishLookup(Name& name, const Status& status) {
  DECREE_CHECK(name.in_flight);
  name.in_flight = false;
  for (const auto& [ticket, done] : name.waiters) done(status);
  name.waiters.clear();
}

}  // namespace decree
