"""A backup location that the release wrote continues, and the release does not misread it."""
import json

import release
from harness import expect
from release import run_cli


def test_a_location_of_the_release_continues(cluster):
    def old(*arguments, **options):
        return run_cli(cluster, *arguments, program=release.CLI, **options)

    def new(*arguments):
        return json.loads(run_cli(cluster, "-o", "json", *arguments))

    url = "file://" + cluster.path("location")
    cluster.first(1)
    old("put", "k", "first")
    first = json.loads(old("-o", "json", "backup", url))
    expect(not new("backups", "init", url)["created"], "the location counts as missing")
    old("put", "k", "second")
    expect(new("backup", url)["base"], "the second backup is a full one")
    listed = new("backups", "list", url)["backups"]
    expect([(each["store"], each["generation"], each["state"]) for each in listed] ==
           [(first["cluster"], 0, "ok"), (first["cluster"], 1, "ok")], f"{listed}")
    expect(new("backups", "prune", url, "--keep", "1d")["kept_backups"] == 2, "a backup is gone")

    target = cluster.first(1)
    for command in (["restore", url], ["backup", url, "--take-over"]):
        done = cluster.cli(*command, program=release.CLI, node=target)
        expect(done.returncode != 0 and b"a newer Decree" in done.stderr, f"{done}")
    run_cli(cluster, "restore", url, node=target)
    expect(run_cli(cluster, "get", "k", node=target).strip() == b"second", "outdated data")
