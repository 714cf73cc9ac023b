// A store in a temporary directory, with keys that were written in a scattered order.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bench/micro/fresh_folder.h"
#include "bench/micro/stores/store.h"

namespace decree::bench {

inline std::string NumberedKey(std::size_t number) {
  return "k" + std::to_string(1'000'000'000 + number);
}

class LoadedStore {
 public:
  using Open = std::function<std::unique_ptr<Store>(const std::string& directory)>;
  LoadedStore(const Open& open, std::size_t keys);

  Store& store() const { return *store_; }
  // Waits for background work, and then locks the data files in the page cache, which some machines
  // evict when it is idle. A file beyond `ulimit -l` stays unlocked.
  void Settle();

 private:
  const FreshFolder folder_;
  std::unique_ptr<Store> store_;
  std::map<std::string, std::shared_ptr<void>> locked_;  // by path
};

}  // namespace decree::bench
