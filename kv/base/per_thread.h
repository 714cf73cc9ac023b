// A thread-local object that survives `exit`. A plain thread_local of the exiting thread is
// destroyed before the program's exit handlers run, and those may still call Decree.
#pragma once

#include <pthread.h>

#include <optional>
#include <utility>

namespace decree {

// The calling thread's only T, which is created on first use and destroyed when the thread ends. It
// leaks if the process has run out of pthread keys.
template <class T>
T& PerThread() {
  thread_local T* object = nullptr;
  if (object != nullptr) return *object;
  static const std::optional<pthread_key_t> key = [] {
    const auto destroy = [](void* /*unused*/) { delete std::exchange(object, nullptr); };
    pthread_key_t created{};
    return ::pthread_key_create(&created, destroy) == 0 ? std::optional(created) : std::nullopt;
  }();
  object = new T();
  if (key) ::pthread_setspecific(*key, object);
  return *object;
}

}  // namespace decree
