# Alerts for owners of files.  `dsdn rent --metrics FILE` writes the metrics, for the node exporter's textfile collector
# (docs/reference/rent.md).  The date is absolute, so the first alert also fires when renewal has stopped running.
groups:
  - name: dsdn-rent
    rules:
      - alert: DsdnRentRunsOut
        expr: dsdn_rent_deletion_timestamp_seconds - time() < 14 * 86400
        labels: {severity: page}
        annotations: {summary: "all files of {{ $labels.owner }} are deleted within 14 days unless rent is paid", runbook: "reference/rent.md#leases-and-the-deletion-date"}
      - alert: DsdnRentInArrears
        expr: dsdn_rent_debt_units > 0
        labels: {severity: page}
        annotations: {summary: "the rent of {{ $labels.owner }} is in arrears, and the grace period is running", runbook: "reference/rent.md#arrears"}
      - alert: DsdnFilesExpired
        expr: dsdn_rent_expired_files > 0
        labels: {severity: page}
        annotations: {summary: "files of {{ $labels.owner }} were deleted because the rent ran out", runbook: "reference/rent.md#automatic-renewal"}
