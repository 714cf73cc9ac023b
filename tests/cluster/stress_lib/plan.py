"""Turns a seed into the steps of one life, without looking at a store."""
import collections
import random

from stress_lib import data
from stress_lib.faults import REFUSED_LINKS
from stress_lib.steps import EXCLUSIVE_KINDS, FEATURES, STEPS, Kind
from stress_lib.store import Shape

Plan = collections.namedtuple("Plan", "seed features shape steps")
PlannedStep = collections.namedtuple("PlannedStep", "name seed arguments")
# They cost little, and each meets the rows that any other feature has stored.
_COMMON_FEATURES = ("imports", "snapshots", "readers", "compactions")


class Planner:
    """What the `draw` of a step may know."""

    def __init__(self, rng, features):
        self.rng = rng
        self.features = features
        self.shape = None
        self.nodes = 0
        self._written = []  # of data.Keys
        self._taken = collections.Counter()
        # Most lives are small, so that there are many.
        self._load_limit = rng.choices((10, 24, 48), (6, 3, 1))[0] * data.MIB
        if "damage" in features:  # it reads every key many times
            self._load_limit //= 4

    def new_shape(self):
        rng = self.rng
        # Only peers can repair damage, and each replica is another chance to harm a file.
        damage = "damage" in self.features
        self.nodes = rng.choices((1, 2, 3, 4), (3.5, 2, 8, 1) if damage else (10, 2, 4, 1))[0]
        shards = rng.choices(("auto", 1, 2, 4, 8, 16),
                             (1, 0.5, 1.5, 5, 5, 1) if damage else (4, 3, 4, 3, 1, 1))[0]
        if self.shape and rng.random() < 0.6:  # the shards then stay near their thresholds
            shards = self.shape.shards
        replicas = (1, 1, 2, 3) if "drains" in self.features else (1, 3, 3)
        self.shape = Shape(
            nodes=self.nodes, founded_together=self.nodes > 1 and rng.random() < 0.6,
            shards=shards,
            replicas=rng.choice(replicas + (3, 3, 3) if damage else replicas),
            disks=rng.choices((1, 2), (4, 1))[0],
            memory=rng.choices((None, "128MiB", "256MiB"), (6, 2, 1))[0],
            link_error=(rng.choice(REFUSED_LINKS)
                        if "faults" in self.features and rng.random() < 0.3 else None),
            embedded="embedded" in self.features)
        return self.shape

    def take(self, name, limit):
        """Whether this is among the first `limit` calls with this name."""
        self._taken[name] += 1
        return self._taken[name] <= limit

    def keys_to_write(self, count, families=data.FAMILIES):
        """New keys after the written ones, or keys that replace them or lie between them."""
        rng = self.rng
        used = [keys.family for keys in self._written if keys.family in families]
        family = rng.choice(used if used and rng.random() < 0.6 else families)
        end = max((keys.numbers().stop for keys in self._written if keys.family == family),
                  default=0)
        first = rng.choice((0, end, rng.randint(0, end)))
        self._written.append(data.Keys(family, first, count, rng.choice((1, 1, 2, 3))))
        return self._written[-1]

    def written_keys(self, most):
        """Up to `most` keys of an earlier write."""
        if not self._written:
            return self.keys_to_write(most)
        keys = self.rng.choice(self._written)
        count = min(most, keys.count)
        first = self.rng.choice(keys.numbers()[:keys.count - count + 1])
        return keys._replace(first=first, count=count)

    def bulk_load(self):
        """Keys and value sizes that bring each of their shards close to a threshold."""
        rng = self.rng
        shards = 1 if self.shape.shards == "auto" else self.shape.shards
        limit = self._load_limit if self.take("large load", 3) else 2 * data.MIB
        per_shard = rng.randint(*data.draw_range(
            rng, [row for row in data.SHARD_BYTES if row[0] < limit]))
        spread = per_shard * shards <= limit * 1.25 and rng.random() < 0.8
        sizes = data.draw_range(rng, data.VALUE_BYTES)
        row_bytes = sum(sizes) // 2 + data.ROW_OVERHEAD_BYTES
        # A JSON object with one member would be taken for a record.
        count = min(max(2, per_shard * (shards if spread else 1) // row_bytes), data.MAX_ROWS)
        families = data.SPREAD_FAMILIES if spread else data.TAGGED_FAMILIES
        return {"keys": self.keys_to_write(count, families), "sizes": sizes}


def _draw_features(rng, required, without):
    """Swarm testing: a life with few features repeats them, and no other one hides their bugs."""
    share = rng.choice((0.15, 0.3, 0.3, 0.6))
    chosen = {feature for feature in FEATURES
              if rng.random() < (0.8 if feature in _COMMON_FEATURES else share)}
    chosen.update(required)
    if not chosen & {"imports", "sorted_batches", "puts"}:
        chosen.add(rng.choice(("imports", "imports", "sorted_batches")))
    return tuple(feature for feature in FEATURES if feature in chosen - set(without))


def make_plan(seed, required=(), without=()):
    """A life has rounds. Each writes, and then works on that state before the next changes it."""
    rng = random.Random(seed)
    planner = Planner(rng, _draw_features(rng, required, without))
    shape, steps = planner.new_shape(), []

    def add(*wanted, chance=1):
        """Adds one of the enabled steps that have one of these names or kinds."""
        names = [name for name, step in STEPS.items()
                 if step.feature in (None, *planner.features) and {name, step.kind} & set(wanted)]
        if names and rng.random() < chance:
            name = rng.choices(names, [STEPS[name].weight for name in names])[0]
            if STEPS[name].kind in EXCLUSIVE_KINDS:
                complete_disturbance()
            if (arguments := STEPS[name].draw(planner)) is not None:
                steps.append(PlannedStep(name, rng.getrandbits(32), arguments))

    def complete_disturbance():
        """A disturbance with a delay needs a step that it can overlap."""
        if steps and steps[-1].arguments.get("delay_s") is not None:
            add(Kind.LOAD, "verify", "compact", "backup", "upload", "split")

    can_load = any(step.kind == Kind.LOAD and step.feature in planner.features
                   for step in STEPS.values())
    add("readers", chance=0.8)
    rounds = (1, 1, 1, 2) if "damage" in planner.features else (1, 1, 1, 1, 2, 2, 3, 5)
    for number in range(rng.choice(rounds)):
        add(Kind.DISTURBANCE, chance=0.4)
        # Most stores begin as real ones do, with a load or with the restore of one.
        if number == 0 and can_load and rng.random() < 0.9:
            add(Kind.LOAD)
            add("damage", chance=0.7)
            add("restore", chance=0.6)
        else:
            for _ in range(rng.randint(1, 4)):
                add(Kind.LOAD, Kind.WRITE)
        add("upload", chance=0.7)
        for _ in range(rng.randint(2, 4)):
            add(Kind.OPERATION, Kind.MEMBERSHIP, Kind.DISTURBANCE)
    add("prefix_restore", chance=0.7)
    for _ in range(3):
        add("damage")
    add("space", chance=0.7)
    # The last check also covers what a compaction makes of the final state, beside a snapshot.
    add("snapshot", chance=0.7)
    add("compact")
    add("upload")
    complete_disturbance()
    return Plan(seed, planner.features, shape, steps)
