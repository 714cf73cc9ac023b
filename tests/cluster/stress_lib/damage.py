"""A step that damages a file of one replica. The others hold its data, so nothing may be lost."""
import glob
import os
import re
import signal

from harness import expect
from stress_lib.store import DEADLINE_S

_MAX_DAMAGES = 2  # the fourth within an hour would retire the disk


def draw_damage(planner):
    if min(planner.nodes, planner.shape.replicas) < 2 or not planner.take("damage", _MAX_DAMAGES):
        return None
    return {"node": planner.rng.randrange(12), "how": planner.rng.choice(tuple(_HARMS))}


def _flip_a_bit(path, rng):
    with open(path, "r+b") as file:
        file.seek(rng.randrange(os.path.getsize(path)))
        byte = file.read(1)[0]
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte ^ 1]))


_HARMS = {
    "flipped": _flip_a_bit,
    "short": lambda path, rng: os.truncate(path, rng.randrange(os.path.getsize(path))),
    "missing": lambda path, _rng: os.remove(path),
}


def _repairs(node):
    metrics = node.call("GET", "/metrics").body
    found = re.search(rb"\ndecree_repaired_replicas_total (\d+)", metrics)
    return int(found[1]) if found else 0


def _tables(node, shards):
    """Of replicas that have a peer. A move or a backup may share a file with several links."""
    names = [f"{shard['id']}-{replica['replica']}" for shard in shards
             for replica in shard["replicas"]
             if replica["node"] == node.id and len(shard["replicas"]) > 1]
    return sorted(path for name in names for path in glob.glob(f"{node.folder}*/rows/{name}/*.sst")
                  if os.stat(path).st_nlink == 1)


def damage(life, rng, node, how):
    """The node is stopped meanwhile, so that no cache hides the damage."""
    store, node = life.store, life.store.member(node)
    store.await_health()
    store.run("compact")
    store.run("check")  # every replica then has all writes
    shards = store.admin("shards")["shards"]
    with store.stopping([node]):
        node.process.send_signal(signal.SIGTERM)
        expect(node.ended(DEADLINE_S) == 0, f"node {node.number} did not stop cleanly")
        path = rng.choice(_tables(node, shards) or [None])
        if path:
            store.damaged_files.append(path)
            _HARMS[how](path, rng)
        life.note(f"({path or 'no table'} is {how})")
        node.spawn()
        node.await_ports(DEADLINE_S)

        # A compaction reads every block, and the old file goes also if the bit was never used.
        def is_repaired():
            store.run_once("compact")
            alarms = store.admin("cluster")["alarms"]
            return ((_repairs(node) > 0 or not os.path.exists(path)) and
                    not any(alarm.get("kind") == "replica_damaged" for alarm in alarms) and
                    store.run_once("check").returncode == 0)
        if path:
            store.wait(f"{path} is repaired", is_repaired)
