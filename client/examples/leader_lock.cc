// One leader at a time, with decree::Lock: leader_lock decree://127.0.0.1:4740
//
// The lock is a key with a TTL that is renewed in the background. A leader that was paused for
// longer than the TTL may act before it notices that another has taken over. So its requests to
// other systems should carry the fencing token, and be refused once a higher one was seen.
#include <decree/client.h>
#include <decree/lock.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

using namespace std::chrono_literals;

namespace {

std::atomic<int> leaders{0};
std::atomic<int> terms{0};
std::atomic<std::uint64_t> last_token{0};
std::atomic<bool> broken{false};

void Contend(const decree::Client& db, const std::string& name) {
  for (int led = 0; led < 3; ++led) {
    const auto lock = decree::Lock::Acquire(db, "leader", 30s, {.ttl = 5s, .owner = name});
    if (!lock) {
      std::cerr << lock.error().ToString() << '\n';
      return;
    }
    if (++leaders > 1) broken = true;
    const std::uint64_t token = lock->fencing_token().value;
    if (last_token.exchange(token) >= token) broken = true;
    // A leader does its work here, for as long as lock->held().
    if (!db.Put("leader/last", name) || !lock->held()) broken = true;
    --leaders;
    ++terms;
  }  // the destructor releases the lock
}

}  // namespace

int main(int argc, char** argv) {
  auto db = decree::Client::Connect(argc > 1 ? argv[1] : "decree://127.0.0.1:4740");
  if (!db) {
    std::cerr << db.error().ToString() << '\n';
    return 2;
  }
  std::vector<std::thread> contenders;
  for (const char* name : {"ada", "ben", "eve"}) {
    contenders.emplace_back([&db, name] { Contend(*db, name); });
  }
  for (std::thread& contender : contenders) contender.join();
  if (broken || terms != 9) {
    std::cerr << "terms: " << terms << (broken ? ", two leaders at once\n" : "\n");
    return 1;
  }
  std::cout << terms << " terms, one leader at a time\n";
}
