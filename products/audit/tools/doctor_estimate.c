/* doctor_estimate.c: what `doctor` derives from the chain's pace: how long the parameters that count heights last, and what an audit
 * from this node would take. */
#include "products/audit/tools/doctor.h"

#include "log/timing/block_time.h"

enum {
    PACE_HEIGHTS = 10000, /* over which the block time is averaged if it cannot be measured */
    SAMPLE_HEIGHTS = 64,  /* one response of header.GetRangeByHeight */
    SAMPLE_MS = 20000
};

#define TICKET_ADVICE "`dsdn-replay --verify TICKET` reads the proofs from the network's peers instead, about 1 KB a height"

struct words {
    char text[32];
};

struct unit {
    double size;
    const char *name;
};

/* In the first of the units, largest first, of which there are at least two. */
static struct words in_units(double value, const struct unit *unit)
{
    struct words w;
    while (unit->size > 1 && value < 2 * unit->size) unit++;
    value /= unit->size;
    (void)snprintf(w.text, sizeof w.text, "%.*f %s", value < 10, value, unit->name);
    return w;
}

static struct words duration(double seconds)
{
    static const struct unit units[] = {{86400, "days"}, {3600, "hours"}, {60, "minutes"}, {1, "s"}};
    return in_units(seconds, units);
}

static struct words size(double bytes)
{
    static const struct unit units[] = {{1e12, "TB"}, {1e9, "GB"}, {1e6, "MB"}, {1e3, "KB"}, {1, "bytes"}};
    return in_units(bytes, units);
}

static struct words lasts(const struct doctor *d, uint32_t parameter, double block_s)
{
    return duration(block_s * (double)dsdn_genesis_parameter(&d->node.genesis.event, parameter));
}

void doctor_estimate_pace(struct doctor *d)
{
    uint64_t first = d->head > PACE_HEIGHTS ? d->head - PACE_HEIGHTS : 1;
    uint64_t first_ms;
    if (d->has_tail && first < d->tail) first = d->tail;
    if (first >= d->head || !doctor_header_time(d, first, &first_ms)) return;
    const int64_t seconds = (int64_t)(first_ms / 1000);
    if (seconds >= d->head_seconds) return;
    uint64_t block_ms = block_time_measure(d->head, doctor_header_time, d);
    double block_s = block_ms ? (double)block_ms / 1000 : (double)(d->head_seconds - seconds) / (double)(d->head - first);
    bool has_notice = dsdn_genesis_version(&d->node.genesis.event) >= dsdn_parameters[DSDN_PARAMETER_price_notice].since;
    doctor_say(d, "blocks", DOCTOR_NOTE, "one every %s, so the genesis's fork_window lasts %s, origin_lag_max %s%s%s", duration(block_s).text,
               lasts(d, DSDN_PARAMETER_fork_window, block_s).text, lasts(d, DSDN_PARAMETER_origin_lag_max, block_s).text,
               has_notice ? ", price_notice " : "", has_notice ? lasts(d, DSDN_PARAMETER_price_notice, block_s).text : "");
}

/* What an audit repeats for every height: not the requests for the head, and none that failed. */
static void add_up(const struct dsdn_endpoint_metrics *m, double *requests, double *bytes)
{
    static const enum dsdn_celestia_operation reads[] = {DSDN_CELESTIA_HEADER, DSDN_CELESTIA_HEADER_RANGE, DSDN_CELESTIA_NAMESPACE_DATA,
                                                         DSDN_CELESTIA_ROW};
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        *requests += (double)(m->operations[reads[i]].calls - m->operations[reads[i]].failures);
        *bytes += (double)m->operations[reads[i]].received;
    }
}

void doctor_estimate_audit(struct doctor *d)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct doctor_reading sample = {.last = d->head, .limit_ms = SAMPLE_MS};
    uint64_t start = d->node.genesis.event.da_start;
    double requests = 0, bytes = 0;
    char limit[80] = "";
    if (start > d->head) return;
    if (d->has_tail && d->tail > start) {
        doctor_say(d, "audit", DOCTOR_NOTE, "not possible from this node, which has pruned the start of the log; " TICKET_ADVICE);
        return;
    }
    sample.first = d->head - start < SAMPLE_HEIGHTS ? start : d->head - SAMPLE_HEIGHTS + 1;
    uint64_t heights = d->head - start + 1, cnt = sample.last - sample.first + 1;
    if (doctor_read(d, &sample, &error)) {
        doctor_say(d, "audit", DOCTOR_NOTE, "no estimate, because the newest %llu heights could not be read: %.180s; " TICKET_ADVICE,
                   (unsigned long long)cnt, error.message);
        return;
    }
    add_up(&sample.metrics, &requests, &bytes);
    double scale = (double)heights / (double)cnt, seconds = (double)sample.took_ms / 1000;
    if (sample.metrics.refusals && seconds > 0)
        (void)snprintf(limit, sizeof limit, ", at which the node's rate limit allowed %.0f requests a second", requests / seconds);
    doctor_say(d, "audit", DOCTOR_NOTE, "%llu heights take about %.0f requests, %s and %s, judging by the newest %llu%s; " TICKET_ADVICE,
               (unsigned long long)heights, requests * scale, size(bytes * scale).text, duration(seconds * scale).text,
               (unsigned long long)cnt, limit);
}
