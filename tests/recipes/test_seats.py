"""A count inside a transaction sells no seat twice."""
import collections
import threading
from urllib.parse import quote

from harness import expect
from mock_proxy import proxy
from programs import PATIENCE_S, run_together

BUYERS = 16


def sell(cluster, show):
    """All buyers count before any commits. The first sale kills its shard's leader, and each
    commit loses its first response."""
    nodes = cluster.of(3, 4)
    lock, all_counted = threading.Lock(), threading.Event()
    commits, answered, killed = set(), set(), []

    def handle(request):
        if commit := request.write_id:
            commits.add(commit)
            if len(commits) >= BUYERS:
                all_counted.set()
            all_counted.wait(PATIENCE_S)
        try:
            answer = request.forward(cluster.live()[0])
            with lock:
                if commit and answer.status == 200 and not killed:
                    killed.extend(n for n in nodes if str(n.id) == answer.headers["Decree-Node"])
                    killed[0].kill()
            if not commit or commit in answered:
                request.respond(answer.status, answer.body)
            answered.add(commit)
        except OSError:
            pass  # The node was killed, or the buyer has sent its request again.

    with proxy(handle) as faulty:
        said = run_together([faulty], [("seats.py", show, str(i)) for i in range(BUYERS)])
    expect(collections.Counter(line for [line] in said) == {"sold": 3, "sold out": BUYERS - 3}
           and killed, f"{said} {killed}")
    seats = cluster.live()[0].get_json(f"/v1/kv?prefix={quote(show)}", PATIENCE_S)["items"]
    expect(sorted(int(seat["value"]) for seat in seats) ==
           [i for i, lines in enumerate(said) if lines == ["sold"]], f"{said} {seats}")


def test_three_of_three_in_one_shard(cluster):
    sell(cluster, "{opera}")


def test_three_of_three_across_shards(cluster):
    sell(cluster, "opera")
