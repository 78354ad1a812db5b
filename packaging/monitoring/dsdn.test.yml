# promtool test rules dsdn.test.yml: each alarm fires in its trouble; none does in health.
rule_files: [dsdn.rules.yml]
evaluation_interval: 1m
tests:
  - name: trouble
    interval: 1m
    input_series:
      - {series: 'up{job="dsdn", instance="down"}', values: "0x120"}
      - {series: 'dsdn_unready{instance="silent", reason="NODE_SILENT"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="island", reason="PARTITIONED"}', values: "1x120"}
      - {series: 'dsdn_partition_alarm{instance="island"}', values: "1x120"}
      - {series: 'dsdn_partition_alarm{instance="lonely"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="anew", reason="NODE_BEHIND"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="poor", reason="POSTING"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="old", reason="HALTED"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="alone", reason="MEMBERS_AWAY"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="waits", reason="FRESH_LOCK"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="disk", reason="DISK"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="pending", reason="NOT_ACTIVE"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="cut off", reason="CANNOT_SUBMIT"}', values: "1x120"}
      - {series: 'dsdn_unready{instance="copied", reason="RUNS_TWICE"}', values: "1x120"}
      - {series: 'dsdn_sequencer_overdue{instance="captured"}', values: "1x120"}
      - {series: 'dsdn_drill_good{instance="drill"}', values: "0x120"}
      - {series: 'dsdn_drill_time_seconds{instance="drill"}', values: "1700000000x120"}
      - {series: 'dsdn_drill_good{instance="no drill yet"}', values: "0x120"}
      - {series: 'dsdn_drill_time_seconds{instance="no drill yet"}', values: "0x120"}
      - {series: 'dsdn_log_head{instance="behind"}', values: "1000+10x120"}
      - {series: 'dsdn_log_height{instance="behind"}', values: "800+10x120"}
      - {series: 'dsdn_head_height{instance="behind too"}', values: "1000+10x120"}
      - {series: 'dsdn_log_height{instance="behind too"}', values: "500x120"}
      - {series: 'dsdn_clock_differs{instance="clock"}', values: "1x120"}
      - {series: 'dsdn_log_evidence_total{instance="twice"}', values: "0+1x120"}
      - {series: 'dsdn_log_rollbacks_total{instance="twice"}', values: "0+1x120"}
      - {series: 'dsdn_log_refused_batches_total{instance="twice"}', values: "0+5x120"}
      - {series: 'dsdn_pool_bundles{instance="full"}', values: "250000x120"}
      - {series: 'dsdn_disk_room_bytes{instance="fills"}', values: "5e9x120"}
      - {series: 'dsdn_disk_stored_bytes{instance="fills"}', values: "95e9x120"}
      - {series: 'dsdn_scrub_lost_total{instance="bits"}', values: "0+1x120"}
      - {series: 'dsdn_replicas_unavailable{instance="dead node"}', values: "40x120"}
      - {series: 'dsdn_chunks_degraded{instance="no spare"}', values: "40x120"}
      - {series: 'dsdn_chunks_unavailable{instance="last replica"}', values: "1x120"}
      - {series: 'dsdn_repair_mass_failure{instance="cut off"}', values: "1x120"}
      - {series: 'dsdn_files_refused_total{instance="flood"}', values: "0+6000x120"}
      - {series: 'dsdn_files_broken_total{instance="flood"}', values: "0+10x120"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 110m
        exp_samples:
          - {labels: '{alertname="DsdnDown", instance="down"}', value: 1}
          - {labels: '{alertname="DsdnPrimaryAway", instance="silent"}', value: 1}
          - {labels: '{alertname="DsdnChainStands", instance="anew"}', value: 1}
          - {labels: '{alertname="DsdnPostingFails", instance="poor"}', value: 1}
          - {labels: '{alertname="DsdnNoAuthority", instance="old"}', value: 1}
          - {labels: '{alertname="DsdnMembersAway", instance="alone"}', value: 1}
          - {labels: '{alertname="DsdnWaitsForItsLock", instance="waits"}', value: 1}
          - {labels: '{alertname="DsdnDisk", instance="disk"}', value: 1}
          - {labels: '{alertname="DsdnSequencerOverdue", instance="captured"}', value: 1}
          - {labels: '{alertname="DsdnNotActive", instance="pending"}', value: 1}
          - {labels: '{alertname="DsdnNodeCannotSubmit", instance="cut off"}', value: 1}
          - {labels: '{alertname="DsdnNodeRunsTwice", instance="copied"}', value: 1}
          - {labels: '{alertname="DsdnDrillFailed", instance="drill"}', value: 1}
          - {labels: '{alertname="DsdnBehind", instance="behind"}', value: 1}
          - {labels: '{alertname="DsdnBehind", instance="behind too"}', value: 1}
          - {labels: '{alertname="DsdnClock", instance="clock"}', value: 1}
          - {labels: '{alertname="DsdnKeyUsedTwice", instance="twice"}', value: 1}
          - {labels: '{alertname="DsdnRollback", instance="twice"}', value: 1}
          - {labels: '{alertname="DsdnStrangeBatches", instance="twice"}', value: 1}
          - {labels: '{alertname="DsdnPoolFull", instance="full"}', value: 1}
          - {labels: '{alertname="DsdnDiskFillsUp", instance="fills"}', value: 1}
          - {labels: '{alertname="DsdnChunksLost", instance="bits"}', value: 1}
          - {labels: '{alertname="DsdnReplicasUnavailable", instance="dead node"}', value: 1}
          - {labels: '{alertname="DsdnRepairStalls", instance="no spare"}', value: 1}
          - {labels: '{alertname="DsdnDataUnavailable", instance="last replica"}', value: 1}
          - {labels: '{alertname="DsdnDataUnavailable", instance="cut off"}', value: 1}
          - {labels: '{alertname="DsdnPartitioned", instance="island"}', value: 1}
          - {labels: '{alertname="DsdnPeersMissing", instance="lonely"}', value: 1}
          - {labels: '{alertname="DsdnGatewayFlooded", instance="flood"}', value: 1}
          - {labels: '{alertname="DsdnGatewayBreaksOff", instance="flood"}', value: 1}
  - name: health, with a restart and a busy hour
    interval: 1m
    input_series:
      - {series: 'up{job="dsdn", instance="a"}', values: "1x20 0 1x99"}
      - {series: 'dsdn_unready{instance="a", reason="CATCHING_UP"}', values: "1x5 stale"}
      - {series: 'dsdn_unready{instance="a", reason="NODE_SILENT"}', values: "_x30 1 stale"}
      - {series: 'dsdn_log_head{instance="a"}', values: "1000+20x120"}
      - {series: 'dsdn_log_height{instance="a"}', values: "990+20x120"}
      - {series: 'dsdn_partition_alarm{instance="a"}', values: "0x20 1x5 0x95"}
      - {series: 'dsdn_clock_differs{instance="a"}', values: "0x120"}
      - {series: 'dsdn_log_rollbacks_total{instance="a"}', values: "3x120"}
      - {series: 'dsdn_log_refused_batches_total{instance="a"}', values: "0x60 1x60"}
      - {series: 'dsdn_pool_bundles{instance="a"}', values: "0+1000x120"}
      - {series: 'dsdn_disk_room_bytes{instance="a"}', values: "50e9x120"}
      - {series: 'dsdn_disk_stored_bytes{instance="a"}', values: "50e9x120"}
      - {series: 'dsdn_scrub_lost_total{instance="a"}', values: "0x120"}
      - {series: 'dsdn_replicas_unavailable{instance="a"}', values: "0x20 40x5 0x95"}
      - {series: 'dsdn_chunks_degraded{instance="a"}', values: "0x20 40x5 0x95"}
      - {series: 'dsdn_files_refused_total{instance="a"}', values: "0+60x120"}
      - {series: 'dsdn_files_broken_total{instance="a"}', values: "0x120"}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 119m, exp_samples: []}
