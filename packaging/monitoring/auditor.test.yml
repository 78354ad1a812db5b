# promtool test rules auditor.test.yml.  The clock starts at 0.
rule_files: [auditor.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="dsdn-auditor",instance="well"}', values: "1x400"}
      - {series: 'dsdn_auditor_starting{instance="well"}', values: "1x30 0x370"}
      - {series: 'dsdn_auditor_valid{instance="well"}', values: "1x400"}
      - {series: 'dsdn_auditor_invariants_hold{instance="well"}', values: "1x400"}
      - {series: 'dsdn_auditor_misconduct{instance="well",kind="double_signature",known="true"}', values: "1x400"}
      - {series: 'dsdn_auditor_misconduct{instance="well",kind="double_signature",known="false"}', values: "0x400"}
      - {series: 'dsdn_auditor_misconduct{instance="well",kind="wrong_root",known="true"}', values: "1x400"}
      - {series: 'dsdn_auditor_source_timestamp_seconds{instance="well"}', values: "0+60x400"}
      - {series: 'dsdn_auditor_height_timestamp_seconds{instance="well"}', values: "0+60x400"}
      - {series: 'dsdn_auditor_batch_timestamp_seconds{instance="well"}', values: "0x400"}
      - {series: 'dsdn_auditor_valid{instance="forged"}', values: "0x400"}
      - {series: 'dsdn_auditor_valid{instance="minted"}', values: "0x400"}
      - {series: 'dsdn_auditor_invariants_hold{instance="minted"}', values: "0x400"}
      - {series: 'dsdn_auditor_misconduct{instance="twice",kind="double_signature",known="false"}', values: "1x400"}
      - {series: 'dsdn_auditor_misconduct{instance="root",kind="wrong_root",known="false"}', values: "1x400"}
      - {series: 'dsdn_auditor_rule_changes{instance="well",kind="module",acknowledged="true"}', values: "1x400"}
      - {series: 'dsdn_auditor_rule_changes{instance="well",kind="module",acknowledged="false"}', values: "0x400"}
      - {series: 'dsdn_auditor_rule_changes{instance="upgraded",kind="module",acknowledged="false"}', values: "1x400"}
      - {series: 'up{job="dsdn-auditor",instance="down"}', values: "0x400"}
      - {series: 'dsdn_auditor_source_timestamp_seconds{instance="cut-off"}', values: "0x400"}
      - {series: 'dsdn_auditor_source_timestamp_seconds{instance="stuck"}', values: "0+60x400"}
      - {series: 'dsdn_auditor_height_timestamp_seconds{instance="stuck"}', values: "0x400"}
      - {series: 'dsdn_auditor_batch_timestamp_seconds{instance="directory"}', values: "0x400"}
      - {series: 'dsdn_auditor_starting{instance="slow"}', values: "1x400"}
    promql_expr_test:
      - expr: 'count by (alertname, instance) (ALERTS{alertstate="firing"})'
        eval_time: 390m
        exp_samples:
          - {labels: '{alertname="DsdnLogNotValid", instance="forged"}', value: 1}
          - {labels: '{alertname="DsdnInvariantBroken", instance="minted"}', value: 1}
          - {labels: '{alertname="DsdnSignerMisconduct", instance="twice"}', value: 1}
          - {labels: '{alertname="DsdnWrongRoot", instance="root"}', value: 1}
          - {labels: '{alertname="DsdnRulesChanged", instance="upgraded"}', value: 1}
          - {labels: '{alertname="DsdnAuditorDown", instance="down"}', value: 1}
          - {labels: '{alertname="DsdnAuditorStale", instance="cut-off"}', value: 1}
          - {labels: '{alertname="DsdnAuditorStale", instance="stuck"}', value: 1}
          - {labels: '{alertname="DsdnAuditorStale", instance="directory"}', value: 1}
          - {labels: '{alertname="DsdnAuditorStarting", instance="slow"}', value: 1}
