// Transfers between accounts on different shards, which keep the total: bank_transfer DIRECTORY
#include <decree/node.h>

#include <cstdint>
#include <iostream>
#include <string>

namespace {

decree::Status Transfer(const decree::Client& db, const std::string& from, const std::string& to,
                        std::int64_t amount) {
  return db.Transact([&](decree::Transaction& txn) -> decree::Status {
    const auto payer = txn.Get(from);
    if (!payer || !txn.Get(to)) return decree::Error(decree::Errc::kNotFound, "no such account");
    const std::int64_t rest = std::stoll(payer->value) - amount;
    if (rest < 0) return decree::Error(decree::Errc::kImpossible, "insufficient funds");
    txn.Put(from, std::to_string(rest));
    txn.Put(to, std::to_string(std::stoll(txn.Get(to)->value) + amount));  // `to` may be `from`
    return {};
  });
}

int Fail(const decree::Error& error) {
  std::cerr << error << '\n';
  return 1;
}

}  // namespace

int main(int argc, char** argv) {
  decree::NodeOptions options;
  options.dirs = {argc > 1 ? argv[1] : "bank_transfer.data"};
  const auto node = decree::Node::Open(options);
  if (!node) return Fail(node.error());
  const decree::Client db = (*node)->client();

  const auto opened = db.Batch(decree::WriteBatch().Put("alice", "100").Put("bob", "50"));
  if (!opened) return Fail(opened.error());
  if (const decree::Status paid = Transfer(db, "alice", "bob", 30); !paid) {
    return Fail(paid.error());
  }
  const decree::Status overdrawn = Transfer(db, "alice", "bob", 500);
  if (overdrawn) return 1;
  std::cout << "refused: " << overdrawn.error().detail() << '\n';

  // Both balances as of one moment.
  const auto balances = db.Execute(decree::WriteBatch().Get("alice").Get("bob"));
  if (!balances) return Fail(balances.error());
  std::cout << "alice " << balances->at(0).value.value_or("0") << ", bob "
            << balances->at(1).value.value_or("0") << '\n';
  (*node)->Stop(std::chrono::seconds(5));
}
