// demo
#include "bench/demo/demo.h"
#include "client/cli/input/input_flags.h"

namespace decree::cli {

void AddDemoCommand(CLI::App& app, Context& context) {
  auto args = std::make_shared<DemoArgs>();
  auto* demo = app.add_subcommand("demo",
                                  "Demonstrate live rebalancing on a local cluster.\n"
                                  "Starts three nodes, imports records, adds a fourth node under "
                                  "load, verifies every record and prints a summary.");
  demo->add_option("--input", args->input,
                   "Records to import, in any format that import reads. The default is this "
                   "machine's APT package index.")
      ->type_name("FILE");
  input::AddInputFlags(*demo, args->input_options);
  demo->add_option("--decreed", args->decreed,
                   "Path of decreed. By default, it is taken from this program's directory.")
      ->type_name("FILE");
  demo->add_option("--shards", args->shards, "Number of shards; a power of two.")
      ->capture_default_str();
  demo->add_option("--phase-seconds", args->phase_seconds,
                   "Duration of the load before and after rebalancing, in seconds.")
      ->check(CLI::Range(1, 600))
      ->capture_default_str();
  demo->add_option("--rate", args->rate, "Requests per second through the C++ client.")
      ->check(CLI::Range(1.0, 1e6))
      ->capture_default_str();
  demo->add_option("--http-rate", args->http_rate, "Requests per second over HTTP.")
      ->check(CLI::Range(1.0, 1e6))
      ->capture_default_str();
  demo->add_flag("--kill", args->kill, "Also kill a node under load (SIGKILL) and restart it.");
  demo->add_flag("--keep", args->keep, "Keep the nodes' data and logs.");
  demo->callback(
      [&context, args] { context.run = [args](Context& c) { return Demo(c, *args).Run(); }; });
}

}  // namespace decree::cli
