// A backend that answers on the threads of a pool, as an embedded node has several.
#pragma once

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <functional>
#include <utility>
#include <vector>

#include "decree/client.h"
#include "decree/client_backend.h"
#include "kv/routing/operation.h"

namespace decree::test {

class TwoThreads : public ClientBackend {
 public:
  static constexpr std::uint32_t kShards = 4;
  using Answer = std::function<OperationResult(const Operation&)>;
  // The pool lives longer: one of its threads may be the last to let go of the backend.
  TwoThreads(boost::asio::thread_pool& pool, Answer answer)
      : pool_(pool), answer_(std::move(answer)) {}

  void Start(std::uint64_t, Operation operation,
             std::function<void(OperationResult&&)> done) override {
    Post([answer = answer_, operation = std::move(operation), done = std::move(done)] {
      done(answer(operation));
    });
  }
  void Cancel(std::uint64_t) override {}
  void Admin(AdminCall, std::function<void(Result<AdminReply>)> done) override {
    unanswered_.push_back(std::move(done));  // until the end
  }
  void CountShards(std::chrono::milliseconds,
                   std::function<void(Result<std::uint32_t>)> done) override {
    Post([done = std::move(done)] { done(kShards); });
  }
  void Post(std::function<void()> task) override { boost::asio::post(pool_, std::move(task)); }
  bool OnOwnThread() const override { return false; }
  void Close() override { unanswered_.clear(); }

 private:
  boost::asio::thread_pool& pool_;
  const Answer answer_;
  std::vector<std::function<void(Result<AdminReply>)>> unanswered_;
};

}  // namespace decree::test
