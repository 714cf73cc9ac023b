// A node for the doors of server/net to talk to: it records what comes and answers as it is told.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "kv/base/log_sink.h"
#include "server/net/door.h"

namespace decree::net {

// Waits for a condition that other threads bring about; every change is announced.
class Monitor {
 public:
  template <class Change>
  void Do(Change change) {
    std::lock_guard lock(mutex_);
    change();
    changed_.notify_all();
  }
  template <class Condition>
  [[nodiscard]] bool Wait(Condition condition) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, std::chrono::seconds(20), condition);
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
};

class FakeDoor : public NodeDoor {
 public:
  void OnEnvelopes(std::vector<consensus::Envelope> batch) override {
    monitor.Do([&] {
      ++batches;
      for (auto& envelope : batch) envelopes.push_back(std::move(envelope));
    });
  }
  void OnRequest(NodeId from, RpcRequest request, RpcReply reply) override {
    monitor.Do([&] {
      requests.push_back(request);
      callers.push_back(from);
    });
    if (on_request) return on_request(from, std::move(request), std::move(reply));
    RpcResponse response;
    response.body = "echo:" + request.body;
    reply(std::move(response));
  }
  void OnLinkDown(NodeId node) override {
    monitor.Do([&] { lost.push_back(node); });
  }
  void Admin(AdminRequest request, Duration timeout,
             std::function<void(AdminResponse)> done) override {
    admin_timeout = timeout;
    if (on_admin) return on_admin(std::move(request), std::move(done));
    done({200,
          {},
          "{\"method\":\"" + request.method + "\",\"target\":\"" + request.target +
              "\",\"body\":\"" + request.body + "\"}"});
  }
  void Figures(std::function<void(const node::NodeFigures&)> done) override { done(figures); }
  NodeId id() const override { return node; }
  ClusterId cluster() const override { return ClusterId{cluster_id}; }
  bool ready() const override { return is_ready; }
  std::string_view WhyRefusesClients() const override {
    return awaits_restore ? node::kAwaitsRestore : "";
  }
  std::uint64_t Operate(std::size_t worker, Operation&& operation,
                        OperationCallback done) override {
    const std::uint64_t number = ++operations;
    if (on_operate) {
      on_operate(worker, std::move(operation), std::move(done));
    } else {
      done({});
    }
    return number;
  }
  void Cancel(std::size_t, std::uint64_t operation) override {
    monitor.Do([&] { cancelled.push_back(operation); });
  }

  Monitor monitor;  // guards what is recorded
  std::vector<consensus::Envelope> envelopes;
  std::size_t batches = 0;
  std::vector<RpcRequest> requests;
  std::vector<NodeId> callers;
  std::vector<NodeId> lost;  // whose links went down
  std::vector<std::uint64_t> cancelled;
  std::atomic<std::uint64_t> operations{0};
  NodeId node{1};
  std::atomic<std::uint64_t> cluster_id{0};
  std::atomic<FormatLevel> level{kNewestFormatLevel};
  std::atomic<bool> is_ready{true};
  std::atomic<bool> awaits_restore{false};
  node::NodeFigures figures;
  std::function<void(NodeId, RpcRequest, RpcReply)> on_request;
  std::function<void(std::size_t, Operation, OperationCallback)> on_operate;
  Duration admin_timeout{};  // of the latest
  std::function<void(AdminRequest, std::function<void(AdminResponse)>)> on_admin;
};

class LogLines {
 public:
  LogSink sink() {
    return [this](LogLevel, std::string_view line) {
      monitor_.Do([&] { lines_.emplace_back(line); });
    };
  }
  bool WaitFor(const std::string& part) {
    return monitor_.Wait([&] { return With(part) != 0; });
  }
  std::size_t Count(const std::string& part) {
    std::size_t count = 0;
    monitor_.Do([&] { count = With(part); });
    return count;
  }

 private:
  std::size_t With(const std::string& part) const {
    return static_cast<std::size_t>(std::count_if(
        lines_.begin(), lines_.end(),
        [&part](const std::string& line) { return line.find(part) != std::string::npos; }));
  }

  Monitor monitor_;
  std::vector<std::string> lines_;
};

}  // namespace decree::net
