#include "server/net/http/http_listener.h"

#include <algorithm>
#include <atomic>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "kv/base/period.h"
#include "server/net/http/http_connection.h"

namespace decree::net {

struct HttpListener::Impl : std::enable_shared_from_this<HttpListener::Impl> {
  struct Port {
    std::unique_ptr<Acceptor> acceptor;
    HttpPart part = HttpPart::kAll;
  };
  // What one worker has; used on it only.
  struct Floor {
    std::unordered_map<HttpConnection*, std::shared_ptr<HttpConnection>> connections;
    std::string date;
    HttpHeld held;
    bool draining = false;
    std::unordered_set<HttpConnection*> leaving;  // that were there when it began
    std::function<void()> on_empty;               // once these have left
  };

  Impl(Runtime& r, NodeDoor& door, LogSink l, const HttpTuning& t)
      : runtime(r), log(std::move(l)), tuning(t), routes(r, door), floors(r.size()) {}

  void OnAccept(Acceptor::Accepted accepted, HttpPart part);
  void OnEnd(std::size_t worker, HttpConnection* ended);
  using Connections = std::vector<std::shared_ptr<HttpConnection>>;
  void AskToLeave(std::size_t worker, Connections connections);
  void Sweep(std::size_t worker);
  void Drain(std::size_t worker, std::function<void()> on_empty);
  void DrainAll(std::function<void()> done);
  void Close(Duration grace, const std::function<void()>& done);

  Runtime& runtime;
  std::vector<Port> ports;
  const LogSink log;
  const HttpTuning tuning;
  HttpRoutes routes;
  std::vector<Floor> floors;
};

void HttpListener::Impl::OnAccept(Acceptor::Accepted accepted, HttpPart part) {
  const std::size_t worker = accepted.worker.index();
  Floor& floor = floors[worker];
  auto connection = std::make_shared<HttpConnection>(
      std::move(accepted), part, routes, tuning, floor.held, floor.date,
      [weak = weak_from_this(), worker](HttpConnection* ended) {
        if (const auto impl = weak.lock()) impl->OnEnd(worker, ended);
      });
  floor.connections.emplace(connection.get(), connection);
  connection->Start();
  if (floor.draining) AskToLeave(worker, {connection});
}

void HttpListener::Impl::OnEnd(std::size_t worker, HttpConnection* ended) {
  Floor& floor = floors[worker];
  floor.connections.erase(ended);
  floor.leaving.erase(ended);
  if (floor.leaving.empty() && floor.on_empty) std::exchange(floor.on_empty, nullptr)();
}

// One coarse sweep a worker looks after the time-outs of all its connections.
void HttpListener::Impl::Sweep(std::size_t worker) {
  Floor& floor = floors[worker];
  Executor& executor = runtime.executor(worker);
  floor.date = HttpDate(executor.WallNow());
  const auto connections = floor.connections;  // a sweep may close some
  const Instant now = executor.Now();
  for (const auto& [key, connection] : connections) connection->Sweep(now);
  executor.RunAt(NextPeriod(now, tuning.sweep_every), [weak = weak_from_this(), worker] {
    if (const auto impl = weak.lock()) impl->Sweep(worker);
  });
}

// Closed under a client that sends one request after the other, a connection would leave it without
// a word of what came of the next one. So it is told with an answer.
void HttpListener::Impl::AskToLeave(std::size_t worker, Connections connections) {
  Executor& executor = runtime.executor(worker);
  const Instant now = executor.Now();
  for (const auto& connection : connections) {
    connection->IsAskedBy(now) ? connection->AnswerLast() : connection->Drain();
  }
  executor.RunAt(now + tuning.last_requests, [connections = std::move(connections)] {
    for (const auto& connection : connections) connection->Drain();
  });
}

void HttpListener::Impl::Drain(std::size_t worker, std::function<void()> on_empty) {
  Floor& floor = floors[worker];
  floor.draining = true;
  Connections connections;
  for (const auto& [key, connection] : floor.connections) {
    floor.leaving.insert(key);
    connections.push_back(connection);
  }
  if (connections.empty()) return on_empty();
  floor.on_empty = std::move(on_empty);
  AskToLeave(worker, std::move(connections));
}

void HttpListener::Impl::DrainAll(std::function<void()> done) {
  const auto left = std::make_shared<std::atomic<std::size_t>>(floors.size());
  const auto on_empty = [left, done = std::move(done)] {
    if (--*left == 0) done();
  };
  for (std::size_t worker = 0; worker < floors.size(); ++worker) {
    runtime.executor(worker).Post(
        [self = shared_from_this(), worker, on_empty] { self->Drain(worker, on_empty); });
  }
}

// Then those leave who came meanwhile. All acceptors answer on worker 0.
void HttpListener::Impl::Close(Duration grace, const std::function<void()>& done) {
  const auto open = std::make_shared<std::size_t>(ports.size());
  for (const Port& port : ports) {
    port.acceptor->Stop(grace, [self = shared_from_this(), open, done] {
      if (--*open == 0) self->DrainAll(done);
    });
  }
}

HttpListener::HttpListener(Runtime& runtime, NodeDoor& door, LogSink log,
                           std::shared_ptr<RequestMemory> memory, CorsOrigins cors_origins)
    : HttpListener(runtime, door, std::move(log),
                   HttpTuning{.limits = {.cors_origins = std::move(cors_origins)},
                              .memory = std::move(memory)}) {}

HttpListener::HttpListener(Runtime& runtime, NodeDoor& door, LogSink log, const HttpTuning& tuning)
    : impl_(std::make_shared<Impl>(runtime, door, std::move(log), tuning)) {}

HttpListener::~HttpListener() {
  for (auto& floor : impl_->floors) {
    floor.on_empty = nullptr;  // whoever waited for it has given up
    const auto connections = floor.connections;
    for (const auto& [key, connection] : connections) connection->Close();
  }
}

void HttpListener::AddPort(std::unique_ptr<Acceptor> acceptor, HttpPart part) {
  impl_->ports.push_back({std::move(acceptor), part});
}

MetricsPage& HttpListener::metrics() { return impl_->routes.metrics(); }

void HttpListener::Start() {
  for (std::size_t worker = 0; worker < impl_->floors.size(); ++worker) {
    impl_->runtime.executor(worker).Post([impl = impl_, worker] { impl->Sweep(worker); });
  }
  for (const Impl::Port& port : impl_->ports) {
    port.acceptor->Start(
        [weak = std::weak_ptr(impl_), part = port.part](Acceptor::Accepted accepted) {
          if (const auto impl = weak.lock()) impl->OnAccept(std::move(accepted), part);
        });
  }
}

void HttpListener::Stop(Duration open, std::function<void()> done) {
  const auto closing = std::make_shared<std::atomic<bool>>(false);
  const Duration handshake_grace = std::min(open / 2, impl_->tuning.last_requests);
  const auto close = [impl = impl_, closing, handshake_grace, done = std::move(done)] {
    if (!closing->exchange(true)) impl->Close(handshake_grace, done);
  };
  if (open <= Duration{0}) return close();
  impl_->DrainAll(close);
  Executor& executor = impl_->runtime.executor(0);
  executor.Post([&executor, open, close] { executor.RunAt(executor.Now() + open, close); });
}

}  // namespace decree::net
