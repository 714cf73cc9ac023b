// upgrade finalize
#include <string>

#include "client/cli/context.h"
#include "kv/base/format_level.h"

namespace decree::cli {
namespace {

int FinalizeUpgrade(Context& context) {
  int exit = kExitOk;
  const auto cluster = context.AdminGet<admin::Cluster>("/v1/admin/cluster", &exit);
  if (!cluster) return exit;
  const auto answer =
      context.Admin<admin::Upgrade>("POST", "/v1/admin/upgrade:finalize", json::value(), &exit);
  if (!answer) return exit;
  // An older placement leader knows no level above its own, and reports success.
  if (answer->format_level < kNewestFormatLevel) {
    return context.FailWith(kExitError,
                            "node " + CellText(cluster->leader) + " supports only format level " +
                                CellText(answer->format_level),
                            "upgrade all nodes first");
  }
  if (context.json_wanted()) return context.Show(answer->json, {});
  const std::string level = CellText(answer->format_level);
  const std::string before = CellText(answer->previous_format_level);
  if (level == before) {
    context.out << "the format level is already " << level << ", the newest\n";
  } else {
    context.out << "raised the format level from " << before << " to " << level << "\n";
  }
  return kExitOk;
}

}  // namespace

void AddUpgradeCommand(CLI::App& app, Context& context) {
  auto* upgrade = app.add_subcommand("upgrade", "Finish a rolling upgrade.");
  upgrade->require_subcommand(1);
  upgrade
      ->add_subcommand("finalize",
                       "Raise the cluster's format level now. Afterwards no node can be "
                       "downgraded.\nUnless the nodes run with --auto-finalize off, this happens "
                       "by itself ten minutes after the last one was upgraded.")
      ->callback([&context] { context.run = FinalizeUpgrade; });
}

}  // namespace decree::cli
