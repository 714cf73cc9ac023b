// Sixteen buyers compete for three seats: seats decree://HOST:PORT [PREFIX]
#include <decree/client.h>

#include <chrono>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

namespace {

// Safe to repeat, because a buyer who has a seat gets no second one.
decree::Status Buy(const decree::Client& db, const std::string& prefix, int buyer) {
  const auto buy = [&](decree::Transaction& txn) -> decree::Status {
    const std::string seat = prefix + std::to_string(buyer);
    if (txn.Get(seat)) return {};
    const auto sold = txn.Count({.prefix = prefix});  // db.Count would not be validated
    if (!sold) return sold.error();
    if (*sold >= 3) return decree::Errc::kNotFound;
    txn.Put(seat, "sold");
    return {};
  };
  return db.Transact(buy, {.timeout = std::chrono::seconds(60)});
}

}  // namespace

int main(int argc, char** argv) {
  const auto db = decree::Client::Connect(argc > 1 ? argv[1] : "decree://127.0.0.1:4740");
  if (!db) {
    std::cerr << db.error() << '\n';
    return 1;
  }
  const std::string prefix = argc > 2 ? argv[2] : "{show}/seat/";
  std::vector<decree::Status> results(16);
  std::vector<std::jthread> buyers(16);
  for (int i = 0; i < 16; ++i)
    buyers[i] = std::jthread([&, i] { results[i] = Buy(*db, prefix, i); });
  buyers.clear();
  int sold = 0;
  for (const decree::Status& result : results) {
    sold += result ? 1 : 0;
    if (result || result.error() == decree::Errc::kNotFound) continue;
    std::cerr << result.error() << '\n';
    return 1;
  }
  std::cout << "sold " << sold << " of 3 seats\n";
}
