#include "server/net/auth/guard.h"

#include <algorithm>
#include <fstream>
#include <utility>

#include "kv/text/token_file.h"
#include "kv/text/whole_text.h"
#include "server/net/throttled_log.h"

namespace decree::net {
namespace {

Instant Now() {
  return Instant{std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1)};
}

Result<std::vector<TokenEntry>> ReadTokens(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  const auto content = text::ReadText(file, kMaxAuthFileBytes);
  if (!content) {
    return Error(Errc::kInvalidArgument,
                 "cannot read the token file '" + path + "': " + content.error().detail());
  }
  auto tokens = ParseAuthFile(*content);
  if (tokens) return tokens;
  return Error(Errc::kInvalidArgument,
               "invalid token file '" + path + "', " + tokens.error().detail());
}

}  // namespace

Result<std::unique_ptr<Guard>> Guard::Open(TlsFiles tls, std::string auth_file, LogSink log) {
  std::unique_ptr<Guard> guard(
      new Guard(std::move(tls), std::move(auth_file), Throttled(std::move(log))));
  if (const Status read = guard->Reload(); !read) return read.error();
  return guard;
}

bool Guard::AdmitsHost(std::string_view host) const {
  if (allowed_hosts.Admits(host)) return true;
  const auto name = HostNameOf(host);
  return name && (name == HostNameOf(own_page) || name == HostNameOf(own_admin_page));
}

Status Guard::Reload() {
  const Status tls = ReloadTls();
  const Status tokens = ReloadTokens();
  return tls ? tokens : tls;
}

Status Guard::ReloadTls() {
  if (!tls_files_.any()) return {};
  auto tls = TlsContext::Load(tls_files_);
  if (!tls) return tls.error();
  if (const auto current = this->tls()) {
    const Status usable =
        CheckReplacement(current->Check(advertised_host_), (*tls)->Check(advertised_host_));
    if (!usable) {
      return Error(Errc::kInvalidArgument, "cannot use the certificate '" + tls_files_.cert +
                                               "': " + usable.error().detail());
    }
    WarnOfFaults(**tls);
  }
  std::lock_guard lock(mutex_);
  tls_ = std::move(*tls);
  return {};
}

void Guard::CheckCertificateFor(std::string advertised_host) {
  advertised_host_ = std::move(advertised_host);
  if (const auto current = tls()) WarnOfFaults(*current);
}

void Guard::WarnOfFaults(const TlsContext& tls) const {
  if (!log_) return;
  const CertificateReport report = tls.Check(advertised_host_);
  for (const auto& [fault, text] : report.faults) {
    log_(LogLevel::kWarn,
         "nodes and clients may reject the certificate '" + tls_files_.cert + "': " + text);
  }
}

Status Guard::ReloadTokens() {
  if (auth_file_.empty()) return {};
  auto tokens = ReadTokens(auth_file_);
  if (!tokens) return tokens.error();
  std::lock_guard lock(mutex_);
  of_file_ = std::move(*tokens);
  Merge();
  return {};
}

void Guard::SetClusterTokens(std::vector<TokenEntry> tokens) {
  std::lock_guard lock(mutex_);
  of_cluster_ = std::move(tokens);
  Merge();
}

// Of a token that both know, the file of this node says what it allows.
void Guard::Merge() {
  std::map<TokenHash, Access> all;
  for (const TokenEntry& entry : of_file_) all.insert_or_assign(entry.hash, entry.access);
  if (of_cluster_) {
    for (const TokenEntry& entry : *of_cluster_) all.emplace(entry.hash, entry.access);
  }
  tokens_ = std::move(all);
  ++generation_;
}

std::shared_ptr<const TlsContext> Guard::tls() const {
  std::lock_guard lock(mutex_);
  return tls_;
}

// Looks at all of them, so that the time it takes says nothing.
std::optional<Access> Guard::With(const TokenHash& token) const {
  std::lock_guard lock(mutex_);
  const Access* found = nullptr;
  for (const auto& [hash, access] : tokens_) found = SameHash(hash, token) ? &access : found;
  if (found != nullptr) return *found;
  const std::atomic<bool>* const awaits_restore = awaits_restore_;
  const bool may_come = !of_cluster_ || (awaits_restore != nullptr && *awaits_restore);
  return may_come ? std::nullopt : std::optional(Access{});
}

std::string Guard::FindTokenName(const std::function<bool(const TokenHash&)>& matches) const {
  const std::lock_guard lock(mutex_);
  for (const TokenEntry& entry : of_file_) {
    if (matches(entry.hash)) return entry.name;
  }
  if (!of_cluster_) return {};
  const auto found = std::ranges::find_if(*of_cluster_, matches, &TokenEntry::hash);
  return found == of_cluster_->end() ? std::string() : found->name;
}

bool Guard::StillAdmits(Pass& pass) const {
  const std::uint64_t now = generation();
  if (pass.generation == now) return true;
  pass.generation = now;
  if (!pass.token) return true;
  const auto access = With(*pass.token);
  return access && access->role != Role::kNone && access->prefix == pass.prefix;
}

bool Guard::NoteUnknown(const Visitor& visitor) {
  std::uint32_t count = 0;
  {
    std::lock_guard lock(mutex_);
    count = failures_.Count(visitor.address, Now());
  }
  if (log_ && count <= FailureLimit::kAllowed) {
    const bool last = count == FailureLimit::kAllowed;
    log_(LogLevel::kWarn, "rejected an unknown token from " + visitor.address +
                              (last ? "; further warnings are temporarily suppressed" : ""));
  }
  return count <= FailureLimit::kAllowed;
}

}  // namespace decree::net
