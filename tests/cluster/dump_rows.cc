// Prints the rows of a stopped node's directory, without applying its log.
//
//   decree-dump-rows DIRECTORY
//
// Each line is "OWNER KEY VALUE", with the key and the value in hexadecimal. The owner is "meta",
// or SHARD-REPLICA. Opening the directory changes it as the start of a node does.
#include <iostream>
#include <memory>
#include <string>
#include <string_view>

#include "kv/engine/rocksdb/disk/file_disk.h"

namespace decree::store {
namespace {

void AppendHex(std::string& line, std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  line += ' ';
  for (const char byte : bytes) {
    line += kDigits[static_cast<unsigned char>(byte) >> 4];
    line += kDigits[static_cast<unsigned char>(byte) & 15];
  }
}

void PrintRow(std::string line, std::string_view key, std::string_view value) {
  AppendHex(line, key);
  AppendHex(line, value);
  std::cout << line << '\n';
}

Status DumpRows(const std::string& directory) {
  const auto disk = OpenFileDisk({.path = directory});
  if (!disk) return disk.error();
  const auto records = (*disk)->ListMeta("");
  if (!records) return records.error();
  for (const auto& [key, value] : *records) PrintRow("meta", key, value);
  const auto replicas = (*disk)->ListRows();
  if (!replicas) return replicas.error();
  for (const ReplicaKey& key : *replicas) {
    const auto engine = (*disk)->OpenRows(key);
    if (!engine) return engine.error();
    const std::string owner =
        std::to_string(key.shard.value) + "-" + std::to_string(key.replica.value);
    const std::unique_ptr<RowView> view = (*engine)->View();
    const std::unique_ptr<RowCursor> cursor = view->NewCursor();
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
      PrintRow(owner, cursor->key(), cursor->value());
    }
    if (!cursor->status()) return cursor->status();
  }
  return {};
}

}  // namespace
}  // namespace decree::store

int main(int argc, char** argv) {
  if (argc != 2) {
    std::cerr << "usage: decree-dump-rows DIRECTORY\n";
    return 2;
  }
  const decree::Status dumped = decree::store::DumpRows(argv[1]);
  if (!dumped) std::cerr << dumped.error().ToString() << '\n';
  return dumped ? 0 : 1;
}
