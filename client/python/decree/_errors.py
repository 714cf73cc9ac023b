"""The exceptions. Only OutcomeUnknown leaves open whether a write was applied."""


class Error(Exception):
    """A call failed.

    `code` is a stable name from docs/errors.md. `status` is the HTTP status, if a response arrived.
    `op` is the index of the operation that failed a batch. `maybe_applied` says whether the call's
    write may have been applied, or may still be.
    """

    __module__ = "decree"
    maybe_applied = False

    def __init__(self, message: str, code: str = "", status: int | None = None,
                 op: int | None = None) -> None:
        super().__init__(message)
        self.code, self.status, self.op = code, status, op


class ConditionFailed(Error):
    """A condition was false. `version` is the key's current version, or 0 if it is absent."""

    __module__ = "decree"
    version = 0


class Conflict(Error):
    """Others kept changing what a transaction read, or kept holding a lock. Nothing was written."""

    __module__ = "decree"


class Refused(Error):
    """The request failed for a reason that an immediate retry does not change."""

    __module__ = "decree"


class SnapshotExpired(Refused):
    """The snapshot has ended, or a node that holds a part of it is gone. Take a new one."""

    __module__ = "decree"


class Unavailable(Error):
    """No node served the request before the timeout. Nothing was written."""

    __module__ = "decree"


class OutcomeUnknown(Error):
    """A write was sent, but its result never arrived.

    To learn the result of a call that takes an `idempotency_key`, repeat it within an hour with the
    key of this exception. If the repeat raises Refused or Unavailable, the result is still unknown.
    docs/python.md names the cases in which it raises OutcomeUnknown again.
    """

    __module__ = "decree"
    maybe_applied = True
    idempotency_key: str | None = None
