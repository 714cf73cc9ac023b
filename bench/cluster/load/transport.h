// How the requests of a workload reach a store.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "decree/client.h"

namespace decree::cli {

// A put if it has a value, a scan from the key on if it has rows, and otherwise a get. The views
// need to last only for the call.
struct KeyRequest {
  std::string_view key;
  std::optional<std::string_view> value;
  std::uint32_t rows = 0;
};
inline constexpr const char* kBenchPrefix = "bench/";  // scans stay within it

// A put's reply has only a version, and a scan's reply is not examined.
using KeyReply = std::function<void(const Result<Value>&)>;
// Thread-safe. Replies once, and never within the call.
using KeyTransport = std::function<void(const KeyRequest&, KeyReply)>;

// A timeout of zero means that of the client.
inline KeyTransport NativeTransport(const Client& db, std::chrono::milliseconds timeout = {}) {
  return [&db, timeout](const KeyRequest& request, KeyReply reply) {
    if (request.value) {
      db.AsyncPut(request.key, *request.value, {.timeout = timeout},
                  [reply = std::move(reply)](const Result<Version>& put) {
                    reply(put ? Result<Value>(Value{{}, *put}) : put.error());
                  });
    } else if (request.rows > 0) {
      db.AsyncScan(
          {.prefix = kBenchPrefix, .start = std::string(request.key), .limit = request.rows},
          [reply = std::move(reply)](const Result<ScanPage>& page) {
            reply(page ? Result<Value>(Value{}) : page.error());
          });
    } else {
      db.AsyncGet(request.key, {.timeout = timeout}, std::move(reply));
    }
  };
}

}  // namespace decree::cli
