#include "server/node/snapshot/snapshot_fetch.h"

#include <algorithm>
#include <set>
#include <utility>

#include "kv/base/bug.h"
#include "kv/base/frame.h"
#include "kv/base/mark.h"
#include "server/node/snapshot/chunk_window.h"
#include "server/node/snapshot/fetch_phase.h"

namespace decree::node {
namespace {

constexpr Duration kChunkRetryPause = 200ms;
constexpr Duration kKeepAlive = 20s;  // a third of what the source waits for (snapshot_server.cc)
constexpr int kTriesPerChunk = 5;
constexpr int kTriesOfNamed = 2;  // whoever named the source names another, or serves itself
constexpr std::uint64_t kCallTimeoutMs = 5000;
// What a request for a chunk allows for the source's turn. It begins short, so that a lost one is
// soon repeated, and grows to twice the slowest response. Only the longest counts as a try.
constexpr Duration kFirstChunkWait = 500ms;
constexpr Duration kLongestChunkWait = 2s;
constexpr std::size_t kChecksumBytes = 8;
// Files written at once: a disk has two background threads, and writes to one file take turns.
constexpr std::size_t kWriteStreams = 2;

// At 128 KiB/s, beside what a source waits for its turn: a shard may have no quorum meanwhile.
std::uint64_t PatienceMs(std::uint32_t bytes, Duration wait) {
  bytes = std::min(bytes, ChunkWindow::kSmallChunkBytes);  // larger ones go over fast links
  return std::min(kCallTimeoutMs, static_cast<std::uint64_t>(wait / 1ms) + bytes / 128);
}

// The source first flushes, perhaps behind a running flush. This allows for a disk of 4 MiB/s.
std::uint64_t OpenTimeoutMs(std::uint64_t shard_bytes) {
  return kCallTimeoutMs + std::min(shard_bytes / 2, std::uint64_t{128} << 20) / 4096;
}

std::uint64_t LoadLittleEndian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = kChecksumBytes; i-- > 0;) {
    value = value << 8 | static_cast<unsigned char>(bytes[i]);
  }
  return value;
}

Status CheckChunk(const ChunkWindow::Chunk& chunk) {
  const std::string_view body(chunk.answer);
  if (body.size() == kChecksumBytes + chunk.size &&
      (Hash64(body.substr(kChecksumBytes)) == LoadLittleEndian(body) ||
       DECREE_BUG(CHUNK_CHECKSUM_IGNORED))) {
    return {};
  }
  return Error(Errc::kCorruption, "a snapshot chunk arrived damaged");
}

}  // namespace

struct SnapshotFetch::Pull : std::enable_shared_from_this<SnapshotFetch::Pull> {
  using Chunk = ChunkWindow::Chunk;
  using State = ChunkWindow::State;
  // Chunks of one file that are written together, on a thread of the disk.
  struct Batch {
    std::vector<Chunk> chunks;
    std::size_t written = 0;
  };

  // A member that named another one, and keeps its log for us meanwhile.
  struct Referrer {
    consensus::Member member;
    std::uint64_t id = 0;
  };

  FetchPhase phase;
  HostEnv* env;
  store::Disk* disk;
  ReplicaKey key;
  ShardId group;  // of the source
  consensus::Member from;
  ReplicaId avoid;
  bool chunks = false;
  bool unanswered = false;
  std::uint64_t open_timeout_ms = 0;
  std::optional<Referrer> referrer;
  PartialSnapshot partial;
  std::shared_ptr<SpacePromise> room;
  Done done;
  std::unique_ptr<store::Staging> staging;
  SnapshotInfo info;
  ChunkWindow window;
  std::uint64_t total = 0;
  std::uint64_t received = 0;
  std::size_t writing = 0;          // jobs that use the staging place on threads of the disk
  std::set<std::size_t> busy;       // the files that they write
  Error failure{Errc::kOk};         // in kFailing
  bool spoiled = false;             // a write failed, so no later fetch may use the files
  Duration chunk_wait = kFirstChunkWait;
  std::optional<Instant> asked_at;  // or since the source last answered one of several questions
  FetchPace pace;
  bool resting = false;
  bool keeping_alive = false;

