// decree-cached-reader URI
//
// Gets each key that it reads as a line. The answer is a line with the code, the number of hits so
// far and the size of the value, and then the value.
#include <iostream>
#include <string>

#include "decree/client.h"

// NOLINTNEXTLINE(bugprone-exception-escape): the test reports the abort
int main(int argc, char** argv) {
  const decree::Client db = decree::Client::Connect(argc == 2 ? argv[1] : "").value();
  for (std::string key; std::getline(std::cin, key);) {
    const decree::Result<decree::Value> read = db.Get(key);
    const std::string value = read ? read->value : "";
    std::cout << decree::ErrcName(read ? decree::Errc::kOk : read.error().code()) << ' '
              << db.CacheStats().hits << ' ' << value.size() << '\n'
              << value << std::flush;
  }
}
