/* derive.c: cuts anchors into batches, and applies batches to the engine. */
#include "products/phantom/rules/seats/queries.h"
#include "products/phantom/rules/shards/link.h"
#include "products/phantom/seat/internal.h"

enum { DERIVED_EVENT_MAX = 96, GENERATIONS_PER_DISTANCE = 3 };

static uint16_t type_of(const struct phantom_seat *seat, const struct dsdn_op *op)
{
    return dsdn_engine_catalogue(seat->engine)->events->events[op->event].type;
}

/* Reads from seat->prepared how far the log has come.  Returns true if the batch ends an anchor. */
static bool note_position(struct phantom_seat *seat)
{
    const struct dsdn_prepared *p = &seat->prepared;
    const struct dsdn_op *last = p->op_cnt ? &p->ops[p->op_cnt - 1] : NULL;
    if (!last || type_of(seat, last) != PHANTOM_TYPE_anchor_finalized) {
        seat->epoch.log_bundles += p->bundle_cnt;
        return false;
    }
    seat->epoch.log_round = dsdn_load64(last->payload) + 1;
    return true;
}

static int prepare(struct phantom_seat *seat, struct dsdn_view batch, struct dsdn_error *error)
{
    return dsdn_prepare(&seat->prepared, dsdn_engine_catalogue(seat->engine), dsdn_engine_seed(seat->engine), batch.bytes, batch.len, error);
}

/* The log begins after this many batches.  If they end a link they end an anchor, and the state has counted the anchors.  Otherwise only
 * a peer's batch can tell. */
static void locate_at_checkpoint(struct phantom_seat *seat, uint64_t batches)
{
    const struct dsdn_state *s = seat->state;
    seat->epoch.located = phantom_linking(s)->sequence == batches;
    if (seat->epoch.located) seat->epoch.log_round = phantom_committee(s, (uint32_t)phantom_profile(s)->shard, seat->epoch.id)->anchors;
}

void phantom_derive_locate(struct phantom_seat *seat)
{
    for (uint64_t sequence = seat_applied(seat); sequence--;) {
        struct dsdn_view batch, certificate;
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc = seat->host.read(seat->host.self, sequence, &batch, &certificate, &error);
        if (!rc) rc = prepare(seat, batch, &error);
        if (rc == DSDN_E_NOT_FOUND) locate_at_checkpoint(seat, sequence + 1);
        else if (rc) seat->failure = error, phantom_seat_stop(seat, rc);
        if (rc || seat->prepared.batch.header.committee_epoch != dsdn_head(seat->state)->authority_epoch || note_position(seat)) return;
    }
}

static void apply(struct phantom_seat *seat)
{
    if (dsdn_engine_apply(seat->engine, &seat->prepared, &seat->failure)) return;
    if (note_position(seat)) {
        seat->epoch.log_bundles = 0;
        seat->epoch.located = true;
    }
    phantom_pool_ordered(seat);
    if (dsdn_head(seat->state)->quorum_set != seat->epoch.id) phantom_epoch_begin(seat);
    if (seat->host.applied && !seat_stopped(seat))
        phantom_seat_stop(seat, seat->host.applied(seat->host.self, &seat->prepared, &seat->failure));
}

/* Makes epoch->anchor the anchor that the log continues with. */
static bool find_anchor(struct phantom_seat *seat)
{
    struct epoch *epoch = &seat->epoch;
    while (!epoch->has_anchor || epoch->anchor.round < epoch->log_round) {
        enum phantom_dag_result result = phantom_dag_next(epoch->dag, &epoch->anchor);
        epoch->has_anchor = result == PHANTOM_DAG_OK;
        if (result == PHANTOM_DAG_NO_MEMORY) phantom_seat_out_of_memory(seat);
        if (!epoch->has_anchor) return false;
        epoch->moved_ms = seat->now_ms;
        epoch->anchor_at = epoch->anchor_bundles = 0;
        epoch->unordered -= epoch->anchor.vertex_cnt;
    }
    return true;
}

/* Adds a bundle of a derived event and a payload, if the batch has room for it. */
static bool add_bundle(struct phantom_seat *seat, uint16_t type, const void *event, struct dsdn_view payload)
{
    struct dsdn_batch_builder *builder = seat->builder;
    struct dsdn_error *failure = &seat->failure;
    uint8_t bytes[DERIVED_EVENT_MAX];
    uint32_t len;
    if (phantom_event_encode(type, event, bytes, sizeof bytes, &len, failure)) return false;
    size_t size = dsdn_batch_builder_size(builder) + DSDN_BUNDLE_LEN + 3 + dsdn_varint_len(len) + len + payload.len;
    if (DSDN_BATCH_FIXED_LEN + size > PHANTOM_BATCH_MAX) return false;

    int rc = dsdn_batch_builder_begin(builder, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0, failure);
    if (!rc) rc = dsdn_batch_builder_event(builder, type, 1, bytes, len, failure);
    for (const uint8_t *p = payload.bytes; !rc && payload.len && p < payload.bytes + payload.len;) {
        struct dsdn_frame frame;
        rc = dsdn_frame_next(payload.bytes, &p, payload.bytes + payload.len, &frame, failure);
        if (!rc) rc = dsdn_batch_builder_event(builder, frame.type, frame.version, frame.payload, frame.len, failure);
    }
    return !rc && !dsdn_batch_builder_end(builder, NULL, NULL, failure);
}

