// What the doors of a node show of it, and what they ask of whoever comes: certificates and tokens.
// Any thread; read again while the doors are open, for whoever comes from then on.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "decree/result.h"
#include "kv/auth/tls_context.h"
#include "kv/auth/token.h"
#include "kv/base/log_sink.h"
#include "kv/base/time.h"
#include "server/net/auth/allowed_hosts.h"
#include "server/net/auth/failure_limit.h"

namespace decree::net {

// The other end of an accepted connection.
struct Visitor {
  TlsIdentity certificate = TlsIdentity::kNone;
  std::string address = {};  // without a port
};

// What somebody was let in with who stays for long.
struct Pass {
  std::uint64_t generation = 0;  // Guard::generation() before he was
  std::optional<TokenHash> token = {};
  std::string prefix = {};
};

class Guard {
 public:
  // `auth_file` is the one with the tokens; empty: there are none. kInvalidArgument names the file
  // that cannot be used.
  static Result<std::unique_ptr<Guard>> Open(TlsFiles tls, std::string auth_file = {},
                                             LogSink log = {});
  // The same files again. What cannot be used stays as it was read before.
  Status Reload();
  // Warns of faults in the certificate, now and at each reload. Call before any Reload.
  void CheckCertificateFor(std::string advertised_host);
  // From a connection to the end of its handshake, with a farewell if that fails. For tests.
  Duration handshake_timeout = 10s;
  // host:port by which others are told to reach the HTTP port: a page there is one of this node.
  std::string own_page = {};
  std::string own_admin_page = {};  // the same of the port of administration, if it has its own
  AllowedHosts allowed_hosts = {};
  // Whether an HTTP request may have this Host: an allowed one, or the name of an own page.
  bool AdmitsHost(std::string_view host) const;

  // Null: connections are plain. Else what the next one is made with.
  std::shared_ptr<const TlsContext> tls() const;
  // Whether one must say who one is. If not, everybody may do everything.
  bool closed() const { return !tls_files_.ca.empty() || !auth_file_.empty(); }
  bool AdmitsNode(const Visitor& visitor) const {
    return !closed() || visitor.certificate == TlsIdentity::kNode;
  }

  // Those of the cluster, beside the ones of the file; in place of what was given before.
  void SetClusterTokens(std::vector<TokenEntry> tokens);
  // While the flag is set, a restore may still bring further tokens. It must outlive all calls.
  void SetRestoreFlag(const std::atomic<bool>& flag) { awaits_restore_ = &flag; }
  // Of somebody who shows no token: whoever has a certificate may do everything.
  Access Without(const Visitor& visitor) const {
    const bool known = !closed() || visitor.certificate != TlsIdentity::kNone;
    return {known ? Role::kAdmin : Role::kNone};
  }
  // Of whoever shows a token. Role kNone: it is unknown. Nullopt: so far, but this node has yet to
  // hear which ones the cluster has.
  std::optional<Access> With(const TokenHash& token) const;
  // The name of a token whose hash matches, preferring those of the file. Empty: there is none.
  std::string FindTokenName(const std::function<bool(const TokenHash&)>& matches) const;
  // False: his token is unknown by now, or has another prefix.
  bool StillAdmits(Pass& pass) const;
  // Notes that an unknown token was shown. False: so many were, from that address, that the next
  // ones are not worth an answer.
  bool NoteUnknown(const Visitor& visitor);
  // Grows when tokens change: what one of them allows may be something else.
  std::uint64_t generation() const { return generation_.load(std::memory_order_relaxed); }

 private:
  Guard(TlsFiles tls, std::string auth_file, LogSink log)
      : tls_files_(std::move(tls)), auth_file_(std::move(auth_file)), log_(std::move(log)) {}
  Status ReloadTls();
  void WarnOfFaults(const TlsContext& tls) const;
  Status ReloadTokens();
  void Merge();  // with the lock

  const TlsFiles tls_files_;
  const std::string auth_file_;
  const LogSink log_;
  std::string advertised_host_;
  std::atomic<std::uint64_t> generation_{0};
  std::atomic<const std::atomic<bool>*> awaits_restore_{nullptr};
  mutable std::mutex mutex_;
  std::shared_ptr<const TlsContext> tls_;
  std::vector<TokenEntry> of_file_;
  std::optional<std::vector<TokenEntry>> of_cluster_;  // none: not heard of yet
  std::map<TokenHash, Access> tokens_;                 // both
  FailureLimit failures_;                              // unknown tokens
};

}  // namespace decree::net
