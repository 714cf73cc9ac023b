#include "kv/fs/file_reserve.h"

#include <algorithm>
#include <bit>
#include <chrono>
#include <utility>

#include "kv/base/check.h"

namespace decree::store {
namespace {

// The reserve of an empty directory, and the unit of all margins. Less on a very small disk.
constexpr std::uint64_t kBaseReserveBytes = std::uint64_t{8} << 20;
// RocksDB compacts a larger replica in pieces of less than this.
constexpr std::uint64_t kMaxReserveBytes = std::uint64_t{1} << 30;
// Small, because another program may take whatever the failed write leaves over.
constexpr std::uint64_t kReleaseStepBytes = std::uint64_t{64} << 10;
constexpr std::chrono::milliseconds kSpaceRetryPause{50};

std::uint64_t Excess(std::uint64_t bytes, std::uint64_t over) {
  return bytes - std::min(bytes, over);
}

// Some file systems report no size at all. There only a failed write shows that they are full.
std::uint64_t KnownCapacity(const DiskSpace& space) {
  return space.capacity_bytes != 0 ? space.capacity_bytes : std::uint64_t{1} << 50;
}
std::uint64_t FreeBytes(const DiskSpace& space) {
  return Excess(KnownCapacity(space), space.used_bytes);
}

std::string ReservePath(const std::string& directory) { return directory + "/RESERVE"; }
std::string Mebibytes(std::uint64_t bytes) { return std::to_string(bytes >> 20) + " MiB"; }

}  // namespace

FileReserve::FileReserve(std::string directory, std::shared_ptr<Files> files,
                         std::uint64_t max_file_bytes, LogSink log)
    : directory_(std::move(directory)),
      files_(std::move(files)),
      max_file_bytes_(max_file_bytes),
      log_(std::move(log)) {
  auto file = files_->Open(ReservePath(directory_), File::Mode::kReadWrite);
  if (!file) return;
  const Result<std::uint64_t> size = (*file)->Size();
  if (!size) return;
  file_ = *std::move(file);
  held_bytes_ = *size;
}

DiskSpace FileReserve::Measure(const SpaceDemand& demand) {
  DiskSpace space = files_->Space(directory_);
  const std::uint64_t capacity = KnownCapacity(space);
  const std::uint64_t base = std::min(kBaseReserveBytes, capacity / 8);
  const std::uint64_t reserve =
      std::min({base + demand.unflushed_bytes + demand.largest_replica_bytes, capacity / 2,
                kMaxReserveBytes});
  base_bytes_ = base;
  free_bytes_ = FreeBytes(space);
  target_bytes_ = std::min(reserve, max_file_bytes_);

  const std::uint64_t available = held_bytes_ + (denied_ ? 0 : FreeBytes(space));
  const std::uint64_t full_below = reserve + base / 2;
  const std::uint64_t resume_at = reserve + base;
  const bool was_full = pressure_ >= SpacePressure::kFull;
  const bool full = demand.flush_refused || available < (was_full ? resume_at : full_below);
  space.reserved_bytes = Excess(reserve, held_bytes_);
  spare_bytes_ = full ? 0 : available - full_below;
  log_budget_bytes_ = std::bit_floor(std::clamp(full ? 0 : Excess(available, reserve) / 2,
                                                kMinLogBudgetBytes, kMaxLogBudgetBytes));
  if (full) {
    space.pressure = available < reserve / 2 ? SpacePressure::kCritical : SpacePressure::kFull;
  } else if (log_budget_bytes_ < kMaxLogBudgetBytes) {
    space.pressure = SpacePressure::kLow;
  }
  SetPressure(space.pressure, available, resume_at);
  return space;
}

void FileReserve::SetPressure(SpacePressure pressure, std::uint64_t available,
                              std::uint64_t resume_at) {
  const bool full = pressure >= SpacePressure::kFull;
  const bool was_full = pressure_.exchange(pressure) >= SpacePressure::kFull;
  if (full == was_full || !log_) return;
  if (!full) return log_(LogLevel::kInfo, "disk " + directory_ + " has free space again");
  log_(LogLevel::kWarn, "disk " + directory_ + " is full: " + Mebibytes(available) +
                            " are available including the reserve, and " + Mebibytes(resume_at) +
                            " are needed; delete keys or free space on it");
}

// The file leaves some space to programs that cannot release it, except for its essential part.
// After a denied write, it briefly grows to the size that proves that there is room again.
std::uint64_t FileReserve::WantedFileBytes() const {
  const std::uint64_t base = base_bytes_;
  const std::uint64_t target = target_bytes_;
  const std::uint64_t available = held_bytes_ + free_bytes_;
  if (denied_ && available >= target + base) return target + base;
  const std::uint64_t essential = std::min(base / 4, available);
  return std::min(target, std::max({essential, Excess(available, base / 2), held_bytes_.load()}));
}

// Only an allocation ends a denial, so that proof is due whatever size the file has.
bool FileReserve::ClaimResize() {
  const std::uint64_t wanted = WantedFileBytes();
  const std::uint64_t held = held_bytes_;
  const std::uint64_t tolerance = std::min(base_bytes_.load(), held) / 4;
  const bool differs = Excess(wanted, held) + Excess(held, wanted) > tolerance;
  const bool proof_due = wanted > target_bytes_;
  return (differs || proof_due) && !resize_claimed_.exchange(true);
}

void FileReserve::Resize() {
  const std::lock_guard lock(file_mutex_);
  free_bytes_ = FreeBytes(files_->Space(directory_));
  const std::uint64_t wanted = WantedFileBytes();
  const std::uint64_t target = std::min<std::uint64_t>(wanted, target_bytes_);
  // Under a quota a large allocation fails as a whole, so the most important part comes first.
  const std::uint64_t essential = std::min(base_bytes_ / 4, target);
  const bool sized = (held_bytes_ >= essential || ResizeTo(essential)) && ResizeTo(target);
  if (sized && wanted > target && ResizeTo(wanted)) {
    denied_ = false;
    ResizeTo(target);
  }
  resize_claimed_ = false;
}

// False only for lack of space. The reserve is best effort, so other errors are left to the writes
// that matter. The caller holds file_mutex_.
bool FileReserve::ResizeTo(std::uint64_t bytes) {
  if (bytes == held_bytes_) return true;
  Status resized;
  if (!file_) {
    auto created = files_->Open(ReservePath(directory_), File::Mode::kCreate);
    if (created) {
      file_ = *std::move(created);
    } else {
      resized = created.error();
    }
  }
  if (file_) resized = file_->Resize(bytes);
  if (resized) held_bytes_ = bytes;
  if (resized || resized.error() != Errc::kNoSpace) return true;
  denied_ = true;
  return false;
}

bool FileReserve::Release(std::uint64_t bytes, ReserveUse use) {
  const std::lock_guard lock(file_mutex_);
  denied_ = true;
  const std::uint64_t held = held_bytes_;
  const std::uint64_t usable = Excess(held, use == ReserveUse::kTables ? base_bytes_ / 4 : 0);
  if (usable == 0 || usable + FreeBytes(files_->Space(directory_)) < bytes) return false;
  DECREE_CHECK(file_ != nullptr);
  ResizeTo(held - std::min(usable, std::max(bytes, kReleaseStepBytes)));
  return held_bytes_ < held;
}

bool FileReserve::HasRoomFor(std::uint64_t bytes) const {
  const std::uint64_t needed = bytes + kReleaseStepBytes;
  return held_bytes_ >= needed || (!denied_ && FreeBytes(files_->Space(directory_)) >= needed);
}

bool FileReserve::AwaitSpace() {
  std::unique_lock lock(wait_mutex_);
  if (!waiting_allowed_) return false;
  return !wait_ended_.wait_for(lock, kSpaceRetryPause, [this] { return !waiting_allowed_; });
}

void FileReserve::AllowWaiting(bool allowed) {
  const std::lock_guard lock(wait_mutex_);
  waiting_allowed_ = allowed;
  wait_ended_.notify_all();
}

}  // namespace decree::store