  void Open(bool here, Slot at_least);
  void OnOpened(const RpcResponse& response);
  void OnRefused(const Error& why);
  void GoTo(const SnapshotInfo& referral);
  Status CheckInfo() const;
  Status TakeSpace(std::uint64_t kept);
  std::set<std::string> Kept() const;
  void Prepare();
  void TakeRoom(const std::set<std::string>& kept);
  void Fill(const std::set<std::string>& kept);
  void LinkFrom(std::size_t index, const std::set<std::string>& kept);
  void StartChunks();
  IoPriority priority() const;
  bool ended() const { return phase == FetchPhase::kEnded; }
  bool held() const { return pace.paused(); }
  void Pump();
  void Ask(Chunk& chunk);
  void AskLater(Duration wait, Chunk& chunk);
  void SendAsk(Chunk& chunk);
  void Rest();
  void KeepAlive();
  void Touch(const consensus::Member& member, std::uint64_t id);
  void OnChunk(std::uint64_t number, bool hurried, RpcResponse response);
  void AskAgain(Chunk& chunk, const Error& why);
  void Write();
  Status WriteBatch(Batch& batch) const;
  void OnWritten(Batch& batch, const Status& status);
  void OnPrepared(const Status& status);
  void Close();
  void CloseAt(const consensus::Member& member, std::uint64_t id);
  void InBackground(std::function<Status(store::Staging&)> work,
                    std::function<void(Pull&, Status)> then);
  void Fail(const Error& why);
  void Finish(Result<std::unique_ptr<store::Staging>> result);
};

SnapshotFetch::SnapshotFetch(HostEnv& env, store::Disk& disk, ReplicaKey key, const Source& source,
                             PartialSnapshot partial, std::shared_ptr<SpacePromise> room, Done done)
    : pull_(std::make_shared<Pull>()) {
  pull_->env = &env;
  pull_->disk = &disk;
  pull_->key = key;
  pull_->group = source.group.value_or(key.shard);
  pull_->from = source.member;
  pull_->avoid = source.avoid;
  pull_->chunks = source.chunks;
  pull_->open_timeout_ms = OpenTimeoutMs(source.shard_bytes);
  pull_->partial = std::move(partial);
  pull_->room = std::move(room);
  pull_->done = std::move(done);
  pull_->Open(source.here, source.at_least);
}

SnapshotFetch::~SnapshotFetch() {
  if (pull_->writing == 0) pull_->staging.reset();  // before the disk goes
  pull_->partial = {};
  if (pull_->ended()) return;
  pull_->phase.Enter(FetchPhase::kEnded);
  pull_->done = nullptr;
  pull_->Close();
}

PartialSnapshot SnapshotFetch::TakePartial() {
  if (pull_->writing > 0) return {};
  if (pull_->partial.staging) return std::move(pull_->partial);  // nothing was done with it yet
  return {std::move(pull_->staging), pull_->info.files};
}

void SnapshotFetch::SetPace(FetchPace pace) {
  pull_->pace = pace;
  if (pull_->held() || !pull_->resting) return;
  pull_->resting = false;
  pull_->Pump();
}

Slot SnapshotFetch::at_least() const { return pull_->info.at_least; }
std::uint64_t SnapshotFetch::bytes_total() const { return pull_->total; }
std::uint64_t SnapshotFetch::bytes_done() const { return pull_->received; }
bool SnapshotFetch::opening() const { return pull_->phase == FetchPhase::kOpening; }
bool SnapshotFetch::unanswered() const { return pull_->unanswered || opening(); }
ReplicaId SnapshotFetch::asked_first() const {
  return pull_->referrer ? pull_->referrer->member.id : pull_->from.id;
}
ReplicaId SnapshotFetch::source() const { return pull_->from.id; }
std::optional<Instant> SnapshotFetch::asked_at() const { return pull_->asked_at; }

// ---- opening ----

void SnapshotFetch::Pull::Open(bool here, Slot at_least) {
  phase.Enter(FetchPhase::kOpening);
  asked_at = env->executor().Now();
  SnapshotOpen open{{group, from.id}, key.replica, here, avoid, chunks, at_least};
  if (group != key.shard) *open.child = key.shard;
  RpcRequest request = MakeCall<Method::kSnapshotOpen>(group, open_timeout_ms, open);
  env->Call(from.node, Channel::kBulk, std::move(request),
            [pull = shared_from_this()](RpcResponse response) { pull->OnOpened(response); });
}

