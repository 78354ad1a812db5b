# Alerts about validators and the network as a whole.  `runbook` is the page of docs/ that says what to do.  Validators appear by their
# keys: a name is its owner's text, and is only in dsdn_validator_info.  To watch one validator, add {validator="KEY"} to its rules.
groups:
  - name: dsdn-chain
    rules:
      - alert: DsdnValidatorMissesReports
        expr: min by (validator) (dsdn_validator_uptime) < 0.9 and max by (validator) (dsdn_validator_silence_seconds) > 0
        for: 30m
        labels: {severity: page}
        annotations: {summary: "validator {{ $labels.validator }} is missing reports and will be jailed", runbook: "guide/govern.md#missed-reports"}
      - alert: DsdnValidatorFacesJail
        expr: min by (validator) (dsdn_validator_jail_in_seconds) <= 3.5 * 3600
        for: 1m
        labels: {severity: page}
        annotations: {summary: "validator {{ $labels.validator }} will be jailed and slashed in {{ $value | humanizeDuration }}", runbook: "guide/govern.md#missed-reports"}
      - alert: DsdnValidatorOffline
        expr: max by (validator) (dsdn_validator_silence_seconds > on (instance) group_left dsdn_epoch_seconds)
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "validator {{ $labels.validator }} has not reported for more than an epoch", runbook: "guide/govern.md#missed-reports"}
      - alert: DsdnValidatorJailed
        expr: max by (validator) (dsdn_validator_jailed) == 1
        labels: {severity: ticket}
        annotations: {summary: "validator {{ $labels.validator }} is in jail", runbook: "guide/govern.md#jail"}
      - alert: DsdnFork
        expr: count by (instance) (dsdn_validator_root_differs == 1)
        labels: {severity: page}
        annotations: {summary: "{{ $value }} validators report another state root than {{ $labels.instance }}", runbook: "reference/validators.md#different-roots"}
      - alert: DsdnPriceSourceFails
        expr: dsdn_price_source_failing == 1
        for: 40m
        labels: {severity: ticket}
        annotations: {summary: "price source {{ $labels.source }} of {{ $labels.instance }} fails", runbook: "reference/validators.md#price-reports"}
      - alert: DsdnAuditLogFails
        expr: dsdn_audit_failing == 1
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot write its audit log", runbook: "reference/audit-log.md#turn-it-on"}
      # A new network has no price sources, and at most the price of its genesis.
      - alert: DsdnPriceStale
        expr: max(dsdn_token_price_stale) == 1 unless ((max(dsdn_token_price_nano_usd) == 0 or max(dsdn_token_price_reported) == 0) unless count(dsdn_price_source_failing))
        for: 5m
        labels: {severity: page}
        annotations: {summary: "validators have not agreed on a recent token price", runbook: "reference/validators.md#price-reports"}
      - alert: DsdnFallbackActive
        expr: dsdn_fallback_active == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} publishes through a fallback layer", runbook: "MAINNET_OPERATIONS.md#celestia-is-unavailable"}
      - alert: DsdnPruningAhead
        expr: dsdn_fallback_pruning_seconds < 6 * 86400
        for: 5m
        labels: {severity: page}
        annotations: {summary: "Celestia prunes the next height of {{ $labels.instance }} in {{ $value | humanizeDuration }}", runbook: "MAINNET_OPERATIONS.md#celestia-is-unavailable"}
      - alert: DsdnFallbackMemberAbsent
        expr: dsdn_fallback_members_absent > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot reach a fallback validator", runbook: "MAINNET_OPERATIONS.md#fallback-is-at-risk"}
      - alert: DsdnRequiredRoleMissing
        expr: bootstrap_required_role_missing == 1
        for: 15m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has no peer of a role that it needs", runbook: "MAINNET_OPERATIONS.md#the-network-is-partitioned"}
      - alert: DsdnSelfDealingSuspected
        expr: max(increase(dsdn_self_dealing_suspected_total[1h])) > 0
        labels: {severity: ticket}
        annotations: {summary: "a receipt was signed whose payer is related to its node", runbook: "MAINNET_OPERATIONS.md#self-dealing-is-suspected"}
      - alert: DsdnMemberOffline
        expr: dsdn_members_present < dsdn_members_seats
        for: 6h # committee_epoch_ms
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has not reached every committee member for an epoch", runbook: "MAINNET_OPERATIONS.md#committee-members-are-unavailable"}
