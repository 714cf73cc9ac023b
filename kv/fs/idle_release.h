// Some allocators reuse memory only after the thread that allocated it has run again. Background
// threads allocate what others free, so each idle one would keep megabytes.
#pragma once

#include <atomic>

namespace decree::store {

// Returns the calling thread's freed memory to the allocator. Only a program that has chosen its
// allocator sets it. The threads of a BackgroundPool call it a few times after they became idle.
inline std::atomic<void (*)()> release_thread_memory{nullptr};

}  // namespace decree::store
