#include "client/backup/copy/shard_gaps.h"

#include <boost/json/array.hpp>
#include <boost/json/value.hpp>

namespace decree::bulk {
namespace {

std::string NameShards(const std::set<std::uint32_t>& shards) {
  std::string names;
  for (const std::uint32_t shard : shards) {
    names += (names.empty() ? "" : ", ") + std::to_string(shard);
  }
  return (shards.size() == 1 ? "shard " : "shards ") + names;
}

}  // namespace

std::string DescribeGaps(const ShardGaps& gaps) {
  std::string text = gaps.stale.empty() ? "" : NameShards(gaps.stale) + " may be old";
  if (gaps.missing.empty()) return text;
  if (!text.empty()) text += ", and ";
  return text + NameShards(gaps.missing) + (gaps.missing.size() == 1 ? " is" : " are") + " missing";
}

void AddGaps(boost::json::object& answer, const ShardGaps& gaps) {
  answer["stale_shards"] = boost::json::array(gaps.stale.begin(), gaps.stale.end());
  answer["missing_shards"] = boost::json::array(gaps.missing.begin(), gaps.missing.end());
}

}  // namespace decree::bulk
