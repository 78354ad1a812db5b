/* retire.c: the node's part in its retirement (roles/duties/retire.h).  Everything follows from the state, so a restart
 * resumes it, and moving the node to another zone ends it. */
#include "sinks/node/private.h"

#include "roles/dsdn.h"
#include "roles/duties/duties.h"
#include "roles/duties/retire.h"
#include "statemachine/clock.h"

enum {
    MOVES = 64,         /* replicas that are released at a time: their chunks have one live replica less */
    EXPIRY_MS = 2000,   /* the log accepts only an expiry in its future; doubled each time the event arrives too late */
    DOUBLINGS = 9
};

static uint32_t moving(const struct dsdn_state *s, uint32_t me)
{
    struct dsdn_follower f;
    struct dsdn_duty d;
    uint32_t cnt = 0;
    for (dsdn_follow(&f, s, me); dsdn_follow_next(&f, &d);) cnt += d.reason == DSDN_DUTY_REASON_MOVING;
    return cnt;
}

void node_retire_look(struct dsdn_node *n, const struct dsdn_node_view *v)
{
    const struct dsdn_state *s = v->state;
    struct retirement *r = &n->retirement;
    uint32_t me = dsdn_node_find(s, n->options.key->public_key);
    *r = (struct retirement){.tries = r->tries};
    if (me == DSDN_NO_ROW) return;
    const struct dsdn_row_node *row = dsdn_node_at(s, me);
    uint64_t log_ms = dsdn_head(s)->time_ms, time_ms = v->time_ms > log_ms ? v->time_ms : log_ms;
    uint64_t lead_ms = (uint64_t)EXPIRY_MS << (r->tries < DOUBLINGS ? r->tries : DOUBLINGS), not_after = 0;
    if (dsdn_state_v3(s) && dsdn_retiring(s, me)) { /* the log moves the replicas; the node only collects its rent */
        r->since_ms = row->retiring_ms;
        return;
    }
    bool expired = row->tls_not_after <= log_ms, retiring = dsdn_retiring(s, me);
    if (retiring && row->tls_not_after > time_ms + lead_ms) not_after = time_ms + lead_ms;
    if (!retiring && expired && row->binding_expiry > time_ms + lead_ms) not_after = row->binding_expiry;
    if (expired == retiring) r->tries = 0;
    if (!n->bundle && (row->status == DSDN_NODE_ACTIVE || row->status == DSDN_NODE_QUARANTINED))
        r->not_after = not_after;
    if (!retiring || !expired) return;
    r->since_ms = row->tls_not_after;
    uint32_t cnt = moving(s, me);
    r->releases = cnt < MOVES ? MOVES - cnt : 0;
}

bool node_retire_releases(struct dsdn_node *n, const struct dsdn_state *s, uint32_t chunk)
{
    if (!n->retirement.releases || n->bundle || n->pay.unsettled) return false;
    if (dsdn_chunk_at(s, chunk)->suspects_cnt == DSDN_SUSPECT_MAX || !dsdn_retire_has_target(s, chunk)) return false;
    uint64_t collected_ms = n->pay.asked_ms > n->retirement.since_ms ? n->pay.asked_ms : n->retirement.since_ms;
    if (dsdn_rent_known(s) && dsdn_head(s)->time_ms > collected_ms + FORFEIT_MS) {
        dsdn_node_collect(n);
        return false;
    }
    n->retirement.releases--;
    return true;
}

uint32_t node_retire_put(struct dsdn_node *n, const struct dsdn_node_view *v, struct saying *s)
{
    const uint8_t *id = n->options.key->public_key;
    uint32_t me = dsdn_node_find(v->state, id);
    if (!n->retirement.not_after || me == DSDN_NO_ROW) return 0;
    node_put(s, dsdn_EVENT_node_tls_rotated,
             &(struct dsdn_ev_node_tls_rotated){id, dsdn_node_at(v->state, me)->tls_fingerprint,
                                                n->retirement.not_after});
    n->retirement.not_after = 0;
    n->retirement.tries++;
    return 1;
}
