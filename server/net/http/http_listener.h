// The REST door: one port, or one for keys and one for administration.
#pragma once

#include <functional>
#include <memory>

#include "server/net/acceptor.h"
#include "server/net/door.h"
#include "server/net/http/http_cors.h"
#include "server/net/http/http_message.h"

namespace decree::net {

struct HttpTuning;
class MetricsPage;
class RequestMemory;

class HttpListener {
 public:
  // All of these outlive the listener.
  HttpListener(Runtime& runtime, NodeDoor& door, LogSink log,
               std::shared_ptr<RequestMemory> memory = nullptr, CorsOrigins cors_origins = {});
  // With other limits and times; for tests.
  HttpListener(Runtime& runtime, NodeDoor& door, LogSink log, const HttpTuning& tuning);
  ~HttpListener();  // after the runtime stopped
  // Before Start. Limits, figures and the end are those of all ports together.
  void AddPort(std::unique_ptr<Acceptor> acceptor, HttpPart part = HttpPart::kAll);
  void Start();
  MetricsPage& metrics();
  // Answers what has been asked, then closes. Until then, or until the time `open` is over, the
  // ports stay open, so that whoever looks at /readyz is told. `done` runs on a worker once all are
  // closed, unless the workers stop before.
  void Stop(Duration open, std::function<void()> done);

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace decree::net
