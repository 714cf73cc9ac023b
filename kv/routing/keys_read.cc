#include "kv/routing/keys_read.h"

#include <map>
#include <utility>

#include "kv/api/limits.h"
#include "kv/api/read_bound.h"
#include "kv/base/check.h"
#include "kv/routing/read_snapshots.h"

namespace decree {
namespace {

// Enough to keep every shard busy, and far below what a Caller takes.
constexpr std::size_t kKeyGroupsAtOnce = 32;

}  // namespace

KeysRead::KeysRead(OperationRunner& runner, Operation&& get_many)
    : CompositeOperation(runner, get_many.timeout), read_(std::move(get_many)) {
  DECREE_CHECK(read_.kind == OperationKind::kGetMany && !read_.keys.empty());
}

void KeysRead::Begin() {
  result_.many.rows.resize(read_.keys.size());
  std::vector<std::size_t> places;
  for (std::size_t place = 0; place < read_.keys.size(); ++place) {
    Status valid = CheckKey(read_.keys[place]);
    if (valid && read_.snapshot) valid = CheckSnapshotKey(*read_.snapshot, read_.keys[place]);
    if (valid) {
      places.push_back(place);
    } else {
      result_.key_errors.emplace(place, valid.error());
    }
  }
  Divide(places);
  if (!waiting_.empty()) return Continue();
  runner().executor().Post([this, self = shared_from_this()] {
    if (!ended()) Continue();
  });
}

void KeysRead::Divide(const std::vector<std::size_t>& places) {
  const ShardRanges& ranges = read_.snapshot ? read_.snapshot->ranges : *table().ranges();
  std::map<ShardId, Group> open;
  for (const std::size_t place : places) {
    const ShardId shard = ranges.Locate(read_.keys[place]);
    Group& group = open[shard];
    if (group.places.size() == kMaxReadKeys) waiting_.push_back(std::exchange(group, {}));
    group.shard = {shard, ranges.DepthOf(shard)};
    group.places.push_back(place);
  }
  for (auto& [shard, group] : open) waiting_.push_back(std::move(group));
}

void KeysRead::Continue() {
  for (; !waiting_.empty() && under_way_ < kKeyGroupsAtOnce; waiting_.pop_front()) {
    ShardRequestPtr request = MakeRequest(waiting_.front());
    const auto send = [&](OperationCallback done) {
      return runner().caller().Send(std::move(request), std::move(done));
    };
    ++under_way_;
    StartPart(send, [this, group = std::move(waiting_.front())](OperationResult&& result) mutable {
      OnRows(std::move(group), std::move(result));
    });
  }
  if (under_way_ > 0) return;
  if (result_.key_errors.size() == read_.keys.size()) {
    result_.code = result_.key_errors.begin()->second.code();
    result_.detail = result_.key_errors.begin()->second.detail();
  }
  Finish(std::move(result_));
}

ShardRequestPtr KeysRead::MakeRequest(const Group& group) const {
  ReadManyRequest read{.consistency = AtOneShard(read_.consistency)};
  read.keys.reserve(group.places.size());
  for (const std::size_t place : group.places) read.keys.push_back(read_.keys[place]);
  *read.with_stamp = read_.with_parts && table().HasReached(kFormatLevel8);
  ShardRequestPtr request = MakeReadManyRequest(group.shard, read, TimeLeft(), read_.retry);
  if (!read_.snapshot) return request;
  return AsOf(*read_.snapshot, group.shard.id, std::move(request));
}

void KeysRead::OnRows(Group group, OperationResult&& result) {
  --under_way_;
  if (result.code == Errc::kCancelled) return Finish(std::move(result));  // the Router is closing
  std::vector<ReadResult>& rows = result.many.rows;
  if (result.code == Errc::kOk && (rows.empty() || rows.size() > group.places.size())) {
    result.code = Errc::kCorruption;
    result.detail = "the response does not match the requested keys";
  }
  const bool has_split = !read_.snapshot && result.code == Errc::kStaleMap &&
                         table().ranges()->DepthOf(group.shard.id) > group.shard.depth;
  if (has_split) {
    Divide(group.places);  // X16
  } else if (result.code != Errc::kOk) {
    for (const std::size_t place : group.places) {
      result_.key_errors.emplace(place, Error(result.code, result.detail));
    }
  } else {
    result_.attempts += result.attempts;
    if (read_.with_parts) result_.parts.push_back({group.shard, *result.many.stamp});
    auto place = group.places.begin();
    for (ReadResult& row : rows) result_.many.rows[*place++] = std::move(row);
    // A response with large values holds the first keys only.
    group.places.erase(group.places.begin(), place);
    if (!group.places.empty()) waiting_.push_back(std::move(group));
  }
  Continue();
}

}  // namespace decree
