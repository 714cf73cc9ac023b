// A program that embeds a node and runs CheckedClients on it until it is killed. It takes the flags
// that tests/cluster/harness.py gives decreed; see tests/cluster/embedded_chaos.py.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "decree/node.h"
#include "tests/embedding/checked_clients.h"

// NOLINTNEXTLINE(bugprone-exception-escape): the test reports the abort
int main(int argc, char** argv) {
  std::map<std::string, std::string> flags;
  for (int i = 2; i < argc; i += 2) flags[argv[i - 1]] = argv[i];
  decree::NodeOptions options{.dirs = {flags.at("--data")},
                              .listen = flags.at("--listen"),
                              .http = flags.at("--http"),
                              .insecure = true,
                              .shards = 2};
  if (flags.contains("--join")) options.join = {flags.at("--join")};
  options.log = [](decree::LogLevel, std::string_view line) { std::cerr << line << '\n'; };
  const auto node = decree::Node::Open(options).value();

  const std::string& ports = flags.at("--ports-file");
  std::ofstream(ports + ".new") << "{\"node\":" << node->id() << ",\"rpc\":" << node->rpc_port()
                                << ",\"http\":" << node->http_port() << "}";
  std::filesystem::rename(ports + ".new", ports);

  void* shared = mmap(nullptr, sizeof(decree::SharedVersions), PROT_READ | PROT_WRITE, MAP_SHARED,
                      open(flags.at("--versions").c_str(), O_RDWR | O_CLOEXEC), 0);
  if (shared == MAP_FAILED) return 1;
  const decree::CheckedClients clients(node->client(),
                                       *static_cast<decree::SharedVersions*>(shared));
  while (true) pause();
}
