#include "bench/cluster/load/dataset.h"

#include <memory>
#include <utility>

#include "client/bulk/for_each.h"
#include "kv/api/shard_map.h"

namespace decree::cli {
namespace {

constexpr std::size_t kBulkInFlight = 256;
constexpr std::chrono::seconds kBulkTimeout{30};  // --timeout applies to what is measured

}  // namespace

Dataset::Dataset(const Options& options)
    : options_(options), records_(options.keys), history_(options.value_bytes) {}

Status Dataset::Fill(const Client& db, std::uint64_t first, std::uint64_t count) {
  return bulk::ForEach(count, kBulkInFlight, [&](std::uint64_t i, Done done) {
    Put(NativeTransport(db, kBulkTimeout), options_.key_of(first + i), std::move(done));
  });
}

Status Dataset::ReadBack(const Client& db) {
  Status read = bulk::ForEach(records_.seen(), kBulkInFlight, [&](std::uint64_t record, Done done) {
    Get(NativeTransport(db, kBulkTimeout), options_.key_of(record), std::move(done));
  });
  history_.Close();
  return read;
}

RequestSource Dataset::Requests(const Mix& mix, KeyTransport transport, std::uint64_t seed) {
  const auto workload = std::make_shared<Workload>(mix, records_, seed);
  return [this, workload, transport = std::move(transport)](std::uint64_t number,
                                                            RequestDone report) {
    const WorkloadRequest request = workload->Request(number);
    const std::string key = options_.key_of(request.record);
    const std::uint32_t shard = ShardOf(key, options_.shards).value;
    const std::size_t bytes = IsWrite(request.kind) ? key.size() + options_.value_bytes : 0;
    Done done = [this, request, shard, bytes, report = std::move(report)](const Status& status) {
      if (request.kind == RequestKind::kInsert) records_.Inserted(request.record);
      report({request.kind, status, shard, bytes});
    };
    switch (request.kind) {
      case RequestKind::kRead:
        return Get(transport, key, std::move(done));
      case RequestKind::kUpdate:
      case RequestKind::kInsert:
        return Put(transport, key, std::move(done));
      case RequestKind::kScan:
        return transport({key, {}, request.rows},
                         [done](const auto& page) { done(StatusOf(page)); });
      case RequestKind::kReadModifyWrite:
        return Get(transport, key, [this, &transport, key, done](const Status& read) {
          read ? Put(transport, key, done) : done(read);
        });
    }
  };
}

void Dataset::Put(const KeyTransport& transport, const std::string& key, Done done) {
  const std::uint64_t number = options_.checked ? history_.BeginWrite(key) : ++puts_;
  const std::string value =
      VersionJudge::ValueOf(options_.checked ? key : "", number, options_.value_bytes);
  transport({key, value}, [this, number, done = std::move(done)](const Result<Value>& put) {
    if (options_.checked && put) history_.Wrote(number, put->version.value);
    if (options_.checked && !put && !MaybeApplied(put.error().code())) history_.Refused(number);
    done(StatusOf(put));
  });
}

void Dataset::Get(const KeyTransport& transport, const std::string& key, Done done) {
  const std::uint64_t floor = options_.checked ? history_.BeginRead(key) : 0;
  transport({key}, [this, key, floor, done = std::move(done)](const Result<Value>& got) {
    if (!options_.checked || (!got && got.error() != Errc::kNotFound)) return done(StatusOf(got));
    if (!got) history_.FoundNothing(key, floor);
    // Without an acknowledged write, the key may still have its value from an earlier run.
    if (got && floor != 0) history_.Read(key, floor, got->version.value, got->value);
    done({});
  });
}

}  // namespace decree::cli
