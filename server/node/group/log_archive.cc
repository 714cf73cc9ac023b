#include "server/node/group/log_archive.h"

#include <algorithm>
#include <string>

#include "consensus/slot_log.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/frame.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

// Memory and disk space are both freed one file at a time.
constexpr std::size_t kPagesPerArchiveFile = 16;
// After a lack of descriptors. The retries are few, because writers may be waiting for the memory.
constexpr int kArchiveRetries = 10;
constexpr Duration kArchiveRetryDelay = 100ms;

}  // namespace

void LogArchive::Append(Slot first, Decrees decrees) {
  DECREE_CHECK(pages_.empty() || pages_.back().last.Next() == first);
  SOMETIMES(log_archived);
  std::shared_ptr<Decrees> filling;
  Slot slot = first;
  for (consensus::Decree& decree : decrees) {
    const std::size_t bytes = consensus::SizeOf(decree);
    if (!filling || pages_.back().bytes + bytes > context_.config().consensus.max_page_bytes) {
      filling = std::make_shared<Decrees>();
      pages_.push_back({slot, slot, 0, filling});
    }
    filling->push_back(std::move(decree));
    pages_.back().last = std::exchange(slot, slot.Next());
    pages_.back().bytes += bytes;
    bytes_ += bytes;
    unwritten_bytes_ += bytes;
    context_.env().times().archived_log_bytes += bytes;
  }
  StartWrite();
}

void LogArchive::Trim(Slot slot) {
  for (; !pages_.empty() && pages_.front().last <= slot; pages_.pop_front()) {
    bytes_ -= pages_.front().bytes;
    if (pages_.front().unwritten) unwritten_bytes_ -= pages_.front().bytes;
  }
  DECREE_CHECK(unwritten_bytes_ <= bytes_ && pages_.empty() == (bytes_ == 0));
}

void LogArchive::Abandon(std::string_view reason) {
  SOMETIMES(log_archive_abandoned);
  if (const LogSink& log = context_.config().log) {
    log(LogLevel::kWarn,
        "replica " + ToString(context_.key()) +
            " dropped the log that the receiver of a snapshot needs: " + std::string(reason));
  }
  Trim(Slot{UINT64_MAX});
}

std::optional<Slot> LogArchive::first() const {
  return pages_.empty() ? std::nullopt : std::optional(pages_.front().first);
}

LogArchive::Page* LogArchive::Find(Slot slot) {
  const auto page = std::ranges::lower_bound(pages_, slot, {}, &Page::last);
  return page == pages_.end() || page->first > slot ? nullptr : &*page;
}

// The write is not paced, because the shard's writers may be waiting for the memory that it frees.
void LogArchive::StartWrite() {
  if (unwritten_bytes_ == 0 || std::exchange(writing_, true)) return;
  std::vector<Page> pages;
  auto page = std::ranges::partition_point(pages_, [](const Page& one) { return !one.unwritten; });
  while (page != pages_.end() && pages.size() < kPagesPerArchiveFile) pages.push_back(*page++);
  auto done = context_.OnWorker([this](const std::vector<Page>& written, const Status& status) {
    OnWritten(written, status);
  });
  disk_.RunInBackground([file = std::shared_ptr(disk_.NewScratchFile()), pages = std::move(pages),
                         done = std::move(done)]() mutable {
    const Status status = WritePages(file, pages);
    done(std::move(pages), status);
  });
}

Status LogArchive::WritePages(const std::shared_ptr<store::ScratchFile>& file,
                              std::vector<Page>& pages) {
  std::uint64_t offset = 0;
  for (Page& page : pages) {
    const std::string bytes = Encode(*page.unwritten);
    if (Status written = file->Append(bytes); !written) return written;
    page.extent = {file, offset, bytes.size(), Hash64(bytes)};
    page.unwritten.reset();
    offset += bytes.size();
  }
  return {};
}

void LogArchive::OnWritten(const std::vector<Page>& pages, const Status& status) {
  DECREE_CHECK(writing_);
  if (!status && status.error() == Errc::kBusy && ++refused_writes_ <= kArchiveRetries) {
    context_.env().executor().RunAt(context_.Now() + kArchiveRetryDelay,
                                    context_.Guard([this] { EndWrite(); }));
    return;
  }
  refused_writes_ = 0;
  if (!status) Abandon(status.error().ToString());
  for (const Page& written : pages) {
    Page* page = Find(written.first);
    if (page == nullptr) continue;  // it was trimmed meanwhile
    DECREE_CHECK(page->unwritten && page->last == written.last);
    unwritten_bytes_ -= page->bytes;
    *page = written;
  }
  EndWrite();
}

// Also reports after a refused write. If its pages were dropped meanwhile, no other write follows,
// and the shard's writers would keep waiting for memory that is free.
void LogArchive::EndWrite() {
  writing_ = false;
  StartWrite();
  on_written_();
}

Result<LogArchive::Decrees> LogArchive::ReadPage(const Page& page) {
  if (page.unwritten) return *page.unwritten;
  const Result<std::string> bytes = page.extent.file->Read(page.extent.offset, page.extent.size);
  if (!bytes) return bytes.error();
  if (Hash64(*bytes) != page.extent.checksum) {
    return Error(Errc::kCorruption, "checksum mismatch at slot " + ToString(page.first));
  }
  return Decode<Decrees>(*bytes);
}

// A member repeats its request until it is answered, so a failed read needs no answer.
bool LogArchive::Answer(const consensus::Member& to, const consensus::Learned& refusal) {
  DECREE_CHECK(refusal.decrees.empty());
  const Page* page = Find(refusal.first);
  if (page == nullptr) return false;
  if (!readers_.insert(to.id).second) return true;
  auto known = static_cast<std::ptrdiff_t>(refusal.first.value - page->first.value);
  if (DECREE_BUG(ARCHIVE_SKIPS_A_SLOT) && refusal.first < page->last) ++known;
  auto done = context_.OnWorker([this, to, answer = refusal, known](Result<Decrees> read) mutable {
    readers_.erase(to.id);
    if (!read && read.error() != Errc::kBusy) Abandon(read.error().ToString());
    if (!read) return;
    SOMETIMES(log_served_from_the_archive);
    answer.decrees = *std::move(read);
    answer.decrees.erase(answer.decrees.begin(), answer.decrees.begin() + known);
    answers_.push_back({to, std::move(answer)});
    loop_.Mark();
  });
  disk_.RunPaced(IoPriority::kHigh,
                 [page = *page, done = std::move(done)]() mutable { done(ReadPage(page)); });
  return true;
}

}  // namespace decree::node
