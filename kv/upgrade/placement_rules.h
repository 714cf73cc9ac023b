// How the placement group applies commands while its replicated level is an old one. Replicas
// replay different stretches of an old log and must end with the same rows, so none of these rules
// may ever change. Every rule is true at the levels that this release runs.
#pragma once

#include "kv/base/bug.h"
#include "kv/base/format_level.h"
#include "kv/upgrade/old_levels.h"

namespace decree::upgrade {

struct PlacementRules {
  bool records_level = false;            // in a row, and a new node must name it to join
  bool repairs_in_place = false;         // a repair may put the new replica on the old one's disk
  bool splits_shards = false;            // otherwise a split is refused
  bool verifies_by_checksums = false;    // the default of move_verify
  bool grows_with_replicas = false;      // otherwise the group has at most three replicas
  bool drain_ends_maintenance = false;   // the one that began before the drain
  bool maintains_during_drain = false;   // otherwise that maintenance is refused
  bool resets_disk_high_mark = false;    // on a value of 0, which is otherwise refused
  bool keeps_unnamed_high_mark = false;  // otherwise a change of follower_reads stores it too
};

inline PlacementRules RulesOfPlacement(FormatLevel level) {
  return {
      .records_level = level >= kFormatLevel2 || DECREE_BUG(OLD_JOIN_REFUSED),
      .repairs_in_place = level >= kFormatLevel2,
      .splits_shards = level >= kFormatLevel3,
      .verifies_by_checksums = level >= kFormatLevel3 || DECREE_BUG(RAISE_KEEPS_FULL_VERIFY),
      .grows_with_replicas = level >= kFormatLevel5,
      .drain_ends_maintenance = level >= kFormatLevel5 || DECREE_BUG(OLD_DRAIN_ENDS_MAINTENANCE),
      .maintains_during_drain = level >= kFormatLevel5 || DECREE_BUG(OLD_DRAIN_ALLOWS_MAINTENANCE),
      .resets_disk_high_mark = level >= kFormatLevel6,
      .keeps_unnamed_high_mark = level >= kFormatLevel6 || DECREE_BUG(OLD_HIGH_MARK_NOT_STORED),
  };
}

}  // namespace decree::upgrade
