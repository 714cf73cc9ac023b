// What the only voter of a shard can tell from its own log at startup.
#pragma once

#include "consensus/output.h"

namespace decree::node {

// The highest slot up to which `recovered` proves every slot chosen; at least its watermark.
//
// A watermark is stored only with a later record, so that of an idle shard never passes the
// leader's barrier. Each start would then propose the barriers of all earlier starts again. But a
// sole voter is a majority, so its durable votes are chosen (P4).
//
// `recovered` must have its `config` and `applied` set, and its votes in the order of their slots.
Slot WatermarkWithSoleVotes(ReplicaId self, const consensus::Recovered& recovered);

}  // namespace decree::node
