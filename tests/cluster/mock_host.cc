// Preloaded by test_host_names.py: a name server that never asks DNS, and a machine with 16 CPUs.
//
// The file $DECREE_MOCK_NAMES/HOST holds a delay in milliseconds and the addresses of HOST. Without
// the file or an address, the lookup fails. Each lookup appends its delay to HOST.asked.
#include <dlfcn.h>
#include <netdb.h>
#include <sys/sysinfo.h>

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string>
#include <thread>

namespace {

int ParseNumericHost(const char* host, const char* service, const addrinfo* hints,
                     addrinfo** found) {
  static const auto real =
      reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  addrinfo numeric = hints == nullptr ? addrinfo{} : *hints;
  numeric.ai_flags |= AI_NUMERICHOST;
  return real(host, service, &numeric, found);
}

}  // namespace

extern "C" {

int getaddrinfo(const char* host, const char* service, const addrinfo* hints, addrinfo** found) {
  if (ParseNumericHost(host, service, hints, found) == 0) return 0;
  const char* const directory = std::getenv("DECREE_MOCK_NAMES");  // NOLINT(concurrency-mt-unsafe)
  if (directory == nullptr || host == nullptr) return EAI_NONAME;
  const std::string path = std::string(directory) + "/" + host;
  std::ifstream file(path);
  int delay_ms = 0;
  if (!(file >> delay_ms)) return EAI_NONAME;
  std::ofstream(path + ".asked", std::ios::app) << delay_ms << '\n';
  std::this_thread::sleep_for(std::chrono::milliseconds(delay_ms));
  addrinfo** tail = found;
  for (std::string address; file >> address;) {
    if (ParseNumericHost(address.c_str(), service, hints, tail) != 0) std::abort();
    while (*tail != nullptr) tail = &(*tail)->ai_next;
  }
  return tail == found ? EAI_AGAIN : 0;
}

int get_nprocs() noexcept { return 16; }

}  // extern "C"
