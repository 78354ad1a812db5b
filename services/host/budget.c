#include "services/host/budget.h"

#include "roles/events.h"
#include "roles/storage/queries.h"
#include "statemachine/direct.h"

enum { DAY_MS = 86400000, RESERVE_MS_PER_UNIT = 90 * 60000 };

struct spent {
    struct expense expense;
    uint64_t ms;
};

/* ---- what a bundle costs ---- */

static bool is_last_replica(const struct dsdn_state *s, const uint8_t chunk_id[32], const uint8_t node_id[32])
{
    uint32_t chunk = dsdn_chunk_find(s, chunk_id), node = dsdn_node_find(s, node_id);
    if (chunk == DSDN_NO_ROW || node == DSDN_NO_ROW || dsdn_chunk_at(s, chunk)->live_cnt) return false;
    uint32_t replica = dsdn_query_replica(s, chunk, node);
    return replica != DSDN_NO_ROW && dsdn_replica_at(s, replica)->state == DSDN_REPLICA_SUSPECT;
}

static bool protects_stake(const struct dsdn_state *s, const uint8_t author[32], const struct dsdn_frame *f)
{
    struct dsdn_ev_replica_added proof;
    switch (dsdn_event_find(&dsdn_event_table, f->type)) {
    case dsdn_EVENT_node_heartbeat:
    case dsdn_EVENT_validator_reported:
    case dsdn_EVENT_bisection_move:
    case dsdn_EVENT_bisection_step_proof: return true;
    case dsdn_EVENT_replica_added:
        return dsdn_decode_replica_added(f->payload, f->payload + f->len, f->version, &proof) && is_last_replica(s, proof.chunk, author);
    default: return false;
    }
}

struct expense expense_of(const struct dsdn_state *s, const struct dsdn_bundle *bundle)
{
    struct expense e = {.units = (uint32_t)dsdn_direct_fee(1, DSDN_DIRECT_PREFIX + DSDN_BUNDLE_LEN + bundle->events_len)};
    const uint8_t *at = bundle->events, *end = at + bundle->events_len;
    struct dsdn_frame frame;
    memcpy(e.author, bundle->author, 32);
    while (!e.protects && at < end && !dsdn_frame_next(bundle->events, &at, end, &frame, NULL))
        e.protects = protects_stake(s, bundle->author, &frame);
    return e;
}

/* ---- the ledger ---- */

static const struct spent *ledger_at(const struct budget *b, size_t i)
{
    return (const struct spent *)(const void *)b->ledger.bytes + i;
}

static size_t ledger_cnt(const struct budget *b)
{
    return b->ledger.len / sizeof(struct spent);
}

static size_t first_of_day(const struct budget *b, uint64_t now_ms)
{
    size_t i = 0;
    while (i < ledger_cnt(b) && now_ms >= ledger_at(b, i)->ms + DAY_MS) i++;
    return i;
}

uint64_t budget_used(const struct budget *b, uint64_t now_ms)
{
    uint64_t units = 0;
    for (size_t i = first_of_day(b, now_ms); i < ledger_cnt(b); i++) units += ledger_at(b, i)->expense.units;
    return units;
}

bool budget_allows(const struct budget *b, const struct expense *e, uint64_t now_ms)
{
    uint64_t total = budget_used(b, now_ms) + e->units, own = e->units, idle_ms = DAY_MS;
    for (size_t i = first_of_day(b, now_ms); i < ledger_cnt(b); i++) {
        const struct spent *s = ledger_at(b, i);
        if (!dsdn_equal32(s->expense.author, e->author)) continue;
        own += s->expense.units;
        idle_ms = now_ms > s->ms ? now_ms - s->ms : 0;
    }
    if (own <= b->share && 4 * total <= (e->protects ? 3 : 2) * b->daily) return true;
    return e->protects && total <= b->daily && idle_ms >= (uint64_t)e->units * RESERVE_MS_PER_UNIT;
}

bool budget_spend(struct budget *b, const struct expense *e, uint64_t now_ms)
{
    const struct spent s = {*e, now_ms};
    size_t old = first_of_day(b, now_ms) * sizeof s;
    if (old) {
        b->ledger.len -= old;
        memmove(b->ledger.bytes, b->ledger.bytes + old, b->ledger.len);
    }
    return budget_allows(b, e, now_ms) && !dsdn_buffer_add(&b->ledger, (const uint8_t *)&s, sizeof s, NULL);
}

void budget_free(struct budget *b)
{
    dsdn_buffer_free(&b->ledger);
}
