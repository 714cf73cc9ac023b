"""Small file systems for nodes, each in a private mount namespace. Needs root."""
import contextlib
import ctypes
import os
import subprocess

from harness import Skipped, die_with_parent

_CLONE_NEWNS = 0x20000
_libc = ctypes.CDLL("libc.so.6", use_errno=True)


def _enter(pid):
    die_with_parent()
    with open(f"/proc/{pid}/ns/mnt", "rb") as space:
        if _libc.setns(space.fileno(), _CLONE_NEWNS) != 0:
            raise OSError(ctypes.get_errno(), "setns")


def _mount(stack, node, size):
    """Gives a node that is not started yet its own file system. `node.disk` is our way to it."""
    os.makedirs(node.folder)
    script = 'mount -t tmpfs -o "size=$0" decree-test "$1" && echo mounted && exec cat'
    holder = subprocess.Popen(["unshare", "--mount", "sh", "-c", script, size, node.folder],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL)
    stack.enter_context(holder)
    if not holder.stdout.readline():
        raise Skipped("a small file system needs root")
    node.preexec = lambda: _enter(holder.pid)
    node.disk = f"/proc/{holder.pid}/root{node.folder}"


@contextlib.contextmanager
def small_disks(cluster, size):
    with contextlib.ExitStack() as stack:
        cluster.outfit = lambda node: _mount(stack, node, size)
        yield


def fill_to(node, share):
    """As another program would. Returns the file."""
    space = os.statvfs(node.disk)
    more = int(space.f_bavail - (1 - share) * space.f_blocks) * space.f_bsize
    with open(f"{node.disk}/foreign", "ab") as file, contextlib.suppress(OSError):
        os.posix_fallocate(file.fileno(), file.tell(), max(more, 1))
    return file.name
