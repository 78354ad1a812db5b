# promtool test rules slo.test.yml
rule_files: [slo.rules.yml]
evaluation_interval: 30s
tests:
  # The coordinator is down for ten minutes.  One of two gateways is never ready.  There is no S3 gateway.
  - interval: 1m
    input_series:
      - {series: 'up{role="coordinator", instance="c"}', values: "1x9 0x9 1x20"}
      - {series: 'dsdn_ready{role="coordinator", instance="c"}', values: "1x9 stale _x9 1x20"}
      - {series: 'dsdn_chunks_unavailable{role="coordinator", instance="c"}', values: "0x9 stale _x9 0x15 3x4"}
      - {series: 'up{role="gateway", instance="a"}', values: "1x40"}
      - {series: 'dsdn_ready{role="gateway", instance="a"}', values: "0x40"}
      - {series: 'up{role="gateway", instance="b"}', values: "1x40"}
      - {series: 'dsdn_ready{role="gateway", instance="b"}', values: "1x40"}
    promql_expr_test:
      - expr: 'count by (alertname, slo) (ALERTS{alertstate="firing"})'
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="DsdnBudgetBurnsFast", slo="sequencer"}', value: 1}
      - expr: 'count by (alertname, slo) (ALERTS{alertstate="firing"})'
        eval_time: 39m
        exp_samples:
          - {labels: '{alertname="DsdnBudgetBurns", slo="sequencer"}', value: 1}
          - {labels: '{alertname="DsdnBudgetBurnsFast", slo="data"}', value: 1}
      - expr: round(dsdn:slo_budget_left:ratio * 100)
        eval_time: 30m
        exp_samples:
          - {labels: '{slo="sequencer"}', value: 77}
          - {labels: '{slo="gateway"}', value: 100}
          - {labels: '{slo="data"}', value: 100}
