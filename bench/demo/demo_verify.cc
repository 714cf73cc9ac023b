#include "bench/demo/demo_verify.h"

#include <mutex>

#include "bench/demo/http_client.h"
#include "client/bulk/complaints.h"
#include "client/bulk/window.h"
#include "client/cli/commands/checker.h"
#include "client/cli/interrupt.h"

namespace decree::cli {
namespace {

constexpr std::size_t kReadsInFlight = 256;
constexpr std::chrono::milliseconds kReadTimeout{15'000};

std::string WrongIn(const Record& record, const Result<Value>& value) {
  if (!value) return record.key + ": " + value.error().ToString();
  if (value->value != record.value) return record.key + ": wrong value";
  return {};
}

}  // namespace

void Verdict::Complain(const std::string& what) {
  ++wrong;
  bulk::KeepFirst(complaints, what);
}

Verdict VerifyRecords(Client& db, const std::vector<Record>& records, Progress& progress) {
  Verdict verdict;
  std::mutex mutex;
  bulk::Window window(kReadsInFlight);
  ReadOptions options;
  options.timeout = kReadTimeout;
  for (const Record& record : records) {
    if (Interrupted()) break;
    window.Acquire();
    db.AsyncGet(record.key, options, [&](Result<Value> value) {
      const std::string wrong = WrongIn(record, value);
      {
        const std::lock_guard lock(mutex);
        ++verdict.compared;
        if (!wrong.empty()) verdict.Complain(wrong);
      }
      window.Release();
    });
    progress.Update(static_cast<std::uint64_t>(&record - records.data()) + 1);
  }
  window.Drain();
  return verdict;
}

Verdict VerifyOverHttp(const std::vector<DemoNode>& nodes, const std::vector<Record>& records,
                       std::size_t sample, Progress& progress) {
  Verdict verdict;
  sample = std::min(sample, records.size());
  for (const DemoNode& node : nodes) {
    HttpClient http("127.0.0.1", node.http, kReadTimeout);
    for (std::size_t i = 0; i < sample && !Interrupted(); ++i) {
      const Record& record = records[i * records.size() / sample];
      const auto reply = http.Send("GET", KeyTarget(record.key));
      ++verdict.compared;
      progress.Update(verdict.compared);
      if (reply && reply->status == 200 && reply->body == record.value) continue;
      const std::string why = !reply                 ? reply.error().ToString()
                              : reply->status != 200 ? "status " + std::to_string(reply->status)
                                                     : "wrong value";
      verdict.Complain("node " + std::to_string(node.id) + ", " + record.key + ": " + why);
    }
  }
  return verdict;
}

Verdict VerifyDigests(Client& db, std::uint32_t shards, Progress& progress) {
  Verdict verdict;
  for (std::uint32_t shard = 0; shard < shards && !Interrupted(); ++shard) {
    const auto check = CheckShard(db, std::to_string(shard), kReadTimeout);
    ++verdict.compared;
    progress.Update(verdict.compared);
    if (check && check->equal) continue;
    verdict.Complain("shard " + std::to_string(shard) + ": " +
                     (check ? check->problem : check.error().ToString()));
  }
  return verdict;
}

}  // namespace decree::cli
