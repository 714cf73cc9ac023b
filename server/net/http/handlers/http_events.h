// GET /v1/admin/events: how the cluster is, for whoever looks on. What the dashboard would ask for
// again and again is asked here, and sent when it is another answer than the last time. One object
// a request, on its worker.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kv/base/executor.h"
#include "server/net/door.h"
#include "server/net/http/http_stream.h"

namespace decree::net {

inline constexpr std::string_view kEventsPath = "/v1/admin/events";
inline constexpr std::size_t kMaxViewers = 64;  // of a worker

class HttpEvents final : public HttpStream, public std::enable_shared_from_this<HttpEvents> {
 public:
  // `viewers` counts those of the worker.
  HttpEvents(Executor& executor, NodeDoor& door, std::shared_ptr<std::size_t> viewers);
  ~HttpEvents() override { --*viewers_; }

  void Begin(std::function<void()> ready) override;
  std::optional<std::string> Take() override;
  void End() override { ready_ = nullptr; }

 private:
  struct Topic {
    std::string name;      // of its event
    std::string target;    // what is asked
    std::size_t told = 0;  // hash of what was sent last
    Instant due{};
  };

  void BeginRound();
  void RoundAt(Instant when);
  void EndRound();
  void Ask(Topic& topic);
  void AskForTimes();
  void OnAnswer(Topic& topic, Instant asked, const AdminResponse& answer);
  void Tell(Topic& topic, const std::string& data);
  void OnPart();

  Executor& executor_;
  NodeDoor& door_;
  const std::shared_ptr<std::size_t> viewers_;
  std::vector<Topic> topics_;
  Topic times_{"metrics", {}};
  std::size_t missing_ = 0;  // answers of this round
  Instant round_began_{};
  std::string problem_;          // what came instead of an answer
  std::string text_;             // to be taken
  std::function<void()> ready_;  // while somebody takes
};

}  // namespace decree::net
