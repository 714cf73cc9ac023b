#include "client/backup/restore/restore_source.h"

#include <algorithm>
#include <utility>

#include "client/backup/directory/backup_manifest.h"
#include "client/backup/restore/shard_phase.h"
#include "kv/base/frame.h"
#include "kv/base/hex.h"

namespace decree::bulk {
namespace {

constexpr std::uint32_t kDirectoryShardsAtOnce = 16;

BackupDescription DescribeManifest(const BackupManifest& manifest) {
  BackupDescription description{.id = "manifest/" + ToHex64(Hash64(backup::ToText(manifest))),
                                .store = manifest.store,
                                .cluster = manifest.cluster,
                                .time_ms = manifest.begun_ms,
                                .begun_ms = manifest.begun_ms,
                                .gaps = manifest.GapsById(),
                                .shard_bytes = {}};
  for (const BackupShard& shard : manifest.shards) {
    std::uint64_t& bytes = description.shard_bytes.emplace_back();
    for (const BackupFile& file : shard.files) bytes += file.bytes;
  }
  return description;
}

class DirectorySource final : public RestoreSource {
 public:
  explicit DirectorySource(Backup backup)
      : backup_(std::move(backup)), description_(DescribeManifest(backup_.manifest())) {}

  const BackupDescription& description() const override { return description_; }
  std::uint32_t shards_at_once() const override { return kDirectoryShardsAtOnce; }
  Status CheckSpace(std::uint64_t /*row_bytes*/) override { return {}; }
  bool download_failed() const override { return false; }

  // The records are compared with the manifest once they are in the cluster.
  Status Verify(const ProgressSink& progress) override {
    return RunShardPhase({"verify", description_.shards(), shards_at_once(), progress},
                         [this](std::uint32_t shard) { return backup_.VerifyFiles(shard); });
  }

  Result<SourceShard> OpenShard(std::uint32_t shard) override {
    const BackupShard& listed = backup_.manifest().shards.at(shard);
    return SourceShard{listed.lasting, listed.expiring,
                       [this, shard](std::string_view start, const SourceShard::Visit& visit) {
                         return backup_.ForEachFrom(shard, start, visit);
                       }};
  }

 private:
  const Backup backup_;
  const BackupDescription description_;
};

}  // namespace

std::uint64_t BackupDescription::Bytes() const {
  return std::ranges::fold_left(shard_bytes, std::uint64_t{0}, std::plus());
}

Result<std::unique_ptr<RestoreSource>> OpenDirectorySource(const std::string& directory) {
  Result<Backup> backup = Backup::OpenPartial(directory);
  if (!backup) return backup.error();
  return std::unique_ptr<RestoreSource>(std::make_unique<DirectorySource>(*std::move(backup)));
}

}  // namespace decree::bulk
