"""A node starts while one of its disks is not mounted, so it finds an empty directory there."""
import contextlib
import json
import os
import shutil

from harness import expect, wait_until
from load import kv

KEYS = [f"k{number}" for number in range(200)]


def _cli(cluster, *arguments, **options):
    done = cluster.cli("--timeout", "30s", *map(str, arguments), **options)
    expect(done.returncode == 0, f"{done}")
    return done.stdout


def _fill(cluster):
    _cli(cluster, "import", "-", stdin="".join(f"{key}\tv\n" for key in KEYS).encode())


def _expect_all_keys(node):
    for key in KEYS:
        answer = node.call("GET", kv(key) + "?timeout=20s", timeout=30)
        expect(answer.body == b"v", f"{key}: {answer}")


def _disks(node):
    nodes = node.get_json("/v1/admin/nodes")["nodes"]
    return next(entry["disks"] for entry in nodes if entry["id"] == node.id)


def _single_node(cluster):
    """Returns it and its directories. The first one holds the placement group."""
    node = cluster.first(8, "--data", cluster.path("second"))
    _fill(cluster)
    return node, [node.folder, cluster.path("second")]


@contextlib.contextmanager
def _unmounted(directory):
    os.rename(directory, directory + ".disk")
    os.mkdir(directory)
    yield
    expect(os.listdir(directory) == [], f"the mount would hide {os.listdir(directory)}")
    os.rmdir(directory)
    os.rename(directory + ".disk", directory)


def _expect_refusal(node, directory):
    node.spawn()
    expect(node.ended(20) == 1, node.log())
    reason = [line for line in node.log().splitlines() if "level=error" in line][-1]
    expect(f"{directory} holds no data" in reason and "Mount that disk" in reason, reason)
    return reason


def _survives_a_missing_mount(node, directory):
    """Returns the reason of the refusal."""
    with _unmounted(directory):
        for _ in range(3):
            reason = _expect_refusal(node, directory)
    node.start()
    _expect_all_keys(node)
    states = [disk["state"] for disk in _disks(node)]
    expect(states == ["ok", "ok"], f"the mount point is remembered as a disk: {states}")
    return reason


def test_a_single_node_waits_for_either_of_its_disks(cluster):
    node, directories = _single_node(cluster)
    for directory, missing in zip(directories, ("4 shards and the placement group", "4 shards")):
        node.kill()
        reason = _survives_a_missing_mount(node, directory)
        expect(f"only copy of {missing} is" in reason, reason)


def test_the_spelling_of_the_path_does_not_matter(cluster):
    node, (_, second) = _single_node(cluster)
    node.kill()
    os.symlink(second, cluster.path("link"))
    with _unmounted(second):
        for spelling in (second + "/", os.path.relpath(second), cluster.path("link")):
            node.flags = ["--data", spelling]
            _expect_refusal(node, spelling)
        node.flags = ["--data", second + "/below"]
        _expect_refusal(node, second + "/below")


def test_a_directory_that_was_opened_but_never_used_is_refused_too(cluster):
    node, (_, second) = _single_node(cluster)
    node.kill()
    shutil.rmtree(second)
    waiting = cluster.new_node("--join", f"127.0.0.1:{cluster.free_port()}")
    waiting.folder = second
    waiting.spawn()
    wait_until("it waits", lambda: "waiting to join" in waiting.log(), 20)
    waiting.terminate()
    _expect_refusal(node, second)


def _member_with_two_disks(cluster, others, replicas):
    cluster.of(others, 8, "--replicas", str(replicas))
    node = cluster.join("--data", cluster.path("second"))
    _fill(cluster)
    wait_until("both disks hold replicas",
               lambda: all(disk["replicas"] > 0 for disk in _disks(node)) and cluster.healthy(), 90)
    return node


def test_a_member_of_a_cluster_with_one_replica_waits_for_its_disk(cluster):
    node = _member_with_two_disks(cluster, others=1, replicas=1)
    node.terminate()
    _survives_a_missing_mount(node, cluster.path("second"))


def test_a_member_whose_only_disk_is_missing_does_not_join_as_a_new_node(cluster):
    first = cluster.first(8, "--replicas", "1")
    _fill(cluster)
    node = cluster.join()
    wait_until("it has shards", lambda: _disks(node)[0]["replicas"] > 1 and cluster.healthy(), 90)
    node.terminate()
    os.rename(node.folder, node.folder + ".disk")
    os.mkdir(node.folder)
    for _ in range(2):
        reason = _expect_refusal(node, node.folder)
        expect("decree backup --partial" in reason, reason)
    expect(len(first.get_json("/v1/admin/nodes")["nodes"]) == 2, "it has joined")
    shutil.rmtree(node.folder)
    os.rename(node.folder + ".disk", node.folder)
    node.start()
    _expect_all_keys(node)


def test_a_disk_whose_shards_have_other_copies_is_replaced(cluster):
    node = _member_with_two_disks(cluster, others=2, replicas=3)
    node.set(dead_node_delay_s=15)
    node.terminate()
    shutil.rmtree(cluster.path("second"))
    node.start()
    wait_until("the new disk holds replicas",
               lambda: [disk["replicas"] > 0 for disk in _disks(node)] == [True, False, True], 120)
    _expect_all_keys(node)


def test_a_drained_disk_is_replaced_at_once(cluster):
    node, (_, second) = _single_node(cluster)
    _cli(cluster, "disk", "drain", 1, second, "--wait")
    node.terminate()
    shutil.rmtree(second)
    _expect_all_keys(node.start())


def test_a_disk_is_added_while_none_is_missing(cluster):
    node, directories = _single_node(cluster)
    node.kill()
    directories.insert(0, cluster.path("third"))
    node.folder, node.flags = directories[0], ["--data", directories[1], "--data", directories[2]]
    _expect_all_keys(node.start())
    wait_until("it has three disks", lambda: len(_disks(node)) == 3, 20)


def _follow_the_advice_for_a_lost_disk(cluster, lost):
    node, directories = _single_node(cluster)
    node.kill()
    gone = directories.pop(lost)
    shutil.rmtree(gone)
    reason = _expect_refusal(node, gone)
    expect(f"start without {gone}, run `decree backup --partial DIR`" in reason, reason)
    node.folder, node.flags = directories[0], []
    node.start()
    cluster.cli("backup", "--partial", cluster.path("rescue"), seconds=120)
    saved = [key for key in KEYS[:20] if node.call("GET", kv(key) + "?timeout=300ms").status == 200]
    node.terminate()
    new = cluster.new_node()
    new.folder = gone
    new.start()
    _cli(cluster, "restore", "--accept-loss", cluster.path("rescue"))
    restored = {json.loads(line)["key"] for line in _cli(cluster, "export", "-").splitlines()}
    expect(saved and set(saved) < restored < set(KEYS), f"{len(restored)} keys were restored")


def test_the_advice_saves_the_rest_after_the_loss_of_a_disk(cluster):
    _follow_the_advice_for_a_lost_disk(cluster, 1)


def test_the_advice_saves_the_rest_after_the_loss_of_the_placement_group(cluster):
    _follow_the_advice_for_a_lost_disk(cluster, 0)
