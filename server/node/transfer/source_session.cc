#include "server/node/transfer/source_session.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "kv/base/check.h"
#include "kv/base/mark.h"

namespace decree::node {
namespace {

constexpr Duration kKeepAliveInterval = 20s;  // a third of the time that a source waits for a read
constexpr std::uint64_t kNotifyTimeoutMs = 1000;

// The source first flushes, perhaps behind a running flush. This allows for a disk of 4 MiB/s.
std::uint64_t OpenTimeoutMs(std::uint64_t shard_bytes) {
  return 5000 + std::min(shard_bytes / 2, std::uint64_t{128} << 20) / 4096;
}

bool IsWellFormed(const SnapshotInfo& info) {
  if (info.instead.id || info.files.empty()) return false;
  if (!info.contents.empty() && info.contents.size() != info.files.size()) return false;
  for (std::size_t i = 0; i < info.contents.size(); ++i) {
    if (info.contents[i].size() != info.files[i].bytes) return false;
  }
  std::set<std::string> names;  // two writers must never share a file
  for (const store::SnapshotFile& file : info.files) names.insert(file.name);
  return names.size() == info.files.size();
}

}  // namespace

void SourceSession::Open(Instant now, TransferActions& out) {
  SendOpen(first_.here, first_.at_least, now, out);
}

void SourceSession::SendOpen(bool here, Slot at_least, Instant now, TransferActions& out) {
  DECREE_CHECK(!asked_at_ && id_ == 0);
  asked_at_ = now;
  SnapshotOpen open{{group(), member_.id}, reader_.replica, here,
                    first_.avoid,          first_.chunks,   at_least};
  if (group() != reader_.shard) *open.child = reader_.shard;
  const std::uint64_t timeout_ms = OpenTimeoutMs(first_.shard_bytes);
  out.emplace_back(
      transfer::Open{member_.node, MakeCall<Method::kSnapshotOpen>(group(), timeout_ms, open)});
}

Result<SnapshotInfo> SourceSession::TakeAnswer(const RpcResponse& response) {
  DECREE_CHECK(asked_at_.has_value());
  asked_at_.reset();
  if (response.code != Errc::kOk) return Error(response.code, response.detail);
  return DecodeResponse<Method::kSnapshotOpen>(response);
}

std::optional<Result<SnapshotInfo>> SourceSession::OnOpened(const RpcResponse& response,
                                                            Instant now, TransferActions& out) {
  Result<SnapshotInfo> info = TakeAnswer(response);
  if (!info) {
    timed_out_ = info.error() == Errc::kOutcomeUnknown;
    if (!referred()) return info;
    SOMETIMES(snapshot_refused_by_a_follower);
    CloseAt(first_.member.node, referral_id_.value_or(0), out);
    referral_id_ = 0;
    member_ = first_.member;
    SendOpen(true, Slot{}, now, out);
    return std::nullopt;
  }
  if (info->instead.id && !referral_id_) {
    referral_id_ = info->id;
    member_ = info->instead;
    KeepAlive(now, out);
    SendOpen(true, info->at_least, now, out);
    return std::nullopt;
  }
  id_ = info->id;
  at_least_ = info->at_least;
  if (!IsWellFormed(*info)) return Error(Errc::kCorruption, "a malformed answer to SnapshotOpen");
  KeepAlive(now, out);
  return info;
}

void SourceSession::OnOpenedLate(const RpcResponse& response, TransferActions& out) {
  SOMETIMES(snapshot_fetch_dropped);
  if (const Result<SnapshotInfo> info = TakeAnswer(response)) id_ = info->id;
  Close(out);
}

// A source closes files that nobody reads, and a member that referred releases its log. Chunks are
// not enough to prevent that: none is read during a pause, or while files are linked or verified.
void SourceSession::KeepAlive(Instant now, TransferActions& out) {
  if (std::exchange(timer_set_, true)) return;
  out.emplace_back(transfer::KeepAliveTimer{now + kKeepAliveInterval});
}

void SourceSession::OnKeepAliveTimer(Instant now, TransferActions& out) {
  DECREE_CHECK(timer_set_);
  timer_set_ = false;
  Touch(first_.member.node, referral_id_.value_or(0), out);
  Touch(member_.node, id_, out);
  KeepAlive(now, out);
}

void SourceSession::Touch(NodeId node, std::uint64_t id, TransferActions& out) const {
  if (id == 0) return;
  const SnapshotRead nothing{id, "", 0, 0};
  out.emplace_back(
      transfer::Notify{node, MakeCall<Method::kSnapshotRead>(group(), kNotifyTimeoutMs, nothing)});
}

RpcRequest SourceSession::ReadRequest(SnapshotRead read, std::uint64_t timeout_ms) const {
  DECREE_CHECK(!asked_at_);
  read.id = id_;
  return MakeCall<Method::kSnapshotRead>(group(), timeout_ms, read);
}

void SourceSession::ReportDamage(TransferActions& out) const {
  const SnapshotClose report{0, {member_.id}};
  out.emplace_back(transfer::Notify{
      member_.node, MakeCall<Method::kSnapshotClose>(group(), kNotifyTimeoutMs, report)});
}

void SourceSession::Close(TransferActions& out) const {
  CloseAt(member_.node, id_, out);
  CloseAt(first_.member.node, referral_id_.value_or(0), out);
}

void SourceSession::CloseAt(NodeId node, std::uint64_t id, TransferActions& out) const {
  if (id == 0) return;
  out.emplace_back(transfer::Notify{
      node, MakeCall<Method::kSnapshotClose>(group(), kNotifyTimeoutMs, SnapshotClose{id})});
}

}  // namespace decree::node
