#include "bench/demo/demo_verify.h"

#include <mutex>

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

void VerifyRecords(const KeyTransport& transport, const std::vector<Record>& records,
                   std::size_t sample, Verdict& verdict, Progress& progress) {
  std::mutex mutex;
  bulk::Window window(kReadsInFlight);
  const std::uint64_t before = verdict.compared;
  sample = std::min(sample, records.size());
  for (std::size_t i = 0; i < sample && !Interrupted(); ++i) {
    const Record& record = records[i * records.size() / sample];
    window.Acquire();
    transport({record.key}, [&](const Result<Value>& value) {
      const std::string wrong = WrongIn(record, value);
      {
        const std::lock_guard lock(mutex);
        ++verdict.compared;
        if (!wrong.empty()) verdict.Complain(wrong);
      }
      window.Release();
    });
    progress.Update(before + i + 1);
  }
  window.Drain();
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
