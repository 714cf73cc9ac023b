"""Keys, values, and sizes around the thresholds of the storage engine."""
import base64
import collections
import functools
import random

KIB = 1 << 10
MIB = 1 << 20

# Keys are a family's prefix and a number. A {tag} keeps its family in one shard.
SPREAD_FAMILIES = ("a/", "b/", "z/" + "long" * 15 + "/")
TAGGED_FAMILIES = ("m/{x}/", "n/{y}/")
FAMILIES = SPREAD_FAMILIES + TAGGED_FAMILIES

# Bytes for one shard: (lowest, highest, weight).
SHARD_BYTES = (
    (64 * KIB, 320 * KIB, 0.7),  # a database opens at 128 KiB, and a table freezes from 256 KiB
    (900 * KIB, 1300 * KIB, 3),  # ingestion begins at 1 MiB
    (1300 * KIB, 3 * MIB, 10),  # one ingestion, when something else asks for a flush
    (3 * MIB, 5 * MIB, 3),  # a flush at 4 MiB
    (7 * MIB, 18 * MIB, 1),  # several flushes; four tables fill level 0
    (30 * MIB, 40 * MIB, 0.4),  # level 1 holds 32 MiB
)
# Bytes of one value: (lowest, highest, weight).
VALUE_BYTES = (
    (0, 40, 0.7),
    (100, 400, 3),
    (800, 1200, 6),
    (3 * KIB, 5 * KIB, 4),  # about one block
    (8 * KIB - 64, 8 * KIB + 16, 0.7),  # blob files from 8 KiB, which includes the row's header
    (0, 20 * KIB, 0.7),  # with and without blob files in one write
    (60 * KIB, 300 * KIB, 0.4),
    (MIB - 1, MIB, 0.3),  # the limit
)
ROW_OVERHEAD_BYTES = 100  # in memory, with its key
MAX_ROWS = 25_000  # of one step, because Python handles each


def draw_range(rng, table):
    lowest, highest, _ = rng.choices(table, [weight for _, _, weight in table])[0]
    return lowest, highest


def key_of(family, number):
    return f"{family}{number:07}"


class Keys(collections.namedtuple("Keys", "family first count stride")):
    def numbers(self):
        return range(self.first, self.first + self.count * self.stride, self.stride)

    def all(self):
        return [key_of(self.family, number) for number in self.numbers()]

    def __repr__(self):
        return f"{self.count} keys {self.family[:6]}{self.first}+{self.stride}"


@functools.cache
def _filler(compressible):
    """Letters and digits, which no format needs to escape."""
    if compressible:
        return "abcdefgh" * (2 * MIB // 8)
    return base64.b64encode(random.Random(0).randbytes(3 * MIB // 2), b"xy").decode()


def is_incompressible(value):
    return len(value) >= 100 and "abcdefghabcdefgh" not in value[:100]


def make_values(rng, keys, sizes):
    """Each value begins with a generation and its key's number, unless it is too short."""
    generation = f"g{rng.getrandbits(24):06x}"
    filler = _filler(rng.random() < 0.2)
    lowest, spread = sizes[0], sizes[1] - sizes[0] + 1
    values = {}
    for number in keys.numbers():
        size, offset = lowest + int(rng.random() * spread), int(rng.random() * MIB)
        values[key_of(keys.family, number)] = (
            f"{generation}n{number}x{filler[offset:offset + size]}"[:size])
    return values
