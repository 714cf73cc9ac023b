// Holds a decree::Lock for test_lock.py: lock_peer URI KEY TIMEOUT_MS
// Prints the fencing token or the error, and releases the lock when its input ends.
#include <chrono>
#include <cstdlib>
#include <iostream>

#include "decree/client.h"
#include "decree/lock.h"

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  const auto client = decree::Client::Connect(argv[1]);
  if (!client) return 2;
  const std::chrono::milliseconds timeout(std::strtol(argv[3], nullptr, 10));
  const auto lock =
      decree::Lock::Acquire(*client, argv[2], timeout, {.ttl = std::chrono::minutes(10)});
  if (!lock) {
    std::cout << lock.error().ToString() << '\n';
    return 1;
  }
  std::cout << lock->fencing_token().value << '\n' << std::flush;
  std::cin.get();
  return lock->held() ? 0 : 1;
}
