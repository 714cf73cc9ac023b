"""Machines that can be hurt: links that are cut, disks that sync late, not at all or forget, and
clocks that are wrong."""
import glob
import os
import signal
import struct

from harness import Skipped, die_with_parent


def hurtable(cluster, network=None):
    """From now on each new node of the cluster can be hurt; with a network its links, too."""
    library = cluster.program("tests/cluster/libfaults.so")
    if not os.path.exists(library):
        raise Skipped("a sanitizer's build has no library of faults")
    cluster.outfit = lambda node: _outfit(node, library, network)


def _outfit(node, library, network):
    node.faults = node.folder + ".faults"
    node.environment = {"DECREE_FAULTS": node.faults, "LD_PRELOAD": library}
    set_faults(node)
    if network:
        node.host = network.address(node.number)
        node.preexec = lambda: (network.move_to(node.number), die_with_parent())
        node.flags.append("--insecure")
        node.needs_init = node.number == 1 and not node.cluster.decreed


def set_faults(node, sync_delay_us=0, sync_fails=0, wall_offset_s=0, boot_rate_ppm=0,
               boot_offset_ms=0):
    """boot_rate_ppm: before the node starts, and then as it is."""
    with open(node.faults, "r+b" if os.path.exists(node.faults) else "wb") as f:
        f.write(struct.pack("qqqqq", sync_delay_us, sync_fails, wall_offset_s, boot_rate_ppm,
                            boot_offset_ms))


def take_all_space(file):
    """Of its file system, although others take some meanwhile."""
    space = os.fstatvfs(file.fileno())
    taken, piece = 0, space.f_bavail * space.f_bsize
    while piece >= space.f_bsize:
        try:
            os.posix_fallocate(file.fileno(), taken, piece)
            taken += piece
        except OSError:
            piece //= 2


def note_unsynced(node):
    """Before the node starts: its machine can lose its power. What RocksDB writes is not noted: as
    if the system had written that out by itself."""
    folder = node.environment["DECREE_UNSYNCED"] = node.folder + ".unsynced"
    os.mkdir(folder)


def lose_power(nodes):
    """All at once; what was not synced is gone. Returns how many bytes."""
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    for node in nodes:
        node.kill()
    return sum(_take_back(node) for node in nodes)


def _take_back(node):
    paths = {os.stat(path).st_ino: path
             for path in glob.glob(os.path.join(node.folder, "**"), recursive=True)}
    lost = 0
    for name in os.listdir(node.environment["DECREE_UNSYNCED"]):
        journal = os.path.join(node.environment["DECREE_UNSYNCED"], name)
        if name.isdigit() and int(name) in paths:
            lost += _play_back(journal, paths[int(name)])
        os.unlink(journal)
    return lost


def _play_back(journal, path):
    """The newest first, so that the oldest stays."""
    with open(journal, "rb") as f:
        entries = f.read()
    writes = []
    at = 0
    while at + 16 <= len(entries):
        offset, size = struct.unpack_from("qq", entries, at)
        writes.append((offset, entries[at + 16:at + 16 + size]))
        at += 16 + size
    with open(path, "r+b") as f:
        for offset, old in reversed(writes):
            f.seek(offset)
            f.write(old)
    return sum(len(old) for _, old in writes)
