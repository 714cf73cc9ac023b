#include "server/node/transfer/staging_plan.h"

#include <algorithm>
#include <utility>

#include "kv/base/check.h"

namespace decree::node {

StagingPlan::StagingPlan(SnapshotInfo info, const std::vector<store::SnapshotFile>& earlier)
    : info_(std::move(info)) {
  DECREE_CHECK(info_.contents.empty() || info_.contents.size() == info_.files.size());
  if (!info_.contents.empty()) return;
  for (const store::SnapshotFile& file : info_.files) {
    const bool same = std::ranges::any_of(earlier, [&file](const store::SnapshotFile& had) {
      return had.name == file.name && had.bytes == file.bytes && had.checksum == file.checksum;
    });
    if (same && !file.checksum.empty()) kept_.insert(file.name);
  }
}

StagingJob::Fill StagingPlan::TakeFill() {
  StagingJob::Fill fill;
  for (std::size_t i = 0; i < info_.contents.size(); ++i) {
    fill.files.emplace_back(info_.files[i].name, std::move(info_.contents[i]));
  }
  info_.contents.clear();
  return fill;
}

std::optional<StagingJob::Link> StagingPlan::NextLink() {
  DECREE_CHECK(has_directory());
  const std::vector<store::SnapshotFile>& all = info_.files;
  while (next_link_ < all.size() && kept_.contains(all[next_link_].name)) ++next_link_;
  if (next_link_ == all.size()) return std::nullopt;
  const std::string& name = all[next_link_++].name;
  return StagingJob::Link{name, info_.directory + "/" + name};
}

void StagingPlan::OnResult(const StagingResult& result) {
  for (const auto& [file, bytes] : result.sizes) staged_[file] = bytes;
}

std::uint64_t StagingPlan::total_bytes() const {
  std::uint64_t total = 0;
  for (const store::SnapshotFile& file : info_.files) {
    total += std::min(file.bytes, UINT64_MAX - total);
  }
  return total;
}

std::uint64_t StagingPlan::kept_bytes() const {
  std::uint64_t bytes = 0;
  for (const std::string& file : kept_) bytes += Staged(file);
  return bytes;
}

std::uint64_t StagingPlan::last_link_bytes() const {
  DECREE_CHECK(next_link_ > 0);
  return info_.files[next_link_ - 1].bytes;
}

std::vector<ChunkWindow::File> StagingPlan::Progress() const {
  std::vector<ChunkWindow::File> progress;
  progress.reserve(info_.files.size());
  for (const store::SnapshotFile& file : info_.files) {
    progress.push_back({file.bytes, std::min(Staged(file.name), file.bytes)});
  }
  return progress;
}

std::uint64_t StagingPlan::Staged(const std::string& file) const {
  const auto found = staged_.find(file);
  return found == staged_.end() ? 0 : found->second;
}

}  // namespace decree::node
