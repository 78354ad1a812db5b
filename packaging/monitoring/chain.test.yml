# promtool test rules chain.test.yml: each alert fires for its problem, and none for the healthy instance or validator.
rule_files: [chain.rules.yml]
evaluation_interval: 5m
tests:
  - interval: 5m
    input_series:
      - {series: 'dsdn_epoch_seconds{instance="a"}', values: "3600x80"}
      - {series: 'dsdn_validator_jail_in_seconds{instance="a", validator="away"}', values: "12600x80"}
      - {series: 'dsdn_validator_uptime{instance="a", validator="away"}', values: "0.85x80"}
      - {series: 'dsdn_validator_silence_seconds{instance="a", validator="away"}', values: "0+300x80"}
      - {series: 'dsdn_validator_uptime{instance="a", validator="back"}', values: "0.85x80"}
      - {series: 'dsdn_validator_silence_seconds{instance="a", validator="back"}', values: "0x80"}
      - {series: 'dsdn_validator_jailed{instance="a", validator="back"}', values: "0x80"}
      - {series: 'dsdn_validator_jailed{instance="a", validator="jailed"}', values: "1x80"}
      - {series: 'dsdn_validator_root_differs{instance="a", validator="back"}', values: "0x80"}
      - {series: 'dsdn_validator_root_differs{instance="b", validator="back"}', values: "1x80"}
      - {series: 'dsdn_price_source_failing{instance="a", source="1"}', values: "0x80"}
      - {series: 'dsdn_price_source_failing{instance="b", source="1"}', values: "1x80"}
      - {series: 'dsdn_audit_failing{instance="a"}', values: "0x80"}
      - {series: 'dsdn_audit_failing{instance="b"}', values: "1x80"}
      - {series: 'dsdn_token_price_stale{instance="b"}', values: "1x80"}
      - {series: 'dsdn_fallback_active{instance="a"}', values: "0x80"}
      - {series: 'dsdn_fallback_members_absent{instance="a"}', values: "0x80"}
      - {series: 'dsdn_fallback_pruning_seconds{instance="a"}', values: "604000x80"}
      - {series: 'dsdn_fallback_pruning_seconds{instance="b"}', values: "520000-300x80"}
      - {series: 'dsdn_fallback_active{instance="b"}', values: "1x80"}
      - {series: 'dsdn_fallback_members_absent{instance="b"}', values: "1x80"}
      - {series: 'bootstrap_required_role_missing{instance="a"}', values: "0x80"}
      - {series: 'bootstrap_required_role_missing{instance="b"}', values: "1x80"}
      - {series: 'dsdn_self_dealing_suspected_total{instance="a"}', values: "0x30 1x44 2x5"}
      - {series: 'dsdn_members_seats{instance="a"}', values: "3x80"}
      - {series: 'dsdn_members_present{instance="a"}', values: "3x80"}
      - {series: 'dsdn_members_seats{instance="b"}', values: "3x80"}
      - {series: 'dsdn_members_present{instance="b"}', values: "2x80"}
    promql_expr_test:
      - expr: count by (alertname, instance, validator) (ALERTS{alertstate="firing"})
        eval_time: 390m
        exp_samples:
          - {labels: '{alertname="DsdnValidatorMissesReports", validator="away"}', value: 1}
          - {labels: '{alertname="DsdnValidatorFacesJail", validator="away"}', value: 1}
          - {labels: '{alertname="DsdnValidatorOffline", validator="away"}', value: 1}
          - {labels: '{alertname="DsdnValidatorJailed", validator="jailed"}', value: 1}
          - {labels: '{alertname="DsdnFork", instance="b"}', value: 1}
          - {labels: '{alertname="DsdnPriceSourceFails", instance="b"}', value: 1}
          - {labels: '{alertname="DsdnAuditLogFails", instance="b"}', value: 1}
          - {labels: '{alertname="DsdnPriceStale"}', value: 1}
          - {labels: '{alertname="DsdnFallbackActive", instance="b"}', value: 1}
          - {labels: '{alertname="DsdnPruningAhead", instance="b"}', value: 1}
          - {labels: '{alertname="DsdnFallbackMemberAbsent", instance="b"}', value: 1}
          - {labels: '{alertname="DsdnRequiredRoleMissing", instance="b"}', value: 1}
          - {labels: '{alertname="DsdnSelfDealingSuspected"}', value: 1}
          - {labels: '{alertname="DsdnMemberOffline", instance="b"}', value: 1}
      - expr: ALERTS{alertname="DsdnSelfDealingSuspected"} # an old suspicion is over
        eval_time: 300m
        exp_samples: []
  - interval: 5m
    input_series:
      - {series: 'dsdn_token_price_stale', values: "1x30"}
      - {series: 'dsdn_token_price_nano_usd', values: "50000000x30"}
      - {series: 'dsdn_token_price_reported', values: "0x20 1x9"}
      - {series: 'dsdn_price_source_failing', values: "_x10 0x5 stale"}
    promql_expr_test:
      - expr: ALERTS # a new network uses the price of its genesis
        eval_time: 40m
        exp_samples: []
      - expr: ALERTS # too few validators have sources
        eval_time: 70m
        exp_samples: &stale [{labels: 'ALERTS{alertname="DsdnPriceStale", alertstate="firing", severity="page"}', value: 1}]
      - expr: ALERTS # reports have stopped
        eval_time: 140m
        exp_samples: *stale
