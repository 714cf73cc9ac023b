"""The judge of chaos.py finds what it is there for."""
from harness import expect
from judge import Judge


def _write(judge, version, value):
    with judge.operation("k") as floor:
        judge.send("k", value)
        judge.see("k", floor, version, value, True)


def test_a_read_that_writes_overtake_is_judged(_):
    for version, value, right in ((2, "b", True), (3, "c", True), (1, "a", False), (0, None, False),
                                  (3, "b", False), (4, "noise", False), (6, "c", False)):
        judge = Judge()
        _write(judge, 1, "a")
        _write(judge, 2, "b")
        with judge.operation("k") as floor:
            _write(judge, 3, "c")
            _write(judge, 5, "d")
            judge.see("k", floor, version, value, False)
        expect(right != bool(judge.complaints), f"{version}, {value}: {judge.complaints}")


def test_what_was_read_cannot_be_refused(_):
    judge = Judge()
    judge.send("k", "a")
    judge.see("k", 0, 1, "a", False)
    judge.refuse("k", "a")
    expect(judge.complaints, "a write that was certainly not applied, and seen")
