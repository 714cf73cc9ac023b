// The room on one file system that is set aside for rows on their way to it: what a move is
// promised, no other is promised too. The disk itself says what is free; its headroom is
// promised to nobody, logs and compactions need some. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "kv/engine/disk.h"

namespace decree::node {

class SpaceLedger {
 public:
  // False: of `free` bytes fewer are promised to nobody.
  bool Take(std::uint64_t bytes, std::uint64_t free);
  void Give(std::uint64_t bytes) { promised_ -= bytes; }
  std::uint64_t promised() const { return promised_; }
  std::uint64_t Available(const store::Disk& disk) const;  // what could still be promised

 private:
  std::atomic<std::uint64_t> promised_{0};
};

// One for each file system: its room is promised once, however many directories lie on it.
using SpaceLedgers = std::map<const store::Disk*, std::shared_ptr<SpaceLedger>>;
SpaceLedgers MakeLedgers(const std::vector<store::Disk*>& disks);

// What one replica was promised, given back at the end. One thread at a time.
class SpacePromise {
 public:
  explicit SpacePromise(std::shared_ptr<SpaceLedger> ledger) : ledger_(std::move(ledger)) {}
  SpacePromise(const SpacePromise&) = delete;
  SpacePromise& operator=(const SpacePromise&) = delete;
  ~SpacePromise() { Release(); }
  // So many bytes, instead of what it was before. kNoSpace, with the figures, if there are not so
  // many: then it is nothing any more.
  Status Set(std::uint64_t bytes, const store::Disk& disk);
  // So many of them are not free any more.
  void Written(std::uint64_t bytes);
  void Release() { Written(bytes_); }
  std::uint64_t bytes() const { return bytes_; }

 private:
  const std::shared_ptr<SpaceLedger> ledger_;
  std::uint64_t bytes_ = 0;
};

}  // namespace decree::node
