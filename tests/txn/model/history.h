// Checks strict serializability as the clients' answers arrive. A history is represented by all
// states that a sequential store could be in after it; none means that no serial order explains the
// answers. The sequential store shares no code with the product.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "tests/txn/model/shards.h"

namespace decree::txn::model {

class Histories {
 public:
  explicit Histories(const Messages& messages) : messages_(messages) {}

  Id Initial(const std::vector<BatchOp>& puts);
  Id AddRequest(const std::vector<BatchOp>& ops);
  // From now on the request may take effect at any moment, once.
  Id Invoke(Id history, std::size_t client, Id request);
  // An answer that is an error says that the request has had no effect. 0: no order explains it.
  Id Return(Id history, std::size_t client, Id answer);
  // Whether one of the serial orders leads to what all readable keys hold at this moment.
  bool Explains(Id history, const std::array<const Shard*, kShards>& shards) const;

 private:
  struct Key {
    std::string value;  // empty: absent
    bool expires = false;
    bool initial = false;  // it has its first version
    auto operator<=>(const Key&) const = default;
    DECREE_FIELDS(value, expires, initial)
  };
  struct Serial {
    std::vector<Key> keys;              // by index
    std::vector<std::string> outcomes;  // of each client's open request; empty: not executed
    auto operator<=>(const Serial&) const = default;
    DECREE_FIELDS(keys, outcomes)
  };
  struct History {
    std::vector<Id> open;  // each client's request without an answer
    std::set<Serial> serials;
  };

  static std::vector<Serial> Execute(const Serial& before, std::size_t client,
                                     const std::vector<BatchOp>& ops);
  static bool HoldsRange(const Serial& serial, const BatchOp& op);
  Id Complete(History history);

  const Messages& messages_;
  Interner<std::vector<BatchOp>> requests_;
  Interner<History> histories_;
  Memo<Id> invoked_;
  Memo<Id> returned_;
};

}  // namespace decree::txn::model
