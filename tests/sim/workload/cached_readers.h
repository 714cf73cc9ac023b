// Programs with a cache. They keep reading the keys that were changed last, whichever workload owns
// those, and look in their caches at the very moment at which a replica changes one. Now and then a
// program is idle, is cut off from some nodes, or has its library's thread paused.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/workload/outside.h"

namespace decree::sim {

class CachedReaders {
 public:
  explicit CachedReaders(Cluster& cluster) : cluster_(cluster), world_(cluster.world()) {}
  ~CachedReaders();
  CachedReaders(const CachedReaders&) = delete;
  CachedReaders& operator=(const CachedReaders&) = delete;

  void Add(MachineId machine, std::uint64_t cache_bytes);
  void Start();
  void Stop();
  void BeSilentUntil(Nanos when) { silent_until_ = when; }
  std::uint64_t judged() const { return judged_; }  // hits

 private:
  struct Reader {
    std::unique_ptr<Outside> machine;
    bool active = false;
    Nanos phase_ends = 0;
    int under_way = 0;
  };

  LocalReadChecker& checker() { return cluster_.network().core_checker().local_reads(); }
  void OnChange(const std::vector<std::string>& keys);
  void Tick();
  void Disturb(const Reader& reader);
  bool Probe(const Reader& reader, const std::string& key);
  void Read(Reader& reader, const std::string& key);

  Cluster& cluster_;
  World& world_;
  bool on_ = false;
  Nanos silent_until_ = 0;
  std::deque<Reader> readers_;
  std::deque<std::string> recent_ = {"k0"};
  std::uint64_t judged_ = 0;
};

}  // namespace decree::sim
