// Checks a node's own certificate as its peers will. OpenSSL checks only the other side's.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "decree/result.h"

struct ssl_ctx_st;

namespace decree {

enum class CertificateFault : std::uint8_t { kDates, kChain, kServerUse, kClientUse, kHost };

struct CertificateReport {
  std::map<CertificateFault, std::string> faults;  // with a description of each
  std::int64_t valid_until_s = 0;  // the earliest expiry in the chain, in seconds since 1970
};

// `context` must have a certificate. Without a CA there are no other nodes, so the issuer and the
// use as a client are not checked. Neither is an empty `host`.
CertificateReport CheckCertificate(ssl_ctx_st* context, bool has_ca, const std::string& host);

// Fails if `next` has a kind of fault that `current` does not have. Some faults are harmless on a
// single node, whose certificate must remain renewable. An expired one may always be replaced.
Status CheckReplacement(const CertificateReport& current, const CertificateReport& next);

}  // namespace decree
