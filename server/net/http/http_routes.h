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

  // On that worker; `done` comes on it too, perhaps inside the call. Returns a number for Cancel if
  // the request can take longer than the default timeout; otherwise 0.
  std::uint64_t Handle(std::size_t worker, HttpRequest&& request, HttpDone done);
  void Cancel(std::size_t worker, std::uint64_t operation) { door_.Cancel(worker, operation); }
  MetricsPage& metrics() { return metrics_; }
  ClusterId cluster() const { return door_.cluster(); }
  StoreStatus store() const { return door_.store(); }

 private:
  void Route(std::size_t worker, HttpRequest& request, const Result<Target>& target, HttpDone done);
  std::uint64_t Key(std::size_t worker, HttpRequest& request, const Target& target,
                    HttpDone&& done);
  std::uint64_t RunKey(std::size_t worker, const HttpSessions& sessions, KvRequest&& kv,
                       Operation&& operation, HttpDone&& done);
  std::uint64_t Scan(std::size_t worker, const HttpRequest& request, const Target& target,
                     HttpDone done);
  std::uint64_t Snapshot(std::size_t worker, const HttpRequest& request, const Target& target,
                         HttpDone done);
  std::uint64_t Versions(std::size_t worker, const HttpRequest& request, const Target& target,
                         HttpDone done);
  void Watch(std::size_t worker, const HttpRequest& request, const Target& target, HttpDone done);
  std::uint64_t Batch(std::size_t worker, HttpRequest& request, const Target& target,
                      HttpDone done);
  void Events(std::size_t worker, const HttpRequest& request, const Target& target,
              const HttpDone& done);
  void Admin(std::size_t worker, HttpRequest& request, const Target& target, const HttpDone& done);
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
