#include "kv/auth/certificate_check.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <memory>
#include <new>

#include "kv/base/check.h"

namespace decree {
namespace {

std::int64_t ExpiryOf(const X509* certificate) {
  ASN1_TIME* const epoch = ASN1_TIME_set(nullptr, 0);
  int days = 0;
  int seconds = 0;
  ASN1_TIME_diff(&days, &seconds, epoch, X509_get0_notAfter(certificate));
  ASN1_TIME_free(epoch);
  return std::int64_t{days} * 24 * 3600 + seconds;
}

std::string SubjectOf(const X509* certificate) {
  std::array<char, 256> text{};
  if (certificate != nullptr) {
    X509_NAME_oneline(X509_get_subject_name(certificate), text.data(), text.size());
  }
  return text.data();
}

struct Verification {
  CertificateReport& report;
  bool as_server = false;
};

// OpenSSL's verification callback. It always continues, so that every fault is found.
int RecordFault(int ok, X509_STORE_CTX* check) {
  if (ok != 0) return 1;
  const auto& run = *static_cast<Verification*>(X509_STORE_CTX_get_app_data(check));
  auto& faults = run.report.faults;
  const int error = X509_STORE_CTX_get_error(check);
  const std::string text = std::string(X509_verify_cert_error_string(error)) + " (subject " +
                           SubjectOf(X509_STORE_CTX_get_current_cert(check)) + ")";
  if (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID) {
    faults.emplace(CertificateFault::kDates, text);
  } else if (error != X509_V_ERR_INVALID_PURPOSE) {
    faults.emplace(CertificateFault::kChain, "verification against the CA failed: " + text);
  } else if (run.as_server) {
    faults.emplace(CertificateFault::kServerUse, "serverAuth is required: " + text);
  } else {
    faults.emplace(CertificateFault::kClientUse, "clientAuth is required: " + text);
  }
  return 1;
}

void VerifyChain(SSL_CTX* context, Verification run) {
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              X509_STORE_CTX_free);
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(context, static_cast<void*>(&intermediates));
  if (!check || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context),
                                    SSL_CTX_get0_certificate(context), intermediates) != 1) {
    throw std::bad_alloc();
  }
  X509_STORE_CTX_set_default(check.get(), run.as_server ? "ssl_server" : "ssl_client");
  X509_STORE_CTX_set_flags(check.get(), X509_VERIFY_PARAM_get_flags(SSL_CTX_get0_param(context)));
  X509_STORE_CTX_set_app_data(check.get(), &run);
  X509_STORE_CTX_set_verify_cb(check.get(), RecordFault);
  X509_verify_cert(check.get());
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    run.report.valid_until_s =
        std::min(run.report.valid_until_s, ExpiryOf(sk_X509_value(chain, i)));
  }
}

bool NamesHost(X509* certificate, const std::string& host) {
  constexpr int kNotAnAddress = -2;
  const int found = X509_check_ip_asc(certificate, host.c_str(), 0);
  if (found != kNotAnAddress) return found == 1;
  return X509_check_host(certificate, host.data(), host.size(),
                         X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, nullptr) == 1;
}

}  // namespace

CertificateReport CheckCertificate(SSL_CTX* context, bool has_ca, const std::string& host) {
  X509* const certificate = SSL_CTX_get0_certificate(context);
  DECREE_CHECK(certificate != nullptr);
  CertificateReport report;
  report.valid_until_s = ExpiryOf(certificate);
  VerifyChain(context, {report, true});
  if (has_ca) {
    VerifyChain(context, {report, false});
  } else {
    report.faults.erase(CertificateFault::kChain);
  }
  if (!host.empty() && !NamesHost(certificate, host)) {
    report.faults.emplace(CertificateFault::kHost,
                          "subjectAltName does not include the advertised host " + host);
  }
  ERR_clear_error();
  return report;
}

Status CheckReplacement(const CertificateReport& current, const CertificateReport& next) {
  if (current.faults.contains(CertificateFault::kDates)) return {};
  for (const auto& [fault, text] : next.faults) {
    if (!current.faults.contains(fault)) return Error(Errc::kInvalidArgument, text);
  }
  return {};
}

}  // namespace decree
