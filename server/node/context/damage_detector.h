// Knows whether a replica's files are damaged, from its engine and from checks of all their bytes.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "kv/engine/engine.h"
#include "server/node/context/replica_context.h"

namespace decree::node {

class DamageDetector {
 public:
  // `on_damage` runs on the worker, each time that damaged() becomes true.
  DamageDetector(const ReplicaContext& context, store::Engine& engine,
                 std::function<void(const Error&)> on_damage)
      : context_(context), engine_(engine) {
    const auto post = context.OnWorker([this, report = std::move(on_damage)](const Error& error) {
      if (damage_) return;
      damage_ = error;
      if (next_verify_ != kNever) next_verify_ = {};  // the last check is older than this error
      report(error);
    });
    engine.SetDamageListener([post](const Error& error) {
      auto once = post;
      once(error);
    });
  }

  bool damaged() const { return damage_.has_value(); }
  const std::optional<Error>& damage() const { return damage_; }
  bool confirmed() const { return confirmed_; }  // the last Verify found a file unreadable or wrong
  void MarkDamaged(const Error& error) { damage_ = error; }

  // Reads all files, unless it has done so recently. If they are whole, an earlier error was
  // transient, and the mark goes.
  void Verify() {
    const Instant began = context_.Now();
    if (began < next_verify_) return;
    next_verify_ = kNever;
    engine_.Verify(context_.OnWorker([this, began](const Status& whole) {
      constexpr int kRestPerWork = 50;
      next_verify_ = context_.Now() + 2s + kRestPerWork * (context_.Now() - began);
      if (whole) damage_.reset();
      confirmed_ = !whole && (whole.error() == Errc::kIo || whole.error() == Errc::kCorruption);
    }));
  }

 private:
  const ReplicaContext& context_;
  store::Engine& engine_;
  std::optional<Error> damage_;
  bool confirmed_ = false;
  Instant next_verify_;
};

}  // namespace decree::node
