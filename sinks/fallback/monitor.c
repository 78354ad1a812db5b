#include "sinks/fallback/monitor.h"

const char *dsdn_primary_status_name(enum dsdn_primary_status status)
{
    static const char *const names[] = {"Healthy", "Warning", "Degraded", "Emergency", "Recovering"};
    return names[status];
}

const char *dsdn_batch_route_name(enum dsdn_batch_route route)
{
    static const char *const names[] = {"primary", "quorum", "emergency"};
    return names[route];
}

void dsdn_monitor_init(struct dsdn_monitor *m, const struct dsdn_monitor_options *options, uint64_t now_ms)
{
    *m = (struct dsdn_monitor){.options = *options, .since_ms = now_ms, .taken_ms = now_ms, .forced = -1};
    struct dsdn_monitor_options *o = &m->options;
    if (!o->warning_ms) o->warning_ms = 30000;
    if (!o->fallback_ms) o->fallback_ms = 300000;
    if (!o->emergency_ms) o->emergency_ms = 1800000;
    if (!o->look_ms) o->look_ms = 5000;
    if (!o->steady) o->steady = 3;
}

static enum dsdn_primary_status judge(const struct dsdn_monitor *m, const struct dsdn_monitor_facts *f, uint64_t down)
{
    const struct dsdn_monitor_options *o = &m->options;
    bool fallback = o->quorum || o->emergency;
    uint64_t least = o->warning_ms < o->fallback_ms ? o->warning_ms : o->fallback_ms;
    /* The next look and the first certified batch must both come before fallback_ms is over. */
    uint64_t margin = o->fallback_ms / 20 > o->look_ms ? o->fallback_ms / 20 : o->look_ms;
    uint64_t early = o->fallback_ms > least + margin ? o->fallback_ms - margin : least;
    switch (m->status) {
    case DSDN_PRIMARY_HEALTHY:
    case DSDN_PRIMARY_WARNING:
        if (fallback && down >= early) return DSDN_PRIMARY_DEGRADED;
        return down >= o->warning_ms || f->refused ? DSDN_PRIMARY_WARNING : DSDN_PRIMARY_HEALTHY;
    case DSDN_PRIMARY_DEGRADED:
    case DSDN_PRIMARY_EMERGENCY:
        if (m->good >= o->steady) return DSDN_PRIMARY_RECOVERING;
        return m->status == DSDN_PRIMARY_EMERGENCY || down >= o->emergency_ms || (o->quorum && !f->quorum_works)
                   ? DSDN_PRIMARY_EMERGENCY
                   : DSDN_PRIMARY_DEGRADED;
    case DSDN_PRIMARY_RECOVERING:
        if (down >= o->warning_ms) return DSDN_PRIMARY_DEGRADED;
        return f->pending ? DSDN_PRIMARY_RECOVERING : DSDN_PRIMARY_HEALTHY;
    }
    return m->status;
}

static bool become(struct dsdn_monitor *m, enum dsdn_primary_status status, uint64_t now_ms)
{
    if (status == m->status) return false;
    m->status = status;
    m->since_ms = now_ms;
    return true;
}

bool dsdn_monitor_look(struct dsdn_monitor *m, const struct dsdn_monitor_facts *f)
{
    if (m->looked_ms && !m->released && f->now_ms - m->looked_ms < m->options.look_ms) return false;
    m->released = false;
    uint64_t down = f->now_ms > f->worked_ms ? f->now_ms - f->worked_ms : 0;
    if (!f->refused) m->taken_ms = f->now_ms;
    if (down < f->now_ms - m->taken_ms) down = f->now_ms - m->taken_ms;
    bool good = f->worked_ms > m->looked_ms && !f->refused; /* something new since the look before */
    m->good = good ? m->good + 1 : down < m->options.warning_ms && !f->refused ? m->good : 0;
    m->looked_ms = f->now_ms;
    if (m->forced >= 0) return false;
    bool changed = become(m, judge(m, f, down), f->now_ms);
    if (changed && m->status == DSDN_PRIMARY_DEGRADED) m->good = 0; /* it may come sooner than a warning */
    return changed;
}

bool dsdn_monitor_resume(struct dsdn_monitor *m, uint64_t now_ms)
{
    if (dsdn_monitor_away(m) || !(m->options.quorum || m->options.emergency)) return false;
    m->good = 0;
    m->looked_ms = now_ms; /* what was read until now is nothing new, and the layers need a moment to answer */
    return become(m, DSDN_PRIMARY_DEGRADED, now_ms);
}

void dsdn_monitor_force(struct dsdn_monitor *m, int status, uint64_t now_ms)
{
    m->released = m->forced >= 0 && status < 0;
    m->forced = status;
    if (status >= 0) become(m, (enum dsdn_primary_status)status, now_ms);
}

bool dsdn_monitor_away(const struct dsdn_monitor *m)
{
    bool works = m->status == DSDN_PRIMARY_HEALTHY || m->status == DSDN_PRIMARY_WARNING;
    return !works && (m->options.quorum || m->options.emergency);
}
