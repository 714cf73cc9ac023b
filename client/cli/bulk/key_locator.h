// Tells a bulk writer which keys belong to one shard, also while shards split. A wrong answer only
// costs time, because a batch may span shards.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "decree/client_backend.h"
#include "kv/api/shard_map.h"

namespace decree::cli {

class KeyLocator {
 public:
  // Without a backend, no split is ever known.
  explicit KeyLocator(std::uint32_t roots, std::shared_ptr<const ClientBackend> backend = nullptr)
      : roots_(roots), backend_(std::move(backend)) {}

  ShardId Locate(std::string_view key) const {
    const auto ranges = backend_ ? backend_->KnownRanges() : nullptr;
    return ranges ? ranges->Locate(key) : ShardOf(key, roots_);
  }

 private:
  std::uint32_t roots_;
  std::shared_ptr<const ClientBackend> backend_;
};

}  // namespace decree::cli
