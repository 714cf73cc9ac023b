// Jobs that are done once each, also if a worker dies: work_queue decree://127.0.0.1:4740
//
// A job is a key. So is the claim of whoever works on it, and that one expires: then the job is
// open again. One {tag} in all keys lets a batch check and change them together, so that only the
// holder of the claim can end the job. What a worker does elsewhere meanwhile may happen twice.
#include <decree/client.h>

#include <chrono>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

using namespace std::chrono_literals;

namespace {

const std::string kQueue = "{work queue}/";
const std::string kJobs = kQueue + "job/";
const std::string kClaims = kQueue + "claim/";
const std::string kDone = kQueue + "done/";
const std::string kClosed = kQueue + "closed";

struct Claim {
  std::string job;
  decree::Version version;  // of the claim's key
};

class Worker {
 public:
  Worker(decree::Client& db, std::string name) : db_(db), name_(std::move(name)) {}

  std::optional<Claim> TryToClaim() {
    const auto open = db_.Scan({.prefix = kJobs});
    if (!open) return {};
    for (const decree::Row& row : open->rows) {
      const std::string job = row.key.substr(kJobs.size());
      decree::WriteBatch claim;
      claim.PutIfAbsent(kClaims + job, name_, {.ttl = 1s}).Check(row.key, row.version);
      if (const auto mine = db_.Batch(claim)) return Claim{job, mine->front()};
    }  // kPreconditionFailed: another one has it, or it is done
    return {};
  }
  // Fails if the claim has expired: then somebody else does the job.
  void Finish(const Claim& claim) {
    decree::WriteBatch end;
    end.Del(kClaims + claim.job, {.if_version = claim.version}).Del(kJobs + claim.job);
    (void)db_.Batch(end.Put(kDone + claim.job, name_));
  }
  void Run() {
    auto watch = db_.Watch({.prefix = kQueue});  // before the first look, so that nothing is missed
    while (watch && !db_.Get(kClosed)) {
      while (const auto claim = TryToClaim()) Finish(*claim);
      const auto event = watch->Next();  // a new job, a claim that is gone, or nothing for a while
      if (!event && event.error() != decree::Errc::kDeadlineExceeded) return;
    }
  }

 private:
  decree::Client& db_;
  const std::string name_;
};

void Produce(decree::Client& db, const std::string& name, int count) {
  std::vector<decree::KeyWrite> jobs;
  for (int i = 0; i < count; ++i) jobs.push_back({kJobs + name + std::to_string(i), "work"});
  for (const auto& put : db.MultiWrite(jobs)) {
    if (!put) std::cerr << put.error().ToString() << '\n';
  }
}

// Who did which job, once there are so many; fewer if it takes too long.
std::map<std::string, decree::WatchEvent> AwaitDone(decree::WatchStream& watch, std::size_t count) {
  std::map<std::string, decree::WatchEvent> done;
  const auto patience = std::chrono::steady_clock::now() + 60s;
  while (done.size() < count && std::chrono::steady_clock::now() < patience) {
    const auto event = watch.Next();
    if (!event) continue;
    const auto [known, first] = done.emplace(event->key.substr(kDone.size()), *event);
    if (!first && known->second.version != event->version) std::cerr << "a job was done twice\n";
  }
  return done;
}

}  // namespace

int main(int argc, char** argv) {
  auto db = decree::Client::Connect(argc > 1 ? argv[1] : "decree://127.0.0.1:4740");
  if (!db) {
    std::cerr << db.error().ToString() << '\n';
    return 2;
  }
  std::vector<decree::KeyWrite> left;  // by an earlier run
  if (const auto old = db->Scan({.prefix = kQueue, .keys_only = true})) {
    for (const decree::Row& row : old->rows) left.push_back({row.key, std::nullopt});
  }
  db->MultiWrite(left);
  auto watch = db->Watch({.prefix = kDone});
  if (!watch) return 1;

  Produce(*db, "first", 1);
  const auto lost = Worker(*db, "eve").TryToClaim();  // and she is never heard of again
  std::vector<std::thread> threads;
  for (const char* name : {"a", "b"}) threads.emplace_back([&db, name] { Produce(*db, name, 10); });
  for (const char* name : {"ada", "ben", "joe"}) {
    threads.emplace_back([&db, name] { Worker(*db, name).Run(); });
  }
  const auto done = AwaitDone(*watch, 21);
  const auto closed = db->Put(kClosed, "", {.timeout = 30s});
  for (std::thread& thread : threads) thread.join();
  if (!lost || !closed || done.size() != 21 || done.at(lost->job).value == "eve") return 1;
  std::cout << done.size() << " jobs done, eve's job taken over by " << done.at(lost->job).value
            << '\n';
}
