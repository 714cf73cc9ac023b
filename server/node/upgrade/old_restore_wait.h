// Release 0.7.0 kept the wait of --restore-if-new in each node's meta/, and not in the cluster.
#pragma once

#include "server/node/control/state/catalogs.h"
#include "server/node/control/state/control_context.h"

namespace decree::node {

// kImpossible: the node was stopped during such a wait, so it could serve half a store.
Status CheckNoOldRestoreWait(const ControlContext& node, Catalogs& catalogs);

}  // namespace decree::node
