// decree debug bundle: what a maintainer asks for first, in one folder. No keys and no values.
#include <filesystem>
#include <fstream>

#include "client/bulk/cluster_time.h"
#include "client/cli/bench_machine.h"
#include "client/cli/context.h"
#include "client/src/transport/node_calls.h"
#include "kv/base/shell_word.h"

namespace decree::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::pair<const char*, const char*> kFacts[] = {
    {"cluster.json", "/v1/admin/cluster"},
    {"nodes.json", "/v1/admin/nodes"},
    {"shards.json", "/v1/admin/shards"},
    {"placement.json", "/v1/admin/placement"},
    {"moves.json", "/v1/admin/moves"},
    {"settings.json", "/v1/admin/settings"},
    {"decrees.json", "/v1/admin/decrees?last=10000"},
};

class Bundle {
 public:
  Bundle(Context& context, fs::path folder) : context_(context), folder_(std::move(folder)) {}

  Status Collect() {
    std::error_code failed;
    if (fs::exists(folder_, failed)) {
      return Error(Errc::kPreconditionFailed, folder_.string() + " already exists");
    }
    fs::create_directories(folder_, failed);
    if (failed) return Error(Errc::kIo, folder_.string() + ": " + failed.message());
    // Some file systems have no permissions to set.
    fs::permissions(folder_, fs::perms::owner_all, failed);
    Write("about.txt", About());
    std::optional<admin::Nodes> listed;
    for (const auto& [name, target] : kFacts) {
      const auto reply = context_.db().Admin("GET", target);
      if (!Take(name, reply) || std::string_view(name) != "nodes.json") continue;
      if (const auto nodes = ParseJson<admin::Nodes>(reply->body)) listed = *nodes;
    }
    for (const admin::Node& node : listed.value_or(admin::Nodes()).nodes) {
      if (!node.removed()) AskNode(CellText(node.id));
    }
    if (!listed) AskNodesOfTheMap();
    if (!missing_.empty()) Write("missing.txt", missing_);
    return written_ ? Status() : Error(Errc::kIo, "cannot write to " + folder_.string());
  }

  std::size_t answers() const { return answers_; }
  const std::string& missing() const { return missing_; }

 private:
  std::string About() const {
    return "decree " DECREE_VERSION "\nendpoints: " + context_.endpoints +
           "\ntime: " + std::to_string(bulk::WallMsNow()) +
           " ms since 1970\nclient machine: " + json::serialize(MachineJson(MeasureSync(folder_))) +
           '\n';
  }

  // Without a majority nobody lists the nodes, but each has the last map.
  void AskNodesOfTheMap() {
    const auto options = context_.ConnectOptions();
    if (!options) return;
    auto keys = client::LoadKeys(*options);
    if (!keys) return;
    client::NodeCalls calls(options->endpoints, std::move(*keys));
    const auto map = calls.FetchMap(context_.timeout());
    if (!map) return Miss("node-*", map.error());
    for (const NodeAddress& node : (*map)->nodes) AskNode(ToString(node.node));
  }

  // What only the node itself knows. Another one carries the question to it, so that it need not be
  // in reach from here.
  void AskNode(const std::string& id) {
    const std::string begin = "node-" + id + '-';
    const auto reply = context_.db().Admin("GET", "/v1/admin/nodes/" + id + ":inspect");
    const auto told = bulk::ParseAnswer<admin::NodeItself>(reply);
    if (!told || reply->status != 200) return Miss(begin + "*", reply);
    Write(begin + "state.txt",
          "version = " + told->version + "\nready = " + (told->ready ? "true\n" : "false\n"));
    Write(begin + "settings.toml", told->settings);
    Write(begin + "metrics.txt", told->metrics);
    std::string log;
    for (const admin::LogLine& line : told->log) {
      log += CellText(line.time) + ' ' + line.level + ' ' + line.line + '\n';
    }
    Write(begin + "log.txt", log);
    ++answers_;
  }

  bool Take(const std::string& name, const Result<AdminReply>& reply) {
    const bool told = reply && reply->status == 200;
    if (told) {
      Write(name, reply->body);
      ++answers_;
    } else {
      Miss(name, reply);
    }
    return told;
  }
  void Miss(const std::string& name, const Result<AdminReply>& reply) {
    missing_ += name + ": " + Printable(reply ? reply->body : reply.error().ToString()) + '\n';
  }
  void Write(const std::string& name, const std::string& text) {
    std::ofstream file(folder_ / name, std::ios::binary);
    using std::filesystem::perms;
    std::error_code unsupported;  // The folder is private in any case.
    std::filesystem::permissions(folder_ / name, perms::owner_read | perms::owner_write,
                                 unsupported);
    file << text;
    file.close();
    written_ = written_ && file;
  }

  Context& context_;
  const fs::path folder_;
  std::string missing_;
  std::size_t answers_ = 0;
  bool written_ = true;
};

int MakeBundle(Context& context, const std::string& folder) {
  Bundle bundle(context, folder);
  const Status collected = bundle.Collect();
  if (!collected && collected.error() == Errc::kPreconditionFailed) {
    return context.FailWith(kExitPrecondition, collected.error().ToString(),
                            "choose a directory that does not exist yet");
  }
  if (!collected) return context.Fail(collected.error());
  if (!bundle.missing().empty()) {
    context.err << "some items could not be collected (listed in missing.txt):\n"
                << bundle.missing();
  }
  if (bundle.answers() == 0) return kExitUnreachable;
  context.out << bundle.answers() << " responses saved in " << context.ForOutput(folder)
              << " (no keys or values); review the files, then run: tar -czf "
              << ShellPath(folder + ".tar.gz") << ' ' << ShellPath(folder) << '\n';
  return kExitOk;
}

}  // namespace

void AddDebugCommand(CLI::App& app, Context& context) {
  auto folder = std::make_shared<std::string>("decree-debug");
  auto* debug = app.add_subcommand("debug", "Collect a support bundle.");
  debug->require_subcommand(1);
  auto* bundle = debug->add_subcommand("bundle",
                                       "Save cluster state, settings, decrees, metrics and logs.\n"
                                       "The bundle contains no keys or values.");
  bundle->add_option("FOLDER", *folder, "Directory to create.")->capture_default_str();
  bundle->callback([&context, folder] {
    context.run = [folder](Context& c) { return MakeBundle(c, *folder); };
  });
}

}  // namespace decree::cli
