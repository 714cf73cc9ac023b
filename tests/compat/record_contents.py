"""Reads the logs and rows of killed nodes, and asserts that they are worth recording."""
import collections
import struct
import subprocess
from pathlib import Path

from harness import expect

PLACEMENT = 2**32 - 1
# consensus/decree.h, kv/api/command.h, kv/api/transaction.h and placement_commands.h
BATCH, ADD_LEARNER = 1, 2
PLACEMENT_COMMAND, TRANSACTION_STEP, SWEEP = 4, 10, 12
PREPARE, DECIDE, RESOLVE = 0, 1, 2
RAISE_FORMAT_LEVEL = 17


class Reader:
    """The encoding of kv/base/codec.h."""

    def __init__(self, data):
        self.data, self.at = data, 0

    def number(self):
        value = shift = 0
        while True:
            byte = self.data[self.at]
            self.at += 1
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return value

    def numbers(self, count):
        return [self.number() for _ in range(count)]

    def sized(self):
        size = self.number()
        self.at += size
        return self.data[self.at - size:self.at]

    def decree(self):
        """Returns its kind and payload."""
        decree = self.number(), self.sized()
        self.numbers(3)
        for _ in ("voters", "learners"):
            self.numbers(2 * self.number())
        return decree

    def write(self):
        """The key, value, condition and TTL of a command or an operation. Returns the value."""
        _, value = self.sized(), self.sized()
        self.numbers(2)
        self.sized()
        self.number()
        return value


def commands_in(payload):
    """Yields the kind of each, and a reader of its value."""
    reader = Reader(payload)
    if reader.number() > 3:
        reader.sized()  # the header
    for _ in range(reader.numbers(2)[1]):
        yield reader.numbers(5)[0], Reader(reader.write())
        for _ in range(reader.number()):
            reader.number()
            reader.write()
        reader.numbers(3 * reader.number())


def _persist_records(segment):
    data, at = segment.read_bytes(), 64
    while at + 32 <= len(data):
        size, _, shard, kind = struct.unpack_from("<IIIH", data, at + 8)
        if kind in (0, 5):  # unwritten space, or the end of the segment
            return
        if kind == 1:
            yield shard, Reader(data[at + 32:at + 32 + size])
        at += 32 + (size + 7) // 8 * 8


class StoredNode:
    """What the directories of a node hold. Reading the rows changes them, so pass a copy."""

    def __init__(self, directories, dump_rows):
        self.decrees = {}  # by shard and slot
        self.watermarks = collections.Counter()
        self.applied = collections.Counter()
        self.rows = []  # of shards, as (key, value)
        self.meta = {}
        for directory in directories:
            for segment in sorted(Path(directory).glob("log/*.log")):
                self._read_segment(segment)
            self._read_rows(subprocess.run([dump_rows, directory], check=True, text=True,
                                           stdout=subprocess.PIPE).stdout)

    def _read_segment(self, segment):
        for shard, reader in _persist_records(segment):
            reader.numbers(3 * reader.number())  # the promise
            for ballot_fields in (3, 0):  # the votes, then the chosen decrees
                for _ in range(reader.number()):
                    slot = reader.numbers(1 + ballot_fields)[0]
                    self.decrees[shard, slot] = reader.decree()
            self.watermarks[shard] = max(self.watermarks[shard], reader.number())

    def _read_rows(self, dump):
        for line in dump.splitlines():
            owner, *row = line.split(" ")
            key, value = map(bytes.fromhex, row)
            if owner == "meta":
                self.meta[key] = value
            elif key == b"mfacts":
                shard = int(owner.split("-")[0])
                self.applied[shard] = max(self.applied[shard], Reader(value).numbers(2)[1])
            else:
                self.rows.append((key, value))


class StoredCluster:
    def __init__(self, nodes):
        self.nodes = nodes
        holders = collections.Counter(each for node in nodes for each in node.decrees.items())
        self.chosen, self.lone_votes = [], 0
        for ((shard, slot), decree), count in sorted(holders.items()):
            known = [node.decrees.get((shard, slot)) for node in nodes
                     if slot <= node.watermarks[shard]]
            if count > 1 or decree in known:
                self.chosen.append((shard, *decree))
            elif not known and decree[0] == BATCH:
                self.lone_votes += 1

    def chosen_commands(self, wanted):
        return [(shard, value) for shard, kind, payload in self.chosen if kind == BATCH
                for command, value in commands_in(payload) if command == wanted]

    def placement_was_raised(self):
        return any(value.numbers(2)[1] == RAISE_FORMAT_LEVEL
                   for _, value in self.chosen_commands(PLACEMENT_COMMAND))

    def count_unapplied(self, shards):
        """The chosen slots that a node must replay, and those of them that the rows of another
        node already hold. `decree check` compares the two results."""
        unapplied = compared = 0
        for shard in shards:
            furthest = max(node.applied[shard] for node in self.nodes)
            for node in self.nodes:
                unapplied += max(0, node.watermarks[shard] - node.applied[shard])
                compared += max(0, min(node.watermarks[shard], furthest) - node.applied[shard])
        return unapplied, compared

    def count_transactions(self):
        """No two batches of the load share a key, so every Decide commits."""
        steps = collections.defaultdict(lambda: collections.defaultdict(set))
        for shard, value in self.chosen_commands(TRANSACTION_STEP):
            if (step := value.number()) <= RESOLVE:
                steps[tuple(value.numbers(2))][step].add(shard)
        locking = [each for each in steps.values() if each[PREPARE] - each[RESOLVE]]
        decided = sum(bool(each[DECIDE]) for each in locking)
        return {"prepared transactions": len(locking) - decided,
                "decided but unresolved transactions": decided}

    def count_sweeps(self):
        goes_on = {shard: value.numbers(2)[1] for shard, value in self.chosen_commands(SWEEP)}
        return {"unfinished sweeps": sum(goes_on.values()),
                "finished sweeps": len(goes_on) - sum(goes_on.values())}

    def count_moves(self, shard):
        changes = [kind for each, kind, _ in self.chosen if each == shard and kind > BATCH]
        return int(changes[-1:] == [ADD_LEARNER])


def expect_contents(stored, level, moving_shard):
    """Returns what it counted."""
    rows = {row for node in stored.nodes for row in node.rows}
    kinds = collections.Counter(key[:1] for key in dict(rows))
    shards = {shard for shard, _, _ in stored.chosen} - {PLACEMENT}
    counts = {"votes on only one node": stored.lone_votes,
              "moves": stored.count_moves(moving_shard), "keys with a TTL": kinds[b"e"],
              "idempotency records": kinds[b"i"], "events for watchers": kinds[b"h"]}
    for name, group in (("slots", shards), ("placement slots", [PLACEMENT])):
        counts[f"unapplied {name}"], counts[f"compared {name}"] = stored.count_unapplied(group)
    if level >= 2:
        counts |= stored.count_transactions()
    if level == 3:
        counts |= stored.count_sweeps()
    if level >= 5:
        counts["implicit sessions"] = len({key for key, value in rows
                                           if key[:1] == b"s" and Reader(value).number() >> 63})
    expect(all(count > 0 for count in counts.values()), f"the recording lacks something: {counts}")
    return counts
