#include "kv/routing/cache/cache_client.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace decree {
namespace {

constexpr std::uint64_t kCachePollTimeoutMs = 3 * kMaxCachePollWait.count();
constexpr std::uint64_t kCacheRenewalTimeoutMs = 2'000;
// The grant takes until the leader's next heartbeat, which is less than a third of a lease.
constexpr int kRenewAfterPercent = 45;

class CacheFillRequest final : public ShardRequest {
 public:
  CacheFillRequest(const Operation& get, RegistrationId registration)
      : ShardRequest({DeliveryMode::kRead, get.timeout, get.retry, SizeOf(get)}),
        fill_{get.key, registration, {}} {}

  Destination Locate(RoutingTable& table) override { return {table.ranges()->Locate(fill_.key)}; }
  void Encode(const SessionRef& /*session*/, RpcRequest& attempt) const override {
    attempt.method = Method::kFillCache;
    attempt.body = decree::Encode(fill_);
  }
  bool Decode(const std::string& body, OperationResult& result) const override {
    Result<CacheFillResult> filled = decree::Decode<CacheFillResult>(body);
    if (!filled) return false;
    result.code = filled->row.version == 0 ? Errc::kNotFound : Errc::kOk;
    result.read = std::move(filled->row);
    result.cache_terms = filled->terms;
    return true;
  }

 private:
  const CacheFill fill_;
};

}  // namespace

// ---- fills ----

std::uint64_t CacheClient::Get(Operation&& get, OperationCallback done) {
  if (!table_) {
    table_ = get.cache;
    admission_.emplace(table_->capacity());
  }
  DECREE_CHECK(table_ == get.cache && get.kind == OperationKind::kGet);
  table_->CountMiss();
  std::optional<Fill> fill = BeginFill(get);
  if (!fill) return runner_.caller().Send(MakeGetRequest(std::move(get)), std::move(done));
  const RegistrationId id = fill->registration ? fill->registration->name().id : 0;
  auto filled = [this, fill = *std::move(fill),
                 done = std::move(done)](OperationResult&& result) mutable {
    OnFilled(std::move(fill), result);
    if (done) done(std::move(result));
  };
  return runner_.caller().Send(std::make_unique<CacheFillRequest>(get, id), std::move(filled));
}

// None: the get is an ordinary one.
std::optional<CacheClient::Fill> CacheClient::BeginFill(const Operation& get) {
  const RoutingTable& routes = runner_.table();
  if (closed_ || get.consistency == Consistency::kStale) return std::nullopt;
  const KeyHash hash = CacheHashOf(get.key);
  if (!routes.ranges() || !routes.HasReached(kFormatLevel8)) {
    admission_->OnMiss(hash);
    return std::nullopt;
  }
  const ShardId shard = routes.ranges()->Locate(get.key);
  // A sole voter reads its own rows as fast as a cache would.
  const NodeId self = courier().self();
  if (self && routes.NodesOf(shard, false) == std::vector{self}) return std::nullopt;
  const auto found = registrations_.find(shard);
  const Registration registration = found != registrations_.end() ? found->second : nullptr;
  const Instant now = Now();
  if (registration && table_->Holds(get.key, now)) {
    const bool was_active = registration->IsActive(now);
    registration->OnReadWithoutLease(now);
    if (!was_active && registration->IsActive(now)) Activate(registration);
    return std::nullopt;
  }
  if (!admission_->OnMiss(hash) || fills_.contains(hash)) return std::nullopt;
  if (!registration && !registering_.insert(shard).second) return std::nullopt;
  fills_.emplace(hash, false);
  return Fill{get.key, shard, registration, now};
}

void CacheClient::OnFilled(Fill&& fill, const OperationResult& result) {
  const KeyHash hash = CacheHashOf(fill.key);
  const bool overtaken = fills_.at(hash) && !DECREE_BUG(OVERTAKEN_FILL_IS_CACHED);
  fills_.erase(hash);
  if (!fill.registration) registering_.erase(fill.shard);
  if (closed_ || (result.code != Errc::kOk && result.code != Errc::kNotFound)) return;
  const CacheTerms& terms = result.cache_terms;
  if (!fill.registration) {
    if (terms.registration == 0 || result.shard != fill.shard) return;
    fill.registration = std::make_shared<CacheRegistration>(
        ShardRegistration{fill.shard, terms.registration}, result.node);
    const bool is_new = registrations_.emplace(fill.shard, fill.registration).second;
    DECREE_CHECK(is_new);
  }
  if (terms.registration != fill.registration->name().id) return End(fill.registration);
  if (overtaken) SOMETIMES(cache_fill_overtaken);
  if (!terms.cacheable || overtaken || fill.registration->ended()) return;
  if (table_->IsTooLarge(fill.key.size() + result.read.value.size())) {
    return admission_->OnRevoked(hash, /*was_used=*/false);
  }
  const bool expires = terms.valid_ns != 0 && !DECREE_BUG(CACHE_IGNORES_TTL);
  table_->Insert(std::move(fill.key), result.read,
                 expires ? fill.sent + Duration{terms.valid_ns} : kNever,
                 fill.registration->lease());
  if (!fill.registration->IsActive(Now())) Activate(fill.registration);
}

