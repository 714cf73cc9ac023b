// Node::Backup and Node::Restore: the code of the command line, carried by the node's own links.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "decree/node.h"
#include "server/embedded/local_backend.h"

namespace decree {

// `target` and `source` are directories, or URLs of locations.
Status BackUpNode(const std::shared_ptr<NodeGate>& gate, const std::string& target,
                  NodeBackupOptions options);
Result<RestoreSummary> RestoreNode(const std::shared_ptr<NodeGate>& gate, const std::string& source,
                                   const RestoreOptions& options, NodeId node,
                                   const std::vector<std::string>& data_directories);
Status CreateBackupLocation(const std::string& url);
Status AbandonRestoreOfNode(const std::shared_ptr<NodeGate>& gate);

}  // namespace decree
