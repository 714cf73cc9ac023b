// Which request goes where. One object a listener; its parts that count are per worker.
#pragma once

#include <memory>
#include <vector>

#include "server/net/door.h"
#include "server/net/http/handlers/http_kv.h"
#include "server/net/http/handlers/http_session.h"
#include "server/net/http/handlers/metrics_page.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_target.h"
#include "server/net/runtime.h"

namespace decree::net {

// What a connection must know of a request before it is routed.
bool HasPathPrefix(const HttpRequest& request, std::string_view prefix);
bool ReadsKey(const HttpRequest& request);
bool PostsBatch(const HttpRequest& request);
bool ReadsPages(const HttpRequest& request);

class HttpRoutes {
 public:
  HttpRoutes(Runtime& runtime, NodeDoor& door);

  // What Cancel takes, if a request can outlast the default timeout.
  using Cancellable = std::uint64_t;
  static constexpr Cancellable kNothingToCancel = 0;

  // On that worker; `done` comes on it too, perhaps inside the call.
  Cancellable Handle(std::size_t worker, HttpRequest&& request, HttpDone done);
  void Cancel(std::size_t worker, std::uint64_t operation) { door_.Cancel(worker, operation); }
  MetricsPage& metrics() { return metrics_; }
  ClusterId cluster() const { return door_.cluster(); }
  StoreStatus store() const { return door_.store(); }

 private:
  using Handler = Cancellable(std::size_t worker, HttpRequest& request, const Target& target,
                              HttpDone&& done);
  struct Route;
  static const Route* FindRoute(std::string_view path);

  Handler Key, Scan, Batch, Versions, Snapshot, Watch, Session, Events, Admin, Ui;
  Handler Live, Ready, Metrics, OpenApi, Version;
  Cancellable RunKey(std::size_t worker, const HttpSessions& sessions, KvRequest&& kv,
                     Operation&& operation, HttpDone&& done);
  HttpSessions SessionsOf(std::size_t worker, const HttpRequest& request) const;
  HttpResponse Signed(HttpResponse response) const;
  HttpDone Signing(HttpDone done) const;

  Runtime& runtime_;
  NodeDoor& door_;
  MetricsPage metrics_;
  // How many each worker has.
  std::vector<std::shared_ptr<std::size_t>> viewers_;
};

}  // namespace decree::net
