"""The checkers of chaos.py find what they are there for, in histories made by hand."""
from bank import Bank
from cycles import REFUSED, UNKNOWN, Transaction, anomalies
from harness import expect


def _run(name, began, ended, appends="", **reads):
    """Names, keys and elements are single letters."""
    return Transaction(name, began, ended, {key: tuple(text) for key, text in reads.items()},
                       tuple(appends))


def _expect_found(what, *history):
    found = anomalies(history)
    expect(any(what in sentence for sentence in found), f"{what!r} is not among {found}")


def test_serializable_histories_pass(_):
    unknown = _run("b", 2, 3, "xy", x="a", y="a")._replace(outcome=UNKNOWN)
    first = _run("a", 0, 1, "xy", x="", y="")
    for history in (
            [],
            [first, _run("r", 0.5, 3, x="", y=""), _run("s", 0.5, 0.6, x="a", y="a")],
            [first, unknown, _run("r", 4, 5, x="a", y="a")],
            [first, unknown, _run("r", 4, 5, x="a"), _run("s", 6, 7, x="ab", y="ab")],
            [first, unknown._replace(outcome=REFUSED), _run("c", 4, 5, "x", x="a")]):
        expect(not anomalies(history), f"{anomalies(history)} in {history}")


def test_half_a_transaction_is_found(_):
    write = _run("a", 0, 9, "xy", x="", y="")
    for outcome in (write.outcome, UNKNOWN):
        _expect_found("cycle", write._replace(outcome=outcome), _run("r", 0, 9, x="a", y=""))


def test_write_skew_is_found(_):
    _expect_found("read-write of y", _run("a", 0, 9, "x", x="", y=""),
                  _run("b", 0, 9, "y", x="", y=""))


def test_readers_that_disagree_on_the_order_of_writes_are_found(_):
    _expect_found("cycle", _run("a", 0, 9, "x", x=""), _run("b", 0, 9, "y", y=""),
                  _run("r", 0, 9, x="a", y=""), _run("s", 0, 9, x="", y="b"))


def test_an_order_against_real_time_is_found(_):
    _expect_found("real time", _run("a", 0, 1, "x", x=""), _run("u", 0, 2, y=""),
                  _run("r", 3, 4, x=""))
    _expect_found("real time", _run("r", 0, 1, x="a"), _run("a", 2, 3, "x", x=""))
    _expect_found("real time", _run("a", 0, 9, "xy", x="", y=""), _run("r", 1, 2, x="a"),
                  _run("s", 3, 4, y=""))


def test_lost_refused_and_repeated_appends_are_found(_):
    write = _run("a", 0, 9, "x", x="")
    _expect_found("two histories", write, _run("b", 0, 9, "x", x=""))
    _expect_found("no committed", write._replace(outcome=REFUSED), _run("r", 0, 9, x="a"))
    _expect_found("twice", write, _run("r", 0, 9, x="aa"))


def test_a_wrong_total_is_found(_):
    bank = Bank([], accounts=2)
    bank.audit([1500, 500])
    expect(not bank.complaints, f"{bank.complaints}")
    bank.audit([1500, 1000])
    expect(bank.complaints, "half a transfer")
