// What the directed tests of a backup location share.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/backup/memory_location.h"

namespace decree::bulk::test {

class LocationTest : public testing::Test {
 protected:
  BackupId Commit(const Files& files, const UploadOptions& options = {.cluster = 1}) {
    return BackUp(repository_, files, options).value().id;
  }
  bool Restores(const BackupId& id, const Files& files) const {
    const Result<Files> read = ReadBack(repository_, id);
    return read && *read == files;
  }
  std::vector<std::string> Indexes() const { return bucket_.Names(kIndexFolder); }
  std::vector<std::string> Packs() const { return bucket_.Names(kPackFolder); }
  void Wait(std::uint64_t ms) { bucket_.now_ms += ms; }

  // A hook that runs `action` at the first such request for a name with this prefix.
  static MemoryStore::Hook Once(Request wanted, std::string_view prefix,
                                std::function<void()> action) {
    return [=](Request request, const std::string& name) mutable -> Status {
      if (action && request == wanted && name.starts_with(prefix)) std::exchange(action, {})();
      return {};
    };
  }

  const Files old_{{"1.sst", "the old table"}};
  const Files new_{{"2.sst", "the new table"}};
  Bucket bucket_;
  Process process_{bucket_};
  Process other_{bucket_, {}, 2};
  const Repository& repository_ = process_.repository;
  MemoryStore& store_ = *process_.store;
};

template <class T>
std::string MessageOf(const Result<T>& result) {
  return result ? "no error" : result.error().ToString();
}

}  // namespace decree::bulk::test
