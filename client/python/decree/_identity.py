"""Keeps a client with the cluster that answered it first.

A node names its cluster in each response, and refuses a request that names another. Nodes before
release 0.5.0 do neither, so they are asked for their cluster on each new connection.
"""
import contextlib
import math
import re
import time

from ._endpoint import Endpoint
from ._http import Connection, Response
from ._steps import Steps

_CLUSTER_ID = re.compile(r"0*[1-9a-f][0-9a-f]*")
_ASK_AGAIN_S = 5.0
_STATUS = "/v1/admin/cluster?timeout=500ms"  # Data is served even if this cannot be.


class WrongCluster(Exception):
    pass


class Identity:
    def __init__(self) -> None:
        self._known: dict[str, str] = {}  # Has "id". With setdefault(), the first thread wins.
        self._ask_at = 0.0

    def header(self) -> str:
        return f"Decree-Cluster: {self._known['id']}\r\n" if self._known else ""

    def connect(self, endpoint: Endpoint, timeout_s: float) -> Steps[Connection]:
        """Returns a connection on which no other cluster will run a request."""
        connection = yield from endpoint.take(timeout_s)
        if not self._known or endpoint.checks_cluster or connection.identified:
            return connection
        try:
            response = yield from _get(endpoint, connection, "/livez")
            if not self._compare(endpoint, response):
                connection = yield from _ready(endpoint, connection)
                yield from self._ask(endpoint, connection)
            connection = yield from _ready(endpoint, connection)
        except BaseException:
            connection.close()
            raise
        connection.identified = True
        return connection

    def check(self, endpoint: Endpoint, response: Response, timeout_s: float) -> Steps[None]:
        """Learns the cluster from the first response, and compares the later ones."""
        if self._compare(endpoint, response) or self._known or time.monotonic() < self._ask_at or \
                not response.is_from_node or response.status == 401:
            return
        with contextlib.suppress(OSError):
            connection = yield from endpoint.take(timeout_s)
            try:
                yield from self._ask(endpoint, connection)
                connection.identified = bool(self._known)
            finally:
                endpoint.give_back(connection)
        self._ask_at = max(self._ask_at, time.monotonic() + _ASK_AGAIN_S)

    def _compare(self, endpoint: Endpoint, response: Response) -> bool:
        """Returns whether the response names its cluster."""
        endpoint.checks_cluster = False
        if cluster := response.headers.get("decree-cluster"):
            self._require(endpoint, cluster)
            endpoint.checks_cluster = True
        return bool(cluster)

    def _ask(self, endpoint: Endpoint, connection: Connection) -> Steps[None]:
        response = yield from _get(endpoint, connection, _STATUS)
        if response.status in (403, 404):  # The token has a prefix, or the port serves only data.
            self._ask_at = math.inf
        with contextlib.suppress(ValueError, LookupError, TypeError):
            self._require(endpoint, response.json()["cluster_id"])
        self._require(endpoint, endpoint.cluster)  # Without an answer, the last one counts.

    def _require(self, endpoint: Endpoint, cluster: str) -> None:
        if not _CLUSTER_ID.fullmatch(cluster):
            return
        endpoint.cluster = cluster
        if (own := self._known.setdefault("id", cluster)) != cluster:
            raise WrongCluster(f"{endpoint.url} belongs to cluster {cluster}, but this client "
                               f"uses cluster {own}; check the endpoints, or create a new client")


def _get(endpoint: Endpoint, connection: Connection, target: str) -> Steps[Response]:
    response = yield from connection.exchange(endpoint.encode("GET", target))
    response.content = yield from connection.read()
    return response


def _ready(endpoint: Endpoint, connection: Connection) -> Steps[Connection]:
    """Some proxies close the connection after each response."""
    if connection.reusable:
        return connection
    connection.close()
    return (yield from endpoint.take(connection.silence_s))
