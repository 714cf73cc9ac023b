"""The recipes that write stay correct under contention, lost answers and lost locks."""
import collections
import signal

from harness import expect, wait_until
from mock_proxy import interrupting, losing_answers, proxy
from programs import PATIENCE_S, Program, apply, get, put, run, run_together


def test_failover_after_a_node_dies_with_the_answer(cluster):
    nodes = cluster.of(3, 4)
    key, path = "{o-8}/a+b ?#%ü", "/v1/kv/%7Bo-8%7D/a+b%20%3F%23%25%C3%BC?timeout=60s"
    leader = nodes[0].call("GET", path, timeout=70).headers["Decree-Node"]
    [victim] = [node for node in nodes if str(node.id) == leader]
    survivors = [node for node in nodes if node is not victim]

    def write_and_die(request):
        if request.forward(victim).status == 201:
            victim.kill()

    with proxy(write_and_die, victim) as doomed:
        said = run([doomed, victim, *survivors], "failover.py", key, "paid")
    expect(said == ["created"] and not victim.alive(), f"{said}")
    said = run_together([victim, *survivors], [("failover.py", name, "again")
                                               for name in (key, "new", "new", "new")])
    expect(said[0] == ["exists"] and sorted(said[1:]) == [["created"], ["exists"], ["exists"]],
           f"{said}")
    expect(get(survivors[0], key) == "paid", "the first value stays")


def test_counter(cluster):
    node = cluster.first(4)
    with losing_answers(node) as lossy:
        said = run_together([lossy, node], 8 * [("counter.py", "n", "5")])
    expect(sorted(int(line) for [line] in said) == list(range(5, 45, 5)), f"{said}")
    expect(get(node, "n") == "40", get(node, "n"))
    put(node, "text", "five")
    said = run([node], "counter.py", "text", "1", status=1)
    expect(any(line.startswith("decree.Refused") for line in said), f"{said}")


def test_transfers_never_overdraw(cluster):
    node = cluster.first(4)
    put(node, "alice", "100")
    with losing_answers(node) as lossy:
        said = run_together([lossy, node], [("transfer.py", "alice", f"to/{i}", "30")
                                            for i in range(6)])
    expect(collections.Counter(line for [line] in said) ==
           {"transferred": 3, "insufficient funds": 3}, f"{said}")
    balances = [get(node, f"to/{i}") for i in range(6)]
    expect(balances == ["30" if lines == ["transferred"] else None for lines in said] and
           get(node, "alice") == "10", f"{said} {balances}")


def test_a_transfer_whose_answer_is_lost_happens_once(cluster):
    node = cluster.first(4)
    put(node, "alice", "100")
    with losing_answers(node) as lossy:
        said = run([lossy], "transfer.py", "alice", "bob", "30")
    balances = get(node, "alice"), get(node, "bob")
    expect(said == ["transferred"] and balances == ("70", "30"), f"{said} {balances}")


def test_a_transfer_reads_again_after_a_conflict(cluster):
    node = cluster.first(4)
    for balance, outcome, left in (("50", "transferred", "20"), ("29", "insufficient funds", "29")):
        put(node, "alice", "100")
        with interrupting(node, b'"put"', lambda: put(node, "alice", balance)) as racing:
            said = run([racing], "transfer.py", "alice", "bob", "30")
        expect(said == [outcome] and get(node, "alice") == left, f"{said} {get(node, 'alice')}")
    run([node], "transfer.py", "alice", "bob", "-30", status=1)
    expect(get(node, "bob") == "30", get(node, "bob"))


def test_lock_holders_take_turns_in_the_order_of_their_tokens(cluster):
    node = cluster.first(4)
    with losing_answers(node) as lossy:
        said = run_together([lossy] + 5 * [node], [("lock.py", f"p{i}") for i in range(6)])
    holders = {int(line.split()[-1]): line.split()[0] for [line] in said}
    expect(len(holders) == 6 and get(node, "{report}/authors").split() ==
           [holders[token] for token in sorted(holders)], f"{said}")
    expect(get(node, "{report}/lock") is None, "the lock is released")


