#include "roles/authority/rebalance.h"

#include "roles/duties/handover.h"
#include "roles/events.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"

enum {
    MOVES_MAX = 256,     /* of one batch */
    GRACES_PER_VOUCH = 8, /* an hour */
    MOVE_BYTES = 256,    /* more than the two events of a move take */
    FETCH_MS = 1200000   /* enough for the largest chunk at 64 KiB a second */
};

struct move {
    uint32_t chunk, from, to; /* rows; to: DSDN_NO_ROW if the holder just keeps its replica */
};

struct moves {
    struct dsdn_liveness *liveness;
    const struct dsdn_state *state;
    uint64_t time_ms;
    uint32_t cnt;
    struct move list[MOVES_MAX];
};

static bool passes_checks(const struct moves *m, uint32_t node)
{
    const struct dsdn_node_health *h = dsdn_liveness_find(m->liveness, dsdn_node_at(m->state, node)->id);
    return h && h->passes && !h->doubt_cnt;
}

static bool takes_chunks(const struct moves *m, uint32_t node)
{
    return passes_checks(m, node) && !dsdn_liveness_find(m->liveness, dsdn_node_at(m->state, node)->id)->declined_ticks;
}

/* ReplicaHealed needs no proof, and for proof_rest_ms afterwards nobody can request one.  So a node gets it without a
 * move only once an hour. */
static bool may_vouch(const struct moves *m, uint32_t node)
{
    struct dsdn_node_health *h = dsdn_liveness_find(m->liveness, dsdn_node_at(m->state, node)->id);
    if (h->vouched_ms && m->time_ms < h->vouched_ms + m->liveness->grace_ms * GRACES_PER_VOUCH) return false;
    h->vouched_ms = m->time_ms;
    return true;
}

/* The holder decided on an older state, so the move may have lost its purpose.  Its replica is then made live again
 * all the same, unless that would cancel a request for a proof. */
static void consider(struct moves *m, const uint8_t author[32], const struct dsdn_frame *frame)
{
    const struct dsdn_state *s = m->state;
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_replica_missing_reported];
    struct dsdn_ev_replica_missing_reported e;
    if (frame->type != desc->type || frame->version != 1 || m->cnt == MOVES_MAX) return;
    if (dsdn_event_decode(desc, 1, frame->payload, frame->len, &e, NULL)) return;
    if (e.observed != DSDN_HANDOVER_MARK || !dsdn_equal32(e.node, author)) return;
    struct move move = {dsdn_chunk_find(s, e.chunk), dsdn_node_find(s, e.node), DSDN_NO_ROW};
    if (move.chunk == DSDN_NO_ROW || move.from == DSDN_NO_ROW || !passes_checks(m, move.from)) return;
    uint32_t row = dsdn_query_replica(s, move.chunk, move.from);
    const struct dsdn_row_replica *r = row == DSDN_NO_ROW ? NULL : dsdn_replica_at(s, row);
    if (!r || r->state != DSDN_REPLICA_LIVE || r->deadline_ms || dsdn_chunk_to_go(s, move.chunk)) return;
    move.to = dsdn_handover_target(s, m->time_ms, move.chunk, move.from);
    if (move.to != DSDN_NO_ROW && !takes_chunks(m, move.to)) move.to = DSDN_NO_ROW;
    for (uint32_t i = 0; i < m->cnt; i++) {
        if (m->list[i].from == move.from) return; /* one for each node and batch */
        if (m->list[i].chunk == move.chunk) move.to = DSDN_NO_ROW;
    }
    if (move.to == DSDN_NO_ROW && !may_vouch(m, move.from)) return;
    m->list[m->cnt++] = move;
}

static int find_moves(struct moves *m, struct dsdn_batch_builder *builder, struct dsdn_error *error)
{
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    int rc = dsdn_batch_builder_finish(builder, &header, NULL, &batch, error); /* only to see the bundles */
    if (rc) return rc;
    const uint8_t *end = batch.bytes + batch.len;
    for (const uint8_t *at = batch.bytes + DSDN_BATCH_FIXED_LEN; !rc && at < end;) {
        struct dsdn_bundle bundle;
        struct dsdn_frame frame;
        rc = dsdn_bundle_next(batch.bytes, &at, end, &bundle, error);
        if (rc || bundle.kind == DSDN_BUNDLE_AUTHORITY) continue;
        const uint8_t *event = bundle.events;
        for (uint32_t i = 0; !rc && i < bundle.event_count; i++) {
            rc = dsdn_frame_next(batch.bytes, &event, bundle.events + bundle.events_len, &frame, error);
            if (!rc) consider(m, bundle.author, &frame);
        }
    }
    return rc;
}

static int put(struct dsdn_batch_builder *builder, uint16_t event, const void *fields, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[MOVE_BYTES];
    uint32_t len;
    int rc = dsdn_event_encode(desc, 1, fields, payload, sizeof payload, &len, error);
    return rc ? rc : dsdn_batch_builder_event(builder, desc->type, 1, payload, len, error);
}

/* ReplicaAssigned and not HealAssigned, which needs a live source: a chunk with one replica has none just now. */
static int put_move(const struct moves *m, const struct move *move, struct dsdn_batch_builder *builder,
                    struct dsdn_error *error)
{
    const struct dsdn_state *s = m->state;
    const uint8_t *chunk = dsdn_chunk_at(s, move->chunk)->chunk;
    if (move->to != DSDN_NO_ROW) {
        const struct dsdn_row_node *to = dsdn_node_at(s, move->to);
        const uint8_t *zone = dsdn_zone_at(s, to->zone)->name;
        struct dsdn_ev_replica_assigned e = {.chunk = chunk,
                                             .node = to->id,
                                             .zone = {zone, (uint32_t)strnlen((const char *)zone, 32)},
                                             .deadline = m->time_ms + FETCH_MS};
        int rc = put(builder, dsdn_EVENT_replica_assigned, &e, error);
        if (rc) return rc;
    }
    return put(builder, dsdn_EVENT_replica_healed,
               &(struct dsdn_ev_replica_healed){chunk, dsdn_node_at(s, move->from)->id}, error);
}

int dsdn_rebalance_complete(struct dsdn_liveness *l, const struct dsdn_state *s, uint64_t time_ms,
                            struct dsdn_batch_builder *builder, struct dsdn_error *error)
{
    struct moves m = {.liveness = l, .state = s, .time_ms = time_ms};
    size_t most = (size_t)DSDN_SETTING(s, batch_max) - DSDN_BATCH_FIXED_LEN;
    int rc = l->cnt ? find_moves(&m, builder, error) : DSDN_OK;
    size_t used = dsdn_batch_builder_size(builder) + DSDN_BUNDLE_LEN;
    size_t fit = used < most ? (most - used) / MOVE_BYTES : 0;
    if (rc || !m.cnt || !fit) return rc;
    rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, error);
    for (uint32_t i = 0; !rc && i < m.cnt && i < fit; i++) rc = put_move(&m, &m.list[i], builder, error);
    return rc ? rc : dsdn_batch_builder_end(builder, NULL, NULL, error);
}
