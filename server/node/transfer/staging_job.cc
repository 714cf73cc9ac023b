#include "server/node/transfer/staging_job.h"

#include <string_view>

#include "kv/base/bug.h"
#include "kv/base/frame.h"

namespace decree::node {
namespace {

constexpr std::size_t kChecksumBytes = 8;

std::uint64_t LoadLittleEndian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = kChecksumBytes; i-- > 0;) {
    value = value << 8 | static_cast<unsigned char>(bytes[i]);
  }
  return value;
}

Result<std::string_view> CheckedPayload(const ChunkWindow::Chunk& chunk) {
  if (chunk.size == 0) return std::string_view();  // an empty file is never asked for
  const std::string_view body(chunk.answer);
  if (body.size() == kChecksumBytes + chunk.size &&
      (Hash64(body.substr(kChecksumBytes)) == LoadLittleEndian(body) ||
       DECREE_BUG(CHUNK_CHECKSUM_IGNORED))) {
    return body.substr(kChecksumBytes);
  }
  return Error(Errc::kCorruption, "a snapshot chunk arrived damaged");
}

StagingResult RunOn(store::Staging& staging, const StagingJob::Prune& prune) {
  StagingResult result{staging.KeepOnly(prune.keep)};
  for (const std::string& file : prune.keep) result.sizes[file] = staging.Size(file);
  return result;
}

StagingResult RunOn(store::Staging& staging, const StagingJob::Fill& fill) {
  StagingResult result;
  for (const auto& [file, contents] : fill.files) {
    result.status = staging.Append(file, 0, contents);
    if (!result.status) break;
    result.sizes[file] = staging.Size(file);
  }
  return result;
}

StagingResult RunOn(store::Staging& staging, const StagingJob::Link& link) {
  StagingResult result{staging.Link(link.file, link.path)};
  result.sizes[link.file] = staging.Size(link.file);
  return result;
}

StagingResult RunOn(store::Staging& staging, const StagingJob::Write& write) {
  StagingResult result;
  for (const ChunkWindow::Chunk& chunk : write.chunks) {
    const Result<std::string_view> payload = CheckedPayload(chunk);
    result.status = payload ? staging.Append(write.file, chunk.offset, *payload) : payload.error();
    if (!result.status) break;
    ++result.chunks_written;
  }
  return result;
}

StagingResult RunOn(store::Staging& staging, const StagingJob::Verify& /*verify*/) {
  return {staging.Prepare()};
}

}  // namespace

StagingResult RunStagingJob(const StagingJob& job, store::Staging& staging) {
  return std::visit([&staging](const auto& work) { return RunOn(staging, work); }, job.work);
}

}  // namespace decree::node
