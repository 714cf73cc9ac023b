"""What functions of the dashboard give: (module, expression with the module as m, value)."""


def _shard(*replicas, leader="1", ops="0"):
    """Each replica: node, role, applied slot (null: no report)."""
    copies = ",".join(f"{{node:{node},role:'{role}',applied:{applied}}}"
                      for node, role, applied in replicas)
    return f"{{id:0,leader:{leader},ops_per_s:{ops},replicas:[{copies}]}}"


_THREE = _shard((1, "voter", 9), (2, "voter", 9), (3, "voter", 9))
_ONE_SILENT = _shard((1, "voter", 9), (2, "voter", 9), (3, "voter", "null"))
_BEHIND = _shard((1, "voter", 5000), (2, "voter", 9), (3, "voter", 4990))
_BUSY = _shard((1, "voter", 5000), (2, "voter", 9), (3, "voter", 4990), ops="2000")
_HISTOGRAM = "[0,90,100].map((count, i) => ({bound: [1, 2, Infinity][i], count}))"
_NODES = "[{id:1,state:'up',disks:[]},{id:2,state:'up',disks:[]},{id:3,state:'%s',disks:[]}]"


def _kinds(shard, moves="[]", state="up"):
    return ("Array.from(m.matrixOf({nodes:%s,shards:[%s],moves:%s}).cells, (c) => m.KINDS[c])"
            ".join(' ')" % (_NODES % state, shard, moves))


def _reads(requests, fast, slow):
    """The metrics of a node that timed `fast` reads below 1 s and `slow` ones below 2 s."""
    return (f"{{requests:{{read:{requests}}},"
            f"read:[{{bound:1,count:{fast}}},{{bound:2,count:{fast + slow}}}]}}")


# One move of an earlier rebalance, and four of the current one.
_MOVES = """[
  {id:1,shard:0,to:4,stage:'done',created:0,finished:1000,bytes_total:999},
  {id:2,shard:0,to:4,stage:'done',created:50000,finished:59000,bytes_total:100},
  {id:3,shard:1,to:4,stage:'rolled_back',created:59000,finished:61000,bytes_total:999},
  {id:4,shard:0,to:4,stage:'snapshot',created:62000,bytes_total:200,bytes_done:50},
  {id:5,shard:1,to:4,stage:'intent',created:62000,bytes_total:0,bytes_done:0}]"""
_PLAN = """{moves:[0, 1, 2].map((shard) => ({shard,from:1,to:4})),
  rejected:[{shard:0,from:1,to:4,rule:'switched_off'},{shard:2,from:1,to:4,rule:'resting'}]}"""
_SPLIT = "{shard:0,from:null,to:null,kind:'split',child:1,stage:'catch_up',bytes_total:500}"


def _sum(moves, transfers, size, after):
    return (f"m.sumOf({{moves:Array({moves}),more:0,transfers:Array({transfers}),rejected:[],"
            f"bytes:{size},seconds:{size}/1024,spread_before:0.06,spread_after:{after}}})")


def _repair(reason, seconds):
    return f"m.repairText({{reason:'{reason}',starts_in_s:{seconds}}})"


def _filter(reason, *filters):
    return (f"{list(filters)}.map((wanted) => m.matches({{kind:'node_join',shard:null,move:null,"
            f"proposer:1,reason:'{reason}',outcome:'ok'}}, wanted))")


