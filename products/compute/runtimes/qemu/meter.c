#include "products/compute/runtimes/qemu/meter.h"

#include <signal.h>
#include <stdio.h>

enum { POLL_MS = 50, ROUNDING = 100000000 };

int dsdn_qemu_meter(struct dsdn_qmp *qmp, uint64_t instructions_max, struct dsdn_run_outcome *out,
                    struct dsdn_error *error)
{
    uint64_t first, last;
    int rc = dsdn_qmp_instructions(qmp, &first, error);
    if (!rc) rc = dsdn_qmp_execute(qmp, "cont", "{}", -1, error);
    while (!rc) {
        bool final = qmp->paused; /* only a count that was asked for after the stop */
        rc = dsdn_qmp_instructions(qmp, &last, error);
        if (rc) break;
        bool used_up = last - first > instructions_max;
        out->instructions = used_up ? instructions_max : last - first;
        if (used_up) out->ending = DSDN_GUEST_LATE;
        if (used_up || (final && qmp->guest_ended)) break;
        if (final) return dsdn_fail(error, DSDN_E_IO, "QEMU stopped before the guest had finished");
        if (!qmp->paused) rc = dsdn_qmp_listen(qmp, POLL_MS, error);
    }
    return rc;
}

static bool is_result(const struct dsdn_guest_report *report)
{
    return report->ending >= DSDN_GUEST_EXITED && report->ending <= DSDN_GUEST_BAD_IMAGE &&
           report->output_len <= DSDN_GUEST_OUTPUT_MAX && report->store_len <= DSDN_GUEST_STORE_MAX;
}

static void log_crash(struct dsdn_guest_window *window)
{
    struct dsdn_guest_report *report = &window->report;
    char line[sizeof report->message + 32];
    snprintf(line, sizeof line, "dsdn-guest: %.*s\n", (int)sizeof report->message,
             report->ending == DSDN_GUEST_FAILED ? report->message : "the virtual machine crashed");
    uint32_t len = (uint32_t)strlen(line);
    if (report->log_len > DSDN_GUEST_LOG_MAX - len) report->log_len = DSDN_GUEST_LOG_MAX - len;
    memcpy(window->log + report->log_len, line, len);
    report->log_len += len;
}

/* On a panic or without memory the kernel prints its registers.  How long that takes depends slightly on the
 * version of QEMU, because of the flag that products/compute/guest/machine_signals.c describes. */
static uint64_t round_count(uint64_t instructions, uint64_t instructions_max)
{
    uint64_t rounded = (instructions + ROUNDING - 1) / ROUNDING * ROUNDING;
    return rounded < instructions_max ? rounded : instructions_max;
}

void dsdn_qemu_settle(struct dsdn_guest_window *window, uint64_t instructions_max,
                      struct dsdn_run_outcome *outcome)
{
    struct dsdn_guest_report *report = &window->report;
    if (report->log_len > DSDN_GUEST_LOG_MAX) report->log_len = 0;
    if (outcome->ending)
        *report = (struct dsdn_guest_report){.ending = outcome->ending, .log_len = report->log_len};
    bool crashed = !is_result(report);
    if (crashed || report->ending == DSDN_GUEST_NO_MEMORY)
        outcome->instructions = round_count(outcome->instructions, instructions_max);
    if (!crashed) return;
    log_crash(window);
    *report =
        (struct dsdn_guest_report){.ending = DSDN_GUEST_KILLED, .code = SIGKILL, .log_len = report->log_len};
}
