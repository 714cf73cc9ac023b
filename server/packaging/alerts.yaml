# Prometheus alert rules. Add to the Prometheus configuration:
#   rule_files: [/usr/share/doc/decree-server/examples/alerts.yaml]
# Only the placement leader exports cluster-wide metrics, so the rules take the maximum over nodes.
# Scrape each cluster as a job of its own.
groups:
  - name: decree
    rules:
      - alert: DecreeShardsUnavailable
        expr: max by (job) (decree_shards_unavailable) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} shards have lost their quorum'
          action: 'Run `decree status`. Its first alarm names the nodes to bring back.'
      - alert: DecreeShardsWithoutLeader
        expr: max by (job) (decree_shards_leaderless) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $value }} shards have no leader and are unavailable'
          action: 'Run `decree shard list` to find them, and start the nodes that are down.'
      - alert: DecreeNoPlacementLeader
        expr: (max by (job) (max_over_time(decree_build_info[1d])) unless on (job) decree_nodes_up) or on () absent(decree_nodes_up)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The placement group has no leader, so moves and repairs have stopped
          action: 'Start the nodes that are down to restore the quorum of the placement group.'
      - alert: DecreeNodeDown
        expr: max by (job) (decree_nodes) - max by (job) (decree_nodes_up) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} nodes are not sending heartbeats'
          action: 'Run `decree node list` to find them. After dead_node_delay_s, their replicas are rebuilt on other nodes.'
      - alert: DecreeScrapeFails
        expr: up == 0 and on (job, instance) max_over_time(decree_build_info[1d])
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} does not serve metrics'
          action: 'Read its log. A node that loses its only disk exits before it can report the failure.'
      - alert: DecreeCopiesMissing
        expr: max by (job) (decree_shards_missing_copies) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} shards have had too few replicas for 30 minutes'
          action: 'Run `decree plan --explain` to see why the replicas are not replaced.'
      - alert: DecreeZoneMajority
        expr: max by (job) (decree_shards_zone_majority) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} shards would stop if one zone were lost, although they could be spread'
          action: 'Run `decree plan --explain` to see why their replicas do not move.'
      - alert: DecreeShardLimit
        expr: max by (job, limit) (decree_shard_limit_usage_ratio) >= 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'A shard is close to its limit on {{ $labels.limit }}'
          action: 'Run `decree status` to see which. Reduce that load, or split to more than 64 shards.'
      - alert: DecreeSnapshotLimit
        expr: max by (job, limit) (decree_read_snapshot_limit_usage_ratio) >= 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'Read snapshots are close to their limit on {{ $labels.limit }}'
          action: 'Run `decree snapshot list`, and release those that are no longer needed.'
      - alert: DecreeAllShardsMajority
        expr: max by (job) (decree_shards_all_shards_majority) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} shards would stop without the nodes that have all_shards'
          action: 'See decree plan --explain. With fewer than three replicas, raise replicas.'
      - alert: DecreeAlarm
        expr: max by (job) (decree_alarms) > 0
        labels: {severity: critical}
        annotations:
          summary: A move has stalled, copies again or slows writers, replicas are stale or have diverged, a clock is wrong, a disk is full or slow, or backups fail
          action: 'Run `decree status` for details.'
      # A node that knows of no backup exports 0, and a former leader an older time.
      - alert: DecreeBackupStale
        expr: time() - max by (job) (decree_backup_last_success_timestamp_seconds) > 3 * max by (job) (decree_backup_interval_seconds)
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: No backup has succeeded for more than three intervals
          action: 'Run `decree status` for the cause, and check that every node has the same --backup-to.'
      - alert: DecreeMovesRolledBack
        expr: sum by (job) (increase(decree_moves_total{outcome="rolled_back"}[1h])) > 3
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanize }} moves were rolled back in the last hour'
          action: 'Run `decree move list` for the reasons. The balancer retries with backoff.'
      - alert: DecreeCertificateEnds
        expr: decree_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.instance }} or its CA expires in {{ $value | humanizeDuration }}'
          action: 'Replace the certificate and send SIGHUP. Other nodes reject an expired certificate.'
      - alert: DecreeClockSkew
        expr: abs(decree_clock_skew_seconds) >= 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} away from the majority'
          action: 'Synchronize its clock, for example with NTP. The node needs no restart.'
      - alert: DecreeDiskFailed
        expr: decree_disk_failed > 0
        labels: {severity: critical}
        annotations:
          summary: 'Disk {{ $labels.disk }} on {{ $labels.instance }} has failed'
          action: 'Replace the disk and restart the node with an empty directory on it.'
      - alert: DecreeDiskFull
        expr: decree_disk_used_bytes / decree_disk_capacity_bytes > 0.85
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Disk {{ $labels.disk }} on {{ $labels.instance }} is {{ $value | humanizePercentage }} full'
          action: 'Free disk space or add a node.'
      - alert: DecreeDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, disk, le) (rate(decree_disk_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'p99 sync latency of {{ $labels.disk }} on {{ $labels.instance }} is {{ $value | humanizeDuration }}'
          action: 'Every write waits for a sync. Check the disk and other processes that use it.'
      - alert: DecreeRefusesRequests
        expr: sum by (job, instance) (rate(decree_http_requests_total{code=~"429|503|504"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} rejects {{ $value | humanize }} requests per second'
          action: 'A quorum is lost or the node is overloaded. Run `decree status` and check the disk alerts.'
      - alert: DecreeLinkUnstable
        expr: increase(decree_peer_losses_total[10m]) > 5
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} lost its connection to node {{ $labels.peer }} {{ $value | humanize }} times in 10 minutes'
          action: 'Check the network between the nodes, and whether the peer keeps restarting.'
      - alert: DecreeFilesRunOut
        expr: process_open_fds / process_max_fds > 0.85 and on (job, instance) decree_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its open file limit'
          action: 'Raise LimitNOFILE in the systemd unit.'
