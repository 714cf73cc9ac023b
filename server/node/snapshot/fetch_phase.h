// The phases of a SnapshotFetch, and the transitions between them.
#pragma once

#include <cstdint>

#include "kv/base/check.h"

namespace decree::node {

class FetchPhase {
 public:
  enum Value : std::uint8_t {
    kOpening,    // asks a member for its files; again after a referral or its refusal
    kStaging,    // reserves space, keeps files of an earlier fetch, and writes inline ones
    kLinking,    // links the files of a source on this node
    kCopying,    // reads chunks and writes them
    kFailing,    // waits for the running writes, which the next fetch can use
    kVerifying,  // the engine checks the files
    kEnded,      // it has reported its result, or was dropped
  };

  bool operator==(Value value) const { return value_ == value; }
  bool running() const { return value_ != kFailing && value_ != kEnded; }
  void Enter(Value next) {
    DECREE_CHECK(MayEnter(next));
    value_ = next;
  }

 private:
  bool MayEnter(Value next) const {
    switch (next) {
      case kOpening:
      case kStaging:
        return value_ == kOpening;
      case kLinking:
      case kCopying:
        return value_ == kStaging || value_ == kLinking;
      case kFailing:
      case kVerifying:
        return value_ == kCopying;
      case kEnded:
        break;
    }
    return value_ != kEnded;
  }

  Value value_ = kOpening;
};

}  // namespace decree::node
