#include "kv/routing/watch/history_reader.h"

#include <utility>

#include "kv/base/check.h"

namespace decree {
namespace {

constexpr std::size_t kReadsPerShard = 8;

}  // namespace

void HistoryReader::Read(KeyWatch::Read read, std::weak_ptr<const void> owner, Done done) {
  std::string key = Encode(std::pair(read.shard.id, read.shard.depth)) + Encode(read.request);
  // An earlier request for the current position could return one from before this watch began.
  if (read.request.from == WatchFrom::kNow) key += Encode(++unshared_);
  Shard& shard = shards_[read.shard.id];
  const auto [request, is_new] = requests_.try_emplace(std::move(key), Request{std::move(read)});
  request->second.readers.push_back({std::move(owner), std::move(done)});
  if (!is_new) return;
  shard.queued.push_back(request);
  SendQueued(shard);
}

void HistoryReader::SendQueued(Shard& shard) {
  for (; shard.sent < kReadsPerShard && !shard.queued.empty(); shard.queued.pop_front()) {
    const Requests::iterator request = shard.queued.front();
    std::vector<Reader>& readers = request->second.readers;
    std::erase_if(readers, [](const Reader& reader) { return reader.owner.expired(); });
    if (readers.empty()) {
      requests_.erase(request);
    } else {
      ++shard.sent;
      Send(request, shard);
    }
  }
}

void HistoryReader::Send(Requests::iterator request, Shard& shard) {
  const KeyWatch::Read& read = request->second.read;
  const auto done = [this, request, &shard](OperationResult&& result) {
    const auto ended = requests_.extract(request);
    for (const Reader& reader : ended.mapped().readers) {
      if (!reader.owner.expired()) reader.done(result);
    }
    DECREE_CHECK(shard.sent > 0);
    --shard.sent;
    SendQueued(shard);
  };
  caller_.Send(MakePollRequest(read.shard, read.request, kWatchReadTimeout), scope_.Guard(done));
}

}  // namespace decree
