"""Speaks to a node as another node of its cluster would, to say late what was said long ago. The
formats are those of docs/internals/storage-formats.md."""
import contextlib
import ctypes
import socket
import struct

_HELLO, _REQUEST, _CONSENSUS, _CLAIM = 1, 2, 4, 6  # frames
_CREATE, _DESTROY = 19, 20  # calls
_PREPARE = 2  # message
_PROTOCOL = 8  # a new cluster admits no peer of an earlier one

_xxhash = ctypes.CDLL("libxxhash.so.0")
_xxhash.XXH3_64bits.restype = ctypes.c_uint64


def hash64(data):
    return _xxhash.XXH3_64bits(data, ctypes.c_size_t(len(data)))


def _varint(number):
    out = b""
    while number >= 0x80:
        out += bytes([number & 0x7F | 0x80])
        number >>= 7
    return out + bytes([number])


def _numbers(*values):
    return b"".join(map(_varint, values))


def _frame(kind, payload):
    head = struct.pack("<4sHHI", b"DCR1", kind, 0, len(payload))
    covered = head + payload
    checksum = hash64(covered)
    return head + struct.pack("<Q", checksum) + payload


def claim(connection, cluster_id):
    """Says that another cluster has a member at this address, and waits to be disconnected."""
    connection.sendall(_frame(_CLAIM, b"") + _frame(_HELLO, _numbers(_PROTOCOL, 1, cluster_id, 2)))
    with contextlib.suppress(OSError):
        while connection.recv(4096):
            pass


class Peer:
    """Node `name` of the cluster, as far as `node` can tell."""

    def __init__(self, node, cluster_id, name):
        self.name = name
        self.socket = socket.create_connection((node.host, node.rpc), timeout=20)
        self.file = self.socket.makefile("rb")
        newest, oldest = _PROTOCOL, 1
        self._send(_HELLO, _numbers(newest, oldest, cluster_id, name))
        self._receive()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.socket.close()

    def _send(self, kind, payload):
        self.socket.sendall(_frame(kind, payload))

    def _receive(self):
        head = self.file.read(20)
        return self.file.read(struct.unpack_from("<I", head, 8)[0])

    def _call(self, method, shard, body):
        """The code that it is answered with (result.h)."""
        call, patience_ms = 1, 10_000
        self._send(_REQUEST, _numbers(call, method, shard, patience_ms, len(body)) + body)
        return self._receive()[1]

    def create_replica(self, shard, replica, disk, move):
        return self._call(_CREATE, shard, _numbers(shard, replica, disk, move, 0))

    def destroy_replica(self, shard, replica, move):
        return self._call(_DESTROY, shard, _numbers(shard, replica, move, 0))

    def prepare(self, shard, sender, replica, at, round_number):
        """From replica `sender` of this peer to `replica` of node `at`, for all slots."""
        ballot, none = (1, round_number, sender), (0, 0, 0)
        self._send(_CONSENSUS, _numbers(1, shard, sender, self.name, replica, at, _PREPARE,
                                        *ballot, 1, *none))
