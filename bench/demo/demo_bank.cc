#include "bench/demo/demo_bank.h"

#include <chrono>

#include "client/bulk/complaints.h"

namespace decree::cli {
namespace {

constexpr std::chrono::milliseconds kBetweenTransfers{15};
constexpr std::chrono::milliseconds kBetweenAudits{200};

}  // namespace

Status DemoBank::Start() {
  if (Status opened = bank_.Open(db_); !opened) return opened;
  Audit();
  threads_.emplace_back([this] {
    for (Random random; !stopping_; std::this_thread::sleep_for(kBetweenTransfers)) {
      Transfer(random);
    }
  });
  threads_.emplace_back([this] {
    for (; !stopping_; std::this_thread::sleep_for(kBetweenAudits)) Audit();
  });
  return {};
}

void DemoBank::Stop() {
  if (threads_.empty()) return;
  stopping_ = true;
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  Audit();
}

BankFigures DemoBank::figures() const {
  const std::lock_guard lock(mutex_);
  return figures_;
}

void DemoBank::Transfer(Random& random) {
  const auto done = db_.Batch(bank_.RandomTransfer(random));
  if (!done) return Fail("a transfer", done.error());
  const std::lock_guard lock(mutex_);
  ++figures_.transfers;
}

void DemoBank::Audit() {
  const Result<std::int64_t> total = bank_.ReadTotal(db_);
  if (!total) return Fail("an audit", total.error());
  const std::lock_guard lock(mutex_);
  ++figures_.audits;
  figures_.total = *total;
  if (*total == bank_.total()) return;
  ++figures_.wrong;
  bulk::KeepFirst(figures_.complaints, "the bank's total is " + std::to_string(*total) +
                                           " instead of " + std::to_string(bank_.total()));
}

void DemoBank::Fail(const std::string& what, const Error& error) {
  const std::lock_guard lock(mutex_);
  ++figures_.failed;
  bulk::KeepFirst(figures_.complaints, what + " failed: " + error.ToString());
}

}  // namespace decree::cli
