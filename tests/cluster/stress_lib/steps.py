"""The table of steps. A new step needs only its entry here."""
import collections
import enum

from stress_lib import (damage, faults, imports, locations, operations, redeploys, resources,
                        salvage, writes)

# feature    A life enables a random subset of the features. None is always enabled.
# kind       Where a plan puts it.
# weight     How often it is chosen among the enabled steps.
# draw       draw(planner) returns the step's arguments, or None if it does not apply now. It
#            never looks at the store, so a seed always gives the same steps.
# run        run(life, rng, **arguments) does it, and tells `life.history` what it writes.
Step = collections.namedtuple("Step", "feature kind weight draw run")


class Kind(enum.Enum):
    LOAD = enum.auto()  # writes enough to fill a new store
    WRITE = enum.auto()
    OPERATION = enum.auto()  # changes no key
    MEMBERSHIP = enum.auto()  # starts or removes nodes, or needs them undisturbed
    DISTURBANCE = enum.auto()  # may overlap the next step


EXCLUSIVE_KINDS = (Kind.MEMBERSHIP, Kind.DISTURBANCE)  # these wait for a disturbance to end


def _no_arguments(_planner):
    return {}


STEPS = {
    "import": Step("imports", Kind.LOAD, 4, imports.draw_import, imports.import_file),
    "resumed_import": Step("resumes", Kind.LOAD, 2, imports.draw_resumed_import,
                           imports.import_file),
    "sorted_batches": Step("sorted_batches", Kind.LOAD, 2, writes.draw_sorted_batches,
                           writes.sorted_batches),
    "puts": Step("puts", Kind.WRITE, 3, writes.draw_puts, writes.puts),
    "deletes": Step("deletes", Kind.WRITE, 3, writes.draw_deletes, writes.deletes),
    "prefix_delete": Step("deletes", Kind.WRITE, 2, writes.draw_prefix_delete,
                          writes.prefix_delete),
    "ttl_puts": Step("ttl", Kind.WRITE, 3, writes.draw_ttl_puts, writes.ttl_puts),
    "touches": Step("ttl", Kind.WRITE, 1.5, writes.draw_touches, writes.touches),
    "rate_limits": Step("ttl", Kind.WRITE, 1, _no_arguments, writes.rate_limits),
    "transactions": Step("transactions", Kind.WRITE, 3, writes.draw_transactions,
                         writes.transactions),
    "prefix_restore": Step("prefix_restores", Kind.WRITE, 3, locations.draw_prefix_restore,
                           locations.prefix_restore),
    "verify": Step(None, Kind.OPERATION, 0.5, _no_arguments, operations.verify),
    "snapshot": Step("snapshots", Kind.OPERATION, 4, operations.draw_snapshot, operations.snapshot),
    "release_snapshot": Step("snapshots", Kind.OPERATION, 0.5, _no_arguments,
                             operations.release_snapshot),
    "readers": Step("readers", Kind.OPERATION, 0.5, operations.draw_readers, operations.readers),
    "compact": Step("compactions", Kind.OPERATION, 5, operations.draw_compact, operations.compact),
    "idle": Step("idle", Kind.OPERATION, 2, operations.draw_idle, operations.idle),
    "backup": Step("backups", Kind.OPERATION, 2, operations.draw_backup, operations.backup),
    "upload": Step("locations", Kind.OPERATION, 3, locations.draw_upload, locations.upload),
    "split": Step("splits", Kind.OPERATION, 2, operations.draw_split, operations.split),
    "disk_drain": Step("drains", Kind.OPERATION, 1, operations.draw_disk_drain,
                       operations.disk_drain),
    "restore": Step("restores", Kind.MEMBERSHIP, 1, operations.draw_restore, operations.restore),
    "location_restore": Step("locations", Kind.MEMBERSHIP, 1, operations.draw_restore,
                             locations.restore),
    "redeploy": Step("locations", Kind.MEMBERSHIP, 1, redeploys.draw_redeploy, redeploys.redeploy),
    "join": Step("joins", Kind.MEMBERSHIP, 2, operations.draw_join, operations.join),
    "drain": Step("drains", Kind.MEMBERSHIP, 2, operations.draw_drain, operations.drain),
    "space": Step("space", Kind.MEMBERSHIP, 3, resources.draw_space, resources.space),
    "damage": Step("damage", Kind.MEMBERSHIP, 2, damage.draw_damage, damage.damage),
    "salvage": Step("salvages", Kind.MEMBERSHIP, 3, salvage.draw_salvage, salvage.salvage),
    "clean_stop": Step("stops", Kind.DISTURBANCE, 2, operations.draw_restart,
                       operations.clean_stop),
    "kill": Step("kills", Kind.DISTURBANCE, 3, operations.draw_restart, operations.kill),
    "shortage": Step("faults", Kind.DISTURBANCE, 3, faults.draw_shortage, faults.fail_calls),
    "read_error": Step("faults", Kind.DISTURBANCE, 1, faults.draw_read_error, faults.fail_calls),
    "refused_links": Step("faults", Kind.DISTURBANCE, 1, faults.draw_refused_links,
                          faults.fail_calls),
}
# With "embedded", the nodes of a life run inside a program instead of decreed.
FEATURES = (*dict.fromkeys(step.feature for step in STEPS.values() if step.feature), "embedded")
