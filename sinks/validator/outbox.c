#include "sinks/validator/outbox.h"

#include "roles/amount.h"
#include "roles/gas/queries.h"
#include "statemachine/direct.h"

#include <stdlib.h>

enum {
    REPEAT_MS = 5000,
    VALID_MS = 3 * 3600000, /* longer than a sequencer can delay forced inclusion, and within what validators relay */
    FIRST_PAUSE_MS = 250,
    ROUTINE_PAUSE_MS = 3600000, /* at most */
    URGENT_PAUSE_MS = 180000,   /* at most; rejections at this rate do not use up the gas allowance */
    PAUSES = 64,
    NONCE_WINDOW = 64,
    FREE_STEPS = 32, /* of 16 KiB that can be saved up for free forced inclusion (docs/formats/state.md) */
    EVENTS_BYTES = 16384 - DSDN_DIRECT_PREFIX - DSDN_BUNDLE_LEN,
    FRAME_BYTES = 5 /* at most, for the type, version and length of such an event */
};

struct pending {
    struct dsdn_duty duty;
    struct dsdn_buffer bundle; /* empty: nothing is pending */
    uint64_t nonce, valid_until;
    uint64_t force_ms, repeat_ms;
    bool offered; /* a duty has claimed this place in this turn */
    bool forced;
};

/* A duty whose nonce was used. */
struct pause {
    uint32_t event;
    uint64_t subject, length_ms, until_ms;
};

struct dsdn_outbox {
    const struct dsdn_sign_key *key;
    struct dsdn_outbox_view view;
    struct pending places[2]; /* routine, urgent */
    struct pause pauses[PAUSES];
    uint64_t last_nonce;

    struct dsdn_batch_builder *builder;
    struct pending *building;
    size_t events_bytes;
};

struct dsdn_outbox *dsdn_outbox_new(const struct dsdn_sign_key *key)
{
    struct dsdn_outbox *o = calloc(1, sizeof *o);
    if (o && (o->builder = dsdn_batch_builder_new())) {
        o->key = key;
        return o;
    }
    free(o);
    return NULL;
}

void dsdn_outbox_free(struct dsdn_outbox *o)
{
    if (!o) return;
    dsdn_buffer_free(&o->places[0].bundle);
    dsdn_buffer_free(&o->places[1].bundle);
    dsdn_batch_builder_free(o->builder);
    free(o);
}

/* ---- what the state says ---- */

static struct dsdn_sys_row_nonce nonces_of(const struct dsdn_outbox *o)
{
    uint32_t row = dsdn_sys_nonce_find(o->view.state, o->key->public_key);
    return row == DSDN_NO_ROW ? (struct dsdn_sys_row_nonce){.highest = 0} : *dsdn_sys_nonce_at(o->view.state, row);
}

static bool is_used(const struct dsdn_outbox *o, uint64_t nonce)
{
    struct dsdn_sys_row_nonce n = nonces_of(o);
    return nonce <= n.highest && (n.highest - nonce >= NONCE_WINDOW || n.window >> (n.highest - nonce) & 1);
}

static uint64_t time_of(const struct dsdn_outbox *o)
{
    uint64_t log_ms = dsdn_head(o->view.state)->time_ms;
    return log_ms > o->view.time_ms ? log_ms : o->view.time_ms;
}

static bool has_spare_gas(const struct dsdn_outbox *o)
{
    return dsdn_gas_left(o->view.state, o->key->public_key) >= dsdn_whole(DSDN_SETTING(o->view.state, duty_gas)) / 4;
}

static bool has_spare_inclusion(const struct dsdn_outbox *o)
{
    const struct dsdn_state *s = o->view.state;
    return !DSDN_SETTING(s, duty_ms) || nonces_of(o).free_ms <= time_of(o) + FREE_STEPS / 2 * dsdn_whole(DSDN_SETTING(s, direct_free_ms));
}

/* ---- pauses ---- */

static struct pause *pause_of(struct dsdn_outbox *o, const struct dsdn_duty *duty)
{
    for (struct pause *p = o->pauses; p < o->pauses + PAUSES; p++)
        if (p->length_ms && p->event == duty->event && p->subject == duty->subject) return p;
    return NULL;
}

/* The pause that makes room for that of a new duty: one for an earlier subject that is done, or else the first to end. */
static struct pause *oldest_pause(struct dsdn_outbox *o, const struct dsdn_duty *duty)
{
    struct pause *oldest = o->pauses;
    for (struct pause *p = o->pauses; p < o->pauses + PAUSES; p++) {
        if (p->until_ms == UINT64_MAX && p->event == duty->event) return p;
        if (p->until_ms < oldest->until_ms) oldest = p;
    }
    return oldest;
}

