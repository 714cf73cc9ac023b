#include "server/node/group/cache_warmer.h"

#include <algorithm>
#include <utility>

#include "kv/api/read_many.h"

namespace decree::node {
namespace {

constexpr std::size_t kMaxSampledKeyBytes = 128;  // bounds the memory of a sample
// The response carries the values, so its size is bounded.
constexpr std::uint64_t kWarmUpResponseBytes = std::uint64_t{128} << 10;

static_assert(CacheWarmer::kMaxKeys <= kMaxReadKeys);

}  // namespace

void CacheWarmer::Sample(std::string_view key) {
  if (key.empty() || key.size() > kMaxSampledKeyBytes) return;
  if (keys_.size() < kMaxKeys) {
    keys_.emplace_back(key);
  } else {
    keys_[requests_ / kSampleEvery % kMaxKeys] = key;
  }
}

bool CacheWarmer::Warm(NodeId successor, Task done) {
  if (keys_.empty()) return false;
  ReadManyRequest read{std::exchange(keys_, {}), Consistency::kStale};
  const store::MachineFacts& facts = machine_.facts();
  const std::uint64_t row_bytes = 1 + facts.data_bytes / std::max<std::uint64_t>(facts.keys, 1);
  read.keys.resize(
      std::clamp<std::uint64_t>(kWarmUpResponseBytes / row_bytes, 1, read.keys.size()));
  const auto timeout_ms = static_cast<std::uint64_t>(kTimeout / milliseconds(1));
  context_.env().Call(
      successor, Channel::kBulk,
      MakeCall<Method::kReadMany>(context_.key().shard, timeout_ms, read, facts.split.range.depth),
      context_.Guard([done = std::move(done)](const RpcResponse&) { done(); }));
  return true;
}

}  // namespace decree::node
