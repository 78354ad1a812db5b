# Service level objectives of 99.9 % over 30 days (docs/MAINNET_OPERATIONS.md).  dsdn:slo_failing is 1 while an objective is not met,
# and absent if Prometheus has no target for it.
groups:
  - name: dsdn-slo
    interval: 30s
    rules:
      # A program that is down has only the series `up`.
      - record: dsdn:slo_failing
        expr: 1 - max(dsdn_ready{role="coordinator"} or 0 * up{role="coordinator"})
        labels: {slo: sequencer}
      - record: dsdn:slo_failing
        expr: 1 - max(dsdn_ready{role="gateway"} or 0 * up{role="gateway"})
        labels: {slo: gateway}
      - record: dsdn:slo_failing
        expr: max(dsdn_chunks_unavailable) > bool 0
        labels: {slo: data}
      - record: dsdn:slo_failing
        expr: 1 - max(dsdn_s3_serving{role="s3"} or 0 * up{role="s3"})
        labels: {slo: s3}
      # Each sample stands for half a minute, and the budget is 43.2 minutes.  An average would overstate a short history.
      - record: dsdn:slo_budget_left:ratio
        expr: 1 - sum_over_time(dsdn:slo_failing[30d]) / 2 / 43.2
      # The second condition ends an alert soon after the failure.
      - alert: DsdnBudgetBurnsFast
        expr: sum_over_time(dsdn:slo_failing[1h]) / 2 / 43.2 > 0.02 and max_over_time(dsdn:slo_failing[5m]) == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.slo }} has used {{ $value | humanizePercentage }} of its error budget in an hour", runbook: service-level-objectives}
      - alert: DsdnBudgetBurns
        expr: sum_over_time(dsdn:slo_failing[1d]) / 2 / 43.2 > 0.1 and max_over_time(dsdn:slo_failing[2h]) == 1
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.slo }} has used {{ $value | humanizePercentage }} of its error budget in a day", runbook: service-level-objectives}
