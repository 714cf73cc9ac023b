// One HTTP connection: reads what comes, runs requests, writes answers in the order of the
// requests. Safe requests of a pipeline run side by side, others wait for those before them.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/net/acceptor_impl.h"
#include "server/net/http/http_message.h"
#include "server/net/http/http_parser.h"
#include "server/net/http/http_routes.h"
#include "server/net/http/http_stream.h"
#include "server/net/request_memory.h"

namespace decree::net {

struct HttpTuning {
  HttpLimits limits;
  Duration header_timeout = 5s;
  Duration body_timeout = 30s;
  Duration idle_timeout = 60s;
  Duration write_timeout = 30s;    // without progress
  Duration linger_timeout = 5s;    // for the other side to read the last answer
  Duration refused_timeout = 30s;  // for it to stop sending what was refused
  Duration sweep_every = 1s;
  // When the port closes: for clients that are at it to ask once more, and to hear of it.
  Duration last_requests = 200ms;
  // Answers that were not written yet. Above it a connection starts no more requests, each read
  // that is under way counted at its largest answer.
  std::size_t connection_bytes = std::size_t{8} << 20;
  // Of all connections of a worker: above it large answers become 429.
  std::size_t worker_bytes = std::size_t{64} << 20;
  std::shared_ptr<RequestMemory> memory = nullptr;  // null: no limit
  Duration memory_timeout = 30s;                    // a request that waits longer gets 429
  // While requests wait for memory, a client that holds some has this long to send the rest of its
  // body, or to read its response.
  Duration slow_client_timeout = 5s;
};

// What all connections of a worker hold of answers that were not written yet.
struct HttpHeld {
  std::size_t bytes = 0;
  ReadSizeEstimate read_size;  // of their next response to the GET of a key
  ReadSizeEstimate batch_size;  // the same of a batch, which may return values
};

class HttpConnection final : public std::enable_shared_from_this<HttpConnection> {
 public:
  HttpConnection(Acceptor::Accepted accepted, HttpPart part, HttpRoutes& routes,
                 const HttpTuning& tuning, HttpHeld& all_held, const std::string& date,
                 std::function<void(HttpConnection*)> on_end);

  // All on the connection's worker.
  void Start();
  void Sweep(Instant now);
  void AnswerLast();  // the next answer says that it is the last one
  void Drain();       // answers what is there, then closes
  void Close();
  bool Leave();  // closes, unless it is in use: then false
  // A request was answered a moment ago or is under way: the next one may be on its way.
  bool IsAskedBy(Instant now) const;

 private:
  enum class Phase { kIdle, kHeader, kBody, kLingering, kClosed };
  using Reservation = std::unique_ptr<RequestMemory::Reservation>;
  struct Slot {
    bool ready = false;
    bool safe = false;
    Pass pass;
    Framing framing;
    HttpResponse response;
    bool reads_key = false;
    bool is_batch = false;
    bool reads_pages = false;
    std::uint64_t operation = 0;             // to cancel if the client leaves; 0: none, or ended
    std::string fields;  // header lines to add to the response
    std::optional<std::string> reconnect_position;  // see ReconnectPosition
    Reservation reservation;
  };

  void Pump();
  void Parse();
  void ParseSome();
  bool MayDispatch() const;
  void Dispatch();
  void Complete(std::uint64_t sequence, HttpResponse response);
  void Refuse(const HttpResponse& response);
  void MoveAnswers();
  void AppendAnswer(Slot& slot);
  void BeginStream(const Slot& slot);
  void TakePiece();
  void EndStream();
  std::size_t Held() const;               // bytes of answers not written yet
  bool HasRoom(std::size_t reads) const;  // for so many more answers of the largest size
  void Account();                         // tells all_held_ what this connection holds
  bool Overloaded(const Slot& slot, const HttpResponse& response) const;
  bool ReserveForBody();      // false: the request that is being read has to wait
  bool ReserveForResponse();
  std::uint64_t MemoryForBatchResults(
      const HttpRequest& request) const;  // false: held_ has to wait
  bool Reserve(RequestMemory::Kind kind, std::uint64_t bytes);
  bool WaitsForMemory() const { return reservation_ && !reservation_->granted(); }
  void OnMemoryGranted();
  void SweepReservations(Instant now);
  void SetPhase(Phase phase, Duration limit);
  void ReturnToIdle();

  void Read();
  void OnRead(boost::system::error_code error, std::size_t size);
  bool HasLongRequest() const;
  void WatchForReset();
  void ProbePeer();
  void MakeRoom();
  void Flush();
  void WriteSome();
  void OnWritten();
  void ForgetWritten();
  bool Quiet() const;          // nothing in progress, nothing to write
  bool NothingToRead() const;  // by now
  void Linger();

  Worker& worker_;
  const HttpPart part_;
  HttpRoutes& routes_;
  HttpMetrics& metrics_;
  const HttpTuning& tuning_;
  HttpHeld& all_held_;
  const std::string& date_;  // of the worker, renewed each second
  const std::function<void(HttpConnection*)> on_end_;
  std::shared_ptr<Seat> seat_;
  Guard* const guard_;
  const Visitor visitor_;
  Wire wire_;

  std::vector<char> buffer_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  bool read_busy_ = false;
  bool peer_done_ = false;  // the client sends no more
  bool probed_ = false;     // the first byte of the next response has been sent

  std::optional<HttpParser> parser_;
  std::optional<HttpRequest> held_;  // complete, waits for its turn
  Reservation reservation_;          // for the request in parser_ or held_
  Instant reservation_changed_at_;   // when it was requested or granted
  bool continue_due_ = false;
  bool last_seen_ = false;  // no request after this one
  bool refused_ = false;
  bool closes_soon_ = false;
  bool draining_ = false;
  bool pumping_ = false;
  Phase phase_ = Phase::kIdle;
  Instant deadline_{};

  std::deque<Slot> slots_;
  std::uint64_t first_sequence_ = 0;  // of slots_.front()
  std::size_t ready_bytes_ = 0;       // of answers in slots_
  std::size_t accounted_ = 0;         // in all_held_

  std::shared_ptr<HttpStream> stream_;  // the answer that is being given
  bool streamed_ = false;               // there was one: nothing follows it
  Pass stream_pass_;                    // of its slot
  bool in_chunks_ = false;

  std::string out_;
  std::string writing_;
  std::vector<Reservation> out_reservations_;  // of the responses in out_
  std::vector<Reservation> writing_reservations_;
  Instant writing_since_;
  std::size_t written_ = 0;
  bool write_busy_ = false;
  Instant write_deadline_ = kNever;
};

}  // namespace decree::net
