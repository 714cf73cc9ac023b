"""Each node in a network namespace of its own: any link can be cut, one way or both. Needs root."""
import ctypes
import os
import subprocess

_CLONE_NEWNET = 0x40000000
_NOBODY = "02:00:00:00:00:ff"  # whatever is sent there is dropped by all
_libc = ctypes.CDLL("libc.so.6", use_errno=True)


def _run(*words):
    subprocess.run(["ip", *words], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)


def _enter(path):
    with open(path, "rb") as space:
        if _libc.setns(space.fileno(), _CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), f"setns {path}")


def allowed():
    """Whether this machine lets us make namespaces."""
    try:
        with Network([1]):
            return True
    except (OSError, subprocess.CalledProcessError):
        return False


class Network:
    """Host N has the address 10.77.0.N; who makes this lives on host 250 until it ends."""

    def __init__(self, hosts):
        self.name = f"decree-{os.getpid()}"
        self.hosts = [*hosts, 250]
        self.cuts = set()
        self.rules = []

    def __enter__(self):
        self.home = open("/proc/self/ns/net", "rb")
        try:
            _run("netns", "add", self.name)
            _run("-n", self.name, "link", "add", "br0", "type", "bridge")
            _run("-n", self.name, "link", "set", "br0", "up")
            for host in self.hosts:
                self._plug_in(host)
            _enter(self._path(250))
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        _libc.setns(self.home.fileno(), _CLONE_NEWNET)
        self.home.close()
        for space in [self._space(host) for host in self.hosts] + [self.name]:
            subprocess.run(["ip", "netns", "del", space], check=False, stderr=subprocess.DEVNULL)

    def _space(self, host):
        return f"{self.name}-{host}"

    def _path(self, host):
        return f"/run/netns/{self._space(host)}"

    def _plug_in(self, host):
        space = self._space(host)
        _run("netns", "add", space)
        _run("link", "add", "eth0", "netns", space, "type", "veth",
             "peer", "name", f"port{host}", "netns", self.name)
        _run("-n", self.name, "link", "set", f"port{host}", "master", "br0", "up")
        _run("-n", space, "addr", "add", f"{self.address(host)}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            _run("-n", space, "link", "set", device, "up")

    @staticmethod
    def address(host):
        return f"10.77.0.{host}"

    def move_to(self, host):
        """For a process that is about to start."""
        _enter(self._path(host))

    def cut(self, source, target):
        """What `source` sends to `target` is lost, its acknowledgements too: so the other
        direction works until TCP misses them."""
        _run("-n", self._space(source), "neigh", "replace", self.address(target),
             "lladdr", _NOBODY, "dev", "eth0", "nud", "permanent")
        self.cuts.add((source, target))

    def cut_calls(self, source, target, port):
        """Only what `source` sends to this port is lost. Each node sends its messages on
        connections that it has dialled: so those of `target` go on to arrive, for good."""
        space, nowhere = self._space(source), self.address(254)
        _run("-n", space, "neigh", "replace", nowhere, "lladdr", _NOBODY, "dev", "eth0",
             "nud", "permanent")
        _run("-n", space, "route", "replace", "default", "via", nowhere, "table", "7")
        rule = ("to", self.address(target), "dport", str(port), "table", "7")
        _run("-n", space, "rule", "add", *rule)
        self.rules.append((space, rule))

    def separate(self, one, other):
        """Two nodes that are called as their hosts."""
        self.cut(one.number, other.number)
        self.cut(other.number, one.number)

    def mend(self, source, target):
        _run("-n", self._space(source), "neigh", "del", self.address(target), "dev", "eth0")
        self.cuts.discard((source, target))

    def heal(self):
        while self.rules:
            space, rule = self.rules.pop()
            _run("-n", space, "rule", "del", *rule)
        for source, target in list(self.cuts):
            self.mend(source, target)
