// dev: a cluster inside this process, for trying things
#include <sys/resource.h>

#include <filesystem>
#include <iostream>
#include <thread>

#include "bench/demo/demo_cluster.h"
#include "client/cli/commands/admin_poll.h"
#include "client/cli/commands/stall_reporter.h"
#include "client/cli/context.h"
#include "client/cli/interrupt.h"
#include "client/cli/temp_dir.h"
#include "decree/node.h"

namespace decree::cli {
namespace {

struct DevArgs {
  std::uint32_t nodes = 3;
  std::uint32_t shards = kAutoShards;
  std::uint32_t port = 0;
  std::uint32_t http_port = 0;
  std::string data;
  std::vector<std::string> cors_origins;
};

using Nodes = std::vector<std::unique_ptr<Node>>;

NodeOptions OptionsOf(const DevArgs& args, const std::string& data, const Nodes& running) {
  NodeOptions options;
  options.dirs = {data + "/node-" + std::to_string(running.size() + 1)};
  const auto address = [&running](std::uint32_t first) {
    return "127.0.0.1:" + std::to_string(first == 0 ? 0 : first + running.size());
  };
  options.listen = address(args.port);
  options.http = address(args.http_port);
  options.cors_origins = args.cors_origins;
  options.shards = args.shards;
  options.workers = 1;
  for (const auto& node : running) {
    options.join.push_back("127.0.0.1:" + std::to_string(node->rpc_port()));
  }
  return options;
}

void Describe(Context& context, const Nodes& nodes, const std::string& data) {
  Table table{{"NODE", "RPC", "HTTP"}, {}};
  json::array listed;
  std::string endpoints;
  for (const auto& node : nodes) {
    const std::string rpc = "127.0.0.1:" + std::to_string(node->rpc_port());
    const std::string http = "127.0.0.1:" + std::to_string(node->http_port());
    table.rows.push_back({std::to_string(node->id()), rpc, "http://" + http});
    listed.push_back(json::object{{"id", node->id()}, {"rpc", rpc}, {"http", http}});
    endpoints += (endpoints.empty() ? "" : ",") + rpc;
  }
  if (context.json_wanted()) {
    context.out << json::serialize(json::object{{"nodes", listed}, {"data", data}}) << std::endl;
    return;
  }
  PrintTable(context.out, Format::kTable, table);
  context.out << "\ndashboard: http://127.0.0.1:" << nodes.front()->http_port() << "/ui/\ndata in "
              << data << "\ntry:\n  export DECREE_ENDPOINTS=" << endpoints
              << "\n  decree put hello world && decree get hello && decree status\n"
              << "  curl http://127.0.0.1:" << nodes.front()->http_port()
              << "/v1/kv/hello\nPress Ctrl-C to stop." << std::endl;
}

// Nodes hold a few files open for every replica, and a library leaves the process's limits alone.
void RaiseOpenFileLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  [[maybe_unused]] const int best_effort = ::setrlimit(RLIMIT_NOFILE, &limit);
}

// The cluster serves before its shards are replicated, so the user would not notice a failure.
void ReportStalledReplication(Context& context, const Nodes& nodes) {
  Client db = nodes.front()->client();
  StallReporter stalls(db);
  while (!Interrupted()) {
    const auto began = PollClock::now();
    const auto cluster = bulk::CallAdmin<admin::Cluster>(db, "GET", "cluster");
    if (cluster && Healthy(*cluster, nodes.size())) return;
    context.err << stalls.Observe(cluster ? cluster->shards_healthy : 0) << std::flush;
    PauseAfterPoll(began);
  }
}

int Dev(Context& context, const DevArgs& args) {
  const InterruptGuard guard;
  auto temporary = TempDir::Make("decree-dev");
  if (!temporary) return context.Fail(temporary.error());
  const std::string data = args.data.empty() ? temporary->path() : args.data;
  RaiseOpenFileLimit();
  Nodes nodes;
  while (nodes.size() < args.nodes && !Interrupted()) {
    auto node = Node::Open(OptionsOf(args, data, nodes));
    if (!node) return context.Fail(node.error());
    nodes.push_back(std::move(*node));
  }
  if (!Interrupted()) {
    Describe(context, nodes, data);
    ReportStalledReplication(context, nodes);
  }
  while (!Interrupted()) std::this_thread::sleep_for(std::chrono::milliseconds(100));
  if (!context.json_wanted()) context.out << "\nstopping" << std::endl;
  while (!nodes.empty()) {
    nodes.back()->Stop(std::chrono::seconds(2));
    nodes.pop_back();
  }
  return kExitInterrupted;
}

}  // namespace

void AddDevCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<DevArgs>();
  auto* dev =
      app.add_subcommand("dev", "Run a local development cluster in one process, until Ctrl-C.");
  dev->add_option("--nodes", args->nodes, "Number of nodes.")
      ->check(CLI::Range(1, 16))
      ->capture_default_str();
  dev->add_option("--shards", args->shards, "Number of shards: a power of two, or auto.")
      ->transform([](const std::string& text) {
        return text == "auto" ? std::to_string(kAutoShards) : text;
      })
      ->default_str("auto");
  dev->add_option("--port", args->port,
                  "Native port of the first node, such as 4740. The others take the next ones. By "
                  "default, free ports are chosen.")
      ->check(CLI::Range(0, 65535));
  dev->add_option("--http-port", args->http_port, "The same for HTTP, such as 4780.")
      ->check(CLI::Range(0, 65535));
  dev->add_option("--data", args->data,
                  "Keep the data in this directory instead of a temporary one.")
      ->type_name("DIR");
  dev->add_option("--cors-origins", args->cors_origins,
                  "Let web pages of these origins, such as http://localhost:5173, use the data "
                  "API.")
      ->delimiter(',')
      ->type_name("ORIGIN,...");
  dev->callback([&context, args] { context.run = [args](Context& c) { return Dev(c, *args); }; });
}

}  // namespace decree::cli
