// Remembers, also across restarts, when this node last served a client that cannot follow a split.
// A split would lock that client out for good. Control executor only.
#pragma once

#include <optional>
#include <string>

#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

// As it is stored.
struct OldClientSighting {
  std::string address;
  WallMs time_ms = 0;
  DECREE_FIELDS(address, time_ms)
};

class OldClientRecord {
 public:
  OldClientRecord(const ControlContext& node, Catalogs& catalogs)
      : node_(node), catalogs_(catalogs) {}

  void Load();
  void Note(std::string address);
  std::string Recent() const;  // the address of one within the last day; empty if there was none

 private:
  const ControlContext& node_;
  Catalogs& catalogs_;
  std::string address_;
  Instant remembered_until_;
  std::optional<Instant> saved_at_;
};

}  // namespace decree::node
