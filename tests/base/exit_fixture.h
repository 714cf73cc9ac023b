// For tests that need a real `exit`.
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>

namespace decree {

[[noreturn]] inline void ExitProcess() { std::exit(0); }  // NOLINT(concurrency-mt-unsafe)

// Runs `program` in a new process, which then exits. Use DECREE_CHECK there, because failed
// expectations do not reach this process.
template <class Program>
void ExpectCleanExit(const Program& program) {
  constexpr unsigned kTimeoutSeconds = 120;
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT((::alarm(kTimeoutSeconds), program(), ExitProcess()), testing::ExitedWithCode(0), "");
}

}  // namespace decree
