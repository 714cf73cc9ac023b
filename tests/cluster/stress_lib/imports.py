"""The step that runs `decree import`, with a random choice of its formats and options."""
import base64
import gzip
import json
import os
import signal
import time

from harness import expect
from stress_lib import data
from stress_lib.model import Expiry
from stress_lib.writes import TTLS_S

_SEPARATORS = {"comma": ",", "semicolon": ";", "tab": "\t", "pipe": "|"}
_WITH_FIELDS = ("jsonl", "json", "csv")
_FORMATS = (*_WITH_FIELDS, "jsonl", "tsv", "tsv", "tsv-raw", "json-object", "etcd", "consul")
_SIGNALS = {"interrupt": signal.SIGINT, "kill": signal.SIGKILL}
_INVALID_RECORD = ("k" * 2000, "the key is too long")


def draw_import(planner):
    rng = planner.rng
    form = rng.choice(_FORMATS)
    has_fields = form in _WITH_FIELDS
    # option: (whether it applies, its probability, its values)
    choices = {
        "order": (True, 0.4, ("shuffled", "reversed")),
        "repeats": (form != "json-object", 0.15, (True,)),
        "if_absent": (True, 0.25, (True,)),
        "prefix": (True, 0.2, (True,)),
        "in_flight": (True, 0.2, (500, 2000, 100_000)),
        "dry_run": (True, 0.05, (True,)),
        "gzip": (True, 0.1, (True,)),
        "encoding": (True, 0.1, ("utf-8", "utf-16le", "utf-16be")),
        "source": (True, 0.35, ("stdin", "invalid_record", *_SIGNALS)),
        "detect": (form in ("jsonl", "json", "etcd", "consul"), 0.5, (True,)),
        "fields": (has_fields, 0.3, ("base64", "renamed")),
        "separator": (form == "csv", 0.5, tuple(_SEPARATORS)),
        "skip": (form in ("csv", "tsv"), 0.15, (2,)),
        "ttl_s": (has_fields and "ttl" in planner.features, 0.3, TTLS_S),
    }
    options = {name: rng.choice(values) for name, (applies, chance, values) in choices.items()
               if applies and rng.random() < chance}
    if "ttl_s" in options:
        options.pop("fields", None)  # with --value-column, other fields are not read
        options["ttl_as"] = rng.choice(("duration", "number", "expires_at"))
        # Here the result would depend on whether a key expires during the import.
        if options["ttl_as"] == "expires_at" or {"if_absent", "repeats"} <= options.keys():
            options["ttl_s"] = max(TTLS_S)
    return {**planner.bulk_load(), "form": form, **options}


def draw_resumed_import(planner):
    """An import that fails, and whose resume must remember the options."""
    return {**draw_import(planner), "source": "invalid_record", "bare_resume": True}


def _base64(text):
    return base64.b64encode(text.encode()).decode()


def _table(records, options):
    """Column names, rows and flags, for the formats whose records have fields."""
    names, flags = ["key", "value"], []
    if options.get("fields") == "base64":
        names = ["key_b64", "value_b64"]
        records = [(_base64(key), _base64(value)) for key, value in records]
    elif options.get("fields") == "renamed":
        names, flags = ["name", "body"], ["--key-column", "name", "--value-column", "body"]
    if ttl_s := options.get("ttl_s"):
        name, cell, flags = {
            "duration": ("ttl", f"{ttl_s}s", []),
            "number": ("ttl", str(ttl_s * 1000), ["--ttl-unit", "ms"]),
            "expires_at": ("expires_at", str(int((options["now"] + ttl_s) * 1000)), []),
        }[options["ttl_as"]]
        names, records = [*names, name], [(*record, cell) for record in records]
    return names, records, flags


