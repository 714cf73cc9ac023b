// A certificate authority for one test: keys and certificates in a folder of their own.
#pragma once

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#include <cstdio>
#include <filesystem>
#include <string>

#include "kv/auth/tls_context.h"

namespace decree {

class Authority {
 public:
  Authority() {
    char name[] = "/tmp/decree-ca-XXXXXX";
    folder_ = ::mkdtemp(name);
    key_ = EVP_EC_gen("P-256");
    certificate_ = Make(folder_, key_, "critical,CA:TRUE", nullptr, nullptr);
    Save("ca", key_, certificate_);
  }
  ~Authority() {
    X509_free(certificate_);
    EVP_PKEY_free(key_);
    std::filesystem::remove_all(folder_);
  }
  Authority(const Authority&) = delete;
  Authority& operator=(const Authority&) = delete;

  // `names` as openssl writes them: "IP:127.0.0.1". `usage`: "serverAuth,clientAuth".
  TlsFiles Issue(const std::string& name, const char* names = "IP:127.0.0.1",
                 const char* usage = "serverAuth,clientAuth") {
    EVP_PKEY* const key = EVP_EC_gen("P-256");
    X509* const certificate = Make(name, key, "CA:FALSE", names, usage);
    Save(name, key, certificate);
    X509_free(certificate);
    EVP_PKEY_free(key);
    return {Path(name + ".crt"), Path(name + ".key"), Path("ca.crt")};
  }
  TlsFiles IssueToClient(const std::string& name) { return Issue(name, nullptr, "clientAuth"); }
  TlsFiles OnlyCa() const { return {"", "", Path("ca.crt")}; }
  std::string Path(const std::string& file) const { return folder_ + "/" + file; }

 private:
  X509* Make(const std::string& name, EVP_PKEY* key, const char* constraints, const char* names,
             const char* usage) {
    X509* const made = X509_new();
    X509_set_version(made, X509_VERSION_3);
    ASN1_INTEGER_set(X509_get_serialNumber(made), ++serial_);
    X509_gmtime_adj(X509_getm_notBefore(made), -3600);
    X509_gmtime_adj(X509_getm_notAfter(made), 3600);
    X509_set_pubkey(made, key);
    X509_NAME_add_entry_by_txt(X509_get_subject_name(made), "CN", MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    X509* const issuer = certificate_ == nullptr ? made : certificate_;
    X509_set_issuer_name(made, X509_get_subject_name(issuer));
    Extend(made, NID_basic_constraints, constraints);
    if (names != nullptr) Extend(made, NID_subject_alt_name, names);
    if (usage != nullptr) Extend(made, NID_ext_key_usage, usage);
    X509_sign(made, key_, EVP_sha256());
    return made;
  }
  static void Extend(X509* certificate, int what, const char* value) {
    X509_EXTENSION* const extension = X509V3_EXT_conf_nid(nullptr, nullptr, what, value);
    X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
  }
  void Save(const std::string& name, EVP_PKEY* key, X509* certificate) const {
    BIO* file = BIO_new_file(Path(name + ".key").c_str(), "w");
    PEM_write_bio_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    BIO_free(file);
    file = BIO_new_file(Path(name + ".crt").c_str(), "w");
    PEM_write_bio_X509(file, certificate);
    BIO_free(file);
  }

  std::string folder_;
  EVP_PKEY* key_ = nullptr;
  X509* certificate_ = nullptr;
  long serial_ = 0;
};

}  // namespace decree
