#include "server/node/control/startup/metadata_check.h"

namespace decree::node {

Status CheckIdentityCoversLog(Catalog& catalog) {
  const Result<std::optional<Identity>> identity = catalog.LoadIdentity();
  if (!identity) return identity.error();
  if (*identity || catalog.disk().log().Replicas().empty()) return {};
  return Error(Errc::kCorruption,
               catalog.disk().path() + "/meta lacks the node's identity, but the log has records");
}

Status CheckShellsCoverRows(Catalog& catalog) {
  const Result<std::vector<ReplicaKey>> rows = catalog.disk().ListRows();
  if (!rows) return rows.error();
  for (const ReplicaKey& key : *rows) {
    const Result<std::optional<ReplicaShell>> shell = catalog.LoadShell(key);
    const Result<ReplicaId> removed = catalog.LoadTombstone(key.shard);
    if (!shell || !removed) return shell ? removed.error() : shell.error();
    if (*shell || key.replica <= *removed) continue;
    return Error(Errc::kCorruption, catalog.disk().path() + "/meta lacks the record of " +
                                        catalog.disk().RowsPath(key));
  }
  return {};
}

Error WithRecoveryAdvice(const Error& error) {
  if (error != Errc::kCorruption) return error;
  return {error.code(),
          error.detail() +
              "; to see what a single node can save, run decreed --recover all with the same "
              "--data (embedded: Node::Recover or decree_recover)"};
}

}  // namespace decree::node
