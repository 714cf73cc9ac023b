// A call that its backend does not know how to give up: when it is cancelled, only its answer is.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "client/src/run.h"
#include "decree/client_backend.h"
#include "decree/result.h"

namespace decree::detail {

template <class T>
class SingleRun : public Run, public std::enable_shared_from_this<SingleRun<T>> {
 public:
  // `given_up`: what a cancelled call answers.
  SingleRun(std::shared_ptr<ClientBackend> backend, std::function<void(Result<T>)> done,
            Errc given_up)
      : backend_(std::move(backend)), done_(std::move(done)), given_up_(given_up) {}

  // The first answer counts.
  void Answer(Result<T> answer) {
    std::function<void(Result<T>)> done;
    {
      const std::lock_guard lock(mutex_);
      done = std::exchange(done_, nullptr);
    }
    if (done) done(std::move(answer));
  }

  void Close() override { Cancel(); }
  void Cancel() override {
    backend_->Post([self = this->shared_from_this()] {
      self->Answer(Error(self->given_up_, "the call was cancelled"));
    });
  }

 private:
  const std::shared_ptr<ClientBackend> backend_;
  std::mutex mutex_;
  std::function<void(Result<T>)> done_;
  const Errc given_up_;
};

}  // namespace decree::detail
