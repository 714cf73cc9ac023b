#include "server/net/http/http_connection.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <utility>

#include "kv/dial/frame_link.h"
#include "server/net/auth/access.h"
#include "server/net/http/handlers/http_batch.h"
#include "server/net/http/handlers/http_scan.h"
#include "server/net/http/handlers/http_watch.h"

namespace decree::net {
namespace {

constexpr std::size_t kFirstHttpBuffer = std::size_t{8} << 10;
constexpr std::size_t kLargestHttpBuffer = std::size_t{128} << 10;
constexpr std::size_t kPipeline = 32;
constexpr std::size_t kLargestAnswer = (std::size_t{1} << 20) + 1024;  // a value and its header
constexpr std::size_t kSmallAnswer = std::size_t{4} << 10;  // is given however much is held
constexpr std::size_t kKeptBuffer = std::size_t{64} << 10;  // of a connection that has written all
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
constexpr std::string_view kProbe = "H";  // how every response begins
constexpr Duration kProbeAfter = 50ms;    // most responses are ready by then, and are sent whole

}  // namespace

HttpConnection::HttpConnection(Acceptor::Accepted accepted, HttpPart part, HttpRoutes& routes,
                               const HttpTuning& tuning, HttpHeld& all_held,
                               const std::string& date, std::function<void(HttpConnection*)> on_end)
    : worker_(accepted.worker),
      part_(part),
      routes_(routes),
      metrics_(routes.metrics().at(accepted.worker.index())),
      tuning_(tuning),
      all_held_(all_held),
      date_(date),
      on_end_(std::move(on_end)),
      seat_(std::move(accepted.seat)),
      guard_(accepted.guard),
      visitor_(accepted.visitor),
      wire_(std::move(accepted.wire)),
      buffer_(kFirstHttpBuffer) {}

void HttpConnection::Start() {
  TuneSocket(wire_.socket(), tuning_.write_timeout);  // it may read slowly
  ++metrics_.connections;
  SetPhase(Phase::kIdle, tuning_.idle_timeout);
  seat_->Offer([weak = weak_from_this()] {
    const auto self = weak.lock();
    return self && self->Leave();
  });
  Read();
}

void HttpConnection::SetPhase(Phase phase, Duration limit) {
  phase_ = phase;
  deadline_ = worker_.Now() + limit;
}

// ---- requests in ----

// Does whatever can be done now; everything that changes something ends here.
void HttpConnection::Pump() {
  if (pumping_ || phase_ == Phase::kClosed) return;
  const auto self = shared_from_this();
  pumping_ = true;
  if (phase_ != Phase::kLingering) Parse();
  pumping_ = false;
  TakePiece();
  Account();
  Flush();
  if (Quiet()) {
    if (last_seen_ && !(draining_ && NothingToRead())) return Linger();
    if (peer_done_ || draining_) return Close();
  }
  Read();
}

// Gets that are answered at once free their slots. The rest then waits until those are written.
void HttpConnection::Parse() {
  for (std::size_t dispatched = 0;;) {
    MoveAnswers();
    if (held_) {
      if (++dispatched > kPipeline || !MayDispatch() || !ReserveForResponse()) return;
      Dispatch();
      continue;
    }
    if (last_seen_ || !ReserveForBody() || begin_ == end_ || !HasRoom(1)) return;
    const std::size_t before = begin_;
    ParseSome();
    if (held_ || begin_ != before) continue;
    if (end_ - begin_ < kLargestHttpBuffer) return;
    // The buffer is full of something the parser wants to see the end of.
    const bool in_body = parser_ && parser_->header_done();
    Refuse(in_body ? BadRequest("a chunk header or trailer is too long")
                   : ToResponse({431, "too_large", "the request header is too long"}));
  }
}

void HttpConnection::ParseSome() {
  if (!parser_) {
    // An empty line before a request is forgiven (RFC 9112, 2.2).
    while (begin_ < end_ && (buffer_[begin_] == '\r' || buffer_[begin_] == '\n')) ++begin_;
    if (begin_ == end_) return;
    parser_.emplace(tuning_.limits);
    SetPhase(Phase::kHeader, tuning_.header_timeout);
  }
  const bool header_before = parser_->header_done();
  const HttpParser::Fed fed = parser_->Feed({buffer_.data() + begin_, end_ - begin_});
  begin_ += fed.used;
  if (fed.state == HttpParser::State::kRefused) return Refuse(parser_->refusal());
  if (fed.state == HttpParser::State::kDone) {
    held_ = parser_->TakeRequest();
    parser_.reset();
    continue_due_ = false;
    return;
  }
  if (!header_before && parser_->header_done()) {
    SetPhase(Phase::kBody, tuning_.body_timeout);
    // Whoever may not ask for this need not send the rest of it, and nothing is kept for him.
    if (const auto refusal = Screen(guard_, visitor_, part_, parser_->request())) {
      return Refuse(*refusal);
    }
    continue_due_ = parser_->expects_continue();
    MoveAnswers();
  }
}

bool HttpConnection::MayDispatch() const {
  if (streamed_) return false;
  if (slots_.empty()) return HasRoom(1);
  const auto under_way =
      std::count_if(slots_.begin(), slots_.end(), [](const Slot& slot) { return !slot.ready; });
  return held_->safe() && slots_.size() < kPipeline &&
         HasRoom(static_cast<std::size_t>(under_way) + 1) &&
         std::all_of(slots_.begin(), slots_.end(), [](const Slot& slot) { return slot.safe; });
}

void HttpConnection::Dispatch() {
  HttpRequest request = std::move(*held_);
  request.part = part_;
  held_.reset();
  Slot slot;
  slot.safe = request.safe();
  slot.reads_key = ReadsKey(request);
  slot.is_batch = PostsBatch(request);
  slot.fields = std::move(request.warnings);
  if (HasPathPrefix(request, kWatchPath)) slot.reconnect_position = ReconnectPosition(request);
  slot.reservation = std::move(reservation_);
  if (slot.reservation && begin_ == end_ && !read_busy_) {
    buffer_ = std::vector<char>(kFirstHttpBuffer);  // the next request may wait for a long time
    begin_ = end_ = 0;
  }
  slot.framing.head = request.verb == Verb::kHead;
  slot.framing.keep_alive = request.keep_alive && !closes_soon_;
  slot.framing.http10 = request.http10;
  last_seen_ = !slot.framing.keep_alive;
  if (guard_ != nullptr) slot.pass.generation = guard_->generation();
  const std::uint64_t sequence = first_sequence_ + slots_.size();
  slots_.push_back(std::move(slot));
  ReturnToIdle();
  std::optional<HttpResponse> refusal = Screen(guard_, visitor_, part_, request);
  slots_.back().fields += request.cors_fields;
  if (refusal) return Complete(sequence, std::move(*refusal));
  slots_.back().pass.token = request.token;
  slots_.back().pass.prefix = request.only_prefix;
  slots_.back().reads_pages = ReadsPages(request);
  const std::uint64_t operation =
      routes_.Handle(worker_.index(), std::move(request),
                     [self = shared_from_this(), sequence](HttpResponse response) {
                       self->Complete(sequence, std::move(response));
                     });
  if (operation != 0 && !slots_.back().ready) slots_.back().operation = operation;
}

void HttpConnection::ReturnToIdle() {
  if (phase_ == Phase::kHeader || phase_ == Phase::kBody) {
    SetPhase(Phase::kIdle, tuning_.idle_timeout);
  }
}

void HttpConnection::Complete(std::uint64_t sequence, HttpResponse response) {
  if (phase_ == Phase::kClosed) return;
  Slot& slot = slots_[sequence - first_sequence_];
  if (slot.reads_key) all_held_.read_size.OnResponse(response.body.size());
  if (slot.is_batch) all_held_.batch_size.OnResponse(response.body.size());
  if (Overloaded(slot, response)) {
    response =
        ErrorResponse(Errc::kBusy, "too many responses are buffered for slow clients; retry later");
  }
  if (slot.reconnect_position) ReplaceTemporaryFailure(*slot.reconnect_position, &response);
  // Without this header a cache may guess a lifetime and serve stale data (RFC 9111, 4.2.2).
  if (slot.safe && response.fields.find("Cache-Control: ") == std::string::npos) {
    response.AddField("Cache-Control", "no-cache");
  }
  response.fields += slot.fields;
  if (response.body.size() <= kSmallMessageBytes) slot.reservation.reset();
  if (slot.reservation) slot.reservation->ShrinkTo(response.body.size());
  ready_bytes_ += response.body.size();
  slot.response = std::move(response);
  slot.ready = true;
  slot.operation = 0;
  seat_->Use(worker_.Now());
  Account();
  Pump();
}

// ---- what is held ----

std::size_t HttpConnection::Held() const {
  return out_.size() + writing_.size() - written_ + ready_bytes_;
}

// A connection that holds nothing has room for one answer, whatever the others hold.
bool HttpConnection::HasRoom(std::size_t reads) const {
  const std::size_t held = Held();
  if (held == 0 && reads == 1) return true;
  return all_held_.bytes < tuning_.worker_bytes &&
         held + reads * kLargestAnswer <= tuning_.connection_bytes;
}

void HttpConnection::Account() {
  const std::size_t held = phase_ == Phase::kClosed ? 0 : Held();
  all_held_.bytes += held - accounted_;
  accounted_ = held;
}

// Only what was read can be refused after the fact.
bool HttpConnection::Overloaded(const Slot& slot, const HttpResponse& response) const {
  return slot.safe && response.body.size() > kSmallAnswer &&
         all_held_.bytes + response.body.size() > tuning_.worker_bytes;
}

// ---- the node's request memory ----

// A body reserves only after its first part has arrived, so that headers alone tie up nothing.
bool HttpConnection::ReserveForBody() {
  if (!parser_ || parser_->request().body.size() < kSmallMessageBytes / 2) return true;
  const std::uint64_t bytes = parser_->MaxBodyBytes();
  if (bytes <= kSmallMessageBytes) return true;
  const std::uint64_t results = MemoryForBatchResults(parser_->request());
  if (!Reserve(RequestMemory::Kind::kBody, MemoryForBody(bytes) + results)) return false;
  parser_->request().body.reserve(bytes);
  return true;
}

bool HttpConnection::ReserveForResponse() {
  if (reservation_) return reservation_->granted();
  using enum RequestMemory::Kind;
  const std::size_t body_bytes = held_->body.size();
  const std::uint64_t results = MemoryForBatchResults(*held_);
  if (body_bytes > kSmallMessageBytes) return Reserve(kBody, MemoryForBody(body_bytes) + results);
  if (ReadsKey(*held_)) return Reserve(kRead, all_held_.read_size.MemoryForRead());
  return ReadsPages(*held_) ? Reserve(kScan, kMemoryForScanBytes) : Reserve(kRead, results);
}

std::uint64_t HttpConnection::MemoryForBatchResults(const HttpRequest& request) const {
  return PostsBatch(request) ? all_held_.batch_size.MemoryForRead() : 0;
}

bool HttpConnection::Reserve(RequestMemory::Kind kind, std::uint64_t bytes) {
  if (!tuning_.memory || bytes == 0) return true;
  if (reservation_) return reservation_->granted();
  reservation_ = tuning_.memory->Reserve(kind, bytes, [worker = &worker_, weak = weak_from_this()] {
    worker->Post([weak] {
      if (const auto self = weak.lock()) self->OnMemoryGranted();
    });
  });
  reservation_changed_at_ = worker_.Now();
  if (reservation_->granted()) return true;
  ++metrics_.memory_waits;
  return false;
}

// The time spent waiting does not count against the client.
void HttpConnection::OnMemoryGranted() {
  reservation_changed_at_ = worker_.Now();
  if (phase_ == Phase::kBody) SetPhase(Phase::kBody, tuning_.body_timeout);
  Pump();
}

void HttpConnection::SweepReservations(Instant now) {
  const Duration age = now - reservation_changed_at_;
  if (WaitsForMemory() && age > tuning_.memory_timeout) {
    Refuse(ErrorResponse(Errc::kBusy, "too many large requests are in progress; retry later"));
    return Pump();
  }
  const bool sends_slowly = reservation_ && reservation_->granted() && parser_ &&
                            age > tuning_.slow_client_timeout && NothingToRead();
  const bool reads_slowly = write_busy_ && now - writing_since_ > tuning_.slow_client_timeout &&
                            !(writing_reservations_.empty() && out_reservations_.empty());
  if (!(sends_slowly || reads_slowly) || !tuning_.memory->HasWaiting()) return;
  if (reads_slowly) return Close();
  deadline_ = now;
}

// What came cannot be followed by anything: it is answered after all before it, then the end.
void HttpConnection::Refuse(const HttpResponse& response) {
  Slot slot;
  slot.ready = true;
  slot.framing.keep_alive = false;
  slot.framing.head =
      (parser_ && parser_->request().verb == Verb::kHead) || (held_ && held_->verb == Verb::kHead);
  slot.response = response;
  if (parser_) slot.response.fields += parser_->request().cors_fields;
  if (held_) slot.response.fields += held_->cors_fields;
  ready_bytes_ += slot.response.body.size();
  slots_.push_back(std::move(slot));
  parser_.reset();
  held_.reset();
  reservation_.reset();
  continue_due_ = false;
  last_seen_ = true;
  refused_ = true;
  begin_ = end_;
  ReturnToIdle();
}

// ---- answers out ----

void HttpConnection::MoveAnswers() {
  bool moved = false;
  while (!streamed_ && !slots_.empty() && slots_.front().ready) {
    AppendAnswer(slots_.front());
    ready_bytes_ -= slots_.front().response.body.size();
    slots_.pop_front();
    ++first_sequence_;
    moved = true;
  }
  if (moved && phase_ == Phase::kIdle) SetPhase(Phase::kIdle, tuning_.idle_timeout);
  if (slots_.empty() && std::exchange(continue_due_, false)) out_ += kContinue;
}

void HttpConnection::AppendAnswer(Slot& slot) {
  Framing framing = slot.framing;
  framing.date = date_;
  framing.cluster = routes_.cluster();
  framing.store = routes_.store();
  if (slot.response.close || slot.response.stream || closes_soon_) framing.keep_alive = false;
  if (!framing.keep_alive) last_seen_ = true;
  const auto status = static_cast<std::size_t>(slot.response.status);
  if (status < metrics_.by_status.size()) ++metrics_.by_status[status];
  const std::size_t start = out_.size();
  AppendResponse(out_, slot.response, framing);
  if (std::exchange(probed_, false)) out_.erase(start, kProbe.size());
  if (slot.reservation) out_reservations_.push_back(std::move(slot.reservation));
  if (slot.response.stream) BeginStream(slot);
}

void HttpConnection::BeginStream(const Slot& slot) {
  if (slot.framing.head) return slot.response.stream->End();
  stream_ = slot.response.stream;
  stream_pass_ = slot.pass;
  streamed_ = true;
  in_chunks_ = !slot.framing.http10;
  stream_->Begin([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Pump();
  });
}

// One after the other, so that no more than one is held here for a client that reads slowly.
void HttpConnection::TakePiece() {
  if (!stream_ || write_busy_ || !out_.empty()) return;
  // Whose token it was may have lost it since: he comes again, or does not.
  const bool ends = draining_ || (guard_ != nullptr && !guard_->StillAdmits(stream_pass_));
  const auto piece = ends ? std::nullopt : stream_->Take();
  if (!piece) {
    if (in_chunks_) out_ += "0\r\n\r\n";
    return EndStream();
  }
  if (piece->empty()) return;
  if (!in_chunks_) {
    out_ += *piece;
    return;
  }
  std::array<char, 16> size{};
  const auto end = std::to_chars(size.data(), size.data() + size.size(), piece->size(), 16).ptr;
  out_.append(size.data(), end).append("\r\n").append(*piece).append("\r\n");
}

void HttpConnection::EndStream() {
  if (const auto stream = std::exchange(stream_, nullptr)) stream->End();
}

void HttpConnection::Flush() {
  if (write_busy_ || out_.empty() || phase_ == Phase::kClosed) return;
  writing_.swap(out_);
  out_.clear();
  writing_reservations_.swap(out_reservations_);
  written_ = 0;
  const bool none_waits = !streamed_ && !held_ && begin_ == end_;  // for this to be written
  if (none_waits) {
    written_ = wire_.TryWrite(writing_);
    metrics_.bytes_out += written_;
    if (written_ == writing_.size()) return ForgetWritten();
  }
  write_busy_ = true;
  writing_since_ = worker_.Now();
  WriteSome();
}

void HttpConnection::WriteSome() {
  write_deadline_ = worker_.Now() + tuning_.write_timeout;
  wire_.AsyncWriteSome(
      asio::buffer(writing_.data() + written_, writing_.size() - written_),
      [self = shared_from_this()](boost::system::error_code error, std::size_t size) {
        if (self->phase_ == Phase::kClosed) return;
        if (error) return self->Close();
        self->metrics_.bytes_out += size;
        self->written_ += size;
        if (self->written_ < self->writing_.size()) {
          self->Account();
          return self->WriteSome();
        }
        self->OnWritten();
      });
}

void HttpConnection::OnWritten() {
  write_busy_ = false;
  write_deadline_ = kNever;
  seat_->Use(worker_.Now());
  ForgetWritten();
  Pump();
}

void HttpConnection::ForgetWritten() {
  writing_.clear();
  writing_reservations_.clear();
  written_ = 0;
  if (writing_.capacity() > kKeptBuffer) std::string().swap(writing_);
  Account();
}

// ---- the socket ----

void HttpConnection::Read() {
  if (read_busy_ || peer_done_ || phase_ == Phase::kClosed) return;
  if (phase_ == Phase::kLingering || streamed_ || (last_seen_ && !held_ && HasLongRequest())) {
    begin_ = end_ = 0;
  } else if (held_ || last_seen_ || !HasRoom(1) || WaitsForMemory()) {
    return;
  }
  MakeRoom();
  read_busy_ = true;
  wire_.AsyncReadSome(
      asio::buffer(buffer_.data() + end_, buffer_.size() - end_),
      [self = shared_from_this()](boost::system::error_code error, std::size_t size) {
        self->read_busy_ = false;
        self->OnRead(error, size);
      });
}

void HttpConnection::MakeRoom() {
  const std::size_t held = end_ - begin_;
  if (end_ == buffer_.size() && buffer_.size() < kLargestHttpBuffer) {
    std::vector<char> next(buffer_.size() * 2);
    std::memcpy(next.data(), buffer_.data() + begin_, held);
    buffer_.swap(next);
  } else if (begin_ != 0 && held != 0) {
    std::memmove(buffer_.data(), buffer_.data() + begin_, held);
  }
  begin_ = 0;
  end_ = held;
}

void HttpConnection::OnRead(boost::system::error_code error, std::size_t size) {
  if (phase_ == Phase::kClosed) return;
  metrics_.bytes_in += size;
  if (error) {
    // A client that finished sending still gets its answers; one that vanished does not.
    // Nobody listens to a stream any more who has closed his side.
    if (!IsEndOfStream(error) || phase_ == Phase::kLingering || stream_) return Close();
    peer_done_ = true;
    if (HasLongRequest()) WatchForReset();
    return Pump();
  }
  end_ += size;
  if (phase_ == Phase::kLingering || streamed_) return Read();
  Pump();
}

bool HttpConnection::HasLongRequest() const {
  return std::ranges::any_of(slots_, [](const Slot& slot) { return slot.operation != 0; });
}

// A client that has closed its socket looks like one that has only finished sending, until it is
// sent something: then it answers with a reset.
void HttpConnection::WatchForReset() {
  wire_.socket().async_wait(asio::socket_base::wait_error,
                            [weak = weak_from_this()](boost::system::error_code error) {
                              const auto self = weak.lock();
                              if (self && !error && self->HasLongRequest()) self->Close();
                            });
  worker_.RunAt(worker_.Now() + kProbeAfter, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->ProbePeer();
  });
}

