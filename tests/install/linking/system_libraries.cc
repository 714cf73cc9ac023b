// Uses the system's RocksDB, gflags, OpenSSL, zlib and curl beside the archive's libraries.
//   system_libraries [--merge] KEYS    leaves so many keys in the RocksDB database "source"
#include <curl/curl.h>
#include <gflags/gflags.h>
#include <openssl/ssl.h>
#include <rocksdb/db.h>
#include <rocksdb/merge_operator.h>
#include <zlib.h>

#include <iostream>
#include <string>

#include "decree/c.h"
#include "decree/node.h"

// NOLINTNEXTLINE: the macro's names and static objects are those of gflags.
DEFINE_bool(merge, false, "Leave a merge in the log, which cannot be read without its operator");

namespace {

struct KeepNewest : rocksdb::AssociativeMergeOperator {
  bool Merge(const rocksdb::Slice& /*key*/, const rocksdb::Slice* /*old*/,
             const rocksdb::Slice& value, std::string* merged,
             rocksdb::Logger* /*logger*/) const override {
    *merged = value.ToString();
    return true;
  }
  const char* Name() const override { return "KeepNewest"; }
};

bool FillRocksDb(int keys) {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.merge_operator = std::make_shared<KeepNewest>();
  rocksdb::DB* opened = nullptr;
  if (!rocksdb::DB::Open(options, "source", &opened).ok()) return false;
  const std::unique_ptr<rocksdb::DB> db(opened);
  rocksdb::WriteBatch batch;
  for (int i = 0; i < keys; ++i) {
    if (!batch.Put("key" + std::to_string(10'000'000 + i), std::to_string(i)).ok()) return false;
  }
  if (!db->Write({}, &batch).ok() || !db->Flush({}).ok()) return false;
  return !FLAGS_merge || db->Merge({}, "merged", "1").ok();
}

// The library's exceptions, error category and callbacks must work in a program that was compiled
// with another compiler or Boost.
bool UseCppLibrary() {
  const auto node = decree::Node::Open({.dirs = {"cpp-data"}, .shards = 1}).value();
  const decree::Client db = node->client();
  node->WaitReady(std::chrono::minutes(1)).value();
  const auto refuse = [](decree::Transaction&) -> decree::Status { return decree::Errc::kLocked; };
  try {
    db.Transact(refuse).value();
  } catch (const boost::system::system_error& error) {
    const std::error_code code = error.code();
    return error.code() == decree::Errc::kLocked && code.message() == error.code().message();
  }
  return false;
}

bool UseCLibrary() {
  decree_t* db = nullptr;
  const char* const settings[] = {"shards=1", nullptr};
  const int code = decree_open("c-data", settings, &db, nullptr);
  decree_close(db);
  return code == DECREE_OK;
}

}  // namespace

int main(int argc, char** argv) {
  gflags::ParseCommandLineFlags(&argc, &argv, true);
  SSL_CTX* const tls = SSL_CTX_new(TLS_client_method());
  if (argc != 2 || tls == nullptr || curl_global_init(CURL_GLOBAL_ALL) != CURLE_OK) return 2;
  SSL_CTX_free(tls);
  if (!FillRocksDb(std::stoi(argv[1])) || !UseCppLibrary() || !UseCLibrary()) return 1;
  std::cout << zlibVersion() << " " << curl_version() << "\n";
  return 0;
}