CASES = [
    ("plan", _sum(0, 3, 0, 0.061), "The plan has 3 leader transfers. No data is copied."),
    ("plan", _sum(2, 1, 5120, 0.01), "The plan has 2 moves and 1 leader transfer. Copying 5.00 KiB"
     " takes about 5 s. Disk imbalance changes from 6 % to 1 %."),
    ("plan", _sum(0, 0, 0, 0.06), "No moves are needed."),
    ("warnings", _repair("disk /a;b of node 2 is missing; repair starts in 9 s", 9),
     "Disk /a;b of node 2 is missing. Repair starts in 9 s unless it returns."),
    ("warnings", _repair("node 2 is dead; repair is due, see `decree move list`", 0),
     "Node 2 is dead. Repair is due; Plan shows the remaining moves."),
    ("warnings", "[{kind:'move_stalled',move:5}, {kind:'replicas_differ'}, {kind:'shard_limit'}]"
     ".map((alarm) => m.alarmText({shard:0,move:null,reason:'why',...alarm}))",
     ["Shard 0, move 5: why.", "Shard 0: why.", "Why."]),
    ("format", "['all moves are paused; run `decree move resume --all`',"
     " '2 shards lack replicas; see `decree node list`'].map(m.sentence)",
     ["All moves are paused; Resume all, in the overview, continues them.",
      "2 shards lack replicas; see the table of nodes."]),
    ("decrees", _filter("node 2", "node 1", "by node 1", "node 2"), [False, True, True]),
    ("decrees", _filter("node 12 (a.b) to node 1", "node 1", "2", "(a.b", "a.."),
     [True, False, True, False]),
    # A spike does not stretch the axis, unless it is the newest value.
    ("chart", "m.logarithmicTicks([{values: [0.003, null, 8, ...Array(30).fill(0.004)]},"
     " {values: [0.012, 0.015]}])", [0.002, 0.01, 0.02]),
    ("chart", "m.logarithmicTicks([{values: [...Array(30).fill(0.1), 8]}])", [0.1, 1, 10]),
    ("chart", "m.logarithmicTicks([{values: [null]}])", [0.001, 0.005, 0.01]),
    ("moves", "m.inShownOrder([10, 9, 'placement', 2].map((shard) =>"
     " ({shard, stage: shard === 2 ? 'done' : 'seal'}))).map((move) => move.shard)",
     ["placement", 9, 10, 2]),
    ("model", _kinds(_THREE, f"[{_SPLIT}]", "dead"), "splitting splitting silent"),
    # Only a half that has not reported is waited for, and only just after its split.
    ("model", f"[[{_ONE_SILENT}, 1000], [{_ONE_SILENT}, 9000], [{_THREE}, 1000],"
     f" [{{...{_ONE_SILENT}, id: 2}}, 1000]].map(([shard, time]) => m.awaitsSplitReports("
     f"{{cluster:{{time}},shards:[shard],moves:[{{...{_SPLIT},stage:'done',finished:0}}]}}))",
     [True, False, False, False]),
    ("progress", f"m.totalsOf([{_SPLIT}], [], []).bytes", 0),
    ("matrix_words", f"m.describe({{shards:[{{...{_THREE},sweeping:true}}],nodes:[{{id:1}}],"
     "cells:[1],moving:new Map()}, {shard:0,node:0})[1]",
     "Sweeping: still holds and counts keys of the other half"),
    # The server's verdict counts, although all voters seem to be there.
    ("model", f"m.troubled({{shards:[{{...{_THREE},available:false}}],nodes:{_NODES % 'up'},"
     "cluster:{replicas:3,nodes_total:3}})[0].text", "no quorum"),
    ("model", "[{state:'drained',alive:false}, {state:'drained',alive:true}, {state:'up'},"
     " {state:'removed',alive:true}].map(m.answers)", [False, True, True, False]),
    ("model", _kinds(_THREE), "leader voter voter"),
    ("model", _kinds(_THREE, state="dead"), "leader voter silent"),
    ("model", _kinds(_BEHIND), "leader lagging voter"),
    ("model", _kinds(_BUSY), "leader voter voter"),  # reports of different moments
    ("model", _kinds(_shard((1, "voter", 9), (2, "learner", 9)),
                     "[{shard:0,from:1,to:3,stage:'intent'}]"), "outgoing learner incoming"),
    ("model", _kinds(_THREE, "[{shard:0,from:1,to:3,stage:'done'}]"), "leader voter voter"),
    ("metrics", f"m.quantile({_HISTOGRAM}, 0.5)", 1 + 50 / 90),
    ("metrics", f"m.quantile({_HISTOGRAM}, 0.99)", 2),  # beyond the last bound
    ("metrics", "m.parseMetrics('decree_build_info{version=\"7\",node=\"3\"} 1\\n').node", 3),
    # The first node timed 1 in 10 of its reads, the second all of them.
    ("metrics", f"m.mergeBetween([[{_reads(50, 5, 0)}, {_reads(150, 15, 0)}],"
     f" [{_reads(0, 0, 0)}, {_reads(10, 0, 10)}]], 'read').map((one) => one.count)", [100, 110]),
    ("progress", f"m.totalsOf(m.currentRun({_MOVES}), [{{bytes:400}}], [{{id:1, bytes:300}}])",
     {"moves": 4, "done": 1, "bytes": 1000, "copied": 150, "share": 0.15}),
    ("progress", f"m.queuedOf({_PLAN}, [{{shard:1,from:1,to:4}}]).map((one) => one.shard)", [2]),
    ("bytes", r"m.toEscaped(m.fromText('é\\\n\x1b\u202e'))", r"é\\\n\x1b\xe2\x80\xae"),
    ("bytes", r"['a\n\tb', 'a\r\n', '\ufeffa'].map((text) => m.toText(m.fromText(text)))",
     ["a\n\tb", None, None]),
    # Invisible characters are text only where they shape their neighbors.
    ("bytes", r"['I ❤\ufe0f you', 'می\u200cخواهم', '👩🏽\u200d💻', '🏳\ufe0f\u200d🌈',"
     r" '1\ufe0f\u20e3', 'a\u200cb', 'a\ufe0f', '\u200d'].map((text) => [m.toText, m.toEscaped]"
     ".filter((shown) => shown(m.fromText(text)) === text).length)", [2, 2, 2, 2, 2, 0, 0, 0]),
    ("bytes", "[1, 2, 3, 4, 5].map((limit) => m.toText(m.truncated(m.fromText('a€'), limit)))",
     ["a", "a", "a", "a€", "a€"]),
    # Every pair of bytes, alone and as the start of a longer UTF-8 sequence.
    ("bytes", "Array.from({length: 256}, (_, first) => Uint8Array.from(Array.from({length: 256},"
     " (_, second) => [first, second, 0x80, 0x80]).flat())).every((bytes) =>"
     " m.toBase64(m.fromEscaped(m.toEscaped(bytes))) === m.toBase64(bytes))", True),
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
    ("format", "[m.rate(10), m.rate(2.54), m.duration(1), m.duration(1.26)]",
     ["10/s", "2.5/s", "1 s", "1.3 s"]),
    ("format", "m.displayText({reason: 'stored', reason_text: 'shown'}, 'reason')", "shown"),
    ("format", "m.displayText({reason: 'stored'}, 'reason')", "stored"),  # from an older node
]
