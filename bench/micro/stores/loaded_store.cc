#include "bench/micro/stores/loaded_store.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <chrono>
#include <ctime>
#include <filesystem>
#include <thread>

namespace decree::bench {
namespace {

std::shared_ptr<void> LockFile(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return nullptr;  // compacted meanwhile
  const auto size = static_cast<std::size_t>(lseek(fd, 0, SEEK_END));
  void* memory = mmap(nullptr, size, PROT_READ, MAP_SHARED | MAP_LOCKED, fd, 0);
  close(fd);
  if (memory == MAP_FAILED) return nullptr;
  return {memory, [size](void* mapped) { munmap(mapped, size); }};
}

}  // namespace

LoadedStore::LoadedStore(const Open& open, std::size_t keys) {
  Require(!folder_.path().empty(), "make a temporary directory");
  store_ = open(folder_.path());
  constexpr std::size_t kPrimeStep = 2'654'435'761;
  for (std::size_t i = 0; i < keys;) {
    Keys batch;
    while (batch.size() < 10'000 && i < keys) batch.push_back(NumberedKey(i++ * kPrimeStep % keys));
    store_->Load(batch);
  }
}

void LoadedStore::Settle() {
  for (int left = 3000; left > 0; --left) {
    const std::clock_t before = std::clock();
    std::this_thread::sleep_for(std::chrono::milliseconds(40));
    if (std::clock() - before < CLOCKS_PER_SEC / 200) break;
  }
  std::erase_if(locked_, [](const auto& file) { return !std::filesystem::exists(file.first); });
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator file(folder_.path(), error), end;
       !error && file != end; file.increment(error)) {
    const std::string path = file->path();
    const bool is_data = path.ends_with(".sst") || file->path().stem() == "data";
    if (is_data && !locked_.contains(path)) locked_[path] = LockFile(path);
  }
}

}  // namespace decree::bench
