"""What a store must hold: a plain map, and the comparison of a read with it."""
import collections
import contextlib
import math
import time

# A key lives for its TTL to within a second, and a read may show it for 300 ms more.
TTL_SLACK_S = 1.5

# When a read began and ended, in Unix seconds. For a snapshot, when it was being taken.
Interval = collections.namedtuple("Interval", "began ended")


class Expiry:
    """Bounds on when the keys of one write expire. Create it before the write is sent."""

    def __init__(self, ttl_s):
        self.ttl_s = ttl_s
        self.earliest = time.time() + ttl_s - TTL_SLACK_S
        self.latest = math.inf

    def acknowledge(self):
        self.latest = time.time() + self.ttl_s + TTL_SLACK_S

    def delayed(self, seconds):
        later = Expiry(self.ttl_s)
        later.earliest, later.latest = self.earliest, self.latest + seconds
        return later


class Model:
    """One state of the store. It never changes, so a snapshot or a backup just keeps it."""

    def __init__(self, values=None, expiries=None):
        self.values = values or {}  # including the keys that have expired
        self.expiries = expiries or {}
        self._by_prefix = {}

    def put(self, values, expiry=None):
        expiries = {key: kept for key, kept in self.expiries.items() if key not in values}
        if expiry:
            expiries.update(dict.fromkeys(values, expiry))
        return Model({**self.values, **values}, expiries)

    def merged(self, other):
        """With the keys of `other`, and their TTLs."""
        model = self.put(other.values)
        return Model(model.values, {**model.expiries, **other.expiries})

    def delete(self, keys):
        return self.only(self.values.keys() - keys)

    def only(self, keys):
        return Model({key: self.values[key] for key in keys if key in self.values},
                     {key: self.expiries[key] for key in self.expiries.keys() & keys})

    def within(self, prefix):
        if not prefix:
            return self
        if prefix not in self._by_prefix:
            self._by_prefix[prefix] = self.only([k for k in self.values if k.startswith(prefix)])
        return self._by_prefix[prefix]

    def restored(self, seconds):
        """A restore writes each remaining TTL, which ends later by as long as the write took."""
        later = {expiry: expiry.delayed(seconds) for expiry in set(self.expiries.values())}
        return Model(self.values, {key: later[expiry] for key, expiry in self.expiries.items()})

    def required(self, when):
        """The keys that a read must return."""
        return self.values.keys() - {key for key, expiry in self.expiries.items()
                                     if expiry.earliest <= when.ended}

    def expired(self, when):
        """The keys that a read must no longer return."""
        return {key for key, expiry in self.expiries.items() if expiry.latest < when.began}


class History:
    """The states of a store in order. Only one thread writes, and any may read."""

    class _Link:
        def __init__(self, model):
            self.model, self.next = model, None

    def __init__(self, model, *unsettled):
        self._settled = self._Link(model)
        self._begin(unsettled)

    @property
    def model(self):
        return self._settled.model

    @property
    def unsettled(self):
        """The states of a write that has failed, and may have been applied in part."""
        return tuple(self.observe(lambda: None)[1][1:])

    def _begin(self, models):
        last = self._settled
        for model in models:
            last.next = self._Link(model)
            last = last.next
        return last

    @contextlib.contextmanager
    def writing(self, *models):
        """Around writes that take each key through these states, and end in the last."""
        last = self._begin(models)
        yield
        self._settled = last

    def observe(self, read):
        """Returns what `read` returns, the states that it may have seen, and its interval."""
        link, began = self._settled, time.time()
        result = read()
        models = []
        while link:
            models.append(link.model)
            link = link.next
        return result, models, Interval(began, time.time())


def _required_by_all(models, when):
    return set.intersection(*(model.required(when) for model in models))


def differences(found, models, when):
    """The wrong keys of the map `found`, by kind. Each key may be as in any of the models."""
    last = models[-1]
    expired = [model.expired(when) for model in models]
    wrong = collections.defaultdict(list)
    if missing := _required_by_all(models, when) - found.keys():
        wrong["missing"] = sorted(missing)
    suspects = [key for key, value in found.items()
                if last.values.get(key) != value or key in expired[-1]]
    for key in sorted(suspects):
        matches = [gone for model, gone in zip(models, expired)
                   if model.values.get(key) == found[key]]
        if not matches:
            wrong["stale" if any(key in model.values for model in models) else "extra"].append(key)
        elif all(key in gone for gone in matches):
            wrong["expired"].append(key)
    return dict(wrong)


def wrong_expiries(found, expires_at, model):
    """The keys of `found` that have gained, lost or changed a TTL."""
    def is_right(key):
        expiry = model.expiries.get(key)
        return expiry and key in expires_at and expiry.earliest <= expires_at[key] <= expiry.latest
    return sorted(key for key in expires_at.keys() | (model.expiries.keys() & found.keys())
                  if not is_right(key))


def count_bounds(models, when):
    """The lowest and the highest right count."""
    if len(models) == 1 and not models[0].expiries:
        return len(models[0].values), len(models[0].values)
    possible = set().union(*(model.values.keys() - model.expired(when) for model in models))
    return len(_required_by_all(models, when)), len(possible)


def describe(wrong, found, model):
    def show(value):
        return "nothing" if value is None else f"{value[:24]!r} ({len(value)} bytes)"
    lines = [f"found {len(found)} keys, and the model has {len(model.values)}"]
    for kind, keys in wrong.items():
        lines.append(f"  {len(keys)} {kind}, from {keys[0][:40]!r} to {keys[-1][:40]!r}")
        lines += [f"    {key[:40]!r}: expected {show(model.values.get(key))}, "
                  f"found {show(found.get(key))}" for key in keys[:3]]
    return "\n".join(lines)
