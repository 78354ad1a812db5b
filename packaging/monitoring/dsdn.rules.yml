# Alerts for coordinators, storage nodes and gateways.  `runbook` is the section of docs/MAINNET_OPERATIONS.md that says what to
# do.  `page`: needs immediate action; `ticket`: can wait until the next day.
groups:
  - name: dsdn
    rules:
      - alert: DsdnDown
        expr: up{job="dsdn"} == 0
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.role }} {{ $labels.instance }} does not respond", runbook: a-program-is-down}
      - alert: DsdnPrimaryAway
        expr: dsdn_unready{reason=~"NODE_SILENT|READING"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot read Celestia ({{ $labels.reason }})", runbook: celestia-is-unavailable}
      - alert: DsdnChainStands
        expr: dsdn_unready{reason=~"NODE_BEHIND|NO_NEW_BLOCKS"} == 1
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} sees no new blocks ({{ $labels.reason }})", runbook: the-chain-was-reset}
      - alert: DsdnPostingFails
        expr: dsdn_unready{reason="POSTING"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot post batches", runbook: batches-are-refused}
      - alert: DsdnNoAuthority
        expr: dsdn_unready{reason=~"NO_AUTHORITY|HALTED"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} may not publish ({{ $labels.reason }})", runbook: deploying-a-release}
      - alert: DsdnMembersAway
        expr: dsdn_unready{reason=~"MEMBERS_AWAY|NO_SEAT"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} reaches too few committee members to sign a batch ({{ $labels.reason }})", runbook: committee-members-are-unavailable}
      - alert: DsdnWaitsForItsLock
        expr: dsdn_unready{reason=~"LOCKED|FRESH_LOCK"} == 1
        for: 90m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has waited too long for its lock", runbook: the-coordinators-machine-is-lost}
      - alert: DsdnDrillFailed
        expr: dsdn_drill_good == 0 and dsdn_drill_time_seconds > 0
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} failed its failover test", runbook: fallback-is-at-risk}
      - alert: DsdnBehind
        expr: (dsdn_log_head - dsdn_log_height > 100) or (dsdn_head_height - dsdn_log_height > 100)
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is {{ $value }} heights behind", runbook: a-program-is-behind}
      - alert: DsdnClock
        expr: dsdn_clock_differs == 1
        for: 2m
        labels: {severity: ticket}
        annotations: {summary: "the clock of {{ $labels.instance }} is wrong", runbook: the-clock-is-wrong}
      - alert: DsdnKeyUsedTwice
        expr: increase(dsdn_log_evidence_total[15m]) > 0 or max without (reason) (dsdn_unready{reason="KEY_IN_USE"}) == 1
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} found that another process signs with its key", runbook: a-key-is-used-twice-or-stolen}
      - alert: DsdnRollback
        expr: increase(dsdn_log_rollbacks_total[15m]) > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} rolled back batches", runbook: a-key-is-used-twice-or-stolen}
      - alert: DsdnStrangeBatches
        expr: increase(dsdn_log_refused_batches_total[15m]) > 10
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} found invalid batches on Celestia", runbook: a-key-is-used-twice-or-stolen}
      - alert: DsdnPoolFull
        expr: dsdn_pool_bundles > 200000 or dsdn_pool_bytes > 200e6
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has an almost full transaction pool", runbook: batches-are-refused}
      - alert: DsdnDisk
        expr: dsdn_unready{reason="DISK"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "the disk of {{ $labels.instance }} is missing, failing or full", runbook: a-disk-is-lost}
      - alert: DsdnDiskFillsUp
        expr: dsdn_disk_room_bytes <= 0.1 * (dsdn_disk_room_bytes + dsdn_disk_stored_bytes)
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B free for chunks", runbook: a-disk-is-full}
      - alert: DsdnChunksLost
        expr: increase(dsdn_scrub_lost_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} found corrupt or missing chunks", runbook: a-disk-is-lost}
      - alert: DsdnNodeRunsTwice
        expr: dsdn_unready{reason="RUNS_TWICE"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "another process is running with the key of {{ $labels.instance }}", runbook: a-key-is-used-twice-or-stolen}
      - alert: DsdnNodeCannotSubmit
        expr: dsdn_unready{reason="CANNOT_SUBMIT"} == 1
        for: 3m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot submit its proofs", runbook: committee-members-are-unavailable}
      - alert: DsdnSequencerOverdue
        expr: dsdn_sequencer_overdue == 1
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "the sequencer has outstayed its epoch, or lacks stake behind a seat", runbook: the-sequencer-is-overdue}
      - alert: DsdnNotActive
        expr: dsdn_unready{reason=~"NOT_REGISTERED|NOT_ACTIVE"} == 1
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "the network does not use {{ $labels.instance }} ({{ $labels.reason }})", runbook: a-node-is-not-active}
      - alert: DsdnReplicasUnavailable
        expr: dsdn_replicas_unavailable > 0
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot reach {{ $value }} replicas that are recorded as live", runbook: replicas-are-unavailable}
      - alert: DsdnRepairStalls
        expr: dsdn_chunks_degraded > 0 and delta(dsdn_chunks_degraded[1h]) >= 0
        for: 90m
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} chunks lack replicas and are not being repaired", runbook: replicas-are-unavailable}
      - alert: DsdnDataUnavailable
        expr: dsdn_chunks_unavailable > 0 or dsdn_repair_mass_failure == 1
        for: 10m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} reaches no replica of some chunks, or too few nodes", runbook: replicas-are-unavailable}
      - alert: DsdnPartitioned
        expr: dsdn_unready{reason="PARTITIONED"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} is cut off from the sequencer", runbook: the-network-is-partitioned}
      - alert: DsdnPeersMissing
        expr: dsdn_partition_alarm == 1 unless on (instance) dsdn_unready{reason="PARTITIONED"}
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has lost part of the peer network", runbook: the-network-is-partitioned}
      - alert: DsdnGatewayFlooded
        expr: rate(dsdn_files_refused_total[5m]) > 10
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} refuses {{ $value | humanize }} requests a second", runbook: a-gateway-is-overloaded}
      - alert: DsdnGatewayBreaksOff
        expr: increase(dsdn_files_broken_total[15m]) > 10
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} aborts downloads because nodes stop responding", runbook: a-gateway-is-overloaded}
