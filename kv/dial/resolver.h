// Resolves host names without blocking the caller. Each name has at most one lookup in flight, on a
// thread of its own, so that a slow name delays no other. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "decree/result.h"

namespace decree {

using IpAddresses = std::vector<std::string>;  // numeric, in order of preference

// Calls getaddrinfo, which blocks and cannot be interrupted.
Result<IpAddresses> SystemLookup(const std::string& host);

// Must be owned by a shared_ptr. Each running lookup keeps the resolver alive, so the owner can
// release it without waiting for the lookup to finish.
class Resolver : public std::enable_shared_from_this<Resolver> {
 public:
  using Lookup = std::function<Result<IpAddresses>(const std::string& host)>;
  using Done = std::function<void(const Status&)>;

  explicit Resolver(Lookup lookup = SystemLookup) : lookup_(std::move(lookup)) {}

  // Starts a lookup, or joins the one in flight. Returns a ticket for Cancel. `done` runs on any
  // thread, possibly inside this call, and must not call the resolver.
  std::uint64_t Refresh(const std::string& host, Done done);
  // When this returns, the ticket's callback is not running and never will. The lookup continues.
  void Cancel(const std::string& host, std::uint64_t ticket);
  // The result of the last successful lookup; empty if there was none.
  IpAddresses LastKnown(const std::string& host) const;

 private:
  struct Name {
    IpAddresses addresses;
    bool in_flight = false;
    std::map<std::uint64_t, Done> waiters;
  };

  void RunLookup(const std::string& host);
  static void FinishLookup(Name& name, const Status& status);

  const Lookup lookup_;
  mutable std::mutex mutex_;
  std::map<std::string, Name> names_;
  std::uint64_t last_ticket_ = 0;
};

}  // namespace decree