static void pause_duty(struct dsdn_outbox *o, const struct dsdn_duty *duty)
{
    struct pause *p = pause_of(o, duty);
    uint64_t most_ms = duty->urgent ? URGENT_PAUSE_MS : ROUTINE_PAUSE_MS;
    uint64_t length_ms = !p ? FIRST_PAUSE_MS : 2 * p->length_ms < most_ms ? 2 * p->length_ms : most_ms;
    if (!p) p = oldest_pause(o, duty);
    *p = (struct pause){duty->event, duty->subject, length_ms, duty->once ? UINT64_MAX : o->view.now_ms + length_ms};
}

/* ---- a turn ---- */

void dsdn_outbox_turn(struct dsdn_outbox *o, const struct dsdn_outbox_view *view)
{
    o->view = *view;
    for (struct pending *p = o->places; p < o->places + 2; p++) {
        p->offered = false;
        if (!p->bundle.len) continue;
        bool used = is_used(o, p->nonce);
        if (used) pause_duty(o, &p->duty);
        if (used || time_of(o) > p->valid_until) p->bundle.len = 0;
    }
}

bool dsdn_outbox_begin(struct dsdn_outbox *o, const struct dsdn_duty *duty)
{
    struct pending *p = &o->places[duty->urgent];
    const struct pause *pause = pause_of(o, duty);
    if (p->offered || (pause && o->view.now_ms < pause->until_ms)) return false;
    if (p->bundle.len && p->duty.event == duty->event && p->duty.subject == duty->subject) {
        p->offered = true;
        return false;
    }
    if (!duty->urgent && !has_spare_gas(o)) return false;
    /* A transaction that is no longer repeated may still be in the sequencer's pool, so its nonce is not used again. */
    uint64_t highest = nonces_of(o).highest;
    *p = (struct pending){.duty = *duty,
                          .bundle = {p->bundle.bytes, 0, p->bundle.cap},
                          .nonce = (highest > o->last_nonce ? highest : o->last_nonce) + 1,
                          .valid_until = time_of(o) + VALID_MS,
                          .force_ms = dsdn_capped_add(o->view.now_ms, duty->force_after_ms)};
    o->building = p;
    o->events_bytes = 0;
    dsdn_batch_builder_reset(o->builder);
    return !dsdn_batch_builder_begin(o->builder, DSDN_BUNDLE_POOL, o->key->public_key, p->nonce, p->valid_until, NULL);
}

bool dsdn_outbox_add_payload(struct dsdn_outbox *o, uint32_t event, uint8_t version, struct dsdn_view payload)
{
    if (o->events_bytes + FRAME_BYTES + payload.len > EVENTS_BYTES) return false;
    if (dsdn_batch_builder_event(o->builder, dsdn_event_table.events[event].type, version, payload.bytes, (uint32_t)payload.len, NULL))
        return false;
    o->events_bytes += FRAME_BYTES + payload.len;
    return true;
}

bool dsdn_outbox_add(struct dsdn_outbox *o, uint32_t event, const void *fields)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t payload[EVENTS_BYTES], version = dsdn_event_newest(desc, dsdn_head(o->view.state)->version);
    uint32_t len;
    return !dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, NULL) &&
           dsdn_outbox_add_payload(o, event, version, (struct dsdn_view){payload, len});
}

bool dsdn_outbox_end(struct dsdn_outbox *o)
{
    struct pending *p = o->building;
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    if (!o->events_bytes || dsdn_batch_builder_end(o->builder, dsdn_head(o->view.state)->genesis, o->key, NULL) ||
        dsdn_batch_builder_finish(o->builder, &header, NULL, &batch, NULL) ||
        dsdn_buffer_add(&p->bundle, batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN, NULL))
        return false;
    o->last_nonce = p->nonce;
    p->offered = true;
    return true;
}

bool dsdn_outbox_put(struct dsdn_outbox *o, const struct dsdn_duty *duty, const void *fields)
{
    return dsdn_outbox_begin(o, duty) && dsdn_outbox_add(o, duty->event, fields) && dsdn_outbox_end(o);
}

static bool is_to_force(const struct dsdn_outbox *o, const struct pending *p)
{
    if (p->duty.force_after_ms == DSDN_DUTY_NEVER_FORCED) return false;
    return (o->view.cut_off || o->view.now_ms >= p->force_ms) && (p->duty.urgent || has_spare_inclusion(o));
}

bool dsdn_outbox_next(struct dsdn_outbox *o, struct dsdn_outgoing *out)
{
    for (int urgent = 1; urgent >= 0; urgent--) {
        struct pending *p = &o->places[urgent];
        if (!p->bundle.len || !p->offered) continue;
        bool forced = p->forced || is_to_force(o, p);
        if (o->view.now_ms < p->repeat_ms && forced == p->forced) continue;
        p->forced = forced;
        p->repeat_ms = o->view.now_ms + REPEAT_MS;
        *out = (struct dsdn_outgoing){{p->bundle.bytes, p->bundle.len}, urgent, forced};
        return true;
    }
    return false;
}