void SnapshotFetch::Pull::OnOpened(const RpcResponse& response) {
  asked_at.reset();
  Result<SnapshotInfo> decoded = Error(response.code, response.detail);
  if (response.code == Errc::kOk) decoded = DecodeResponse<Method::kSnapshotOpen>(response);
  if (decoded && !ended() && decoded->instead.id && !referrer) return GoTo(*decoded);
  if (decoded) info = std::move(*decoded);
  if (ended()) {  // dropped meanwhile
    SOMETIMES(snapshot_fetch_dropped);
    return Close();
  }
  if (!decoded) return OnRefused(decoded.error());
  if (Status sound = CheckInfo(); !sound) return Finish(sound.error());
  Prepare();
}

void SnapshotFetch::Pull::GoTo(const SnapshotInfo& referral) {
  referrer = Referrer{from, referral.id};
  from = referral.instead;
  KeepAlive();
  Open(true, referral.at_least);
}

// Whoever named a member that will not serve has to serve by itself.
void SnapshotFetch::Pull::OnRefused(const Error& why) {
  unanswered = why == Errc::kOutcomeUnknown;
  if (!referrer || from.id == referrer->member.id) return Finish(why);
  SOMETIMES(snapshot_refused_by_a_follower);
  CloseAt(referrer->member, referrer->id);
  referrer->id = 0;
  from = referrer->member;
  Open(true, Slot{});
}

Status SnapshotFetch::Pull::CheckInfo() const {
  bool sound = !info.instead.id && !info.files.empty() &&
               (info.contents.empty() || info.contents.size() == info.files.size());
  for (std::size_t i = 0; sound && i < info.contents.size(); ++i) {
    sound = info.contents[i].size() == info.files[i].bytes;
  }
  std::set<std::string> names;  // two writers must never share a file
  for (const auto& file : info.files) sound = sound && names.insert(file.name).second;
  if (sound) return {};
  return Error(Errc::kCorruption, "a malformed answer to SnapshotOpen");
}

// What an earlier fetch got and this snapshot has, too.
std::set<std::string> SnapshotFetch::Pull::Kept() const {
  std::set<std::string> kept;
  if (!info.contents.empty()) return kept;
  for (const store::SnapshotFile& file : info.files) {
    const bool same = std::any_of(
        partial.files.begin(), partial.files.end(), [&file](const store::SnapshotFile& had) {
          return had.name == file.name && had.bytes == file.bytes && had.checksum == file.checksum;
        });
    if (same && !file.checksum.empty()) kept.insert(file.name);
  }
  return kept;
}

// The sum of what a peer announces may exceed 64 bits.
Status SnapshotFetch::Pull::TakeSpace(std::uint64_t kept) {
  total = 0;
  for (const store::SnapshotFile& file : info.files) {
    const bool fits = file.bytes <= UINT64_MAX - total;
    total = fits ? total + file.bytes : UINT64_MAX;
  }
  return room->Set(total - std::min(kept, total), *disk);
}

// What came before and is of no use goes before room is asked for.
void SnapshotFetch::Pull::Prepare() {
  phase.Enter(FetchPhase::kStaging);
  KeepAlive();
  staging = std::move(partial.staging);
  if (!staging) return TakeRoom({});
  InBackground([kept = Kept()](store::Staging& to) { return to.KeepOnly(kept); },
               [](Pull& pull, const Status& status) {
                 if (status) return pull.TakeRoom(pull.Kept());
                 pull.staging.reset();
                 pull.Finish(status.error());
               });
}

void SnapshotFetch::Pull::TakeRoom(const std::set<std::string>& kept) {
  std::uint64_t had = 0;
  for (const std::string& name : kept) had += staging->Size(name);
  if (Status fits = TakeSpace(had); !fits) {
    staging.reset();
    return Finish(fits.error());
  }
  if (had > 0) SOMETIMES(snapshot_goes_on_where_it_was);
  if (!staging) {
    Result<std::unique_ptr<store::Staging>> stage = disk->Stage(key);
    if (!stage) return Finish(stage.error());
    staging = std::move(*stage);
  }
  Fill(kept);
}