// Asks for a lease at once, and from then on in each round of renewals.
void CacheClient::Activate(const Registration& registration) {
  registration->Activate(Now());
  SendSoon();
  outboxes_[registration->node()].renewed.push_back(registration);
  if (std::exchange(renewing_, true)) return;
  renewal_.Set(runner_.executor(), Now() + renew_every_, [this] { RenewActive(); });
}

// The release lets writes go on, so the entries must be gone before it.
void CacheClient::End(const Registration& registration) {
  if (registration->ended()) return;
  SOMETIMES(cache_registration_ended);
  registration->End();
  SendSoon();
  outboxes_[registration->node()].released.push_back(registration->name());
  registrations_.erase(registration->name().shard);
}

void CacheClient::Release() {
  while (!registrations_.empty()) End(Registration(registrations_.begin()->second));
  SendRenewals();
  Close();
}

void CacheClient::Close() {
  closed_ = true;
  for (const Registration& registration : registrations_ | std::views::values) registration->End();
  registrations_.clear();
  outboxes_.clear();
  renewal_.Cancel();
  scope_.Cancel();
}

// ---- revocations ----

void CacheClient::Poll(const Registration& registration) {
  if (std::exchange(registration->polling, true)) return;
  const CachePoll poll{registration->name().id, registration->processed(), {}};
  courier().Call(
      registration->node(),
      MakeCall<Method::kPollCache>(registration->name().shard, kCachePollTimeoutMs, poll),
      scope_.Guard(
          [this, registration](const RpcResponse& response) { OnPolled(registration, response); }));
}

void CacheClient::OnPolled(const Registration& registration, const RpcResponse& response) {
  if (registration->ended()) return;
  registration->polling = false;
  const Result<CacheRevocations> revoked = DecodeResponse<Method::kPollCache>(response);
  if (response.code != Errc::kOk || !revoked) return End(registration);
  if (DECREE_BUG(ACKNOWLEDGED_BEFORE_DROPPED)) {
    registration->OnRevoked(revoked->keys.size());
    Poll(registration);
  }
  for (const KeyHash hash : revoked->keys) {
    if (const auto fill = fills_.find(hash); fill != fills_.end()) fill->second = true;
    const CacheTable::Revoked entry = table_->Revoke(hash);
    if (entry == CacheTable::Revoked::kNothing) continue;
    admission_->OnRevoked(hash, entry == CacheTable::Revoked::kUsed);
  }
  if (registration->polling) return;
  registration->OnRevoked(revoked->keys.size());
  if (registration->MayBlockWrites(Now())) Poll(registration);
}

// ---- leases ----

void CacheClient::RenewActive() {
  const Instant now = Now();
  renewing_ = false;
  for (const Registration& registration : registrations_ | std::views::values) {
    if (!registration->WantsRenewal(now)) continue;
    outboxes_[registration->node()].renewed.push_back(registration);
    renewing_ = true;
  }
  SendRenewals();
  if (renewing_) renewal_.Set(runner_.executor(), now + renew_every_, [this] { RenewActive(); });
}

// Call it before adding to an outbox.
void CacheClient::SendSoon() {
  if (outboxes_.empty()) runner_.executor().Post(scope_.Guard([this] { SendRenewals(); }));
}

void CacheClient::SendRenewals() {
  for (auto& [node, outbox] : std::exchange(outboxes_, {})) {
    std::erase_if(outbox.renewed, [](const Registration& one) { return one->ended(); });
    CacheRenewal renewal{.released = std::move(outbox.released)};
    for (const Registration& registration : outbox.renewed) {
      Poll(registration);
      renewal.renewed.push_back(registration->name());
    }
    // The shard only selects the worker that gathers the grants.
    const ShardId shard = (renewal.renewed.empty() ? renewal.released : renewal.renewed)[0].shard;
    auto renewed = [this, registrations = std::move(outbox.renewed),
                    asked = Now()](const RpcResponse& response) {
      OnRenewed(registrations, DECREE_BUG(CACHE_LEASE_FROM_GRANT) ? Now() : asked, response);
    };
    courier().Call(node, MakeCall<Method::kRenewCache>(shard, kCacheRenewalTimeoutMs, renewal),
                   scope_.Guard(std::move(renewed)));
  }
}

void CacheClient::OnRenewed(const std::vector<Registration>& registrations, Instant asked,
                            const RpcResponse& response) {
  const Result<CacheRenewalResult> result = DecodeResponse<Method::kRenewCache>(response);
  if (response.code != Errc::kOk || !result || result->grants.size() != registrations.size()) {
    for (const Registration& registration : registrations) End(registration);
    return;
  }
  for (const auto& [registration, grant] : std::views::zip(registrations, result->grants)) {
    registration->OnGrant(grant, asked);
    if (grant.lease_ns > 0) renew_every_ = Duration{grant.lease_ns} / 100 * kRenewAfterPercent;
  }
}

}  // namespace decree
