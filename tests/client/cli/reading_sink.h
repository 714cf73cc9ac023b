// A backup's sink that reads the start of every file, and stores nothing.
#pragma once

#include <cstdint>
#include <vector>

#include "client/backup/copy/backup_sink.h"

namespace decree::test {

class ReadingSink final : public bulk::BackupSink {
 public:
  Status Begin(ClusterId /*cluster*/, const std::vector<BackupRange>& ranges) override {
    begun.push_back(ranges.size());
    return {};
  }
  NodeId NodeOfBase(std::uint32_t /*shard*/) const override { return {}; }
  Status CopyShard(std::uint32_t /*shard*/, const BackupSource& source) override {
    for (const BackupFile& file : source.files) {
      if (const auto bytes = source.read(file, 0); !bytes) return bytes.error();
    }
    return result;
  }
  std::uint64_t SlotOf(std::uint32_t /*shard*/) const override { return 1; }
  bool reads_rows() const override { return true; }

  Status result;                   // of each shard whose files were read
  std::vector<std::size_t> begun;  // the number of shards at each Begin
};

}  // namespace decree::test
