# promtool test rules rent.test.yml.  The clock starts at 0; 14 days are 1209600 seconds.
rule_files: [rent.rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'dsdn_rent_deletion_timestamp_seconds{owner="soon"}', values: "1209600x10"}
      - {series: 'dsdn_rent_deletion_timestamp_seconds{owner="paid"}', values: "1300000x10"}
      - {series: 'dsdn_rent_expired_files{owner="lost"}', values: "2x10"}
      - {series: 'dsdn_rent_expired_files{owner="paid"}', values: "0x10"}
      - {series: 'dsdn_rent_debt_units{owner="late"}', values: "700x10"}
      - {series: 'dsdn_rent_debt_units{owner="paid"}', values: "0x10"}
    promql_expr_test:
      - expr: 'count by (alertname, owner) (ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="DsdnRentRunsOut", owner="soon"}', value: 1}
          - {labels: '{alertname="DsdnFilesExpired", owner="lost"}', value: 1}
          - {labels: '{alertname="DsdnRentInArrears", owner="late"}', value: 1}
