// A call that is several operations, and can be given up as a whole.
#pragma once

namespace decree::detail {

class Run {
 public:
  virtual ~Run() = default;
  virtual void Cancel() = 0;  // answers kCancelled soon, unless it has answered
  virtual void Close() {}     // the client goes: what its backend does not know must answer
};

}  // namespace decree::detail
