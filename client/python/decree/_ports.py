"""Finds the port of a bare host name.

Decree may be at its own port, or behind a proxy at the scheme's. Either may belong to another
program, so both are first asked without the token. Only a proxy at the scheme's port that demands
it gets it before Decree has answered.
"""
import contextlib
import math
import ssl
import time

from ._endpoint import Endpoint
from ._http import Response
from ._identity import WrongCluster
from ._steps import Steps

# A node refuses the empty key without asking a shard, and most proxies pass this route.
_PROBE = "/v1/kv/"
_MAX_BODY_BYTES = 1 << 20
_MIN_ACCEPT_S = 0.1


def choose_port(endpoint: Endpoint, path: str, timeout_s: float) -> Steps[None]:
    """Leaves the endpoint with one port. Raises OSError if Decree answers at none.

    `path` is that of the caller's request, for a proxy that passes only some keys.
    """
    ports, accept_s, until = endpoint.ports, math.inf, time.monotonic() + timeout_s
    clusters: dict[int, str] = {}
    errors: dict[int, OSError] = {}
    for tried, port in enumerate(ports):
        began = time.monotonic()
        share_s = max(until - began, timeout_s / 2) / (len(ports) - tried)
        # Nodes take no password, so one in the address is meant for a proxy.
        may_log_in = endpoint.has_password or (port == ports[-1] and not clusters)
        try:
            clusters[port] = yield from _probe(endpoint, port, path, may_log_in, share_s, accept_s)
            # The host's distance is now known, so a firewall at the other port costs little time.
            accept_s = _MIN_ACCEPT_S + 2 * (time.monotonic() - began)
        except OSError as error:
            errors[port] = error
    if not clusters:
        if isinstance(errors[ports[-1]], ssl.SSLCertVerificationError):
            raise errors[ports[-1]]
        raise OSError("; ".join(f"port {port}: {error}" for port, error in errors.items()))
    if len(set(clusters.values()) - {""}) > 1:
        both = " and ".join(f"cluster {name} at port {port}" for port, name in clusters.items())
        raise WrongCluster(f"{endpoint.url} has two stores, {both}; add the port to the endpoint")
    # A password is for the proxy, and a node would refuse it.
    chosen = list(clusters)[-1 if endpoint.has_password else 0]
    if len(endpoint.ports) > 1:  # Otherwise another call has chosen meanwhile.
        endpoint.ports = [chosen]


def _probe(endpoint: Endpoint, port: int, path: str, may_log_in: bool, timeout_s: float,
           accept_s: float) -> Steps[str]:
    """Returns the cluster, or "" if the node has none yet or a proxy drops the header."""
    scheme = "basic" if endpoint.has_password else "bearer"
    for target in (_PROBE, f"{path}?probe=1"):  # A node refuses the unknown parameter too.
        request = endpoint.encode("GET", target, anonymous=True)
        response = yield from _ask(endpoint, port, request, timeout_s, accept_s)
        if _cluster_in(response) is None and may_log_in and \
                response.headers.get("www-authenticate", "").lower().startswith(scheme):
            response = yield from _ask(endpoint, port, endpoint.encode("GET", target), timeout_s)
        if (cluster := _cluster_in(response)) is not None:
            return cluster
    raise OSError(f"HTTP {response.status} did not come from Decree; if that is its proxy, add the "
                  "port to the endpoint")


def _cluster_in(response: Response) -> str | None:
    if cluster := response.headers.get("decree-cluster"):
        return cluster
    with contextlib.suppress(ValueError, LookupError, TypeError):
        if response.json()["outcome"] == "not_applied":
            return ""
    return None


def _ask(endpoint: Endpoint, port: int, request: bytes, timeout_s: float,
         accept_s: float = math.inf) -> Steps[Response]:
    """Another program's response may never end, so only its start is read."""
    until = time.monotonic() + timeout_s
    with contextlib.closing((yield from endpoint.open(port, timeout_s, accept_s))) as connection:
        response = yield from connection.exchange(request)
        while part := (yield from connection.read_part()):
            response.content += part
            if len(response.content) > _MAX_BODY_BYTES or time.monotonic() > until:
                break
        return response
