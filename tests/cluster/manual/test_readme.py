"""Runs the commands of the README and of getting-started.md, and checks the output that they show;
only ports and paths differ."""
import os

from harness import expect
from manual_shell import ROOT, Shell, follow_getting_started, manual, output_of

README = os.path.join(ROOT, "README.md")


def test_quick_start_by_hand(cluster):
    shell = Shell(cluster)
    try:
        outputs = shell.follow(README, "## Quick start")
        expect(outputs["curl http://127.0.0.1:4780/v1/kv/greeting"] == "hello", f"{outputs}")
        expect(shell.run("build/decree get greeting") == "hello", "a pipe gets the exact bytes")
    finally:
        shell.end()


def test_getting_started(cluster):
    shell = Shell(cluster)
    try:
        shell.follow(manual("getting-started"), "## Try a temporary cluster")
        outputs = follow_getting_started(shell)
        expect(outputs["curl http://127.0.0.1:4782/v1/kv/fruit/1"] == "apple", f"{outputs}")
        expect(outputs["build/decree get fruit/1"].strip() == "apple", f"{outputs}")
        expect(shell.run("build/decree scan --prefix fruit/") == "fruit/1\tapple\n", "the scan")
        page = output_of(outputs, "prefix=fruit/")
        expect('"key":"fruit/1","value":"apple"' in page and '"complete":true' in page, page)
        expect(len(shell.background) == 3, "three nodes were started")
    finally:
        shell.end()
