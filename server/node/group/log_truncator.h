// Flushes a replica's rows and trims its log, on disk and in memory, below what is durable (P10).
#pragma once

#include <cstddef>
#include <vector>

#include "consensus/replica.h"
#include "kv/engine/disk.h"
#include "kv/engine/pending_rows.h"
#include "kv/state/state_machine.h"
#include "rebalance/move/move.h"
#include "server/node/context/damage_detector.h"
#include "server/node/context/replica_context.h"
#include "server/node/group/applier.h"
#include "server/node/group/log_archive.h"
#include "server/node/transfer/transfer_sender.h"

namespace decree::node {

class LogTruncator {
 public:
  // `machine` has just been opened, so everything that it has applied is durable.
  LogTruncator(const ReplicaContext& context, HostLoop& loop, consensus::Replica& replica,
               store::Disk& disk, store::PendingRows& engine, const store::StateMachine& machine,
               const Applier& applier, TransferSender& sender, const DamageDetector& damage)
      : context_(context),
        loop_(loop),
        replica_(replica),
        disk_(disk),
        engine_(engine),
        machine_(machine),
        applier_(applier),
        sender_(sender),
        damage_(damage),
        archive_(context, loop, disk, [this] { ReportUsage(engine_.UnflushedBytes()); }),
        flushed_(machine.facts().applied) {}
  LogTruncator(const LogTruncator&) = delete;
  LogTruncator& operator=(const LogTruncator&) = delete;

  // Registers with the worker's FlushScheduler. The disk's log is trimmed to `disk_trimmed`.
  void Open(Slot disk_trimmed);
  // False if the message carries writes for which there is no memory now. It is then treated as
  // lost, and consensus sends it again.
  bool Admit(const consensus::Message& message);
  // False while the last refused message would be refused again. Asking for it only loads others.
  bool MayAskForLog();
  void OnApplied(const std::vector<consensus::ChosenDecree>& run);
  // Flushes if the unflushed rows, or the decrees that produced them, exceed the limit.
  void MaybeFlush();
  void Flush();
  // Flushes, then trims the disk's log up to the flushed slot. Lagging members are still served
  // from memory. A damaged replica trims a few seconds later.
  void ReleaseLog();
  // Returns this replica's share of the node's memory budget.
  void Close();
  Slot flushed() const { return flushed_; }
  Slot disk_trimmed() const { return disk_trimmed_; }

  LogArchive& archive() { return archive_; }
  rebalance::LogStatus Describe();

 private:
  void ReportUsage(std::uint64_t row_bytes);
  std::uint64_t FlushBytes() const;
  void OnFlushed(Slot applied);
  void ReleaseFlushed();
  bool KeepsLogForRepair() const;
  void TrimLog();
  std::optional<Slot> LowestPin();
  void ArchiveTo(Slot slot);
  std::uint64_t ArchiveBudget();
  void TrimTo(Slot slot);
  void TrimDiskTo(Slot slot);
  void StoreWatermarkIfIdle();
  void StoreWatermark(Slot slot);
  void NoteKept(std::size_t bytes);
  Slot TailFrom() const;
  Slot SlowestMember() const;

  const ReplicaContext& context_;
  HostLoop& loop_;
  consensus::Replica& replica_;
  store::Disk& disk_;
  store::PendingRows& engine_;
  const store::StateMachine& machine_;
  const Applier& applier_;
  TransferSender& sender_;
  const DamageDetector& damage_;

  LogArchive archive_;
  Timer archive_timer_;
  std::uint64_t archive_space_ = 0;  // what the disk could spare when it was last asked
  std::optional<Instant> archive_space_at_;
  std::uint64_t applied_bytes_ = 0;
  Slot flushed_;                     // the rows hold everything <= flushed_ durably
  std::size_t unflushed_bytes_ = 0;  // of applied decrees above it
  std::size_t refused_bytes_ = 0;    // of the last message with writes; 0: it was admitted
  bool flushing_ = false;
  bool release_log_ = false;  // after the next flush
  bool release_is_delayed_ = false;
  Slot disk_trimmed_;
  Slot stored_watermark_;  // by a record of its own
  bool watches_watermark_ = false;
  std::size_t kept_bytes_ = 0;  // this replica's share of HostEnv::kept_log()
};

}  // namespace decree::node