def _render(records, form, options):
    """The text of the file, and the flags that describe it."""
    names, rows, flags = _table(records, options)
    if not options.get("detect"):
        flags += ["--format", form.removesuffix("-object")]
    if form in ("jsonl", "json"):
        template = "{" + ",".join(f'"{name}":"%s"' for name in names) + "}"
        objects = [template % row for row in rows]
        return ("\n".join(objects) if form == "jsonl" else "[" + ",\n".join(objects) + "]"), flags
    if form == "json-object":
        return "{" + ",\n".join(f'"{key}":"{value}"' for key, value in rows) + "}", flags
    if form in ("etcd", "consul"):
        items = ",\n".join(
            f'{{"key":"{_base64(key)}","value":"{_base64(value)}"}}' if form == "etcd" else
            f'{{"key":"{key}","flags":0,"value":"{_base64(value)}"}}' for key, value in rows)
        etcd = '{"header":{"cluster_id":1,"revision":1},"kvs":[%s]}'
        return (etcd if form == "etcd" else "[%s]") % items, flags
    if form == "csv":
        separator = options.get("separator", "comma")
        flags += ["--header", "--separator", separator]
        lines = map(_SEPARATORS[separator].join, [names, *rows])
    else:
        flags += ["--no-header"]
        lines = map("\t".join, rows)
    if skip := options.get("skip", 0):
        flags += ["--skip", str(skip)]
    return "a title\n" * skip + "\n".join(lines), flags


def _write_file(path, records, form, options):
    """Returns the flags that describe the file."""
    text, flags = _render(records, form, options)
    content = (text + "\n").encode(options.get("encoding", "utf-8"))
    with open(path, "wb") as file:
        file.write(gzip.compress(content, 1) if options.get("gzip") else content)
    return flags + (["--encoding", options["encoding"]] if "encoding" in options else [])


def _ordered(rng, values, order):
    records = list(values.items())
    if order == "shuffled":
        rng.shuffle(records)
    return records[::-1] if order == "reversed" else records


def _run_import(life, rng, records, form, options):
    store, path, source = life.store, life.store.path("import.data"), options.get("source")
    flags = ["--if-absent"] if options.get("if_absent") else []
    if options.get("repeats"):
        flags += ["--repeats", "first" if options.get("if_absent") else "last"]
    if options.get("prefix"):
        flags += ["--prefix", records[0][0][:2]]
        records = [(key[2:], value) for key, value in records]
    if "in_flight" in options:
        flags += ["--in-flight", str(options["in_flight"])]
    command = ["-o", "json", "import", *flags, *_write_file(path, records, form, options)]
    if options.get("dry_run"):
        counted = json.loads(store.run(*command, "--dry-run", path).stdout)["records"]
        wanted = len(dict(records) if options.get("if_absent") else records)
        expect(counted == wanted, f"a dry run counted {counted} of {wanted} records")
    if source == "stdin":
        store.run(*command, "-", stdin=path)
    elif source in _SIGNALS:
        store.run_once(*command, path, interrupt=(rng.uniform(0.02, 0.7), _SIGNALS[source]))
        store.run(*command, "--resume", path)
    elif source == "invalid_record":
        place = rng.randint(1, len(records))
        _write_file(path, [*records[:place], _INVALID_RECORD, *records[place:]], form, options)
        done = store.run_once(*command, path)
        expect(done.returncode != 0, f"an invalid record was imported: {done}")
        _write_file(path, records, form, options)
        # A disturbance may have ended the import before it saved anything.
        bare = options.get("bare_resume") and os.path.exists(path + ".decree-import")
        store.run(*(["import"] if bare else command), "--resume", path)
    else:
        store.run(*command, path, again=("--resume",))


def import_file(life, rng, keys, sizes, form, **options):
    passes = [data.make_values(rng, keys, sizes)]
    if options.get("repeats"):
        passes.append(data.make_values(rng, keys._replace(count=keys.count // 4 + 1), sizes))
    records = [record for values in passes
               for record in _ordered(rng, values, options.get("order"))]
    if options.get("if_absent"):
        existing = life.existing(passes[0])
        passes = [{key: value for key, value in passes[0].items() if key not in existing}]
    expiry = Expiry(options["ttl_s"]) if "ttl_s" in options else None
    models = [life.model]
    for values in passes:
        models.append(models[-1].put(values, expiry))
    with life.history.writing(*models[1:]):
        _run_import(life, rng, records, form, {**options, "now": time.time()})
        if expiry:
            expiry.acknowledge()
