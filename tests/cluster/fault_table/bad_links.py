"""Delays or drops the packets between one host and the others, through TUN devices.

It works below TCP, as netem does, which some kernels lack. Open connections are affected too.
"""
import collections
import contextlib
import fcntl
import multiprocessing
import os
import random
import select
import socket
import struct
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence

from harness import die_with_parent, expect
from network import Network

_TUNSETIFF = 0x400454CA
_IFF_TUN_NO_PI = 0x1001
_DEVICE = "relay"
_DESTINATION = slice(16, 20)  # of an IPv4 header


@contextlib.contextmanager
def _on_host(network: Network, host: int) -> Iterator[None]:
    network.move_to(host)
    try:
        yield
    finally:
        network.move_to(network.hosts[-1])


def _relay(devices: dict[bytes, int], lossy_device: int, loss: float, delay_s: float) -> None:
    die_with_parent()
    queue: collections.deque[tuple[float, bytes]] = collections.deque()
    while True:
        timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
        for device in select.select(list(devices.values()), [], [], timeout)[0]:
            packet = os.read(device, 1 << 16)
            is_lost = device == lossy_device and random.random() < loss
            if packet[_DESTINATION] in devices and not is_lost:
                queue.append((time.monotonic() + delay_s, packet))
        while queue and queue[0][0] <= time.monotonic():
            packet = queue.popleft()[1]
            os.write(devices[packet[_DESTINATION]], packet)


@contextlib.contextmanager
def bad_links(network: Network, sick: int, loss: float = 0,
              round_trip_s: float = 0, peers: Sequence[int] = ()) -> Iterator[Callable[[], None]]:
    """Yields the function that starts the fault. `loss` applies to what `sick` sends.

    It affects the links to `peers`, or else all.
    Forks, so enter it before starting threads. The clients' links stay as they are.
    """
    hosts = network.hosts[:-1]

    def divert() -> None:
        for other in peers or set(hosts) - {sick}:
            for source, target in ((sick, other), (other, sick)):
                with _on_host(network, source):
                    subprocess.run(["ip", "route", "add", network.address(target), "dev", _DEVICE,
                                    "src", network.address(source)], check=True)

    with contextlib.ExitStack() as stack:
        devices = {}
        for host in hosts:
            with _on_host(network, host):
                device = stack.enter_context(open("/dev/net/tun", "r+b", buffering=0)).fileno()
                request = struct.pack("16sH22x", _DEVICE.encode(), _IFF_TUN_NO_PI)
                fcntl.ioctl(device, _TUNSETIFF, request)
                subprocess.run(["ip", "link", "set", _DEVICE, "up"], check=True)
            devices[socket.inet_aton(network.address(host))] = device
        lossy_device = devices[socket.inet_aton(network.address(sick))]
        relay = multiprocessing.get_context("fork").Process(
            target=_relay, args=(devices, lossy_device, loss, round_trip_s / 2))
        relay.start()
        stack.callback(relay.join)
        stack.callback(relay.kill)
        yield divert
        expect(relay.is_alive(), f"the packet relay exited with status {relay.exitcode}")
