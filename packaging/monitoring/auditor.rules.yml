# Alerts for `dsdn-replay --verify --follow --http` (docs/reference/continuous-audits.md).  They need no other file of rules.
groups:
  - name: dsdn-auditor
    rules:
      - alert: DsdnLogNotValid
        expr: dsdn_auditor_valid == 0 unless dsdn_auditor_invariants_hold == 0
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} cannot confirm that the log is valid", runbook: "reference/continuous-audits.md#alerts"}
      - alert: DsdnInvariantBroken
        expr: dsdn_auditor_invariants_hold == 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} found a state that breaks an invariant", runbook: "reference/continuous-audits.md#alerts"}
      - alert: DsdnSignerMisconduct
        expr: dsdn_auditor_misconduct{known="false",kind!~"wrong_root|breach"} > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} found a case of {{ $labels.kind }}", runbook: "reference/continuous-audits.md#alerts"}
      - alert: DsdnRulesChanged
        expr: dsdn_auditor_rule_changes{acknowledged="false"} > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} found a change of the ledger's {{ $labels.kind }} that is not acknowledged", runbook: "reference/continuous-audits.md#alerts"}
      - alert: DsdnWrongRoot
        expr: dsdn_auditor_misconduct{known="false",kind="wrong_root"} > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} found a signed state root that is wrong", runbook: "reference/continuous-audits.md#alerts"}
      - alert: DsdnAuditorDown
        expr: up{job="dsdn-auditor"} == 0
        for: 2m
        labels: {severity: page}
        annotations: {summary: "the auditor {{ $labels.instance }} does not respond", runbook: "reference/continuous-audits.md#alerts"}
      # A node that has stopped syncing still answers.  A log directory has no heights, so its last batch counts.
      - alert: DsdnAuditorStale
        expr: >
          time() - dsdn_auditor_source_timestamp_seconds > 900 or time() - dsdn_auditor_height_timestamp_seconds > 900
          or (time() - dsdn_auditor_batch_timestamp_seconds > 6 * 3600 unless dsdn_auditor_height_timestamp_seconds)
        for: 5m
        labels: {severity: page}
        annotations: {summary: "the auditor {{ $labels.instance }} gets nothing new from its source", runbook: "reference/continuous-audits.md#alerts"}
      - alert: DsdnAuditorStarting
        expr: dsdn_auditor_starting == 1
        for: 1h
        labels: {severity: ticket}
        annotations: {summary: "the auditor {{ $labels.instance }} has no verdict after an hour", runbook: "reference/continuous-audits.md#alerts"}
