#include "server/node/worker/request_metrics.h"

#include <utility>

namespace decree::node {
namespace {

// The first requests between two reports are timed, beyond those one of so many.
constexpr std::uint64_t kAllTimed = 64;
constexpr std::uint64_t kSampled = 16;

}  // namespace

bool RequestMetrics::CountRequest(Method method, Instant arrived) {
  using Load = MethodTraits::Load;
  const Load load = TraitsOf(method).load;
  const bool scans = load == Load::kScan;  // as bulk work does
  const bool reads = scans || load == Load::kGet;
  if (!reads && load != Load::kWrite) return false;
  SampleDelay(arrived);
  if (reads) worker_.OnClientRequest(arrived, /*bulk=*/scans);  // writes count when applied
  std::uint64_t& asked = reads ? worker_.times().reads_asked : worker_.times().writes_asked;
  ++asked;
  return asked <= kAllTimed || asked % kSampled == 0;
}

// A timer is late by as much as a request would have waited for this thread.
void RequestMetrics::SampleDelay(Instant now) {
  constexpr Duration kInterval = 20ms;
  if (std::exchange(sampling_delay_, true)) return;
  worker_.executor().RunAt(now + kInterval, [this, due = now + kInterval] {
    sampling_delay_ = false;
    const Duration delay = worker_.executor().Now() - due;
    worker_.times().worker_delays.Record(delay);
    if (worker_.closed()) return;
    for (store::Disk* disk : worker_.resources().disks) disk->OnWorkerDelay(delay);
  });
}

// Refusals are not counted: they are quick, whatever the load.
void RequestMetrics::TimeRead(Instant arrived, RpcReply& reply) {
  reply = [this, arrived, inner = std::move(reply)](RpcResponse response) {
    const bool served = response.code == Errc::kOk || response.code == Errc::kNotFound;
    if (served) worker_.times().reads.Record(worker_.executor().Now() - arrived);
    inner(std::move(response));
  };
}

}  // namespace decree::node