void HttpConnection::ProbePeer() {
  if (phase_ == Phase::kClosed || streamed_ || !HasLongRequest()) return;
  out_ += kProbe;
  probed_ = true;
  Pump();
}

// A request that came before the door closed is in flight, even if it was not read yet.
bool HttpConnection::Quiet() const {
  if (streamed_) return !stream_ && out_.empty() && !write_busy_;
  if (draining_ && !last_seen_ && !peer_done_ && !NothingToRead()) return false;
  return slots_.empty() && !held_ && out_.empty() && !write_busy_ &&
         (!draining_ || !parser_ || last_seen_ || peer_done_);
}

bool HttpConnection::NothingToRead() const { return wire_.NothingToRead(); }

// The last answer is on its way. Closing with unread bytes would reset the connection and take the
// answer with it, so what the client still sends is read and dropped for a while.
void HttpConnection::Linger() {
  if (phase_ == Phase::kLingering) return Read();
  wire_.FinishSending();
  if (peer_done_) return Close();
  SetPhase(Phase::kLingering, refused_ ? tuning_.refused_timeout : tuning_.linger_timeout);
  Read();
}

bool HttpConnection::IsAskedBy(Instant now) const {
  constexpr Duration kMoment = 1s;
  if (stream_ || phase_ == Phase::kLingering) return false;
  return phase_ != Phase::kIdle || !slots_.empty() ||
         now + tuning_.idle_timeout < deadline_ + kMoment;
}

