#include "server/node/read/row_source.h"

#include "kv/api/scan_shards.h"
#include "kv/base/bug.h"
#include "kv/base/check.h"
#include "kv/base/mark.h"
#include "kv/state/own_keys_view.h"

namespace decree::node {
namespace {

store::OwnKeysView OwnKeysOf(const PinnedView& pinned) {
  return {*pinned.view, pinned.has_foreign_rows ? pinned.range : ShardRange(), kMaxScanBytes};
}

}  // namespace

// ---- LiveRows ----

RpcResponse LiveRows::ResponseOf(Result<std::string> body) const {
  RpcResponse response = context_.AnswerFrame();
  // Or a caller would stay with a former leader for as long as that holds a read lease.
  const bool busy = !body && body.error() == Errc::kBusy;
  if (context_.follows() && !busy) response.leader = context_.Refusal().leader;
  if (body) {
    response.body = *std::move(body);
  } else {
    response.code = body.error().code();
    response.detail = body.error().detail();
  }
  return response;
}

std::uint32_t LiveRows::UsagePercent(std::size_t pending) const {
  return store::Quota{kv_.quotas().scale * kMaxPendingReads}.Percent(pending);
}

ShardRange LiveRows::range() const {
  return DECREE_BUG(SCAN_SHOWS_FOREIGN_KEYS) ? ShardRange() : kv_.facts().split.range;
}

Status LiveRows::AdmitBackgroundRead(std::size_t pending) const {
  DECREE_CHECK(!context_.closed());  // or the read would never be answered
  if (UsagePercent(pending) >= 100) {
    return Error(Errc::kBusy, "too many reads are waiting for this shard's disk; retry later");
  }
  if (context_.follows() && context_.ReadsHang()) {
    return Error(Errc::kUnavailable, "reads from this replica's disk hang");
  }
  SOMETIMES(read_in_background);
  return {};
}

// ---- PinnedRows ----

// No other replica has this view, so a read waits even for a disk that hangs.
Status PinnedRows::AdmitBackgroundRead(std::size_t pending) const {
  if (pending >= kMaxPendingReads) {
    return Error(Errc::kBusy, "too many reads are waiting for a disk; retry later");
  }
  SOMETIMES(snapshot_read_in_background);
  return {};
}

void PinnedRows::GetInBackground(std::string key,
                                 std::function<void(store::StoredRow)> done) const {
  ReadInBackground([key = std::move(key), done = std::move(done)](const store::RowView& view) {
    done(view.Get(key));
  });
}

void PinnedRows::ReadInBackground(Job job) const {
  pinned_->rows->ReadInBackground([pinned = pinned_, job = std::move(job)](
                                      const store::RowView& /*present*/) { job(*pinned->view); });
}

void PinnedRows::ScanNow(const Job& job) const { job(OwnKeysOf(*pinned_)); }

void PinnedRows::ScanInBackground(std::string_view /*prefix*/, Job job) const {
  ReadInBackground([pinned = pinned_, job = std::move(job)](const store::RowView& /*all*/) {
    job(OwnKeysOf(*pinned));
  });
}

}  // namespace decree::node
