"""Makes a process's calls on files fail with a chosen errno, through failing_calls.cc."""
import contextlib
import errno
import mmap
import os
import struct

from harness import Skipped

CALLS = ("open", "read", "stat", "list", "write", "link", "rename", "mkdir")
# What each call returns on an intact disk while the machine is short of something.
SHORTAGES = {
    "open": (errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EAGAIN),
    "read": (errno.ENOMEM, errno.EAGAIN),
    "stat": (errno.ENOMEM,),
    "list": (errno.EMFILE, errno.ENFILE, errno.ENOMEM),
    "write": (errno.ENOMEM, errno.EAGAIN),
    "link": (errno.ENOMEM,),
    "rename": (errno.ENOMEM,),
    "mkdir": (errno.ENOMEM,),
}
# What `link` returns on file systems that have no hard links, or no more for this file.
REFUSED_LINKS = (errno.EPERM, errno.ENOTSUP, errno.EXDEV, errno.EMLINK, errno.ENOSYS, errno.EACCES)

_RULE = struct.Struct("qqqqq256s32s")
_NUMBER = struct.Struct("q")


def library_of(cluster):
    """None in a sanitizer's build. FAILING_CALLS_LIBRARY serves builds of earlier releases."""
    path = os.environ.get("FAILING_CALLS_LIBRARY") or cluster.program(
        "tests/cluster/libfailing_calls.so")
    return path if os.path.exists(path) else None


class FailingCalls:
    """Create it before the node starts. The rules outlast restarts. Each call has one rule, which
    applies to the paths that begin with `prefix`: by default, the node's folder."""

    def __init__(self, node, prefix=None):
        library = library_of(node.cluster)
        if not library:
            raise Skipped("a sanitizer's build has no library of failing calls")
        self._prefix = (prefix or node.folder + "/").encode()
        path = node.folder + ".calls"
        with open(path, "w+b") as file:
            file.truncate(len(CALLS) * _RULE.size)
            self._rules = mmap.mmap(file.fileno(), 0)
        node.environment.update(LD_PRELOAD=library, FAILING_CALLS=path)

    def fail(self, call, error, suffix="", times=1 << 62, every=1):
        at = CALLS.index(call) * _RULE.size
        self.heal(call)
        self._rules[at:at + _RULE.size] = _RULE.pack(0, 0, times, 0, every, self._prefix,
                                                     suffix.encode())
        self._set_error(call, error)

    def heal(self, *calls):
        for call in calls or CALLS:
            self._set_error(call, 0)

    def failures(self, call):
        """How often the call has failed since `fail`."""
        return _RULE.unpack_from(self._rules, CALLS.index(call) * _RULE.size)[1]

    @contextlib.contextmanager
    def failing(self, call, error, suffix="", times=1 << 62, every=1):
        self.fail(call, error, suffix, times, every)
        try:
            yield
        finally:
            self.heal(call)

    def _set_error(self, call, error):
        at = CALLS.index(call) * _RULE.size
        self._rules[at:at + _NUMBER.size] = _NUMBER.pack(error)
