// Tells the user which shards a backup or an export lacks, and which may be old.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "decree/backup.h"

namespace decree::bulk {

// "shards 2, 5 may be old, and shard 7 is missing"
std::string DescribeGaps(const ShardGaps& gaps);
// Sets `stale_shards` and `missing_shards`.
void AddGaps(boost::json::object& answer, const ShardGaps& gaps);

}  // namespace decree::bulk
