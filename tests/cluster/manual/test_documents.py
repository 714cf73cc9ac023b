"""What the other documents tell a user to type: the demo, and the commands of those who measure and
test."""
import os
import re

from harness import expect
from manual_shell import Shell, commands_of

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")


def test_the_demo(cluster):
    """As scripts/demo.sh runs it, on fewer records and for a shorter time."""
    shell = Shell(cluster)
    with open(cluster.path("records.tsv"), "w", encoding="utf-8") as file:
        file.writelines(f"user/{i}\tvalue {i}\n" for i in range(500))
    said = shell.run("build/decree demo --input records.tsv --shards 8 --phase-seconds 1 "
                     "--rate 100 --http-rate 20 --kill")
    expect(re.search(r"\n  records +500 .*\nall checks passed", said, re.DOTALL), said)
    expect(re.search(r"\n  bank +[1-9].* total 20,000 in [1-9].* \(0 wrong\), 0 failed", said),
           said)


def test_commands_for_developers(cluster):
    """They are ended after a second: what is wrong with an option is said before."""
    shell = Shell(cluster)
    del shell.environment["DECREE_ENDPOINTS"]  # as measuring.md says
    typed = 0
    for document in ("docs/benchmarks.md", "docs/measuring.md", "docs/testing.md",
                     "CONTRIBUTING.md"):
        for command in commands_of(os.path.join(ROOT, document)):
            program = re.match(r"build/(\S+)", command)
            if program and os.path.exists(os.path.join(cluster.build, program.group(1))):
                shell.expect_known(command.partition(" #")[0])
                typed += 1
    expect(typed >= 7, f"{typed}")


test_the_demo.needs_the_machine = True
