// DECREE_REWRITE_GOLDEN=1 rewrites a golden trace; review the change as a diff.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>

namespace decree {

inline void ExpectGoldenTrace(const std::string& path, const std::string& trace) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no test changes the environment meanwhile
  if (std::getenv("DECREE_REWRITE_GOLDEN") != nullptr) std::ofstream(path) << trace;
  std::ostringstream recorded;
  recorded << std::ifstream(path).rdbuf();
  EXPECT_EQ(trace, recorded.str());
}

}  // namespace decree
