"""Measures a node's table files, or slows their reads."""
import os
import struct
from pathlib import Path

from harness import Skipped


def table_bytes(node):
    sizes = []
    folder = Path(node.folder)
    for table in [*folder.glob("**/rows/*/*.sst"), *folder.glob("**/rows/*/*.blob")]:
        try:
            sizes.append(table.stat().st_size)
        except FileNotFoundError:  # compacted meanwhile
            pass
    return sum(sizes)


def allowed_table_bytes(compacted_bytes, replicas):
    """What the tables may take once a store has reclaimed its space."""
    return 1.3 * compacted_bytes + replicas * (2 << 20)


def with_slow_reads(cluster):
    """Returns the control file of slow_reads.cc, and a function that sets the delay."""
    library = cluster.program("tests/cluster/libslow_reads.so")
    if not os.path.exists(library):
        raise Skipped("a sanitizer's build cannot preload the library that delays reads")
    control = Path(cluster.path("slow-reads"))
    control.write_bytes(bytes(16))

    def set_delay(microseconds):
        with control.open("r+b") as file:
            file.write(struct.pack("q", microseconds))

    environment = {"LD_PRELOAD": library, "DECREE_SLOW_READS": str(control)}
    cluster.outfit = lambda node: setattr(node, "environment", environment)
    return control, set_delay
