#include "bench/demo/demo.h"

#include <iostream>
#include <thread>

#include "client/bulk/importer.h"
#include "client/cli/commands/stall_reporter.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::chrono::seconds kHealPatience{90};
constexpr std::chrono::seconds kDemoMovePatience{150};
constexpr std::chrono::milliseconds kDemoTimeout{5000};
constexpr std::chrono::seconds kWriteGapAllowed{2};
constexpr std::size_t kHttpSample = 400;
constexpr int kEvenInARow = 5;  // polls: it must stay even

double SecondsSince(Clock::time_point began) {
  return std::chrono::duration<double>(Clock::now() - began).count();
}

}  // namespace

int Demo::Run() {
  const InterruptGuard guard;
  const auto began = Clock::now();
  const Status read = ReadInput();
  if (Interrupted()) return kExitInterrupted;
  if (!read) return context_.FailWith(kExitError, read.error().ToString());
  const Status done = RunPhases();
  if (load_) load_->Stop();
  if (!done) report_.Problem(done.error().ToString());
  if (cluster_) {
    const std::string files = cluster_->directory();
    const bool keep = args_.keep || (!report_.problems.empty() && !Interrupted());
    db_.reset();
    if (!cluster_->Stop() && !Interrupted()) report_.Problem("a node did not shut down cleanly");
    if (keep) cluster_->KeepFiles();
    if (keep) context_.out << "node data and logs are kept in " << files << '\n';
  }
  if (Interrupted()) return kExitInterrupted;
  Summarize();
  context_.out << "total " << FormatSeconds(SecondsSince(began)) << std::endl;
  return report_.problems.empty() ? kExitOk : kExitError;
}

Status Demo::RunPhases() {
  using Step = Status (Demo::*)();
  const Step steps[] = {&Demo::StartCluster, &Demo::Import};
  for (const Step step : steps) {
    if (auto ok = (this->*step)(); !ok) return ok;
  }
  load_ = std::make_unique<DemoLoad>(*db_, records_, args_.shards,
                                     cluster_->Endpoints(&DemoNode::http));
  if (auto ok = load_->Start(args_.rate, args_.http_rate); !ok) return ok;
  Title("running reads and writes: " + FormatCount(args_.rate) + "/s native and " +
        FormatCount(args_.http_rate) + "/s over HTTP, and bank transfers");
  if (auto ok = Serve(); !ok) return ok;
  load_->Enter("during");
  if (auto ok = AddNodeAndWait(); !ok) return ok;
  load_->Enter("after");
  Title(args_.kill ? "killing a node (kill -9) under the same load"
                   : "running the same load on four nodes");
  if (auto ok = args_.kill ? KillAndRestart() : Serve(); !ok) return ok;
  load_->Stop();
  return Verify();
}

void Demo::Title(const std::string& what) {
  context_.out << "\n[" << ++phase_number_ << "/" << kDemoPhases << "] " << what << std::endl;
}

Progress Demo::Bar(const std::string& name, std::uint64_t total) {
  return Progress(context_.out, context_.out_is_terminal, "  " + name, total);
}

Status Demo::StartCluster() {
  Title("starting three nodes: " + std::to_string(args_.shards) + " shards, three replicas each");
  if (auto ok = DemoCluster::Make(args_.decreed, "decree-demo", args_.shards, cluster_); !ok) {
    return ok;
  }
  const auto began = Clock::now();
  for (int i = 0; i < 3; ++i) {
    if (auto ok = cluster_->AddNode(); !ok) return ok;
    const DemoNode& node = cluster_->nodes().back();
    context_.out << "  node " << node.id << ": pid " << node.process.pid()
                 << ", 127.0.0.1:" << node.rpc << ", http://127.0.0.1:" << node.http << std::endl;
  }
  auto db = cluster_->Connect(kDemoTimeout);
  if (!db) return db.error();
  db_.emplace(std::move(*db));
  auto ok =
      AwaitHealthy(*db_, 3, "three healthy replicas of every shard", kHealPatience, context_.out);
  if (ok) {
    context_.out << "  all shards have three replicas after " << FormatSeconds(SecondsSince(began))
                 << std::endl;
  }
  return ok;
}

Status Demo::Import() {
  Title("importing " + FormatCount(static_cast<double>(records_.size())) + " records from " +
        Printable(input_name_));
  const auto began = Clock::now();
  const auto shards = db_->ShardCount();
  if (!shards) return shards.error();
  bulk::Importer importer(*db_, *shards, 256, context_.patience());
  Progress bar = Bar("import", records_.size());
  for (std::size_t i = 0; i < records_.size(); ++i) {
    if (Interrupted()) return GivenUp();
    importer.Put(i + 1, records_[i]);
    bar.Update(importer.written());
  }
  importer.Drain();
  report_.import_seconds = SecondsSince(began);
  bar.Finish(importer.written());
  for (const std::string& error : importer.errors()) report_.Problem("import: " + error);
  if (importer.failed() > 0) {
    return Error(Errc::kIo, "failed to import " + std::to_string(importer.failed()) + " records");
  }
  return {};
}

