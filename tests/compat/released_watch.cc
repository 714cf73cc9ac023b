// Compiled against the headers of a release: uses every watch function of the shared library.
#include <boost/asio/use_future.hpp>
#include <chrono>

#include "decree/client.h"

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): that fails the test
  if (argc != 2) return 2;
  auto db = decree::Client::Connect(argv[1]);
  if (!db) return 3;
  auto blocking = db->Watch({.prefix = "watched/"});
  auto async = db->AsyncWatch({.prefix = "watched/"}, boost::asio::use_future).get();
  const auto version = db->Put("watched/key", "value", {.ttl = std::chrono::hours(1)});
  if (!blocking || !async || !version) return 4;
  for (const auto& event : {blocking->Next(std::chrono::seconds(30)),
                            async->AsyncNext(boost::asio::use_future).get()}) {
    if (!event || event->key != "watched/key" || event->value != "value") return 5;
    if (event->version != *version || event->cursor == 0) return 6;
  }
  return 0;
}
