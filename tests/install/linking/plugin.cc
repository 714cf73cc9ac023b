// A shared library that embeds a store. load_plugin.c loads it.
#include "decree/node.h"

extern "C" int CountVisit() {
  const auto node = decree::Node::Open({.dirs = {"plugin-data"}, .shards = 1}).value();
  const decree::Client db = node->client();
  return static_cast<int>(db.Add("visits", 1, {.timeout = std::chrono::minutes(1)}).value());
}
