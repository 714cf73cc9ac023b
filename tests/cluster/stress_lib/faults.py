"""Steps in which system calls fail although the disk is intact. No data and no disk may be lost."""
import contextlib
import errno
import time

from failing_calls import SHORTAGES

REFUSED_LINKS = ("EPERM", "ENOTSUP", "EXDEV", "EMLINK")
_UNLIMITED = 1 << 62


def _draw_moment(rng):
    return {"node": rng.choice((None, rng.randrange(12), rng.randrange(12))),
            "delay_s": rng.choice((0, 0, round(rng.uniform(0, 0.4), 2))),
            "seconds": rng.choice((0.2, 1, 1, 2))}


def draw_shortage(planner):
    rng = planner.rng
    call = rng.choice(("open", "open", "read", "read", "stat"))
    return {"call": call, "error": errno.errorcode[rng.choice(SHORTAGES[call])],
            "suffix": rng.choice(("", "", "", ".sst", ".sst", ".blob")),
            "times": rng.choice((1, 3, None, None)), **_draw_moment(rng)}


def draw_read_error(planner):
    return {"call": "read", "error": "EIO", "suffix": ".sst", "times": 1,
            **_draw_moment(planner.rng), "seconds": 1.5}


def draw_refused_links(planner):
    if planner.shape.link_error:
        return None
    return {"call": "link", "error": planner.rng.choice(REFUSED_LINKS), "suffix": "",
            "times": planner.rng.choice((1, None)), **_draw_moment(planner.rng), "seconds": 1.5}


def fail_calls(life, _rng, call, error, suffix, times, node, delay_s, seconds):
    """On one node or all, beside the next step."""
    store = life.store
    rules = [store.calls[each] for each in store.some_members(node)]

    def inject():
        with contextlib.ExitStack() as stack:
            if call != "link":  # a node copies instead, so no request may fail
                stack.enter_context(store.disturbed())
            for each in rules:
                stack.enter_context(
                    each.failing(call, getattr(errno, error), suffix, times or _UNLIMITED))
            time.sleep(seconds)
        life.note(f"({sum(each.failures(call) for each in rules)} calls of {call} have failed)")
    life.disturb(inject, delay_s)
