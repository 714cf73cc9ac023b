#include "bench/cluster/load/bench_judge.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "client/bulk/complaints.h"
#include "kv/base/random.h"

namespace decree::cli {
namespace {

// The write that this is the value of, if it is one of this key, unharmed.
std::optional<std::uint64_t> NumberOf(const std::string& key, std::string_view value,
                                      std::size_t bytes) {
  const std::string head = key + ' ';
  if (!value.starts_with(head)) return std::nullopt;
  std::uint64_t number = 0;
  const char* const digits = value.data() + head.size();
  const auto read = std::from_chars(digits, value.data() + value.size(), number);
  if (read.ec != std::errc()) return std::nullopt;
  if (value != VersionJudge::ValueOf(key, number, bytes)) return std::nullopt;
  return number;
}

std::string Versioned(const std::string& key, std::uint64_t version) {
  return "version " + std::to_string(version) + " of " + key;
}

}  // namespace

std::string VersionJudge::ValueOf(const std::string& key, std::uint64_t number, std::size_t bytes) {
  std::string value = key + ' ' + std::to_string(number) + ' ';
  value.reserve(bytes + sizeof number);
  Random random(number);
  while (value.size() < bytes) {
    const std::uint64_t word = random.Next();
    value.append(reinterpret_cast<const char*>(&word), sizeof word);
  }
  value.resize(bytes);
  return value;
}

std::uint32_t VersionJudge::IdOf(const std::string& key) {
  const auto [at, fresh] = ids_.emplace(key, static_cast<std::uint32_t>(keys_.size()));
  if (fresh) keys_.push_back({key, 0});
  return at->second;
}

std::uint64_t VersionJudge::BeginWrite(const std::string& key) {
  const std::lock_guard lock(mutex_);
  const std::uint32_t id = IdOf(key);
  writes_.push_back({keys_[id].known, 0, id, false});
  return writes_.size() - 1;
}

void VersionJudge::Wrote(std::uint64_t number, std::uint64_t version) {
  const std::lock_guard lock(mutex_);
  ++judged_;
  Bind(number, version);
}

void VersionJudge::Refused(std::uint64_t number) {
  const std::lock_guard lock(mutex_);
  ++judged_;
  Write& write = writes_[number];
  write.refused = true;
  if (write.version != 0) {
    Complain(Versioned(keys_[write.key].name, write.version) +
             " was read, but its write was later rejected");
  }
}

std::uint64_t VersionJudge::BeginRead(const std::string& key) {
  const std::lock_guard lock(mutex_);
  return keys_[IdOf(key)].known;
}

void VersionJudge::Read(const std::string& key, std::uint64_t floor, std::uint64_t version,
                        std::string_view value) {
  const auto number = NumberOf(key, value, value_bytes_);
  const std::lock_guard lock(mutex_);
  ++judged_;
  const std::uint32_t id = IdOf(key);
  if (version < floor) {
    Complain("a read saw " + Versioned(key, version) + " when version " + std::to_string(floor) +
             " was known before it began");
  }
  if (number && *number < writes_.size() && writes_[*number].key == id) {
    Bind(*number, version);
  } else {
    keys_[id].known = std::max(keys_[id].known, version);
    Complain("a read returned " + Versioned(key, version) + " with a value that was never written");
  }
}

void VersionJudge::FoundNothing(const std::string& key, std::uint64_t floor) {
  const std::lock_guard lock(mutex_);
  ++judged_;
  if (floor != 0) {
    Complain("a read found nothing when " + Versioned(key, floor) + " was known before it began");
  }
}

// Somebody was told that this write has this version.
void VersionJudge::Bind(std::uint64_t number, std::uint64_t version) {
  Write& write = writes_[number];
  Key& key = keys_[write.key];
  key.known = std::max(key.known, version);
  if (write.refused) {
    Complain(Versioned(key.name, version) + " was read after its write was rejected");
  }
  if (write.version == version) return;
  if (write.version != 0) {
    return Complain(Versioned(key.name, write.version) + " is also version " +
                    std::to_string(version));
  }
  write.version = version;
  if (version <= write.floor) {
    Complain("a write became " + Versioned(key.name, version) + " when version " +
             std::to_string(write.floor) + " was known before it began");
  }
}

void VersionJudge::Close() {
  const std::lock_guard lock(mutex_);
  std::vector<std::pair<std::uint32_t, std::uint64_t>> versions;
  for (const Write& write : writes_) {
    if (write.version != 0) versions.emplace_back(write.key, write.version);
  }
  std::sort(versions.begin(), versions.end());
  for (std::size_t i = 1; i < versions.size(); ++i) {
    if (versions[i] != versions[i - 1]) continue;
    Complain(Versioned(keys_[versions[i].first].name, versions[i].second) + " has two values");
  }
}

void VersionJudge::Complain(const std::string& what) {
  ++violations_;
  bulk::KeepFirst(complaints_, what);
}

std::uint64_t VersionJudge::judged() const {
  const std::lock_guard lock(mutex_);
  return judged_;
}

std::uint64_t VersionJudge::violations() const {
  const std::lock_guard lock(mutex_);
  return violations_;
}

std::uint64_t VersionJudge::unresolved() const {
  const std::lock_guard lock(mutex_);
  const auto count = std::count_if(writes_.begin(), writes_.end(), [](const Write& write) {
    return write.version == 0 && !write.refused;
  });
  return static_cast<std::uint64_t>(count);
}

std::vector<std::string> VersionJudge::complaints() const {
  const std::lock_guard lock(mutex_);
  return complaints_;
}

}  // namespace decree::cli
