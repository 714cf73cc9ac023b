// The methods of the native protocol. Each is one row of DECREE_METHODS. Access checks, routing and
// body types follow from that row, and a method without a handler does not compile.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "kv/base/format_level.h"
#include "kv/base/time.h"

namespace decree {

// The bodies are defined in the layers that use them.
template <class Bytes>
struct BasicCommand;
struct AdminRequest;
struct AdminResponse;
struct BackupClose;
struct BackupOpen;
struct BackupRead;
struct BackupSlot;
struct CacheFill;
struct CacheFillResult;
struct CachePoll;
struct CacheRenewal;
struct CacheRenewalResult;
struct CacheRevocations;
struct CommandResult;
struct FrozenShard;
struct ReadManyRequest;
struct ReadManyResult;
struct ReadRequest;
struct ReadResult;
struct RelayedCall;
struct ReleaseReadSnapshot;
struct ScanRequest;
struct ScanResult;
struct ScanShardsRequest;
struct ScanShardsResult;
struct ShardMap;
struct SubscribeRequest;
struct SubscribeResult;
struct TakeReadSnapshot;
struct TakenReadSnapshot;
struct WatchRequest;
struct WatchResult;
namespace txn {
struct ReadBatch;
}  // namespace txn
namespace rebalance {
struct ChangeMembers;
struct CreateReplica;
struct DestroyReplica;
struct NodeReport;
struct ReplicaStatus;
struct StatusRequest;
struct TransferAnswer;
}  // namespace rebalance
namespace node {
struct CompactProgress;
struct CompactRequest;
struct GatherAnswer;
struct JoinAnswer;
struct JoinRequest;
struct RaiseFormat;
struct ReadSnapshotStep;
struct ReadSnapshotStepResult;
struct ReportAnswer;
struct ReportChanges;
struct SnapshotClose;
struct SnapshotInfo;
struct SnapshotOpen;
struct SnapshotRead;
}  // namespace node
struct RawBytes;  // a body that the codec does not read; void stands for an empty one

struct MethodTraits {
  enum class Callers : std::uint8_t {
    kReaders,  // clients with the role read or higher, and nodes
    kWriters,  // the role write, except that a batch of gets and checks needs only read
    kAdmins,   // the role admin, except that most GET routes need only read
    kNodes,    // any node, also one that has not joined yet
    kMembers,  // nodes of this cluster
  };
  enum class Executor : std::uint8_t {
    kControl,  // the node's control plane
    kWorker,   // the worker of RpcRequest::shard
    kRange,    // the same, once caller and replica agree on the shard's hash range
  };
  // Decides how a request is measured, and what it may reserve.
  enum class Load : std::uint8_t { kOther, kGet, kScan, kWrite, kPoll };

