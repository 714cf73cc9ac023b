"""What functions of the dashboard give: (module, expression with the module as m, value)."""


def _shard(*replicas, leader="1", ops="0"):
    """Each replica: node, role, applied slot (null: no report)."""
    copies = ",".join(f"{{node:{node},role:'{role}',applied:{applied}}}"
                      for node, role, applied in replicas)
    return f"{{id:0,leader:{leader},ops_per_s:{ops},replicas:[{copies}]}}"


_THREE = _shard((1, "voter", 9), (2, "voter", 9), (3, "voter", 9))
_ONE_SILENT = _shard((1, "voter", 9), (2, "voter", 9), (3, "voter", "null"))
_FIVE = _shard(*((node, "voter", 9) for node in range(1, 6)))
_LEARNERS = _shard((1, "voter", 9), (2, "learner", 9), (3, "learner", 9))
_BEHIND = _shard((1, "voter", 5000), (2, "voter", 9), (3, "voter", 4990))
_BUSY = _shard((1, "voter", 5000), (2, "voter", 9), (3, "voter", 4990), ops="2000")
_HISTOGRAMS = ("[[0,0,0],[0,90,100]].map((counts) => "
               "counts.map((count, i) => ({bound: [1, 2, Infinity][i], count})))")
_NODES = "[{id:1,state:'up',disks:[]},{id:2,state:'up',disks:[]},{id:3,state:'%s',disks:[]}]"


def _kinds(shard, moves="[]", state="up"):
    return ("Array.from(m.matrixOf({nodes:%s,shards:[%s],moves:%s}).cells, (c) => m.KINDS[c])"
            ".join(' ')" % (_NODES % state, shard, moves))


CASES = [
    ("model", f"m.spareOf({_THREE}, new Set([1, 2, 3]))", 1),
    ("model", f"m.spareOf({_THREE}, new Set([1, 3]))", 0),
    ("model", f"m.spareOf({_THREE}, new Set([3]))", -1),
    ("model", f"m.spareOf({_ONE_SILENT}, new Set([1, 2, 3]))", 0),
    ("model", f"m.spareOf({_FIVE}, new Set([1, 2, 3, 4, 5]))", 2),
    ("model", f"m.spareOf({_LEARNERS}, new Set([1, 2, 3]))", 0),  # learners have no vote
    ("model", _kinds(_THREE), "leader voter voter"),
    ("model", _kinds(_THREE, state="dead"), "leader voter silent"),
    ("model", _kinds(_BEHIND), "leader lagging voter"),
    ("model", _kinds(_BUSY), "leader voter voter"),  # reports of different moments
    ("model", _kinds(_shard((1, "voter", 9), (2, "learner", 9)),
                     "[{shard:0,from:1,to:3,stage:'intent'}]"), "outgoing learner incoming"),
    ("model", _kinds(_THREE, "[{shard:0,from:1,to:3,stage:'done'}]"), "leader voter voter"),
    ("metrics", f"m.quantileBetween(...{_HISTOGRAMS}, 0.5)", 1 + 50 / 90),
    ("metrics", f"m.quantileBetween(...{_HISTOGRAMS}, 0.99)", 2),  # beyond the last bound
    ("metrics", "m.parseMetrics('decree_build_info{version=\"7\",node=\"3\"} 1\\n').node", 3),
    ("matrix_layout", "m.layoutFor(1200, 64, 3).bands", 1),
    ("matrix_layout", "m.layoutFor(1200, 4096, 3).height < 600", True),
    # Every cell is found again where it stands, whatever the sizes.
    ("matrix_layout", "[[1200, 4096, 5], [340, 64, 3], [800, 1, 1], [300, 256, 16]].every("
     "([width, shards, nodes]) => { const l = m.layoutFor(width, shards, nodes);"
     " return Array.from({length: shards * nodes}, (_, i) => ({shard: Math.floor(i / nodes),"
     " node: i % nodes})).every((cell) => { const {x, y} = m.placeOf(l, cell);"
     " const at = m.cellAt(l, x + 1, y + 1);"
     " return at?.shard === cell.shard && at?.node === cell.node; }); })", True),
    ("matrix_layout", "m.cellAfter(m.layoutFor(1200, 64, 3), {shard: 63, node: 2}, 'ArrowRight')",
     {"shard": 63, "node": 2}),
    ("format", "[m.bytes(999), m.bytes(31 << 20), m.duration(0.00031), m.duration(75)].join(' | ')",
     "999 B | 31.0 MiB | 0.31 ms | 75 s"),
    ("format", "m.displayText({reason: 'stored', reason_text: 'shown'}, 'reason')", "shown"),
    ("format", "m.displayText({reason: 'stored'}, 'reason')", "stored"),  # from an older node
]
