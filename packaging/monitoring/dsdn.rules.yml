# Alerts for every service.  `runbook` is the section of docs/MAINNET_OPERATIONS.md that says what to
# do.  `page`: needs immediate action; `ticket`: can wait until the next day.
groups:
  - name: dsdn
    rules:
      - alert: DsdnDown
        expr: up{job="dsdn"} == 0
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.role }} {{ $labels.instance }} does not respond", runbook: a-program-is-down}
      - alert: DsdnRestarting
        expr: changes(up{job="dsdn"}[15m]) > 8
        labels: {severity: page}
        annotations: {summary: "{{ $labels.role }} {{ $labels.instance }} keeps stopping and starting", runbook: a-program-is-down}
      # The rules for single reasons start anew whenever the reason changes.  An hour is longer than the wait of FRESH_LOCK.
      - alert: DsdnNotReady
        expr: dsdn_ready == 0 unless on (instance) dsdn_unready{reason="STANDBY"} == 1
        for: 1h
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.role }} {{ $labels.instance }} has not been ready for an hour", runbook: a-program-is-down}
      - alert: DsdnPrimaryAway
        expr: dsdn_unready{reason=~"NODE_SILENT|READING"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot read Celestia ({{ $labels.reason }})", runbook: celestia-is-unavailable}
      - alert: DsdnChainStands
        expr: dsdn_unready{reason="NO_NEW_BLOCKS"} == 1
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} sees no new blocks", runbook: celestia-is-unavailable}
      - alert: DsdnChainReset
        expr: dsdn_unready{reason="NODE_BEHIND"} == 1
        for: 5m
        labels: {severity: page}
        annotations: {summary: "the Celestia node of {{ $labels.instance }} has fewer blocks than before", runbook: the-chain-was-reset}
      - alert: DsdnPostingFails
        expr: dsdn_unready{reason="POSTING"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot post batches", runbook: batches-are-refused}
      - alert: DsdnGasPriceTooHigh
        expr: dsdn_gas_price_too_high == 1
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} holds batches back, because gas on Celestia costs more than its limit", runbook: batches-are-refused}
      - alert: DsdnCelestiaFundsLow
        expr: dsdn_celestia_runway_seconds < 7 * 86400 or dsdn_celestia_balance_utia == 0
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "the Celestia account of {{ $labels.instance }} lasts less than a week", runbook: batches-are-refused}
      - alert: DsdnNoAuthority
        expr: dsdn_unready{reason="NO_AUTHORITY"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} does not have the sequencer's key", runbook: a-key-is-used-twice-or-stolen}
      - alert: DsdnUpgradeRequired
        expr: dsdn_unready{reason="HALTED"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} needs a newer release", runbook: deploying-a-release}
      - alert: DsdnMembersAway
        expr: dsdn_unready{reason=~"MEMBERS_AWAY|NO_SEAT"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} reaches too few committee members to sign a batch ({{ $labels.reason }})", runbook: committee-members-are-unavailable}
      - alert: DsdnNoSpareMember
        expr: dsdn_members_spare == 0 and dsdn_members_present < dsdn_members_seats
        for: 10m
        labels: {severity: page}
        annotations: {summary: "the log stops if {{ $labels.instance }} loses one more committee member", runbook: committee-members-are-unavailable}
      - alert: DsdnNoMargin
        expr: dsdn_margin_lacking == 1
        for: 15m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} sees no host or key to spare for {{ $labels.function }}", runbook: the-network-has-no-margin}
      - alert: DsdnHistoryIncomplete
        expr: dsdn_host_can{ability="serve_history"} == 0 and on (instance) delta((dsdn_history_heights - dsdn_history_heights_held)[30m:1m]) >= 0
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} lacks part of the history, and is not filling it", runbook: the-network-has-no-margin}
      - alert: DsdnLedgerDailyCost
        expr: dsdn_ledger_daily_cost_utia >= 0.8 * (dsdn_ledger_daily_cost_limit_utia > 0)
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} refuses keys without priority, or soon will", runbook: "reference/ledger-pool.md#the-daily-cost"}
      - alert: DsdnLedgerBreach
        expr: dsdn_ledger_breach == 1
        labels: {severity: page}
        annotations: {summary: "the rules on {{ $labels.instance }} have broken the ledger's {{ $labels.of }}", runbook: "guide/run-a-ledger.md#alerts-about-the-rules"}
      - alert: DsdnLedgerRuleFailed
        expr: dsdn_ledger_rule_failed == 1
        labels: {severity: ticket}
        annotations: {summary: "a deadline or migration has failed on {{ $labels.instance }}", runbook: "guide/run-a-ledger.md#alerts-about-the-rules"}
      - alert: DsdnReadingKeyEnds
        expr: dsdn_ledger_reading_key_seconds <= 60 * 86400
        labels: {severity: ticket}
        annotations: {summary: "the reading key of {{ $labels.instance }} ends within 60 days", runbook: "guide/private-ledger.md#renew-the-hosts-key"}
      - alert: DsdnReadingKeyEnded
        expr: dsdn_unready{reason="READING_KEY"} == 1
        labels: {severity: page}
        annotations: {summary: "the reading key of {{ $labels.instance }} has run out", runbook: "guide/private-ledger.md#renew-the-hosts-key"}
      - alert: DsdnSignsNoAnswers
        expr: dsdn_unready{reason=~"UNACKNOWLEDGED|BREACH|FALSE_ROOT|NOT_FINAL|LATER_MODULE|NO_BATCH"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} signs no answers: {{ $labels.reason }}", runbook: "reference/signed-answers.md#when-it-signs"}
      - alert: DsdnPreconfirmationsPaused
        expr: max by (instance) (dsdn_ledger_preconfirmations_paused{reason!="NOT_SEQUENCER"}) == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} gives no preconfirmations, so calls wait for Celestia", runbook: "guide/run-a-ledger.md#alerts-about-preconfirmations"}
      - alert: DsdnPreconfirmationsOld
        expr: dsdn_ledger_preconfirmations_oldest_seconds > 300
        labels: {severity: page}
        annotations: {summary: "preconfirmations of {{ $labels.instance }} lapse unless their batches reach Celestia", runbook: "guide/run-a-ledger.md#alerts-about-preconfirmations"}
      - alert: DsdnPreconfirmationsLapsed
        expr: increase(dsdn_ledger_preconfirmations_lapsed_total[1h]) > 0
        labels: {severity: page}
        annotations: {summary: "preconfirmations of {{ $labels.instance }} were not kept", runbook: "guide/run-a-ledger.md#alerts-about-preconfirmations"}
      - alert: DsdnStakeTooCheap
        expr: dsdn_least_stake_cheap == 1
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "under 2 % of the supply could stop the committee or roots", runbook: a-small-stake-could-stop-the-network}
      - alert: DsdnBlockTimeChanged
        expr: dsdn_block_time_drift > 0
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "periods in heights no longer fit Celestia's block time; `dsdn network status` prints the corrections", runbook: "reference/network-status.md#the-block-time-has-changed"}
      - alert: DsdnLogStalled
        expr: dsdn_unready{reason="LOG_STALLED"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} sees new blocks, but no new batch", runbook: committee-members-are-unavailable}
      - alert: DsdnWaitsForItsLock
        expr: dsdn_unready{reason=~"LOCKED|FRESH_LOCK|AWAITS_STANDBY"} == 1
        for: 90m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has waited too long for its lock", runbook: the-coordinators-machine-is-lost}
      - alert: DsdnDrillFailed
        expr: dsdn_drill_good == 0 and dsdn_drill_time_seconds > 0
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} failed its failover test", runbook: fallback-is-at-risk}
      - alert: DsdnQuorumSetOutdated
        expr: dsdn_quorum_set_inactive > 0 and dsdn_validator_count > 0
        for: 2h
        labels: {severity: ticket}
        annotations: {summary: "{{ $value }} members of the quorum set are not active validators", runbook: fallback-is-at-risk}
      - alert: DsdnValidatorCannotSign
        expr: dsdn_unready{reason=~"NO_MEMBER|JAILED|OLD_DATA"} == 1
        for: 10m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} does not act as a validator ({{ $labels.reason }})", runbook: a-validator-does-not-sign}
      - alert: DsdnBehind
        expr: (dsdn_log_head - dsdn_log_height > 100) or (dsdn_head_height - dsdn_log_height > 100)
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is {{ $value }} heights behind", runbook: a-program-is-behind}
      - alert: DsdnStartIsSlow
        expr: dsdn_unready{reason=~"CATCHING_UP|CHECKING"} == 1
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is still reading the log or checking its files ({{ $labels.reason }})", runbook: a-program-is-behind}
      - alert: DsdnStateOutgrown
        expr: dsdn_state_outgrown == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "the state of {{ $labels.instance }} has passed half of its memory", runbook: a-program-is-behind}
      - alert: DsdnClock
        expr: dsdn_clock_differs == 1 or max without (reason) (dsdn_unready{reason="CLOCK"}) == 1
        for: 2m
        labels: {severity: page}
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
      # Only a node has dsdn_chunks_held.  At other services, DISK always means a full disk.
      - alert: DsdnDisk
        expr: dsdn_unready{reason="DISK"} == 1 and on (instance) (dsdn_chunks_held unless dsdn_disk_full == 1)
        for: 1m
        labels: {severity: page}
        annotations: {summary: "the disk of {{ $labels.instance }} is missing, failing or read-only", runbook: a-disk-is-lost}
      - alert: DsdnDiskFull
        expr: dsdn_unready{reason=~"DISK|DISK_FULL"} == 1 unless on (instance) (dsdn_chunks_held unless dsdn_disk_full == 1)
        for: 1m
        labels: {severity: page}
        annotations: {summary: "the disk of {{ $labels.instance }} is full", runbook: a-disk-is-full}
      - alert: DsdnQuotaReached
        expr: dsdn_unready{reason="FULL"} == 1
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has reached a quota below its registered capacity", runbook: a-disk-is-full}
      - alert: DsdnNetworkFillsUp
        expr: max(dsdn_network_free_bytes / dsdn_network_capacity_bytes) < 0.15
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "only {{ $value | humanizePercentage }} of the network's capacity is free", runbook: a-disk-is-full}
      - alert: DsdnRestoring
        expr: dsdn_unready{reason="RESTORING"} == 1
        for: 30m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} still lacks some of its replicas", runbook: a-disk-is-lost}
      - alert: DsdnLogDamaged
        expr: dsdn_unready{reason="LOG_DAMAGED"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has a damaged copy of the log", runbook: data-is-damaged}
      - alert: DsdnDiskFillsUp
        expr: dsdn_disk_room_bytes <= 0.1 * (dsdn_disk_room_bytes + dsdn_disk_stored_bytes)
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has only {{ $value | humanize1024 }}B free for chunks", runbook: a-disk-is-full}
      - alert: DsdnHostDiskFillsUp
        expr: dsdn_disk_runway_seconds < 30 * 86400
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "the disk of {{ $labels.instance }} lasts only {{ $value | humanizeDuration }}", runbook: a-disk-is-full}
      - alert: DsdnChunksLost
        expr: increase(dsdn_scrub_lost_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} found corrupt or missing chunks", runbook: data-is-damaged}
      - alert: DsdnNodeRunsTwice
        expr: dsdn_unready{reason="RUNS_TWICE"} == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "another process is running with the key of {{ $labels.instance }}", runbook: a-key-is-used-twice-or-stolen}
      - alert: DsdnNodeCannotSubmit
        expr: dsdn_unready{reason="CANNOT_SUBMIT"} == 1
        for: 3m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot submit its proofs", runbook: the-network-is-partitioned}
      - alert: DsdnSequencerOverdue
        expr: dsdn_sequencer_overdue == 1
        for: 90m # the first committee is overdue until its first hand-off
        labels: {severity: ticket}
        annotations: {summary: "the sequencer has outstayed its epoch, or lacks stake behind a seat", runbook: the-sequencer-is-overdue}
      - alert: DsdnNotActive
        expr: dsdn_unready{reason=~"NOT_REGISTERED|NOT_ACTIVE"} == 1
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "the network does not use {{ $labels.instance }} ({{ $labels.reason }})", runbook: a-node-is-not-active}
      - alert: DsdnUnreachable
        expr: dsdn_unready{reason="UNREACHABLE"} == 1
        for: 3m
        labels: {severity: page}
        annotations: {summary: "the network cannot connect to {{ $labels.instance }}", runbook: a-node-is-unreachable}
      - alert: DsdnNoSandbox
        expr: dsdn_unready{reason="ISOLATION"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot isolate Linux programs", runbook: the-sandbox-is-unavailable}
      - alert: DsdnServiceOutdated
        expr: dsdn_services_outdated > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "a service on {{ $labels.instance }} waits for the node with its newest writes, or for its owner's `dsdn service take-over`", runbook: "reference/services.md#when-the-newest-writes-are-on-a-lost-node"}
      - alert: DsdnMirrorFails
        expr: dsdn_unready{reason=~"DATABASE|NATS"} == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot write to its target ({{ $labels.reason }})", runbook: a-mirror-cannot-write}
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
        expr: dsdn_unready{reason=~"PARTITIONED|WAITING_FOR_PEERS"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} is cut off from the sequencer", runbook: the-network-is-partitioned}
      - alert: DsdnNoAddress
        expr: dsdn_unready{reason="NO_ADDRESS"} == 1
        for: 2m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} publishes no address that its peers can reach", runbook: the-network-is-partitioned}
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
        annotations: {summary: "{{ $labels.instance }} aborts downloads because nodes stop responding", runbook: replicas-are-unavailable}