  std::string_view name;
  std::uint8_t number;  // on the wire, so it never changes
  Callers callers;
  Executor executor;
  Load load;
};

// The types are those of a method's first release. The header that defines a body also has any
// longer forms, and says when they are sent.
//   name, number, callers, executor, load, request, response
#define DECREE_METHODS(ROW)                                                                    \
  ROW(kGetMap, 0, kReaders, kControl, kOther, void, ShardMap)                                  \
  ROW(kWrite, 1, kWriters, kRange, kWrite, BasicCommand<std::string>, CommandResult)           \
  ROW(kRead, 2, kReaders, kRange, kGet, ReadRequest, ReadResult)                               \
  ROW(kScan, 3, kReaders, kRange, kScan, ScanRequest, ScanResult)                              \
  ROW(kAdmin, 4, kAdmins, kControl, kOther, AdminRequest, AdminResponse)                       \
  ROW(kWatch, 5, kReaders, kRange, kPoll, WatchRequest, WatchResult)                           \
  ROW(kReadMany, 6, kReaders, kRange, kGet, ReadManyRequest, ReadManyResult)                   \
  ROW(kScanShards, 7, kReaders, kRange, kScan, ScanShardsRequest, ScanShardsResult)            \
  ROW(kBackupSlot, 8, kReaders, kRange, kOther, void, BackupSlot)                              \
  ROW(kBackupOpen, 9, kReaders, kRange, kOther, BackupOpen, FrozenShard)                       \
  ROW(kBackupRead, 10, kReaders, kWorker, kOther, BackupRead, RawBytes)                        \
  ROW(kBackupClose, 11, kReaders, kWorker, kOther, BackupClose, void)                          \
  ROW(kCompact, 12, kMembers, kWorker, kOther, node::CompactRequest, node::CompactProgress)    \
  ROW(kRaiseFormat, 13, kMembers, kControl, kOther, node::RaiseFormat, FormatLevel)            \
  ROW(kReportChanges, 14, kMembers, kControl, kOther, node::ReportChanges, node::ReportAnswer) \
  ROW(kReadClock, 15, kMembers, kControl, kOther, void, WallMs)                                \
  ROW(kJoin, 16, kNodes, kControl, kOther, node::JoinRequest, node::JoinAnswer)                \
  ROW(kGather, 17, kNodes, kControl, kOther, void, node::GatherAnswer)                         \
  ROW(kReport, 18, kMembers, kControl, kOther, rebalance::NodeReport, node::ReportAnswer)      \
  ROW(kCreateReplica, 19, kMembers, kControl, kOther, rebalance::CreateReplica, void)          \
  ROW(kDestroyReplica, 20, kMembers, kControl, kOther, rebalance::DestroyReplica, void)        \
  ROW(kReplicaStatus, 21, kMembers, kWorker, kOther, rebalance::StatusRequest,                 \
      rebalance::ReplicaStatus)                                                                \
  ROW(kChangeMembers, 22, kMembers, kWorker, kOther, rebalance::ChangeMembers,                 \
      rebalance::TransferAnswer)                                                               \
  ROW(kSnapshotOpen, 23, kMembers, kWorker, kOther, node::SnapshotOpen, node::SnapshotInfo)    \
  ROW(kSnapshotRead, 24, kMembers, kWorker, kOther, node::SnapshotRead, RawBytes)              \
  ROW(kSnapshotClose, 25, kMembers, kWorker, kOther, node::SnapshotClose, void)                \
  ROW(kRelay, 26, kMembers, kControl, kOther, RelayedCall, RawBytes)                           \
  ROW(kReadBatch, 27, kMembers, kRange, kGet, txn::ReadBatch, CommandResult)                   \
  ROW(kSubscribe, 28, kReaders, kWorker, kPoll, SubscribeRequest, SubscribeResult)             \
  ROW(kTakeReadSnapshot, 29, kReaders, kRange, kOther, TakeReadSnapshot, TakenReadSnapshot)    \
  ROW(kReleaseReadSnapshot, 30, kReaders, kWorker, kOther, ReleaseReadSnapshot, void)          \
  ROW(kReadSnapshotStep, 31, kMembers, kWorker, kOther, node::ReadSnapshotStep,                \
      node::ReadSnapshotStepResult)                                                            \
  ROW(kFillCache, 32, kReaders, kRange, kGet, CacheFill, CacheFillResult)                      \
  ROW(kPollCache, 33, kReaders, kWorker, kPoll, CachePoll, CacheRevocations)                   \
  ROW(kRenewCache, 34, kReaders, kWorker, kPoll, CacheRenewal, CacheRenewalResult)

// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are names and types
#define DECREE_METHOD_TRAITS(name, number, callers, executor, load, request, response)          \
  MethodTraits{#name, number, MethodTraits::Callers::callers, MethodTraits::Executor::executor, \
               MethodTraits::Load::load},
inline constexpr std::array kMethods{DECREE_METHODS(DECREE_METHOD_TRAITS)};
#undef DECREE_METHOD_TRAITS

#define DECREE_METHOD_NAME(name, number, ...) name = number,
enum class Method : std::uint8_t { DECREE_METHODS(DECREE_METHOD_NAME) kMax = kMethods.size() - 1 };
#undef DECREE_METHOD_NAME

template <Method>
struct MethodTypes;
#define DECREE_METHOD_TYPES(method, index, callers, executor, load, request, response)          \
  template <>                                                                                   \
  struct MethodTypes<Method::method> {                                                          \
    static_assert(kMethods[index].name == #method, "the rows must be in the order of numbers"); \
    using Request = request;                                                                    \
    using Response = response;                                                                  \
  };
DECREE_METHODS(DECREE_METHOD_TYPES)
#undef DECREE_METHOD_TYPES

// Calls visit.operator()<method>(), so the visitor must compile for every method.
template <class Visitor>
void VisitMethod(Method method, Visitor visit) {
#define DECREE_METHOD_CASE(name, ...) \
  case Method::name:                  \
    return visit.template operator()<Method::name>();
  switch (method) { DECREE_METHODS(DECREE_METHOD_CASE) }
#undef DECREE_METHOD_CASE
}
// NOLINTEND(bugprone-macro-parentheses)

template <Method kMethod>
using RequestOf = typename MethodTypes<kMethod>::Request;
template <Method kMethod>
using ResponseOf = typename MethodTypes<kMethod>::Response;

// The codec refuses a number above kMax.
constexpr const MethodTraits& TraitsOf(Method method) {
  return kMethods[static_cast<std::size_t>(method)];
}
constexpr bool IsBetweenNodes(Method method) {
  return TraitsOf(method).callers == MethodTraits::Callers::kMembers;
}
constexpr bool IsForClients(Method method) {
  return !IsBetweenNodes(method) && TraitsOf(method).callers != MethodTraits::Callers::kNodes;
}
constexpr bool IsForControlPlane(Method method) {
  return TraitsOf(method).executor == MethodTraits::Executor::kControl;
}
// The client calls that only a node with a replica of the shard can answer. Other nodes relay them.
constexpr bool IsShardCall(Method method) {
  return IsForClients(method) && !IsForControlPlane(method);
}

}  // namespace decree
