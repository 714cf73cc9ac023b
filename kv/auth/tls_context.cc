#include "kv/auth/tls_context.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <new>
#include <system_error>

namespace decree {
namespace {

// Forward secrecy and authenticated encryption only; TLS 1.3 has nothing else.
constexpr char kCiphers[] = "ECDHE+AESGCM:ECDHE+CHACHA20";

// Empties OpenSSL's queue of errors. An errno says most, and otherwise the last error.
std::string LastError() {
  std::string text = "unknown OpenSSL error";
  int system_error = 0;
  while (const unsigned long code = ERR_get_error()) {
    if (ERR_SYSTEM_ERROR(code)) system_error = ERR_GET_REASON(code);
    const char* reason = ERR_reason_error_string(code);
    if (reason != nullptr) text = reason;
  }
  return system_error == 0 ? text : std::generic_category().message(system_error);
}

Error Wrong(const char* what, const std::string& path) {
  return {Errc::kInvalidArgument,
          std::string("cannot load ") + what + " '" + path + "': " + LastError()};
}

// A key with a passphrase is refused: nobody is there to type it.
int NoPassphrase(char*, int, int, void*) { return -1; }

}  // namespace

Result<std::shared_ptr<const TlsContext>> TlsContext::Load(const TlsFiles& files) {
  if (files.cert.empty() != files.key.empty()) {
    return Error(Errc::kInvalidArgument, "a TLS certificate and its key must be given together");
  }
  return LoadGiven(files);
}

Status TlsContext::CheckFiles(const TlsFiles& files) {
  const auto loaded = LoadGiven(files);
  return loaded ? Status() : loaded.error();
}

Result<std::shared_ptr<const TlsContext>> TlsContext::LoadGiven(const TlsFiles& files) {
  // An exit handler of the program may still connect, so OpenSSL must not clean up before it. This
  // has no effect if the program has initialized OpenSSL.
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
  ERR_clear_error();
  SSL_CTX* const context = SSL_CTX_new(TLS_method());
  if (context == nullptr) return Error(Errc::kIo, "cannot initialize OpenSSL: " + LastError());
  std::shared_ptr<TlsContext> tls(new TlsContext(context));
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_cipher_list(context, kCiphers);
  // No session is resumed: every connection is checked against the certificates of its time.
  SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);  // an idle connection stays small
  SSL_CTX_set_default_passwd_cb(context, NoPassphrase);
  if (!files.cert.empty()) {
    if (SSL_CTX_use_certificate_chain_file(context, files.cert.c_str()) != 1) {
      return Wrong("the certificate", files.cert);
    }
  }
  if (!files.key.empty()) {
    // A key of another algorithm is taken without a look at the certificate.
    if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        (!files.cert.empty() && SSL_CTX_check_private_key(context) != 1)) {
      return Wrong("the private key", files.key);
    }
  }
  if (!files.ca.empty()) {
    STACK_OF(X509_NAME)* const names = SSL_load_client_CA_file(files.ca.c_str());
    if (names == nullptr) return Wrong("the CA certificate", files.ca);
    SSL_CTX_set_client_CA_list(context, names);
    if (SSL_CTX_load_verify_file(context, files.ca.c_str()) != 1) {
      return Wrong("the CA certificate", files.ca);
    }
    // An intermediate CA may be the trust anchor, which admits less than its root would.
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    tls->has_ca_ = true;
  }
  tls->valid_until_s_ = tls->Check({}).valid_until_s;
  return std::shared_ptr<const TlsContext>(std::move(tls));
}

TlsContext::~TlsContext() { SSL_CTX_free(context_); }

CertificateReport TlsContext::Check(const std::string& host) const {
  if (SSL_CTX_get0_certificate(context_) == nullptr) return {};
  return CheckCertificate(context_, has_ca_, host);
}

// After OpenSSL's exit handler, only this call is safe, and it fails.
SSL* TlsContext::NewSession() const {
  return OPENSSL_init_crypto(0, nullptr) == 1 ? SSL_new(context_) : nullptr;
}

SSL* TlsContext::NewDialled(const std::string& host) const {
  SSL* const session = NewSession();
  if (session == nullptr) return nullptr;
  SSL_set_verify(session, SSL_VERIFY_PEER, nullptr);
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host.c_str()) != 1) {
    ERR_clear_error();  // it is a name
    SSL_set_hostflags(session, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    SSL_set1_host(session, host.c_str());
    SSL_set_tlsext_host_name(session, host.c_str());
  }
  return session;
}

SSL* TlsContext::NewAccepted() const {
  SSL* const session = NewSession();
  if (session == nullptr) return nullptr;
  SSL_set_verify(session, has_ca_ ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  return session;
}

TlsIdentity IdentityOf(const SSL* session) {
  X509* const certificate = session == nullptr ? nullptr : SSL_get0_peer_certificate(session);
  if (certificate == nullptr || SSL_get_verify_result(session) != X509_V_OK) {
    return TlsIdentity::kNone;
  }
  // Of a certificate that names no use every bit is set.
  const bool server = (X509_get_extended_key_usage(certificate) & XKU_SSL_SERVER) != 0;
  return server ? TlsIdentity::kNode : TlsIdentity::kClient;
}

}  // namespace decree
