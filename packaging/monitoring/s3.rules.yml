# Alerts for dsdn-s3 (docs/guide/s3.md).  dsdn.rules.yml covers a gateway that is down or cannot read the log.
groups:
  - name: dsdn-s3
    rules:
      - alert: DsdnS3WritesNotCommitted
        expr: dsdn_s3_unpublished_age_seconds > 1800
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has had uncommitted writes for over 30 minutes; see its /ready", runbook: an-s3-gateway-cannot-commit}
      - alert: DsdnS3SpoolFills
        expr: dsdn_s3_unpublished_bytes > 0.8 * dsdn_s3_spool_limit_bytes
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "the spool of {{ $labels.instance }} is nearly full, so writes will be slowed or refused", runbook: an-s3-gateway-cannot-commit}
      - alert: DsdnS3RentRunsOut
        expr: dsdn_s3_funded_days < 14
        for: 10m
        labels: {severity: page}
        annotations: {summary: "the space of {{ $labels.instance }} can pay rent for less than 14 days; run dsdn bucket fund", runbook: an-s3-gateway-cannot-commit}
      - alert: DsdnS3CannotPay
        expr: dsdn_unready{reason="FUNDS"} == 1 or increase(dsdn_s3_unfunded_requests_total[15m]) > 0
        for: 5m
        labels: {severity: page}
        annotations: {summary: "the space of {{ $labels.instance }} cannot pay for commits or rent; run dsdn bucket fund", runbook: an-s3-gateway-cannot-commit}
      - alert: DsdnS3CannotCommit
        expr: dsdn_unready{reason="SPOOL"} == 1
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot sync or commit its writes", runbook: an-s3-gateway-cannot-commit}
      - alert: DsdnS3Takeover
        expr: dsdn_unready{reason="TAKEOVER"} == 1
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot write to a bucket, because a takeover has not ended; see its /ready", runbook: an-s3-gateway-cannot-commit}
      - alert: DsdnS3Conflicts
        expr: increase(dsdn_s3_conflicts_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "writes of {{ $labels.instance }} lost against another writer; they are under .dsdn/conflicts/", runbook: "guide/s3.md"}
      - alert: DsdnS3LocksOutlived
        expr: dsdn_s3_outlived_objects > 0
        for: 1h
        labels: {severity: ticket}
        annotations: {summary: "current objects of {{ $labels.instance }} are no longer locked; lock a snapshot", runbook: "reference/backups.md#locking-a-bucket"}
      - alert: DsdnS3RequestsFail
        expr: rate(dsdn_s3_responses_total{status="5xx"}[10m]) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} answers requests with server errors; see its log", runbook: "guide/s3.md"}
      - alert: DsdnS3CredentialsUnreadable
        expr: dsdn_s3_access_keys_stale == 1 or dsdn_s3_oidc_failing == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot read its access keys, its roles or the issuer's keys; see its log", runbook: "guide/s3.md"}
