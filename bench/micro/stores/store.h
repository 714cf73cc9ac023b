// One interface to the embedded stores that are compared. Every write is synced, and caches have
// 128 MiB. Reads copy what they find, as Decree's do. Failures throw.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

namespace decree::bench {

inline constexpr std::size_t kStoreValueBytes = 256;
using Keys = std::vector<std::string>;

inline void Require(bool condition, const char* what) {
  if (!condition) throw std::runtime_error(std::string("failed to ") + what);
}

inline std::uint64_t RandomWord() {
  thread_local std::mt19937_64 random(std::random_device{}());
  return random();
}

// It does not compress.
inline std::string RandomValue() {
  std::string value;
  value.reserve(kStoreValueBytes);
  while (value.size() < kStoreValueBytes) {
    const std::uint64_t word = RandomWord();
    value.append(reinterpret_cast<const char*>(&word), sizeof word);
  }
  return value;
}

// Thread-safe.
class Store {
 public:
  virtual ~Store() = default;
  virtual bool Get(const std::string& key) = 0;  // whether it exists
  virtual void Write(const Keys& keys) = 0;      // random values, atomically
  // Reads up to `rows` rows, and returns their number.
  virtual std::size_t Scan(const std::string& start, std::size_t rows) = 0;
  virtual void Load(const Keys& keys) { Write(keys); }  // need not be atomic
  virtual void GetMany(const Keys& keys) {
    for (const std::string& key : keys) Require(Get(key), "find a key");
  }
  // Reads the keys and writes them. Only one thread does so, and needs no isolation.
  virtual void Update(const Keys& keys) {
    GetMany(keys);
    Write(keys);
  }
};

// Each takes an empty directory. The last two exist only if the build has found their libraries.
std::unique_ptr<Store> OpenRocksStore(const std::string& directory);
std::unique_ptr<Store> OpenLmdbStore(const std::string& directory);
std::unique_ptr<Store> OpenSqliteStore(const std::string& directory);

}  // namespace decree::bench
