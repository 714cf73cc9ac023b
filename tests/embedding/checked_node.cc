// A program that embeds a node until SIGTERM. It takes the flags that tests/cluster gives decreed.
// With --versions it also runs CheckedClients on the node, and with --cache on a remote client too;
// see tests/cluster/embedded_chaos.py.
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <list>
#include <map>
#include <sstream>

#include "decree/node.h"
#include "tests/embedding/checked_clients.h"

namespace {

using Flags = std::map<std::string, std::vector<std::string>>;

// The tests look for the level, as decreed writes it.
void Log(decree::LogLevel level, std::string_view line) {
  std::cerr << (level == decree::LogLevel::kError ? "level=error " : "") + std::string(line) + '\n';
}

[[noreturn]] void Fail(const std::string& reason) {
  Log(decree::LogLevel::kError, reason);
  _exit(1);
}

decree::NodeOptions OptionsOf(const Flags& flags) {
  const auto value = [&](const char* name, const char* otherwise) -> std::string {
    return flags.contains(name) ? flags.at(name).back() : otherwise;
  };
  const auto number = [&](const char* name, const char* otherwise) {
    return static_cast<std::uint32_t>(std::stoul(value(name, otherwise)));
  };
  decree::NodeOptions options{.dirs = flags.at("--data"),
                              .listen = flags.at("--listen").back(),
                              .http = flags.at("--http").back(),
                              .insecure = true};
  std::istringstream addresses(value("--join", ""));
  for (std::string address; std::getline(addresses, address, ',');) options.join.push_back(address);
  options.shards = value("--shards", "") == "auto" ? decree::kAutoShards : number("--shards", "2");
  options.replicas = number("--replicas", "3");
  options.bootstrap_expect = number("--bootstrap-expect", "0");
  options.name = value("--name", "");
  options.memory_bytes = std::uint64_t{number("--memory", "0MiB")} << 20;
  options.leases = value("--leases", "off") == "on";
  options.client_cache_bytes = std::uint64_t{number("--cache", "0MiB")} << 20;
  options.log = Log;
  options.on_fatal = Fail;
  return options;
}

void WritePorts(const decree::Node& node, const std::string& path) {
  std::ofstream(path + ".new") << "{\"node\":" << node.id() << ",\"rpc\":" << node.rpc_port()
                               << ",\"http\":" << node.http_port() << "}";
  std::filesystem::rename(path + ".new", path);
}

decree::SharedVersions& MapVersions(const std::string& path) {
  void* shared = mmap(nullptr, sizeof(decree::SharedVersions), PROT_READ | PROT_WRITE, MAP_SHARED,
                      open(path.c_str(), O_RDWR | O_CLOEXEC), 0);
  if (shared == MAP_FAILED) Fail("cannot map " + path);
  return *static_cast<decree::SharedVersions*>(shared);
}

decree::Client ConnectTo(const decree::Node& node, const Flags& flags) {
  const std::string& listen = flags.at("--listen").back();
  return decree::Client::Connect("decree://" + listen.substr(0, listen.rfind(':') + 1) +
                                 std::to_string(node.rpc_port()) +
                                 "/?insecure=true&cache=" + flags.at("--cache").back())
      .value();
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): the test reports the abort
int main(int argc, char** argv) {
  Flags flags;
  for (int i = 2; i < argc; i += 2) flags[argv[i - 1]].emplace_back(argv[i]);
  sigset_t stop;
  sigemptyset(&stop);
  sigaddset(&stop, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop, nullptr);  // before Open, so that its threads inherit this

  const auto opened = decree::Node::Open(OptionsOf(flags));
  if (!opened) Fail("cannot open: " + opened.error().ToString());
  decree::Node& node = **opened;
  WritePorts(node, flags.at("--ports-file").back());

  std::list<decree::CheckedClients> clients;
  if (flags.contains("--versions")) {
    decree::SharedVersions& versions = MapVersions(flags.at("--versions").back());
    clients.emplace_back(node.client(), versions);
    if (flags.contains("--cache")) clients.emplace_back(ConnectTo(node, flags), versions);
  }
  int received = 0;
  sigwait(&stop, &received);
  clients.clear();
  node.Stop(std::chrono::seconds(10));
}
