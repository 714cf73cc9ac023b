// Ctrl-C. By default it ends the program with 130; while an InterruptGuard lives, the first one
// only sets a flag, so that a long command can end in good order, and the second one ends the
// program. Whoever loses nothing by it says kSoon: then two seconds are enough, as a call to a
// cluster that does not answer takes longer.
#pragma once

#include "client/bulk/progress.h"

namespace decree::cli {

void CatchInterrupts();  // once, by main

class InterruptGuard {
 public:
  enum class End { kInGoodOrder, kSoon };
  explicit InterruptGuard(End end = End::kInGoodOrder);
  ~InterruptGuard();
  InterruptGuard(const InterruptGuard&) = delete;
  InterruptGuard& operator=(const InterruptGuard&) = delete;

 private:
  const bool hasty_;
};

using bulk::GivenUp;
using bulk::Interrupted;

}  // namespace decree::cli
