// Is the history of many clients linearizable? The store numbers its writes: the versions of a key
// are the order in which it claims to have carried them out. Of a register whose order of writes is
// claimed no search is needed; the history is linearizable in that order if and only if
//
//   1. no operation comes before one that had ended when it began: a read tells at least the
//      highest version known then (of a read or a write that had ended), a write gets a higher one;
//   2. a read tells a value that somebody had begun to write to that key, whole, byte by byte;
//   3. a write has one version, the one it was acknowledged with, and a version one write;
//   4. a write that was refused (any error but an unknown outcome) is never read.
//
// All four are checked for every operation, over the whole history: a value begins with its key and
// the number of its write, so that two writes never write the same. A write of unknown outcome may
// have been carried out or not; read once, it is held to 1 to 3 like the others. Reading every key
// at the end also shows that no acknowledged write is lost.
//
// Not shown: anything of deletes, conditions, scans and batches, which the load does not use, nor
// of operations that other clients than this process carried out. 1 counts with the clock of this
// process: an operation begins before it is sent and ends when its answer is told here.
//
// 24 bytes a write. Thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace decree::cli {

class VersionJudge {
 public:
  // The value of the write of that number; different for each, and no easier to compress than most
  // values. Cut off at `bytes`: with fewer than kLeastValue it may not tell its write any more.
  static std::string ValueOf(const std::string& key, std::uint64_t number, std::size_t bytes);
  static constexpr std::size_t kLeastValue = 64;  // for keys of up to 40 bytes

  explicit VersionJudge(std::size_t value_bytes) : value_bytes_(value_bytes) {}

  // Before a write is sent: its number. Nothing more is told of it if its outcome is not known.
  std::uint64_t BeginWrite(const std::string& key);
  void Wrote(std::uint64_t number, std::uint64_t version);
  void Refused(std::uint64_t number);  // certainly not carried out

  // Before a read is sent: what it must not be older than.
  std::uint64_t BeginRead(const std::string& key);
  void Read(const std::string& key, std::uint64_t floor, std::uint64_t version,
            std::string_view value);
  void FoundNothing(const std::string& key, std::uint64_t floor);

  // At the end: has any version two writes?
  void Close();

  std::uint64_t judged() const;      // operations
  std::uint64_t violations() const;  // operations and versions that break a rule
  std::uint64_t unresolved() const;  // writes: neither acknowledged, nor refused, nor read
  std::vector<std::string> complaints() const;  // the first few

 private:
  struct Key {
    std::string name;
    std::uint64_t known = 0;  // highest version of what has ended
  };
  struct Write {
    std::uint64_t floor = 0;
    std::uint64_t version = 0;  // 0: not known
    std::uint32_t key = 0;
    bool refused = false;
  };
  std::uint32_t IdOf(const std::string& key);
  void Bind(std::uint64_t number, std::uint64_t version);
  void Complain(const std::string& what);

  const std::size_t value_bytes_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, std::uint32_t> ids_;
  std::vector<Key> keys_;      // by id
  std::deque<Write> writes_;   // by number; growing a vector would stall the load
  std::uint64_t judged_ = 0;
  std::uint64_t violations_ = 0;
  std::vector<std::string> complaints_;
};

}  // namespace decree::cli
