// The body of an answer that goes on for as long as there is somebody to read it. The connection
// takes a piece whenever the one before is written: what a slow reader leaves stays with the
// source, which can stop asking for more. All on the connection's worker.
#pragma once

#include <functional>
#include <optional>
#include <string>

namespace decree::net {

class HttpStream {
 public:
  virtual ~HttpStream() = default;
  // The head of the answer is written. `ready` says later that there may be something to take.
  virtual void Begin(std::function<void()> ready) = 0;
  // What there is to send by now, which may be nothing; nullopt: that was all.
  virtual std::optional<std::string> Take() = 0;
  // Nobody takes any more: the client is gone, or the node stops. Also without a Begin.
  virtual void End() = 0;
};

}  // namespace decree::net
