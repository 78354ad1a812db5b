# promtool test rules s3.test.yml
rule_files: [s3.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'dsdn_s3_unpublished_age_seconds{instance="bad"}', values: "1200+60x30"}
      - {series: 'dsdn_s3_unpublished_age_seconds{instance="good"}', values: "80x30"}
      - {series: 'dsdn_s3_unpublished_bytes{instance="bad"}', values: "90x30"}
      - {series: 'dsdn_s3_unpublished_bytes{instance="good"}', values: "10x30"}
      - {series: 'dsdn_s3_spool_limit_bytes{instance="bad"}', values: "100x30"}
      - {series: 'dsdn_s3_spool_limit_bytes{instance="good"}', values: "100x30"}
      - {series: 'dsdn_s3_funded_days{instance="bad"}', values: "13x30"}
      - {series: 'dsdn_s3_funded_days{instance="good"}', values: "14x30"}
      - {series: 'dsdn_s3_paid_bytes{instance="bad"}', values: "0x30"} # all its data is locked
      - {series: 'dsdn_s3_paid_bytes{instance="good"}', values: "1000x30"}
      - {series: 'dsdn_unready{instance="bad", reason="FUNDS"}', values: "1x30"}
      - {series: 'dsdn_s3_conflicts_total{instance="bad"}', values: "0x10 1x19"}
      - {series: 'dsdn_s3_conflicts_total{instance="good"}', values: "3x30"}
      - {series: 'dsdn_s3_responses_total{instance="bad", status="5xx"}', values: "0+60x30"}
      - {series: 'dsdn_s3_responses_total{instance="good", status="4xx"}', values: "0+60x30"}
      - {series: 'dsdn_s3_access_keys_stale{instance="bad"}', values: "0x30"}
      - {series: 'dsdn_s3_oidc_failing{instance="bad"}', values: "1x30"}
      - {series: 'dsdn_s3_access_keys_stale{instance="good"}', values: "0x30"}
    promql_expr_test:
      - expr: 'count by (instance) (ALERTS{alertstate="firing"})'
        eval_time: 25m
        exp_samples:
          - {labels: '{instance="bad"}', value: 7}
