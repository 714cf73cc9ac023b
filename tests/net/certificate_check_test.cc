#include "kv/auth/certificate_check.h"

#include <gmock/gmock.h>

#include "tests/net/certificates.h"

namespace decree {
namespace {

class CertificateCheckTest : public testing::Test {
 protected:
  static std::vector<CertificateFault> Faults(const TlsFiles& files, const std::string& host) {
    const CertificateReport report = TlsContext::Load(files).value()->Check(host);
    std::vector<CertificateFault> kinds;
    kinds.reserve(report.faults.size());
    for (const auto& [kind, text] : report.faults) kinds.push_back(kind);
    return kinds;
  }

  Authority authority_;
};

TEST_F(CertificateCheckTest, TheAdvertisedHostMustBeNamed) {
  const TlsFiles files = authority_.Issue("a", "IP:127.0.0.1,IP:::1,DNS:*.decree.test");
  for (const char* host : {"", "127.0.0.1", "::1", "n1.decree.test"}) {
    EXPECT_THAT(Faults(files, host), testing::IsEmpty()) << host;
  }
  for (const char* host : {"127.0.0.2", "decree.test"}) {
    EXPECT_THAT(Faults(files, host), testing::ElementsAre(CertificateFault::kHost)) << host;
  }
}

TEST_F(CertificateCheckTest, IssuerAndClientUseMatterOnlyWithACa) {
  const Authority other;
  TlsFiles files = authority_.Issue("a", "IP:127.0.0.1", "serverAuth");
  files.ca = other.OnlyCa().ca;
  EXPECT_THAT(Faults(files, ""),
              testing::ElementsAre(CertificateFault::kChain, CertificateFault::kClientUse));
  files.ca.clear();
  EXPECT_THAT(Faults(files, ""), testing::IsEmpty());
  EXPECT_THAT(Faults(authority_.IssueToClient("b"), ""),
              testing::ElementsAre(CertificateFault::kServerUse));
}

TEST_F(CertificateCheckTest, AReplacementMayKeepFaultsButNotAddThem) {
  const CertificateReport sound{};
  const CertificateReport misnamed{{{CertificateFault::kHost, "host"}}};
  const CertificateReport expired{{{CertificateFault::kDates, "expired"}}};
  EXPECT_FALSE(CheckReplacement(sound, misnamed));
  EXPECT_FALSE(CheckReplacement(misnamed, expired));
  EXPECT_TRUE(CheckReplacement(misnamed, misnamed));
  EXPECT_TRUE(CheckReplacement(expired, misnamed));
}

}  // namespace
}  // namespace decree
