// Runs an operation that no call of the client library offers.
#pragma once

#include <future>
#include <memory>
#include <utility>

#include "decree/client.h"
#include "decree/client_backend.h"
#include "kv/routing/operation.h"

namespace decree::bulk {

inline std::future<OperationResult> StartOperation(const Client& db, Operation operation) {
  const auto promise = std::make_shared<std::promise<OperationResult>>();
  std::future<OperationResult> future = promise->get_future();
  const auto backend = detail::BackendOf(db);
  backend->Start(backend->NewCall(), std::move(operation),
                 [promise](OperationResult&& result) { promise->set_value(std::move(result)); });
  return future;
}

}  // namespace decree::bulk
