"""Keeps a client with the cluster that answered it first.

A node names its cluster in each response, and refuses a request that names another.
"""
import re

from ._endpoint import Endpoint
from ._http import Response

_CLUSTER_ID = re.compile(r"0*[1-9a-f][0-9a-f]*")


class WrongCluster(Exception):
    pass


class Identity:
    def __init__(self) -> None:
        self._known: dict[str, str] = {}  # Has "id". With setdefault(), the first thread wins.

    def header(self) -> str:
        return f"Decree-Cluster: {self._known['id']}\r\n" if self._known else ""

    def check(self, endpoint: Endpoint, response: Response) -> None:
        """Learns the cluster from the first response, and compares the later ones."""
        cluster = response.headers.get("decree-cluster", "")
        if not _CLUSTER_ID.fullmatch(cluster):
            return
        if (own := self._known.setdefault("id", cluster)) != cluster:
            raise WrongCluster(f"{endpoint.url} belongs to cluster {cluster}, but this client "
                               f"uses cluster {own}; check the endpoints, or create a new client")
