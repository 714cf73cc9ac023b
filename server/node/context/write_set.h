// The keys that an unapplied slot or a prepared transaction may change. Immutable.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "consensus/decree.h"
#include "kv/api/range_check.h"
#include "kv/txn/lock_table.h"

namespace decree::node {

// False: the command may change any key.
bool ChangesOnlyNamedKeys(CommandKind kind);

class WriteSet {
 public:
  explicit WriteSet(const consensus::Decree& decree);
  explicit WriteSet(const txn::Intent& intent);

  bool Contains(std::string_view key) const;
  bool Overlaps(const txn::ScanRange& range) const;
  WallMs time_ms() const { return time_ms_; }  // a slot also removes the keys that expire by then

 private:
  std::vector<std::string> keys_;  // sorted
  bool all_keys_ = false;
  WallMs time_ms_ = 0;
};

}  // namespace decree::node
