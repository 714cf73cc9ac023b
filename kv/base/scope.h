// Cancels the callbacks that an object has handed out, when it is destroyed or calls Cancel.
// Guarded callbacks may be copied and destroyed on any thread, but must run on the thread of their
// scope.
#pragma once

#include <memory>
#include <utility>

namespace decree {

class Scope {
 public:
  Scope() = default;
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

  // Affects the callbacks guarded so far. Later ones run.
  void Cancel() { token_ = std::make_shared<char>(); }

  template <class Step>
  auto Guard(Step step) const {
    return [token = std::weak_ptr(token_), step = std::move(step)](auto&&... arguments) mutable {
      if (!token.expired()) step(std::forward<decltype(arguments)>(arguments)...);
    };
  }

 private:
  std::shared_ptr<char> token_ = std::make_shared<char>();
};

}  // namespace decree