// All that needs no chunks.
void SnapshotFetch::Pull::Fill(const std::set<std::string>& kept) {
  const auto fill = [this](store::Staging& to) -> Status {
    for (std::size_t i = 0; i < info.contents.size(); ++i) {
      Status put = to.Append(info.files[i].name, 0, info.contents[i]);
      if (!put) return put;
    }
    return {};
  };
  InBackground(fill, [kept](Pull& pull, const Status& status) {
    const bool near = !pull.info.directory.empty() && pull.from.node == pull.env->node();
    for (const std::string& name : kept) pull.received += pull.staging->Size(name);
    if (status) return near ? pull.LinkFrom(0, kept) : pull.StartChunks();
    pull.staging.reset();
    pull.Finish(status.error());
  });
}

// Each link is a job of its own, because it reads the file: the move sees progress, and can change
// the priority. Without a link a file of this machine is copied like any other.
void SnapshotFetch::Pull::LinkFrom(std::size_t index, const std::set<std::string>& kept) {
  phase.Enter(FetchPhase::kLinking);
  while (index < info.files.size() && kept.contains(info.files[index].name)) ++index;
  if (index == info.files.size()) return StartChunks();
  const auto link = [this, index](store::Staging& to) {
    return to.Link(info.files[index].name, info.directory + "/" + info.files[index].name);
  };
  InBackground(link, [index, kept](Pull& pull, const Status& status) {
    if (status) {
      pull.received += pull.info.files[index].bytes;
      return pull.LinkFrom(index + 1, kept);
    }
    if (status.error() == Errc::kImpossible) return pull.StartChunks();
    pull.staging.reset();
    pull.Finish(status.error());
  });
}

void SnapshotFetch::Pull::StartChunks() {
  phase.Enter(FetchPhase::kCopying);
  info.contents.clear();
  received = 0;
  std::vector<ChunkWindow::File> files;
  for (const store::SnapshotFile& file : info.files) {
    const std::uint64_t have = std::min(staging->Size(file.name), file.bytes);
    received += have;
    files.push_back({file.bytes, have});
  }
  window.Begin(std::move(files), kWriteStreams);
  Pump();
}

// ---- chunks ----

// What waits for the disk runs on the disk's threads, never on the worker, whose other shards have
// heartbeats to send. The worker does not touch the staging place meanwhile.
void SnapshotFetch::Pull::InBackground(std::function<Status(store::Staging&)> work,
                                       std::function<void(Pull&, Status)> then) {
  DECREE_CHECK(phase.running() && staging && writing < kWriteStreams);
  ++writing;
  disk->RunPaced(priority(), [pull = shared_from_this(), executor = &env->executor(),
                                      work = std::move(work), then = std::move(then)] {
    const Status status = work(*pull->staging);
    executor->Post([pull, status, then] {
      --pull->writing;
      if (pull->phase.running()) return then(*pull, status);
      pull->spoiled = pull->spoiled || !status;
      if (pull->writing > 0) return;
      if (pull->ended()) return pull->staging.reset();
      pull->Fail(pull->failure);
    });
  });
}

IoPriority SnapshotFetch::Pull::priority() const {
  if (info.reader_votes) return IoPriority::kUrgent;
  return pace.priority();
}

// What has come is written; meanwhile as many chunks are asked for as the window holds and the gate
// lets pass.
void SnapshotFetch::Pull::Pump() {
  if (phase != FetchPhase::kCopying) return;
  Write();
  if (held()) {
    Rest();
    return Write();
  }
  for (Chunk& chunk : window.chunks()) {
    if (chunk.state == State::kWanted && window.HasRoom()) Ask(chunk);
  }
  while (window.HasRoom() && !window.Any(State::kWaiting)) {
    const std::uint32_t bytes =
        std::min(window.ChunkBytes(), env->move_gate(*disk).ChunkBytes(priority()));
    Chunk* chunk = window.Extend(bytes);
    if (chunk == nullptr) break;
    if (chunk->state == State::kWanted) Ask(*chunk);
  }
  Write();
}

