// A value that one thread replaces and any thread reads (read-copy-update). Neither side waits for
// the other: a reader pins the version that it found, and the writer reuses only unpinned ones.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <forward_list>
#include <memory>

namespace decree {

template <class T>
class RcuCell {
  struct Version : T {
    mutable std::atomic<std::uint32_t> pins{0};
  };
  struct Unpin {
    void operator()(const T* value) const { --static_cast<const Version*>(value)->pins; }
  };

 public:
  using Pin = std::unique_ptr<const T, Unpin>;  // must not outlive the cell

  // ---- any thread ----
  bool empty() const { return current_ == nullptr; }
  const T* current() const { return current_.load(); }  // only the writer may follow the pointer
  // Null if the cell is empty.
  Pin Read() const {
    while (const Version* version = current_) {
      ++version->pins;
      Pin pin(version);
      if (current_ == version) return pin;  // otherwise the writer may be reusing it
    }
    return nullptr;
  }

  // ---- the writer ----
  void Clear() { current_ = nullptr; }
  void Publish(const T& value) { current_ = &CopyOf(value); }
  // Changes the value in place, or a copy if it is pinned. Meanwhile the cell is empty.
  template <class Change>
  void Update(const Change& change) {
    Version* version = current_.exchange(nullptr);
    if (version == nullptr) {
      version = &CopyOf(T());
    } else if (version->pins != 0) {
      version = &CopyOf(*version, version);
    }
    change(static_cast<T&>(*version));
    current_ = version;
  }
  // Frees what the replaced versions hold.
  void ReleaseUnpinned() {
    for (Version& old : versions_) {
      if (IsFree(old)) static_cast<T&>(old) = T();
    }
  }
  template <class Predicate>
  bool AnyPinned(const Predicate& matches) const {
    return std::ranges::any_of(versions_,
                               [&](const Version& old) { return old.pins != 0 && matches(old); });
  }

 private:
  bool IsFree(const Version& old) const { return &old != current_ && old.pins == 0; }
  Version& CopyOf(const T& value, const Version* source = nullptr) {
    const auto is_free = [&](const Version& old) { return &old != source && IsFree(old); };
    const auto found = std::ranges::find_if(versions_, is_free);
    Version& next = found == versions_.end() ? versions_.emplace_front() : *found;
    static_cast<T&>(next) = value;
    return next;
  }

  std::atomic<Version*> current_{nullptr};
  std::forward_list<Version> versions_;  // never freed, because a reader may be about to pin one
};

}  // namespace decree
