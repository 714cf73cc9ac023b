#include "kv/auth/tls_context.h"

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <new>
#include <set>
#include <system_error>

#include "kv/text/whole_text.h"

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

// A key with a passphrase is refused: nobody is there to type it.
int NoPassphrase(char*, int, int, void*) { return -1; }

using OwnedBio = std::unique_ptr<BIO, decltype(&BIO_free)>;

class PemFileSource final : public text::ByteSource {
 public:
  explicit PemFileSource(const std::string& path)
      : file_(BIO_new_file(path.c_str(), "re"), BIO_free) {}

  Result<std::size_t> Read(char* buffer, std::size_t size) override {
    const int count = file_ ? BIO_read(file_.get(), buffer, static_cast<int>(size)) : -1;
    if (count < 0) return Error(Errc::kIo, LastError());
    return static_cast<std::size_t>(count);
  }

 private:
  const OwnedBio file_;
};

// The certificate, and then its chain.
bool UseCertificates(SSL_CTX* context, BIO* pem) {
  using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;
  const Certificate own(PEM_read_bio_X509_AUX(pem, nullptr, NoPassphrase, nullptr), X509_free);
  if (!own || SSL_CTX_use_certificate(context, own.get()) != 1) return false;
  while (true) {
    const Certificate issuer(PEM_read_bio_X509(pem, nullptr, NoPassphrase, nullptr), X509_free);
    if (!issuer) break;
    if (SSL_CTX_add1_chain_cert(context, issuer.get()) != 1) return false;
  }
  const auto end = ERR_peek_last_error();
  if (ERR_GET_LIB(end) != ERR_LIB_PEM || ERR_GET_REASON(end) != PEM_R_NO_START_LINE) return false;
  ERR_clear_error();
  return true;
}

bool UsePrivateKey(SSL_CTX* context, BIO* pem) {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(pem, nullptr, NoPassphrase, nullptr), EVP_PKEY_free);
  // A key of another algorithm is taken without a look at the certificate.
  const bool has_certificate = SSL_CTX_get0_certificate(context) != nullptr;
  return key && SSL_CTX_use_PrivateKey(context, key.get()) == 1 &&
         (!has_certificate || SSL_CTX_check_private_key(context) == 1);
}

// Also lists each authority's name once, so that a client can choose its certificate.
bool TrustAuthorities(SSL_CTX* context, BIO* pem) {
  const auto free_all = [](STACK_OF(X509_INFO) * all) {
    sk_X509_INFO_pop_free(all, X509_INFO_free);
  };
  const std::unique_ptr<STACK_OF(X509_INFO), decltype(free_all)> items(
      PEM_X509_INFO_read_bio(pem, nullptr, NoPassphrase, nullptr), free_all);
  if (!items) return false;
  const auto before = [](const X509_NAME* a, const X509_NAME* b) {
    return X509_NAME_cmp(a, b) < 0;
  };
  std::set<const X509_NAME*, decltype(before)> names(before);
  X509_STORE* const store = SSL_CTX_get_cert_store(context);
  for (int i = 0; i < sk_X509_INFO_num(items.get()); ++i) {
    const X509_INFO* const item = sk_X509_INFO_value(items.get(), i);
    if (item->crl != nullptr && X509_STORE_add_crl(store, item->crl) != 1) return false;
    if (item->x509 == nullptr) continue;
    if (X509_STORE_add_cert(store, item->x509) != 1) return false;
    const bool is_new = names.insert(X509_get_subject_name(item->x509)).second;
    if (is_new && SSL_CTX_add_client_CA(context, item->x509) != 1) return false;
  }
  if (names.empty()) ERR_raise(ERR_LIB_X509, X509_R_NO_CERTIFICATE_FOUND);
  return !names.empty();
}

// OpenSSL's own functions for files read them without a bound. An empty path is no error.
Status LoadPem(SSL_CTX* context, const char* what, const std::string& path,
               bool (*use)(SSL_CTX*, BIO*)) {
  constexpr std::size_t kMaxPemBytes = std::size_t{16} << 20;  // a system's CAs take 200 KiB
  if (path.empty()) return {};
  const auto wrong = [&](const std::string& reason) {
    return Error(Errc::kInvalidArgument,
                 std::string("cannot load ") + what + " '" + path + "': " + reason);
  };
  PemFileSource file(path);
  const Result<std::string> bytes = text::ReadBytes(file, kMaxPemBytes);
  if (!bytes) return wrong(bytes.error().detail());
  const OwnedBio pem(BIO_new_mem_buf(bytes->data(), static_cast<int>(bytes->size())), BIO_free);
  if (!pem || !use(context, pem.get())) return wrong(LastError());
  return {};
}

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
  Status loaded = LoadPem(context, "the certificate", files.cert, UseCertificates);
  if (loaded) loaded = LoadPem(context, "the private key", files.key, UsePrivateKey);
  if (loaded) loaded = LoadPem(context, "the CA certificate", files.ca, TrustAuthorities);
  if (!loaded) return loaded.error();
  if (!files.ca.empty()) {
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
