// The threads of programs that embed the nodes. They read in phases, often enough for their
// replicas to hold read leases, and at the very moment at which another replica changes a key.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/sim/env/cluster.h"

namespace decree::sim {

class LocalReaders {
 public:
  explicit LocalReaders(Cluster& cluster) : cluster_(cluster), world_(cluster.world()) {}
  ~LocalReaders() { Stop(); }

  void Start();
  void Stop();
  void BeSilentUntil(Nanos when) { silent_until_ = when; }

 private:
  struct Reader {
    bool active = false;
    Nanos phase_ends = 0;
  };

  LocalReadChecker& checker() { return cluster_.network().core_checker().local_reads(); }
  std::vector<MachineId> Active();
  void Tick();
  bool Get(MachineId id, const std::string& key);
  void Probe(MachineId id, const std::vector<std::string>& keys);

  Cluster& cluster_;
  World& world_;
  bool on_ = false;
  Nanos silent_until_ = 0;
  std::map<MachineId, Reader> readers_;
  std::string last_changed_ = "k0";
};

}  // namespace decree::sim
