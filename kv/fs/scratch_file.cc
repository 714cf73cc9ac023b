#include "kv/fs/scratch_file.h"

#include <utility>

#include "kv/fs/file_removal.h"

namespace decree::store {
namespace {

class StagedScratchFile final : public ScratchFile {
 public:
  StagedScratchFile(std::shared_ptr<Files> files, std::shared_ptr<BackgroundPool> removals,
                    std::string path)
      : files_(std::move(files)), removals_(std::move(removals)), path_(std::move(path)) {}
  ~StagedScratchFile() override { DiscardStagedTree(*removals_, files_, path_); }

  Status Append(std::string_view bytes) override {
    const auto file =
        files_->Open(path_, size_ == 0 ? File::Mode::kCreate : File::Mode::kReadWrite);
    if (!file) return file.error();
    return WriteInPieces(**file, std::exchange(size_, size_ + bytes.size()), bytes);
  }

  Result<std::string> Read(std::uint64_t offset, std::size_t size) const override {
    const auto file = files_->Open(path_, File::Mode::kRead);
    if (!file) return file.error();
    return (*file)->ReadAt(offset, size);
  }

 private:
  const std::shared_ptr<Files> files_;
  const std::shared_ptr<BackgroundPool> removals_;
  const std::string path_;
  std::uint64_t size_ = 0;
};

}  // namespace

std::unique_ptr<ScratchFile> MakeScratchFile(std::shared_ptr<Files> files,
                                             std::shared_ptr<BackgroundPool> removals,
                                             std::string path) {
  return std::make_unique<StagedScratchFile>(std::move(files), std::move(removals),
                                             std::move(path));
}

}  // namespace decree::store