/* Returns true if the rest of the anchor's vertices fits into the batch. */
static bool add_vertices(struct phantom_seat *seat)
{
    struct epoch *epoch = &seat->epoch;
    for (; epoch->anchor_at < epoch->anchor.vertex_cnt; epoch->anchor_at++) {
        const struct phantom_received *vertex = &epoch->anchor.vertices[epoch->anchor_at];
        struct dsdn_view payload;
        if (!phantom_store_payload(seat, vertex->id, &payload)) return false;
        if (!payload.len) continue;
        struct phantom_ev_vertex_ordered ordered = {.seat = (uint8_t)vertex->seat, .id = vertex->id};
        if (epoch->anchor_bundles >= epoch->log_bundles && !add_bundle(seat, PHANTOM_TYPE_vertex_ordered, &ordered, payload)) return false;
        epoch->anchor_bundles++;
    }
    return true;
}

static void add_finalized(struct phantom_seat *seat)
{
    const struct phantom_anchor *anchor = &seat->epoch.anchor;
    uint32_t least = UINT32_MAX, cnt = 0, most = (uint32_t)phantom_profile(seat->state)->distance_max;
    uint8_t distances[PHANTOM_SEATS_MAX];
    for (uint32_t i = 0; i < PHANTOM_SEATS_MAX; i++)
        if (anchor->vote_mask >> i & 1 && anchor->generations[i] < least) least = anchor->generations[i];
    for (uint32_t i = 0; i < PHANTOM_SEATS_MAX; i++) {
        if (!(anchor->vote_mask >> i & 1)) continue;
        uint32_t distance = 1 + (anchor->generations[i] - least) / GENERATIONS_PER_DISTANCE;
        distances[cnt++] = (uint8_t)(distance < most ? distance : most);
    }
    struct phantom_ev_anchor_finalized finalized = {.round = anchor->round, .vote_mask = anchor->vote_mask, .distances = {distances, cnt}};
    add_bundle(seat, PHANTOM_TYPE_anchor_finalized, &finalized, (struct dsdn_view){0});
}

/* Makes a batch of the builder's bundles, in seat->prepared, and lets the engine judge it. */
static int finish(struct phantom_seat *seat)
{
    const struct dsdn_sys_row_head *head = dsdn_head(seat->state);
    struct dsdn_header header = {
        .sequence = head->sequence, .committee_epoch = head->authority_epoch, .time_ms = phantom_ledger(seat->state)->index};
    memcpy(header.genesis, head->genesis, 32);
    memcpy(header.prev, head->batch_hash, 32);
    struct dsdn_view batch;
    int rc = dsdn_batch_builder_finish(seat->builder, &header, NULL, &batch, &seat->failure);
    if (!rc) rc = prepare(seat, batch, &seat->failure);
    return rc ? rc : dsdn_engine_judge(seat->engine, &seat->prepared, &dsdn_certificate_verified, &seat->failure);
}

bool phantom_derive_next(struct phantom_seat *seat)
{
    if (seat_stopped(seat) || !seat->epoch.located || !find_anchor(seat)) return false;
    dsdn_batch_builder_reset(seat->builder);
    if (add_vertices(seat)) add_finalized(seat);
    if (!seat_stopped(seat)) finish(seat);
    if (!seat_stopped(seat) && !seat->auditing) phantom_certify_begin(seat);
    if (!seat_stopped(seat)) apply(seat);
    return !seat_stopped(seat);
}

int phantom_derive_adopt(struct phantom_seat *seat, struct dsdn_view batch, const struct dsdn_certificate *certificate,
                         struct dsdn_error *error)
{
    struct dsdn_prepared *p = &seat->prepared;
    bool trusting = seat->options.skip_signatures;
    int rc = prepare(seat, batch, error);
    if (!rc) rc = dsdn_engine_judge(seat->engine, p, trusting ? &dsdn_certificate_verified : certificate, error);
    if (!rc) rc = dsdn_prepare_hashes(&p, 1, DSDN_CHECK_BODY, error);
    if (!rc && !trusting) rc = dsdn_prepare_signatures(p, true, 0, UINT32_MAX, seat->keys, error);
    if (!rc) apply(seat);
    return rc ? rc : seat->failure.code;
}
