// The part of a replica's log that has left memory, but that the receiver of a snapshot still
// needs. It lives in scratch files, and answers the requests that consensus would refuse. Losing it
// is safe, and costs the receiver another snapshot.
//
// The disk's write-ahead log cannot do this job. Its segments are shared, so one move would retain
// the writes of all shards, and a restart would read them all.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "consensus/output.h"
#include "kv/engine/disk.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

// All calls are made on the replica's worker, and none waits for the disk.
class LogArchive {
 public:
  // `on_written` is called after each attempt to write. One follows every fall of
  // unwritten_bytes().
  LogArchive(const ReplicaContext& context, HostLoop& loop, store::Disk& disk, Task on_written)
      : context_(context), loop_(loop), disk_(disk), on_written_(std::move(on_written)) {}
  LogArchive(const LogArchive&) = delete;
  LogArchive& operator=(const LogArchive&) = delete;

  // Adds the chosen decrees from slot `first` on, which must directly follow those that it holds.
  void Append(Slot first, std::vector<consensus::Decree> decrees);
  // Frees what it can of the slots up to and including this one.
  void Trim(Slot slot);
  // Frees everything although it is needed, and logs why.
  void Abandon(std::string_view reason);

  // Takes the refusal of a Learn. If it returns true, the refusal must not be sent. The decrees
  // then appear in TakeAnswers, for which it marks the host.
  bool Answer(const consensus::Member& to, const consensus::Learned& refusal);
  std::vector<consensus::Outgoing> TakeAnswers() { return std::exchange(answers_, {}); }

  std::optional<Slot> first() const;  // none: it is empty
  std::uint64_t bytes() const { return bytes_; }
  std::uint64_t unwritten_bytes() const { return unwritten_bytes_; }  // these still take memory

 private:
  using Decrees = std::vector<consensus::Decree>;
  struct Extent {
    std::shared_ptr<const store::ScratchFile> file;
    std::uint64_t offset = 0;
    std::size_t size = 0;
    std::uint64_t checksum = 0;
  };
  // As many decrees as one message carries.
  struct Page {
    Slot first;
    Slot last;
    std::uint64_t bytes = 0;
    std::shared_ptr<const Decrees> unwritten;  // null once `extent` is set
    Extent extent = {};
  };

  static Status WritePages(const std::shared_ptr<store::ScratchFile>& file,
                           std::vector<Page>& pages);
  static Result<Decrees> ReadPage(const Page& page);
  Page* Find(Slot slot);
  void StartWrite();
  void OnWritten(const std::vector<Page>& pages, const Status& status);
  void EndWrite();

  const ReplicaContext& context_;
  HostLoop& loop_;
  store::Disk& disk_;
  const Task on_written_;

  std::deque<Page> pages_;  // consecutive slots; the unwritten ones come last
  std::uint64_t bytes_ = 0;
  std::uint64_t unwritten_bytes_ = 0;
  bool writing_ = false;
  int refused_writes_ = 0;       // in a row
  std::set<ReplicaId> readers_;  // for whom a page is being read
  std::vector<consensus::Outgoing> answers_;
};

}  // namespace decree::node