void SnapshotFetch::Pull::Ask(Chunk& chunk) {
  const Instant now = env->executor().Now();
  const auto wait = env->move_gate(*disk).Take(now, chunk.size, priority(), Duration::max());
  if (*wait == Duration::zero()) return SendAsk(chunk);
  SOMETIMES(snapshot_fetch_waits_for_its_turn);
  AskLater(*wait, chunk);
}

void SnapshotFetch::Pull::AskLater(Duration wait, Chunk& chunk) {
  chunk.state = State::kWaiting;
  Executor& executor = env->executor();
  executor.RunAt(executor.Now() + wait, [pull = shared_from_this(), number = chunk.number] {
    if (pull->ended()) return;
    Chunk& waited = *pull->window.Find(number);
    waited.state = State::kWanted;
    if (!pull->held()) pull->SendAsk(waited);
    pull->Pump();
  });
}

void SnapshotFetch::Pull::Rest() {
  if (resting || window.finished()) return;
  SOMETIMES(snapshot_fetch_held);
  resting = true;
}

// A source drops what nobody reads, and all that has come would have to come again; whoever named
// it would let go of the log.
void SnapshotFetch::Pull::KeepAlive() {
  if (std::exchange(keeping_alive, true)) return;
  Executor& executor = env->executor();
  executor.RunAt(executor.Now() + kKeepAlive, [weak = weak_from_this()] {
    const auto pull = weak.lock();
    if (!pull || pull->ended()) return;
    pull->keeping_alive = false;
    if (pull->referrer) pull->Touch(pull->referrer->member, pull->referrer->id);
    pull->Touch(pull->from, pull->info.id);  // verifying linked files reads no chunk either
    pull->KeepAlive();
  });
}

void SnapshotFetch::Pull::Touch(const consensus::Member& member, std::uint64_t id) {
  if (id == 0) return;
  RpcRequest request = MakeCall<Method::kSnapshotRead>(group, 1000, SnapshotRead{id, "", 0, 0});
  env->Call(member.node, Channel::kBulk, std::move(request), [](RpcResponse) {});
}

void SnapshotFetch::Pull::SendAsk(Chunk& chunk) {
  chunk.state = State::kAsked;
  chunk.asked = env->executor().Now();
  if (!asked_at) asked_at = chunk.asked;
  const SnapshotRead read{info.id, info.files[chunk.file].name, chunk.offset, chunk.size,
                          priority()};
  const std::uint64_t timeout_ms = PatienceMs(chunk.size, chunk_wait);
  env->Call(from.node, Channel::kBulk, MakeCall<Method::kSnapshotRead>(group, timeout_ms, read),
            [pull = shared_from_this(), number = chunk.number,
             hurried = chunk_wait < kLongestChunkWait](RpcResponse response) {
              if (pull->phase.running()) pull->OnChunk(number, hurried, std::move(response));
            });
}

void SnapshotFetch::Pull::OnChunk(std::uint64_t number, bool hurried, RpcResponse response) {
  Chunk& chunk = *window.Find(number);
  chunk.state = State::kWanted;
  if (response.code == Errc::kOk || response.code == Errc::kBusy) {
    asked_at.reset();
    if (window.Any(State::kAsked)) asked_at = env->executor().Now();
  }
  if (response.code == Errc::kOk) window.OnAnswer(chunk, env->executor().Now());
  if (response.code == Errc::kOutcomeUnknown) window.OnSilence();
  const Duration took = env->executor().Now() - chunk.asked;
  chunk_wait = std::clamp(2 * took, chunk_wait, kLongestChunkWait);
  if (response.code == Errc::kOutcomeUnknown && hurried && took >= kFirstChunkWait) return Pump();
  if (response.code == Errc::kBusy) return AskLater(kChunkRetryPause, chunk);
  if (response.code != Errc::kOk) return AskAgain(chunk, Error(response.code, response.detail));
  chunk.state = State::kHere;
  chunk.answer = std::move(response.body);
  Pump();
}

void SnapshotFetch::Pull::AskAgain(Chunk& chunk, const Error& why) {
  SOMETIMES(snapshot_chunk_asked_again);
  if (why == Errc::kNotFound) SOMETIMES(snapshot_gone_at_its_source);
  const bool named = referrer && from.id != referrer->member.id;
  if (why == Errc::kNotFound || ++chunk.tries >= (named ? kTriesOfNamed : kTriesPerChunk)) {
    return Fail(Error(why.code(), "a snapshot chunk did not arrive: " + why.detail()));
  }
  Pump();
}

