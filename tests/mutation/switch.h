// What run.py puts around every condition in its copy of the sources. The environment selects the
// mutant, so one build serves all of them.
//
//   DECREE_MUTANT=NUMBER:KIND    the condition with that number is negated, true or false
//   DECREE_MUTANT_COVERAGE=FILE  gets a 1 at 2 * NUMBER + VALUE for each value of each condition
#pragma once

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdlib>
#include <type_traits>

namespace decree::mutation {

struct Switch {
  long number = -1;
  char kind = 0;  // its first letter
  char* coverage = nullptr;

  bool Apply(long condition, bool value) const {
    if (coverage != nullptr) coverage[2 * condition + (value ? 1 : 0)] = 1;
    if (condition != number) return value;
    return kind == 'n' ? !value : kind == 't';
  }
};

// NOLINTBEGIN(concurrency-mt-unsafe): it runs before main.
inline Switch ReadSwitch() noexcept {
  Switch read;
  if (const char* mutant = std::getenv("DECREE_MUTANT")) {
    char* colon = nullptr;
    read.number = std::strtol(mutant, &colon, 10);
    read.kind = colon[1];
  }
  if (const char* path = std::getenv("DECREE_MUTANT_COVERAGE")) {
    const int file = open(path, O_RDWR | O_CLOEXEC);
    void* mapped = mmap(nullptr, static_cast<std::size_t>(lseek(file, 0, SEEK_END)),
                        PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) std::abort();
    close(file);
    read.coverage = static_cast<char*>(mapped);
  }
  return read;
}
// NOLINTEND(concurrency-mt-unsafe)

inline const Switch chosen_switch = ReadSwitch();

constexpr bool Decide(long number, bool value) {
  return std::is_constant_evaluated() ? value : chosen_switch.Apply(number, value);
}

}  // namespace decree::mutation
