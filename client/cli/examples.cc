#include "client/cli/examples.h"

namespace decree::cli {
namespace {

constexpr const char* kCommandExamples[] = {
    "decree get fruit/1",
    "decree get fruit/1 -o json",
    "decree put fruit/1 apple",
    "decree put lock/report worker-1 --if-absent --ttl 30s",
    "decree put session/42 ada --ttl 7d",
    "decree put images/logo - < logo.png",
    "decree del fruit/1",
    "decree del fruit/1 --if-version 7",
    "decree del --prefix session/",
    "decree cas fruit/1 apple pear",
    "decree add visits 1",
    "decree add stock/apples -5",
    "decree touch session/42 --ttl 7d",
    "decree scan --prefix fruit/",
    "decree scan --start a --end m --limit 100 --keys-only",
    "decree scan --prefix event/ --reverse --limit 10",
    "decree scan --prefix fruit/ --count",
    "decree watch --prefix fruit/",
    "decree import records.jsonl",
    "decree import users.csv --key-column id --value-column email --dry-run",
    "decree import paths.tsv --format tsv-raw --header",
    "decree import users.jsonl.gz --key-column user.id --value-column .",
    "decree export records.jsonl",
    "decree export records.csv.gz",
    "decree export - --prefix fruit/ --format tsv",
    "decree backup backups/monday",
    "decree backup s3://acme/decree",
    "decree backup verify backups/monday",
    "decree backup verify s3://acme/decree --at 2027-01-04T10:15:00Z",
    "decree backups init s3://acme/decree",
    "decree backups off",
    "decree backups list s3://acme/decree",
    "decree backups fetch s3://acme/decree backups/latest",
    "decree backups prune file:///mnt/backups/decree --keep 30d",
    "decree restore backups/monday",
    "decree restore s3://acme/decree",
    "decree restore --abandon",
    "decree restore s3://acme/decree --at 2027-01-04T10:15:00Z --prefix user/",
    "decree status -o json",
    "decree node list",
    "decree node drain 3",
    "decree node drain node-3 --wait",
    "decree node drain 4 5 6",
    "decree node drain 2 --for 10m",
    "decree node remove 3",
    "decree node remove 4 5 6",
    "decree node check-stop 2 3",
    "decree disk drain 2 /mnt/old --wait",
    "decree disk remove 2 /mnt/old",
    "decree shard show 7",
    "decree shard split 7 --watch",
    "decree shard split --to 16 --watch",
    "decree shard transfer-leader 7 --to 2",
    "decree check --shard 7",
    "decree upgrade finalize",
    "decree compact",
    "decree compact --shard 7 -o json",
    "decree snapshot list",
    "decree snapshot release --all",
    "decree token add shop --role write --prefix shop/ > shop.token",
    "decree token new ops --role admin --auth-file tokens.txt > ops.token",
    "decree token remove shop",
    "decree move start 7 --from 1 --to 4",
    "decree move list --all",
    "decree move show 12 --watch",
    "decree move cancel 12",
    "decree plan --explain",
    "decree rebalance off",
    "decree rebalance set move_rate_bytes_per_s 10MB",
    "decree rebalance set dead_node_delay_s 10m",
    "decree rebalance status --watch",
    "decree log --shard 7 --follow",
    "decree dev --nodes 3",
    "decree demo --input records.jsonl --kill",
    "decree bench put --in-flight 1,64 --seconds 10",
    "decree bench ycsb a b --html ycsb.html",
    "decree bench rebalance --closed-loop --html rebalance.html",
    "decree debug bundle",
    "decree man | man -l -",
    "decree help move start",
    "decree version",
    R"(echo '{"op":"put","key":"fruit/1","value":"apple"}' | decree batch -)",
    R"(echo '{"op":"add","key":"visits","delta":1}' | decree batch -)",
    "source <(decree completion bash)",
};

}  // namespace

std::vector<std::string> ExamplesFor(const std::string& path) {
  if (path == "decree") {
    return {
        "decree dev",
        "decree put fruit/1 apple",
        "decree get fruit/1",
        "decree scan --prefix fruit/",
        "decree --endpoints db1:4740,db2:4740 status",
        "decree move start 7 --from 1 --to 4 --watch",
    };
  }
  const std::string command = path + " ";
  std::vector<std::string> examples;
  for (const char* example : kCommandExamples) {
    if ((std::string(example) + " ").find(command) != std::string::npos) {
      examples.emplace_back(example);
    }
  }
  return examples;
}

}  // namespace decree::cli