void HttpConnection::AnswerLast() { closes_soon_ = true; }

void HttpConnection::Drain() {
  closes_soon_ = true;
  draining_ = true;
  Pump();
}

void HttpConnection::Close() {
  if (phase_ == Phase::kClosed) return;
  phase_ = Phase::kClosed;
  reservation_.reset();
  EndStream();
  for (const Slot& slot : slots_) {
    if (slot.operation == 0) continue;
    // A client may send a write and leave, so that still gets the default timeout.
    const Instant when = worker_.Now() + (slot.reads_pages ? Duration() : kDefaultTimeout);
    worker_.RunAt(when, [weak = weak_from_this(), operation = slot.operation] {
      if (const auto self = weak.lock()) self->routes_.Cancel(self->worker_.index(), operation);
    });
  }
  Account();
  --metrics_.connections;
  wire_.Close();
  seat_.reset();
  on_end_(this);
}

bool HttpConnection::Leave() {
  const bool idle = phase_ == Phase::kIdle && Quiet() && NothingToRead();
  if (!idle && phase_ != Phase::kLingering) return false;
  ++metrics_.gave_way;
  Close();
  return true;
}

void HttpConnection::Sweep(Instant now) {
  if (phase_ != Phase::kClosed) SweepReservations(now);
  if (phase_ == Phase::kClosed) return;
  if (now >= write_deadline_) return Close();
  if (now < deadline_) return;
  const bool waiting = !slots_.empty() || held_ || write_busy_ || stream_ || WaitsForMemory();
  if (phase_ == Phase::kLingering) return Close();
  if (phase_ == Phase::kIdle) {
    if (!waiting) Close();
    return;
  }
  if (waiting) return;  // it is us who are slow: the request is read when its turn comes
  Refuse(ToResponse({408, ErrcName(Errc::kDeadlineExceeded),
                     phase_ == Phase::kHeader ? "timed out reading the request header"
                                              : "timed out reading the request body"}));
  Pump();
}

}  // namespace decree::net
