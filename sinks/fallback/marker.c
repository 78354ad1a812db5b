#include "sinks/fallback/marker.h"

#include "roles/tables.h"
#include "sinks/fallback/approve.h"
#include "statemachine/system.h"

enum { OPEN = 1, RECONCILING = 2, RECONCILED = 3 }; /* states of the row */

static bool works(enum dsdn_primary_status status)
{
    return status == DSDN_PRIMARY_HEALTHY || status == DSDN_PRIMARY_WARNING;
}

/* Batches are brought as soon as the primary takes them, which may be before it counts as back: so they are counted from the
 * beginning of the outage. */
void dsdn_markers_look(struct dsdn_markers *m, const struct dsdn_marker_facts *f)
{
    if (works(m->now.status) && !works(f->status)) {
        memset(&m->back, 0, sizeof m->back); /* that of another outage */
        m->back.brought = f->brought;
        m->back.given_up = f->given_up;
    }
    if (!m->back.started_ms && f->pending > m->back.pending) m->back.pending = f->pending;
    if (!m->back.started_ms && f->status == DSDN_PRIMARY_RECOVERING) { /* one that was interrupted goes on */
        m->back.started_ms = f->time_ms;
        m->back.height = f->height;
    }
    if (f->status == DSDN_PRIMARY_HEALTHY && !f->pending && !m->back.completed_ms)
        m->back.completed_ms = f->time_ms;
    m->now = *f;
}

uint32_t dsdn_markers_open(const struct dsdn_state *s)
{
    for (uint8_t state = OPEN; state <= RECONCILED; state++) {
        struct dsdn_walk w;
        dsdn_walk_begin(&w, &s->tables[dsdn_TABLE_fallback], 0, &state, 1);
        uint32_t row = dsdn_walk_next(&w);
        if (row != DSDN_NO_ROW) return row;
    }
    return DSDN_NO_ROW;
}

static struct dsdn_marker activated(const struct dsdn_markers *m, const struct dsdn_state *s)
{
    static const char reason[] = DSDN_REASON_SILENT;
    return (struct dsdn_marker){.event = dsdn_EVENT_fallback_activated,
                                .agreed = true,
                                .fields.activated = {.activation_id = dsdn_head(s)->batch_hash,
                                                     .reason = {(const uint8_t *)reason, sizeof reason - 1},
                                                     .celestia_last_height = m->now.height,
                                                     .activated_at = m->now.time_ms,
                                                     .layer = m->now.route == DSDN_ROUTE_QUORUM ? 1 : 2}};
}

static struct dsdn_marker deactivated(const struct dsdn_markers *m, const struct dsdn_row_fallback *row)
{
    uint64_t height = m->back.started_ms ? m->back.height : m->now.height;
    return (struct dsdn_marker){
        .event = dsdn_EVENT_fallback_deactivated,
        .agreed = true,
        .fields.deactivated = {
            .activation_id = row->activation_id,
            .celestia_recovery_height = height < row->last_height ? row->last_height : height,
            .blobs_reconciled = row->reconciled_cnt,
            .deactivated_at = m->now.time_ms < row->activated_at ? row->activated_at : m->now.time_ms}};
}

bool dsdn_markers_due(const struct dsdn_markers *m, const struct dsdn_state *s, struct dsdn_marker *out)
{
    uint32_t number = dsdn_markers_open(s);
    bool away = m->now.status == DSDN_PRIMARY_DEGRADED || m->now.status == DSDN_PRIMARY_EMERGENCY;
    bool over = m->now.status == DSDN_PRIMARY_HEALTHY && !m->now.pending;
    if (number == DSDN_NO_ROW) {
        if (away) *out = activated(m, s);
        return away;
    }
    const struct dsdn_row_fallback *row = dsdn_fallback_at(s, number);
    if (row->state != RECONCILING && m->back.started_ms && row->started_at != m->back.started_ms) {
        *out = (struct dsdn_marker){.event = dsdn_EVENT_reconciliation_started,
                                    .fields.started = {.activation_id = row->activation_id,
                                                       .pending_count = m->back.pending,
                                                       .started_at = m->back.started_ms}};
        return true;
    }
    if (!over) return false;
    if (row->state == RECONCILING) {
        uint64_t brought = m->now.brought - m->back.brought, failed = m->now.given_up - m->back.given_up;
        if (brought > row->pending_cnt) brought = row->pending_cnt; /* others came while it went on */
        if (failed > row->pending_cnt - brought) failed = row->pending_cnt - brought;
        *out = (struct dsdn_marker){.event = dsdn_EVENT_reconciliation_completed,
                                    .fields.completed = {.activation_id = row->activation_id,
                                                         .reconciled_count = brought,
                                                         .failed_count = failed,
                                                         .completed_at = m->back.completed_ms}};
    } else {
        *out = deactivated(m, row);
    }
    return true;
}
