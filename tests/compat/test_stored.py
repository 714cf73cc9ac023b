"""What the release stored opens whole in this build."""
from pathlib import Path

import release
from harness import expect, wait_until
from load import Load, kv
from release import run_cli


def _released_cluster(cluster, nodes):
    release.start_nodes_with(cluster, release.DAEMON)
    first = cluster.of(nodes, 2)[0]
    release.expect_running(first, release.DAEMON)
    release.start_nodes_with(cluster, cluster.program("decreed"))
    return release.Sample(first)


def _reopen_after(cluster, stop):
    sample = _released_cluster(cluster, 3)
    wait_until("a table file exists", lambda: list(Path(cluster.folder).glob("**/*.sst")), 30)
    cluster.nodes[0].set(threshold_percent=17)
    with Load(cluster) as load:
        wait_until("writes are acknowledged", lambda: load.acknowledged > 200, 30)
        for node in cluster.nodes:
            stop(node)
    for node in cluster.nodes:
        node.program = cluster.program("decreed")
        node.start()
    cluster.wait_healthy()
    sample.expect_unchanged(cluster.nodes[0])
    load.expect_all_read_back()
    settings = cluster.nodes[0].get_json("/v1/admin/settings")
    expect(settings["threshold_percent"] == 17, f"a setting was lost: {settings}")
    cluster.expect_equal_replicas()


def test_directories_after_a_clean_stop(cluster):
    _reopen_after(cluster, lambda node: expect(node.terminate() == 0, "the stop failed"))


def test_directories_after_kill_9(cluster):
    _reopen_after(cluster, lambda node: node.kill())


def test_backups(cluster):
    sample = _released_cluster(cluster, 1)
    run_cli(cluster, "backup", cluster.path("backup"), program=release.CLI)
    run_cli(cluster, "backup", "verify", cluster.path("backup"))
    restored = cluster.first(8)
    run_cli(cluster, "restore", cluster.path("backup"), node=restored)
    sample.expect_values(restored)
    expect(sample.expiry_at(restored), "the restore lost a TTL")


def test_exports(cluster):
    sample = _released_cluster(cluster, 1)
    for form in ("jsonl", "tsv"):
        path = cluster.path(f"export.{form}")
        run_cli(cluster, "export", path, node=cluster.nodes[0], program=release.CLI)
        imported = cluster.first(8)
        run_cli(cluster, "import", "--format", form, path, node=imported)
        sample.expect_values(imported)


def test_auth_files(cluster):
    tokens = cluster.path("tokens")
    cluster.first(1)  # The CLI wants an endpoint, although this command does not connect.
    token = run_cli(cluster, "token", "new", "app", "--role", "write", "--prefix", "app/",
                    "--auth-file", tokens, program=release.CLI).decode().strip()
    node = cluster.first(1, "--auth-file", tokens)
    bearer = {"Authorization": f"Bearer {token}"}
    statuses = [node.call("PUT", kv(key), b"v", headers).status
                for key, headers in (("app/1", bearer), ("other", bearer), ("app/1", {}))]
    expect(statuses == [201, 403, 401], f"the token's rights changed: {statuses}")
