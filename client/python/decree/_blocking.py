"""The blocking classes. Each runs the coroutines of its asyncio twin on BlockingIo."""
import functools
import inspect
import ssl
import types
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Iterator
from typing import Any, Concatenate, ParamSpec, TypeVar, cast, get_args, get_origin

from ._client import AsyncClient
from ._io import BlockingIo, Io
from ._lock import AsyncLock
from ._snapshot import AsyncSnapshot
from ._transaction import AsyncTransaction
from ._values import Data, Duration, Event
from ._watch import AsyncWatch

P = ParamSpec("P")
T = TypeVar("T")


def _run(call: Awaitable[T]) -> T:
    try:
        next(call.__await__())
    except StopIteration as returned:
        return cast(T, returned.value)
    raise AssertionError("a blocking call was suspended")


def _iterate(items: AsyncIterator[T]) -> Iterator[T]:
    while True:
        try:
            yield _run(items.__anext__())
        except StopAsyncIteration:
            return


def _forward(method: Callable[..., Any], finish: Callable[[Any], Any]) -> Callable[..., Any]:
    @functools.wraps(method, assigned=("__name__", "__doc__"))
    def forward(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        return finish(method(self._twin, *args, **kwargs))

    signature = inspect.signature(method)  # For help().
    returned = signature.return_annotation
    if get_origin(returned) is AsyncIterator:
        returned = types.GenericAlias(Iterator, get_args(returned))
    elif get_origin(returned) is Coroutine:
        returned = get_args(returned)[-1]
    setattr(forward, "__signature__", signature.replace(return_annotation=returned))
    return forward


def _direct(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    return _forward(method, lambda result: result)


def _blocking(method: Callable[Concatenate[Any, P], Awaitable[T]]
              ) -> Callable[Concatenate[Any, P], T]:
    return _forward(method, _run)


def _iterating(method: Callable[Concatenate[Any, P], AsyncIterator[T]]
               ) -> Callable[Concatenate[Any, P], Iterator[T]]:
    return _forward(method, _iterate)


class _ClientOnBlockingIo(AsyncClient):
    def _make_io(self) -> Io:
        return BlockingIo()


class _Stopped(Exception):
    """Carries a StopIteration through coroutines, which would turn it into a RuntimeError."""


class Transaction:
    """One run of the function given to transact(), for one thread. Its reads see its own writes."""

    def __init__(self, twin: AsyncTransaction) -> None:
        self._twin = twin

    get = _blocking(AsyncTransaction.get)
    put = _direct(AsyncTransaction.put)
    delete = _direct(AsyncTransaction.delete)
    add = _blocking(AsyncTransaction.add)
    increment = _direct(AsyncTransaction.increment)
    touch = _direct(AsyncTransaction.touch)
    scan = _iterating(AsyncTransaction.scan)
    count = _blocking(AsyncTransaction.count)


class Snapshot:
    """The keys with a prefix as of one instant. Close it, or use it in a `with` statement.

    A read outside the prefix raises Refused. After the snapshot's end, it raises SnapshotExpired.
    """

    def __init__(self, twin: AsyncSnapshot) -> None:
        self._twin = _run(twin.__aenter__())

    def __enter__(self) -> "Snapshot":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def id(self) -> str:
        """The value for ?snapshot= over HTTP."""
        return self._twin.id

    get = _blocking(AsyncSnapshot.get)
    scan = _iterating(AsyncSnapshot.scan)
    count = _blocking(AsyncSnapshot.count)
    close = _blocking(AsyncSnapshot.close)


class Watch:
    """An endless iterator of events, for one thread. Close it, or use it in a `with` statement."""

    def __init__(self, twin: AsyncWatch) -> None:
        self._twin = _run(twin.__aenter__())

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Event:
        return next(_iterate(self._twin))

    @property
    def current(self) -> bool:
        """False while it has been out of contact, or has not been read, for 10 seconds."""
        return self._twin.current

    next = _blocking(AsyncWatch.next)
    close = _blocking(AsyncWatch.close)


class Lock:
    """A distributed lock, which a `with` statement acquires and releases. It is not reentrant.

    A process can pause after it has checked `held`, and lose the lock meanwhile. So write to Decree
    with batch(), and send `token` to other systems, which must refuse one below their highest.
    """

    def __init__(self, twin: AsyncLock) -> None:
        self._twin = twin

    def __enter__(self) -> "Lock":
        self.acquire()
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    @property
    def token(self) -> int:
        """The fencing token, higher than that of every earlier holder. Renewals keep it."""
        return self._twin.token

    @property
    def held(self) -> bool:
        """Turns false before another client can acquire the lock. It makes no request."""
        return self._twin.held

    acquire = _blocking(AsyncLock.acquire)
    release = _blocking(AsyncLock.release)
    batch = _blocking(AsyncLock.batch)


class Client:
    """A blocking client. Threads and forked processes may share it.

    Keys and values are bytes, or text that is stored as UTF-8. A failed request is retried on the
    next node of the same cluster. Every write but `delete_prefix` is applied at most once.
    """

    def __init__(self, endpoints: str | Iterable[str], *, token: str | None = None,
                 tls: ssl.SSLContext | None = None, timeout: float = 30,
                 insecure: bool = False) -> None:
        """Connects on first use, and ignores proxy settings in the environment.

        endpoints: The nodes' HTTP addresses, as a list or separated by commas. The client uses the
            first until it fails. A host without a scheme and port has port 4780.
        token: A bearer token.
        tls: The trusted authorities and any client certificate, as from
            ssl.create_default_context(cafile="ca.crt"). By default, https trusts the system's.
        timeout: How many seconds each request is retried, unless its call has a `timeout`.
        insecure: Allows a token or a password over http to an address other than loopback.
        """
        self._twin = _ClientOnBlockingIo(endpoints, token=token, tls=tls, timeout=timeout,
                                         insecure=insecure)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    close = _blocking(AsyncClient.close)
    get = _blocking(AsyncClient.get)
    put = _blocking(AsyncClient.put)
    delete = _blocking(AsyncClient.delete)
    add = _blocking(AsyncClient.add)
    touch = _blocking(AsyncClient.touch)
    batch = _blocking(AsyncClient.batch)
    scan = _iterating(AsyncClient.scan)
    count = _blocking(AsyncClient.count)
    delete_prefix = _blocking(AsyncClient.delete_prefix)

    def transact(self, function: Callable[[Transaction], T], *, max_runs: int | None = None,
                 timeout: float | None = None) -> T:
        """Runs the function as a strictly serializable transaction, and returns its result.

        If something that it read has changed by the commit, the function runs again, so it must be
        safe to repeat. After `max_runs` or the timeout, Conflict is raised. All reads of a run show
        one instant. A read that cannot do so raises Conflict, which restarts the function. Any
        other exception ends the transaction, and nothing is written.

        A transaction can use 512 keys and pages. Its ranges can cover 10,000 keys together.
        """
        async def run(twin: AsyncTransaction) -> T:
            try:
                result = function(transaction := Transaction(twin))
            except StopIteration as stop:
                raise _Stopped(stop) from None
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("the transaction's function is async; use AsyncClient")
            # A generator that does not use the transaction is an ordinary result.
            if inspect.isasyncgen(result) or inspect.isgeneratorfunction(function) or (
                    inspect.isgenerator(result) and
                    any(v is transaction for v in inspect.getgeneratorlocals(result).values())):
                raise TypeError("the transaction's function is a generator, which would run only "
                                "after the commit; return a list instead")
            return result

        try:
            return _run(self._twin.transact(run, max_runs=max_runs, timeout=timeout))
        except _Stopped as stopped:
            raise stopped.args[0] from None

    def snapshot(self, prefix: Data = "", *, ttl: Duration | None = None,
                 timeout: float | None = None) -> Snapshot:
        """Takes a snapshot of the keys with a prefix. All its reads see one instant of this call.

        ttl: How long it outlives a program that dies or drops it without close(): a minute, or at
            most an hour. Until then a thread renews it.
        """
        return Snapshot(self._twin.snapshot(prefix, ttl=ttl, timeout=timeout))

    def watch(self, prefix: Data = "", *, key: Data | None = None, initial: bool = False,
              cursor: str | None = None) -> Watch:
        """Watches a prefix or one key, from now on or from the `cursor` of an earlier event.

        With `initial`, the current values come first. Once started, a watch resumes after failures
        for as long as it takes. It then drops repeated events of the last 10,000 keys.
        """
        return Watch(self._twin.watch(prefix, key=key, initial=initial, cursor=cursor))

    def lock(self, key: Data, *, timeout: float | None = None, ttl: Duration = 10,
             owner: str = "") -> Lock:
        """Returns a lock for a `with` statement. It also excludes holders of decree::Lock in C++.

        timeout: How many seconds to wait, also through outages. 0 tries once. None has no limit.
        ttl: How long a dead holder blocks others, at least 2 seconds. A thread renews it.
        owner: The start of the key's value, to show who holds the lock.
        """
        return Lock(self._twin.lock(key, timeout=timeout, ttl=ttl, owner=owner))
