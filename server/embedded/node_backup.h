// Node::Backup and Node::Restore: the code of the command line, carried by the node's own links.
#pragma once

#include <memory>
#include <string>

#include "decree/node.h"
#include "server/embedded/local_backend.h"

namespace decree {

Status BackUpNode(const std::shared_ptr<NodeGate>& gate, const std::string& directory);
Status RestoreNode(const std::shared_ptr<NodeGate>& gate, const std::string& directory,
                   RestoreOptions options);

}  // namespace decree
