#include "server/node/upgrade/old_restore_wait.h"

#include <algorithm>
#include <string_view>

namespace decree::node {

Status CheckNoOldRestoreWait(const ControlContext& node, Catalogs& catalogs) {
  if (!node.config.backup.restore_if_new || node.format_level >= kFormatLevel8) return {};
  const auto is_saved = [&](std::string_view key) {
    return std::ranges::any_of(catalogs.Working(), [&](Catalog* catalog) {
      const auto saved = catalog->disk().GetMeta(key);
      return saved && *saved == Encode(node.cluster());
    });
  };
  if (!is_saved("restore_wait_began") || is_saved("restore_wait_ended")) return {};
  return Error(Errc::kImpossible,
               "release 0.7.0 had not finished --restore-if-new on this node. Let it finish, or "
               "restore again with empty data directories. To serve what the store holds, start "
               "without the flag");
}

}  // namespace decree::node
