#include "bench/cluster/load/bench_transfers.h"

#include <algorithm>
#include <utility>

#include "client/bulk/complaints.h"

namespace decree::cli {

void TransferLoad::Start(std::size_t clients, Clock::time_point from, Clock::time_point to) {
  stopping_ = false;
  from_ = from;
  to_ = to;
  figures_ = {};
  served_.assign(clients, 0);
  running_ = std::make_unique<bulk::Window>(clients);
  for (std::size_t client = 0; client < clients; ++client) {
    running_->Acquire();
    Send(client);
  }
}

RequestFigures TransferLoad::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  running_->Drain();
  return std::move(figures_);
}

std::uint64_t TransferLoad::least_served() const { return std::ranges::min(served_); }

void TransferLoad::Send(std::size_t client) {
  std::unique_lock lock(mutex_);
  const bool stopping = stopping_;
  WriteBatch transfer = bank_.RandomTransfer(random_);
  lock.unlock();
  if (stopping) return running_->Release();
  db_.AsyncBatch(std::move(transfer), [this, client, sent = Clock::now()](const auto& result) {
    Count(client, sent, result ? Status() : Status(result.error()));
    Send(client);
  });
}

void TransferLoad::Count(std::size_t client, Clock::time_point sent, const Status& outcome) {
  const auto now = Clock::now();
  const std::lock_guard lock(mutex_);
  if (sent >= from_ && sent < to_) {
    figures_.latency[static_cast<std::size_t>(RequestKind::kUpdate)].Record(now - sent);
    figures_.failed += !outcome;
    figures_.unknown += !outcome && MaybeApplied(outcome.error().code());
  }
  if (outcome && now >= from_ && now < to_) {
    ++figures_.completed;
    ++served_[client];
  }
  if (!outcome) bulk::KeepFirst(complaints_, "transfer: " + outcome.error().ToString());
}

}  // namespace decree::cli