void SnapshotFetch::Pull::Write() {
  if (writing == 0 && window.finished()) {
    phase.Enter(FetchPhase::kVerifying);
    return InBackground([](store::Staging& to) { return to.Prepare(); },
                        [](Pull& pull, const Status& status) { pull.OnPrepared(status); });
  }
  while (writing < kWriteStreams) {
    const auto batch = std::make_shared<Batch>(Batch{window.TakeReady(busy), 0});
    if (batch->chunks.empty()) return;
    busy.insert(batch->chunks.front().file);
    InBackground([this, batch](store::Staging&) { return WriteBatch(*batch); },
                 [batch](Pull& pull, const Status& status) { pull.OnWritten(*batch, status); });
  }
}

// On a thread of the disk; what it reads of the fetch does not change any more.
Status SnapshotFetch::Pull::WriteBatch(Batch& batch) const {
  for (const Chunk& chunk : batch.chunks) {
    std::string_view bytes;
    if (chunk.size > 0) {
      if (Status whole = CheckChunk(chunk); !whole) return whole;
      bytes = std::string_view(chunk.answer).substr(kChecksumBytes);
    }
    const std::string& name = info.files[chunk.file].name;
    if (Status put = staging->Append(name, chunk.offset, bytes); !put) return put;
    ++batch.written;
  }
  return {};
}

void SnapshotFetch::Pull::OnWritten(Batch& batch, const Status& status) {
  busy.erase(batch.chunks.front().file);
  std::uint64_t written = 0;
  for (std::size_t i = 0; i < batch.written; ++i) written += batch.chunks[i].size;
  received += written;
  room->Written(written);
  if (status) return Pump();
  if (status.error() != Errc::kCorruption) {
    spoiled = true;
    return Fail(status.error());
  }
  const auto damaged = batch.chunks.begin() + static_cast<std::ptrdiff_t>(batch.written);
  damaged->state = State::kWanted;
  damaged->answer.clear();
  const std::uint64_t number = damaged->number;
  batch.chunks.erase(batch.chunks.begin(), damaged);
  window.PutBack(std::move(batch.chunks));
  AskAgain(*window.Find(number), status.error());
}

void SnapshotFetch::Pull::OnPrepared(const Status& status) {
  if (!status) {
    SOMETIMES(snapshot_refused_by_engine);
    staging.reset();
    return Finish(status.error());
  }
  Finish(std::move(staging));
}

void SnapshotFetch::Pull::Close() {
  CloseAt(from, info.id);
  if (referrer) CloseAt(referrer->member, referrer->id);
}

void SnapshotFetch::Pull::CloseAt(const consensus::Member& member, std::uint64_t id) {
  if (id == 0) return;  // nothing was opened
  RpcRequest request = MakeCall<Method::kSnapshotClose>(group, 1000, SnapshotClose{id});
  env->Call(member.node, Channel::kBulk, std::move(request), [](RpcResponse) {});
}

// What is just being written is part of what has come.
void SnapshotFetch::Pull::Fail(const Error& why) {
  if (writing > 0) {
    failure = why;
    return phase.Enter(FetchPhase::kFailing);
  }
  if (spoiled) staging.reset();
  Finish(why);
}

void SnapshotFetch::Pull::Finish(Result<std::unique_ptr<store::Staging>> result) {
  DECREE_CHECK(writing == 0 && (!result || phase == FetchPhase::kVerifying));
  const bool unreadable =
      !result && (result.error() == Errc::kCorruption || result.error() == Errc::kIo);
  if (unreadable && env->format_level() >= kFormatLevel6) {
    env->Call(from.node, Channel::kBulk,
              MakeCall<Method::kSnapshotClose>(group, 1000, SnapshotClose{0, {from.id}}),
              [](RpcResponse) {});
  }
  phase.Enter(FetchPhase::kEnded);
  Done finished = std::move(done);
  done = nullptr;
  finished(std::move(result));  // installs the rows
  Close();
}

}  // namespace decree::node
