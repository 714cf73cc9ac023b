// From which rows a replica's stored log can be replayed. A repair relies on that when it installs
// rows that are older than the replica's own.
//
// A stored vote at or below the stored watermark counts as the chosen value. That fails for a vote
// from before a transfer, because the watermark later passes over the transferred slots unseen. So
// the log is trimmed to the slot of transferred rows. A crash can lose that trim, and each opening
// must therefore make up for it before the replica writes anything.
#pragma once

#include "consensus/output.h"

namespace decree::node {

// The lowest slot from which `log` holds every slot up to its watermark. At least `log.trimmed`.
Slot LowestReplayStart(const consensus::Recovered& log);

// Whether the log must be trimmed to the rows: they hold a slot for which it cannot show the chosen
// value, and which a later watermark would cover. `stored` must have `config` and `applied` set.
bool RowsPassLog(ReplicaId self, const consensus::Recovered& stored);

}  // namespace decree::node
