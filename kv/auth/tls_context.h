// Certificates and keys, ready for connections: what a node or a client shows, and whom it trusts.
// One context serves both ends of connections; each connection begins with a session of it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "decree/result.h"
#include "kv/auth/certificate_check.h"

// As OpenSSL has them.
struct ssl_st;
struct ssl_ctx_st;

namespace decree {

// Paths of PEM files; empty: none.
struct TlsFiles {
  std::string cert;  // with the certificates between it and the CA
  std::string key;
  std::string ca;  // who signs the certificates of others
  bool any() const { return !cert.empty() || !key.empty() || !ca.empty(); }
};

class TlsContext {
 public:
  // kInvalidArgument names the file and what is wrong with it.
  static Result<std::shared_ptr<const TlsContext>> Load(const TlsFiles& files);
  // Fails as Load does, but also takes a certificate or a key alone.
  static Status CheckFiles(const TlsFiles& files);
  ~TlsContext();
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // A session that belongs to the caller (TlsStream takes it). The side that dials checks that the
  // certificate is signed by the CA and names the host, a name or an address.
  ssl_st* NewDialled(const std::string& host) const;
  // The side that accepts asks for a certificate if there is a CA, and refuses a wrong one.
  ssl_st* NewAccepted() const;

  // What peers that dial `host` would now find wrong with the own certificate, if there is one.
  CertificateReport Check(const std::string& host) const;
  // The earliest expiry in the own certificate's chain, in seconds since 1970; 0: there is none.
  std::int64_t valid_until_s() const { return valid_until_s_; }

 private:
  explicit TlsContext(ssl_ctx_st* context) : context_(context) {}
  static Result<std::shared_ptr<const TlsContext>> LoadGiven(const TlsFiles& files);
  ssl_st* NewSession() const;

  ssl_ctx_st* const context_;
  bool has_ca_ = false;
  std::int64_t valid_until_s_ = 0;
};

// What the certificate of the other side lets it be; it was checked when the connection began.
enum class TlsIdentity {
  kNone,    // it has shown none
  kClient,  // one that may not be used by servers
  kNode,
};
TlsIdentity IdentityOf(const ssl_st* session);

}  // namespace decree