def test_a_former_holder_neither_writes_nor_releases(cluster):
    node = cluster.first(4)
    with interrupting(node, b'"check"', lambda: put(node, "{report}/lock", "next")) as racing:
        said = run([racing], "lock.py", "ada", status=1)
    expect(said == ["the lock expired, so nothing was written"], f"{said}")
    expect(get(node, "{report}/authors") is None and get(node, "{report}/lock") == "next", "kept")


def test_a_paused_leader_is_replaced_and_steps_down(cluster):
    def token(line):
        return int(line.split()[-1])

    node = cluster.first(4)
    with Program([node], "leader.py", "ada") as ada:
        first = token(ada.wait_for("leads", any)[0])
        wait_until("it renews", lambda: int(get(node, "{app}/ticks") or 0) >= 2, PATIENCE_S)
        ada.process.send_signal(signal.SIGSTOP)
        with Program([node], "leader.py", "ben") as ben:
            second = token(ben.wait_for("leads", any)[0])
            ada.process.send_signal(signal.SIGCONT)
            ada.wait_for("steps down", lambda lines: "ada no longer leads" in lines)
            ben.process.send_signal(signal.SIGINT)
            ben.finish()
        last = ada.wait_for("leads again", lambda lines: len(lines) > 2 and "token" in lines[-1])
        expect(first < second < token(last[-1]), f"{first} {second} {last}")


def jobs(node, state):
    page = node.get_json(f"/v1/kv?prefix=%7Bjobs%7D/{state}/")
    return [item["value"] for item in page["items"]]


def test_each_job_is_finished_once(cluster):
    node = cluster.first(4)
    texts = [f"text {i}" for i in range(30)]
    run([node], "work_queue.py", "add", *texts)
    put(node, "{jobs}/claim/" + "1".zfill(19), "a worker that died", ttl="2s")
    said = run_together([node], 4 * [("work_queue.py", "work")])
    wanted = [f"job {i + 1}: {text.upper()}" for i, text in enumerate(texts)]
    expect(sorted(sum(said, [])) == sorted(wanted), f"{said}")
    expect(jobs(node, "done") == [text.upper() for text in texts], f"{jobs(node, 'done')}")
    expect(jobs(node, "pending") == jobs(node, "claim") == [], "nothing is left")


def test_a_job_that_another_worker_finished_is_left_alone(cluster):
    node = cluster.first(4)
    for number, moment in enumerate((b'"check"', b'"delete"'), 1):
        name = str(number).zfill(19)
        other = [{"op": "delete", "key": "{jobs}/claim/" + name},
                 {"op": "delete", "key": "{jobs}/pending/" + name},
                 {"op": "put", "key": "{jobs}/done/" + name, "value": "other"}]
        run([node], "work_queue.py", "add", "text")
        with interrupting(node, moment, lambda: apply(node, *other)) as racing:
            said = run([racing], "work_queue.py", "work")
        expect(not said and jobs(node, "done") == number * ["other"], f"{moment}: {said}")


def test_a_session_lasts_until_its_logout(cluster):
    nodes = [cluster.first(2)]
    [token] = run(nodes, "sessions.py", "login", "ada")
    expect(run(nodes, "sessions.py", "user", token) == ["ada"], "the session exists")
    run(nodes, "sessions.py", "logout", token)
    expect(run(nodes, "sessions.py", "user", token) == ["please log in"], "it has ended")


def test_a_rate_limit_counts_simultaneous_requests(cluster):
    said = run_together([cluster.first(2)], [("rate_limit.py", "ada")] * 5)
    expect(sorted(said) == [["allowed"]] * 3 + [["try again later"]] * 2, f"{said}")
