#include "bench/cluster/load/bench_load.h"

#include <algorithm>
#include <thread>

#include "client/bulk/complaints.h"
#include "client/bulk/for_each.h"
#include "kv/api/shard_map.h"
#include "kv/base/random.h"

namespace decree::cli {
namespace {

constexpr std::size_t kWindow = 256;  // of filling and reading back
constexpr std::chrono::seconds kSecond{1};

std::string KeyOf(std::uint64_t number) { return "bench/" + std::to_string(number); }

}  // namespace

BenchLoad::BenchLoad(Client& db, BenchLoadOptions options)
    : db_(db),
      options_(std::move(options)),
      judge_(options_.value_bytes),
      loop_([this](std::uint64_t number, Clock::time_point due) { Send(number, due); }) {
  BeginPhase("fill", Clock::now());
}

Status BenchLoad::ForEachKey(
    const std::function<void(const std::string& key, std::function<void(Status)> done)>& start) {
  return bulk::ForEach(options_.keys, kWindow,
                       [&start](std::uint64_t number, std::function<void(Status)> done) {
                         start(KeyOf(number), std::move(done));
                       });
}

Status BenchLoad::Fill() {
  return ForEachKey([this](const std::string& key, std::function<void(Status)> done) {
    const std::uint64_t number = judge_.BeginWrite(key);
    const std::string value = VersionJudge::ValueOf(key, number, options_.value_bytes);
    db_.AsyncPut(key, value, [this, number, done = std::move(done)](Result<Version> version) {
      JudgeWrite(number, version);
      done(version ? Status() : Status(version.error()));
    });
  });
}

Status BenchLoad::ReadBack() {
  const Status read = ForEachKey([this](const std::string& key, std::function<void(Status)> done) {
    const std::uint64_t floor = judge_.BeginRead(key);
    db_.AsyncGet(key, [this, key, floor, done = std::move(done)](Result<Value> value) {
      done(JudgeRead(key, floor, value));
    });
  });
  judge_.Close();
  return read;
}

double BenchLoad::MeasureMost(std::size_t in_flight, std::chrono::duration<double> length) {
  Enter("most");
  const std::size_t at = phase();
  loop_.StartClosed(in_flight);
  std::this_thread::sleep_for(length);
  loop_.Stop();
  const std::lock_guard lock(mutex_);
  const double seconds = std::chrono::duration<double>(Clock::now() - phase_began_).count();
  return static_cast<double>(phases_[at].completed) / seconds;
}

void BenchLoad::Start(double rate, const std::string& phase) {
  Enter(phase);
  {
    const std::lock_guard lock(mutex_);
    began_ = phase_began_;
  }
  loop_.StartOpen(rate);
}

void BenchLoad::Enter(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const auto now = Clock::now();
  EndPhase(now);
  BeginPhase(name, now);
}

void BenchLoad::BeginPhase(const std::string& name, Clock::time_point now) {
  phase_ = phases_.size();
  BenchPhase& phase = phases_.emplace_back();
  phase.name = name;
  phase.gaps_ns.assign(options_.shards, 0);
  phase_began_ = now;
  // What a shard waited for before is a gap of the phase before.
  last_success_.assign(options_.shards, now);
  if (!options_.counts) return;
  retries_before_ = options_.counts->retries;
  redirects_before_ = options_.counts->redirects;
}

void BenchLoad::EndPhase(Clock::time_point now) {
  BenchPhase& phase = phases_[phase_];
  phase.seconds = std::chrono::duration<double>(now - phase_began_).count();
  for (std::size_t i = 0; i < phase.gaps_ns.size(); ++i) {
    phase.gaps_ns[i] = std::max<std::int64_t>(phase.gaps_ns[i], (now - last_success_[i]).count());
  }
  if (!options_.counts) return;
  phase.retries = options_.counts->retries - retries_before_;
  phase.redirects = options_.counts->redirects - redirects_before_;
}

std::size_t BenchLoad::phase() const {
  const std::lock_guard lock(mutex_);
  return phase_;
}

void BenchLoad::Stop() {
  if (stopped_.exchange(true)) return;
  loop_.Stop();
  const std::lock_guard lock(mutex_);
  const auto now = Clock::now();
  EndPhase(now);
  if (now < began_) return;
  const auto whole = static_cast<std::size_t>((now - began_) / kSecond);
  seconds_.resize(std::min(seconds_.size(), whole));
}

BenchSecond& BenchLoad::SecondOf(Clock::time_point at) {
  const auto second = static_cast<std::size_t>((at - began_) / kSecond);
  if (second >= seconds_.size()) seconds_.resize(second + 1);
  return seconds_[second];
}

void BenchLoad::Send(std::uint64_t number, Clock::time_point due) {
  Random random(options_.seed * 0x9E3779B97F4A7C15ull + number);
  Request request{phase(), due, KeyOf(random.Below(options_.keys)), 0, 0};
  const std::string key = request.key;
  if (random.Chance(0.5)) {
    request.floor = judge_.BeginRead(key);
    db_.AsyncGet(
        key, [this, request = std::move(request)](Result<Value> value) { OnRead(request, value); });
    return;
  }
  request.write_number = judge_.BeginWrite(key);
  const std::string value = VersionJudge::ValueOf(key, request.write_number, options_.value_bytes);
  db_.AsyncPut(key, value, [this, request = std::move(request)](Result<Version> version) {
    OnWritten(request, version);
  });
}

void BenchLoad::JudgeWrite(std::uint64_t number, const Result<Version>& version) {
  if (version) return judge_.Wrote(number, version->value);
  if (!MaybeApplied(version.error().code())) judge_.Refused(number);
}

Status BenchLoad::JudgeRead(const std::string& key, std::uint64_t floor,
                            const Result<Value>& value) {
  if (value) {
    judge_.Read(key, floor, value->version.value, value->value);
  } else if (value.error() == Errc::kNotFound) {
    judge_.FoundNothing(key, floor);
  } else {
    return value.error();
  }
  return {};
}

void BenchLoad::OnWritten(const Request& request, const Result<Version>& version) {
  JudgeWrite(request.write_number, version);
  Count(request, true, version ? Status() : Status(version.error()));
}

void BenchLoad::OnRead(const Request& request, const Result<Value>& value) {
  Count(request, false, JudgeRead(request.key, request.floor, value));
}

void BenchLoad::Count(const Request& request, bool write, const Status& outcome) {
  const auto now = Clock::now();
  {
    const std::lock_guard lock(mutex_);
    BenchPhase& due_in = phases_[request.phase];
    (write ? due_in.writes : due_in.reads).Record(now - request.due);
    if (request.due >= began_) {
      BenchSecond& second = SecondOf(request.due);
      second.latency.Record(now - request.due);
      second.failed += !outcome;
      SecondOf(now).completed += outcome.has_value();
    }
    if (outcome) {
      const std::size_t shard = ShardOf(request.key, options_.shards).value;
      BenchPhase& present = phases_[phase_];
      present.gaps_ns[shard] =
          std::max<std::int64_t>(present.gaps_ns[shard], (now - last_success_[shard]).count());
      ++present.completed;
      last_success_[shard] = now;
    } else {
      ++due_in.failed;
      due_in.unknown += MaybeApplied(outcome.error().code());
      bulk::KeepFirst(complaints_, due_in.name + ": " + outcome.error().ToString());
    }
  }
  loop_.Answered();
}

std::vector<std::string> BenchLoad::complaints() const {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> all = complaints_;
  for (const std::string& complaint : judge_.complaints()) all.push_back(complaint);
  return all;
}

}  // namespace decree::cli
