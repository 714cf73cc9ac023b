"""Steps that write over HTTP. A session or an idempotency key makes each write safe to repeat."""
import json

from batches import op
from harness import expect
from load import kv
from stress_lib import data
from stress_lib.checks import expect_rows
from stress_lib.model import Expiry, Model

TTLS_S = (1, 2, 4, 3600)
_MAX_BATCH_BYTES = 2 * data.MIB
_BYTES_PER_OP = 40


def _batch(life, ops, status=200):
    return life.write("POST", "/v1/batch", json.dumps({"ops": ops}).encode(), (status,)).json()


def _in_batches(life, ops, most):
    batch, size = [], 0
    for each in ops:
        op_bytes = _BYTES_PER_OP + len(each["key"]) + len(each.get("value", ""))
        if len(batch) == most or size + op_bytes > _MAX_BATCH_BYTES:
            _batch(life, batch)
            batch, size = [], 0
        batch.append(each)
        size += op_bytes
    if batch:
        _batch(life, batch)


def draw_puts(planner):
    sizes = data.draw_range(planner.rng, data.VALUE_BYTES)
    count = min(planner.rng.choice((1, 5, 60)), 6 * data.MIB // sizes[1])
    return {"keys": planner.keys_to_write(count), "sizes": sizes}


def puts(life, rng, keys, sizes):
    values = data.make_values(rng, keys, sizes)
    with life.history.writing(life.model.put(values)):
        for key in rng.sample(list(values), len(values)):
            life.write("PUT", kv(key), values[key].encode(), (200, 201))


def draw_sorted_batches(planner):
    load = planner.bulk_load()
    # Bulk work begins at 64 keys, and a batch holds 512. Many small batches would take long.
    sizes = (63, 64, 64, 100, 512) if load["keys"].count < 6000 else (512,)
    return {**load, "per_batch": planner.rng.choice(sizes)}


def sorted_batches(life, rng, keys, sizes, per_batch):
    values = data.make_values(rng, keys, sizes)
    with life.history.writing(life.model.put(values)):
        _in_batches(life, [op("put", key, value=value) for key, value in values.items()], per_batch)


def draw_deletes(planner):
    return {"keys": planner.written_keys(planner.rng.choice((1, 30, 1000, 5000))),
            "ascending": planner.rng.random() < 0.5}


def deletes(life, rng, keys, ascending):
    delete_keys(life, keys.all() if ascending else rng.sample(keys.all(), keys.count))


def delete_keys(life, names):
    with life.history.writing(life.model.delete(names)):
        if len(names) > 30:
            _in_batches(life, [op("delete", key) for key in names], 512)
            return
        for key in names:
            life.write("DELETE", kv(key), None, (204,))


def draw_prefix_delete(planner):
    keys = planner.written_keys(1)
    return {"prefix": keys.all()[0][:-planner.rng.choice((2, 3, 3, 4, 7))]}


def prefix_delete(life, _rng, prefix):
    with life.history.writing(life.model.delete(life.model.within(prefix).values)):
        life.store.run("del", "--prefix", prefix)


def draw_ttl_puts(planner):
    sizes = data.draw_range(planner.rng, data.VALUE_BYTES)
    count = min(planner.rng.choice((5, 200, 2000)), 4 * data.MIB // sizes[1])
    return {"keys": planner.keys_to_write(count), "sizes": sizes,
            "ttl_s": planner.rng.choice(TTLS_S)}


def ttl_puts(life, rng, keys, sizes, ttl_s):
    values, expiry = data.make_values(rng, keys, sizes), Expiry(ttl_s)
    with life.history.writing(life.model.put(values, expiry)):
        _in_batches(life, [op("put", key, value=value, ttl=f"{ttl_s}s")
                           for key, value in values.items()], 512)
        expiry.acknowledge()


def draw_touches(planner):
    return {"keys": planner.written_keys(planner.rng.choice((1, 20, 300))),
            "ttl_s": planner.rng.choice((None, *TTLS_S))}


def touches(life, _rng, keys, ttl_s):
    values = life.existing(keys.all())
    expiry = Expiry(ttl_s) if ttl_s else None
    # The values that a batch touches count towards its size.
    most = max(1, min(512, data.MIB // max(map(len, [" ", *values.values()]))))
    with life.history.writing(life.model.put(values, expiry)):
        _in_batches(life, [op("touch", key, ttl=f"{ttl_s}s" if ttl_s else "never")
                           for key in values], most)
        if expiry:
            expiry.acknowledge()


def rate_limits(life, rng):
    """Only the first add of each counter gives it a TTL."""
    keys = [data.key_of("counter/", number) for number in rng.sample(range(4, 50), 5)]
    before, expiry = life.model, Expiry(3600)
    after = before.put({key: "1" for key in keys if key not in before.values}, expiry)
    sums = {key: str(int(before.values[key]) + 1) for key in keys if key in before.values}
    with life.history.writing(Model({**after.values, **sums}, after.expiries)):
        _batch(life, [op("add", key, delta=1, ttl_if_new="1h" if key not in sums else "1s")
                      for key in keys])
        expiry.acknowledge()


def draw_transactions(planner):
    return {"keys": planner.written_keys(40), "count": planner.rng.choice((1, 5, 15))}


def transactions(life, rng, keys, count):
    """Each reads, writes, deletes and adds across shards, under a condition that may be false."""
    for _ in range(count):
        fresh = data.make_values(rng, keys, (10, 2000))
        names = rng.sample(list(fresh), min(len(fresh), rng.randint(2, 12)))
        existing, counter = life.existing(names), data.key_of("counter/", rng.randrange(4))
        read = [key for key in names if len(existing.get(key, "")) < 4 * data.KIB]
        written = {key: fresh[key] for key in names[::2]}
        ops = [*(op("get", key) for key in read), op("add", counter, delta=7),
               *(op("put", key, value=value) for key, value in written.items()),
               *(op("delete", key) for key in names[1::2])]
        if rng.random() < 0.3:
            ops.append(op("check", names[0], if_version="0"))
            if names[0] in existing:
                _batch(life, ops, 412)
                continue
        before = life.model
        written[counter] = str(int(before.values.get(counter, 0)) + 7)
        with life.history.writing(before.put(written).delete(names[1::2])):
            answer, _, when = life.history.observe(lambda: _batch(life, ops))
        results = answer["results"]
        found = {key: result["value"] for key, result in zip(read, results) if "value" in result}
        expect_rows("the gets of a transaction", found, [before.only(read)], when)
        expect(results[len(read)]["value"] == written[counter],
               f"{counter} is {results[len(read)]}, expected {written[counter]}")
