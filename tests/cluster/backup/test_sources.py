"""Which replicas a backup reads when a node is unwell."""
import json

from harness import expect
from machines import hurtable, set_faults


def test_a_backup_does_not_wait_for_a_hanging_disk(cluster):
    hurtable(cluster)
    first, _, _ = cluster.of(3, 16)
    cluster.cli("import", "-", stdin=b"".join(b"k%d\tv\n" % i for i in range(500)))
    set_faults(first, sync_delay_us=600_000_000)
    done = cluster.cli("-o", "json", "backup", cluster.path("backup"), node=cluster.nodes[1],
                       seconds=90)
    expect(done.returncode == 0 and json.loads(done.stdout)["whole_transactions"], f"{done}")