Status Demo::Serve() {
  Progress bar = Bar("load", args_.phase_seconds * 1000);
  const auto began = Clock::now();
  const auto length = std::chrono::seconds(args_.phase_seconds);
  while (Clock::now() - began < length) {
    if (Interrupted()) return GivenUp();
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    bar.Update(static_cast<std::uint64_t>(SecondsSince(began) * 1000), load_->StatusLine());
  }
  bar.Finish(args_.phase_seconds * 1000, load_->StatusLine());
  return {};
}

Status Demo::AddNodeAndWait() {
  Title("adding a fourth node and rebalancing under load");
  MoveBoard board(context_.out, context_.out_is_terminal);
  const auto before = bulk::CallAdmin<admin::Moves>(*db_, "GET", "moves");
  if (!before) return before.error();
  board.Ignore(*before);
  const auto began = Clock::now();
  if (auto ok = cluster_->AddNode(); !ok) return ok;
  load_->UseHttp(cluster_->Endpoints(&DemoNode::http));
  context_.out << "  node " << cluster_->nodes().back().id << ": pid "
               << cluster_->nodes().back().process.pid() << std::endl;
  int even_in_a_row = 0;
  Spread spread;
  StallReporter stalls(*db_);
  while (even_in_a_row < kEvenInARow) {
    if (Interrupted()) return GivenUp();
    if (Clock::now() - began > kDemoMovePatience) {
      return Error(Errc::kUnavailable,
                   "timed out waiting for replicas to be balanced: " + spread.ToString());
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    board.Interject(stalls.Observe(static_cast<double>(board.done())));
    const auto nodes = bulk::CallAdmin<admin::Nodes>(*db_, "GET", "nodes");
    const auto moves = bulk::CallAdmin<admin::Moves>(*db_, "GET", "moves");
    const auto cluster = bulk::CallAdmin<admin::Cluster>(*db_, "GET", "cluster");
    if (!nodes || !moves || !cluster) continue;
    spread = SpreadOf(*nodes);
    board.Update(*moves, [&] {
      return "  replicas " + spread.ToString() + "; " + std::to_string(board.done()) +
             " moves done; load: " + load_->StatusLine();
    });
    const bool settled = spread.even && spread.replicas.size() == 4 && Healthy(*cluster, 4);
    even_in_a_row = settled ? even_in_a_row + 1 : 0;
    if (even_in_a_row == 1) report_.moving_seconds = SecondsSince(began);
  }
  report_.moves_done = board.done();
  report_.moves_rolled_back = board.rolled_back();
  report_.longest_pause_ms = board.longest_pause_ms();
  report_.moved_bytes = board.bytes();
  report_.spread = spread.ToString();
  return {};
}

// How long until a write goes through again, on every shard the probe happens to hit.
Status Demo::KillAndRestart() {
  const std::size_t victim = 1;
  const DemoNode& node = cluster_->nodes()[victim];
  context_.out << "  killing node " << node.id << " (pid " << node.process.pid() << ")"
               << std::endl;
  cluster_->Kill(victim);
  const auto killed = Clock::now();
  for (int i = 0; i < 64; ++i) {
    const auto put = db_->Put("demo/probe/" + std::to_string(i), "x");
    if (!put) {
      return Error(put.error().code(),
                   "a write failed after the node was killed: " + put.error().ToString());
    }
  }
  report_.writes_resumed_seconds = SecondsSince(killed);
  if (Clock::now() - killed > kWriteGapAllowed) report_.Problem("writes stopped for over 2 s");
  if (auto ok = Serve(); !ok) return ok;
  if (auto ok = cluster_->Restart(victim); !ok) return ok;
  load_->UseHttp(cluster_->Endpoints(&DemoNode::http));
  return AwaitHealthy(*db_, 4, "a healthy cluster after the restart", kHealPatience, context_.out);
}

Status Demo::Verify() {
  Title("reading back and verifying every record");
  {
    Progress bar = Bar("client", records_.size());
    VerifyRecords(NativeTransport(*db_, context_.patience()), records_, records_.size(),
                  report_.read_back, bar);
    bar.Finish(report_.read_back.compared);
  }
  if (auto ok = load_->ReadBack(); !ok) return ok;
  report_.written = {DemoLoad::kKeys, load_->violations()};
  {
    const std::size_t all = std::min(kHttpSample, records_.size()) * cluster_->nodes().size();
    Progress bar = Bar("HTTP, every node", all);
    for (const std::string& address : cluster_->Endpoints(&DemoNode::http)) {
      HttpPool node({address}, {.connections = 4});
      VerifyRecords(node.transport(), records_, kHttpSample, report_.over_http, bar);
    }
    bar.Finish(report_.over_http.compared);
  }
  Title("comparing replica digests");
  Progress bar = Bar("check", args_.shards);
  report_.digests = VerifyDigests(*db_, args_.shards, bar);
  bar.Finish(report_.digests.compared);
  return Interrupted() ? Status(GivenUp()) : Status();
}

}  // namespace decree::cli
