#include "sinks/validator/outbox.h"

#include "log/transaction.h"
#include "roles/amount.h"
#include "roles/gas/queries.h"
#include "statemachine/direct.h"
#include "statemachine/nonces.h"

#include <stdlib.h>

enum {
    REPEAT_MS = 5000,
    RESUME_MS = 5000,
    VALID_MS = 3 * 3600000, /* longer than a sequencer can delay forced inclusion, and within what validators relay */
    FIRST_PAUSE_MS = 250,
    LAST_PAUSE_MS = 3600000,
    COPY_PAUSE_MS = 180000, /* each copy costs a fee on Celestia */
    PAUSES = 64,
    URGENT_TRIES = 2, /* so few that the sequencer cannot use them to push the nonce of a waiting copy out of the window */
    FREE_STEPS = 32, /* of 16 KiB that can be saved up for free forced inclusion (docs/rules/README.md) */
    EVENTS_BYTES = 16384 - DSDN_DIRECT_PREFIX - DSDN_BUNDLE_LEN,
    FRAME_BYTES = 5 /* at most, for the type, version and length of such an event */
};

struct pending {
    struct dsdn_duty duty;
    struct dsdn_buffer bundle; /* the latest of this duty; empty: there is none */
    bool live;                 /* it can still reach the log */
    uint64_t nonce, valid_until;
    uint64_t force_ms, repeat_ms;
    uint32_t used_cnt; /* nonces of this duty that the log has used */
    bool offered; /* a duty has claimed this place in this turn */
    bool forced;
    bool postponed; /* by dsdn_outbox_resume */
};

/* A routine duty whose nonce was used. */
struct pause {
    uint32_t event;
    uint64_t subject, length_ms, until_ms;
};

struct dsdn_outbox {
    const struct dsdn_sign_key *key;
    struct dsdn_outbox_view view;
    struct pending places[DSDN_OUTBOX_PLACES];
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
    for (int i = 0; i < DSDN_OUTBOX_PLACES; i++) dsdn_buffer_free(&o->places[i].bundle);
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
    return dsdn_nonce_is_spent(dsdn_nonces_of(o->view.state, o->key->public_key), nonce);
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
    uint64_t length_ms = !p ? FIRST_PAUSE_MS : p->length_ms < LAST_PAUSE_MS / 2 ? 2 * p->length_ms : LAST_PAUSE_MS;
    if (!p) p = oldest_pause(o, duty);
    *p = (struct pause){duty->event, duty->subject, length_ms, duty->once ? UINT64_MAX : o->view.now_ms + length_ms};
}

/* ---- signing ---- */

void dsdn_outbox_skip(struct dsdn_outbox *o, const struct dsdn_state *s)
{
    o->view.state = s;
    if (o->last_nonce <= nonces_of(o).highest) o->last_nonce = nonces_of(o).highest + 1;
}

uint64_t dsdn_outbox_reserve(struct dsdn_outbox *o, const struct dsdn_state *s)
{
    o->last_nonce++;
    dsdn_outbox_skip(o, s);
    return o->last_nonce;
}

/* A transaction that is no longer repeated may still be in the sequencer's pool, so its nonce is not used again. */
static bool begin_bundle(struct dsdn_outbox *o, struct pending *p)
{
    uint64_t highest = nonces_of(o).highest;
    p->bundle.len = 0;
    p->live = p->forced = false;
    p->nonce = (highest > o->last_nonce ? highest : o->last_nonce) + 1;
    p->valid_until = time_of(o) + VALID_MS;
    p->repeat_ms = 0;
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
    struct dsdn_view bundle;
    p->live = o->events_bytes && !dsdn_transaction_sign(o->builder, dsdn_head(o->view.state)->genesis, o->key, &bundle, NULL) &&
              !dsdn_buffer_add(&p->bundle, bundle.bytes, bundle.len, NULL);
    if (p->live) o->last_nonce = p->nonce;
    return p->offered = p->live;
}

static void sign_copy(struct dsdn_outbox *o, const struct pending *original, struct pending *copy)
{
    const uint8_t *events = original->bundle.bytes + DSDN_BUNDLE_LEN, *end = original->bundle.bytes + original->bundle.len;
    struct dsdn_frame frame;
    bool ok = begin_bundle(o, copy) && dsdn_outbox_add(o, dsdn_EVENT_fee_offered, &(struct dsdn_ev_fee_offered){.limit = 0});
    for (const uint8_t *at = events; ok && at < end;)
        ok = !dsdn_frame_next(events, &at, end, &frame, NULL) &&
             !dsdn_batch_builder_event(o->builder, frame.type, frame.version, frame.payload, frame.len, NULL);
    if (ok) dsdn_outbox_end(o);
}

/* ---- a turn ---- */

void dsdn_outbox_turn(struct dsdn_outbox *o, const struct dsdn_outbox_view *view)
{
    o->view = *view;
    for (int i = 0; i < DSDN_OUTBOX_PLACES; i++) {
        struct pending *p = &o->places[i];
        bool used = p->live && is_used(o, p->nonce);
        if (used && i == DSDN_OUTBOX_ROUTINE) pause_duty(o, &p->duty);
        if (used && i == DSDN_OUTBOX_COPY) p->force_ms = view->now_ms + COPY_PAUSE_MS;
        p->used_cnt += used;
        if (used || time_of(o) > p->valid_until) p->live = false;
        if (!p->live && !p->offered) p->bundle.len = 0; /* if its duty comes back, it starts afresh */
        p->offered = false;
    }
}

void dsdn_outbox_resume(struct dsdn_outbox *o, uint64_t now_ms)
{
    struct pending *p = &o->places[DSDN_OUTBOX_URGENT];
    if (p->postponed || p->force_ms >= now_ms + RESUME_MS) return;
    p->force_ms = now_ms + RESUME_MS;
    p->postponed = true;
}

static bool must_wait(struct dsdn_outbox *o, const struct dsdn_duty *duty)
{
    const struct pause *pause = pause_of(o, duty);
    return !duty->urgent && ((pause && o->view.now_ms < pause->until_ms) || !has_spare_gas(o));
}

bool dsdn_outbox_begin(struct dsdn_outbox *o, const struct dsdn_duty *duty)
{
    struct pending *p = &o->places[duty->urgent ? DSDN_OUTBOX_URGENT : DSDN_OUTBOX_ROUTINE], *copy = &o->places[DSDN_OUTBOX_COPY];
    bool same = p->bundle.len && p->duty.event == duty->event && p->duty.subject == duty->subject;
    if (p->offered) return false;
    p->offered = same && (p->live || (duty->urgent && p->used_cnt >= URGENT_TRIES)); /* then only the copy is left */
    if (p->offered || must_wait(o, duty)) return false;

    if (!same || !duty->urgent) {
        p->duty = *duty;
        p->force_ms = dsdn_capped_add(o->view.now_ms, duty->force_after_ms);
        p->used_cnt = 0;
        p->postponed = false;
    }
    if (!same && duty->urgent) *copy = (struct pending){.bundle = copy->bundle};
    return begin_bundle(o, p);
}

bool dsdn_outbox_put(struct dsdn_outbox *o, const struct dsdn_duty *duty, const void *fields)
{
    return dsdn_outbox_begin(o, duty) && dsdn_outbox_add(o, duty->event, fields) && dsdn_outbox_end(o);
}

static bool is_overdue(const struct dsdn_outbox *o, const struct pending *p)
{
    return p->offered && p->duty.force_after_ms != DSDN_DUTY_NEVER_FORCED && (o->view.cut_off || o->view.now_ms >= p->force_ms);
}

bool dsdn_outbox_next(struct dsdn_outbox *o, struct dsdn_outgoing *out)
{
    struct pending *urgent = &o->places[DSDN_OUTBOX_URGENT], *copy = &o->places[DSDN_OUTBOX_COPY];
    if (is_overdue(o, urgent) && !copy->live && o->view.now_ms >= copy->force_ms) sign_copy(o, urgent, copy);
    copy->offered = urgent->offered;
    for (int i = DSDN_OUTBOX_PLACES; i-- > 0;) {
        struct pending *p = &o->places[i];
        if (!p->live || !p->offered) continue;
        bool forced = p->forced || p == copy || (p != urgent && is_overdue(o, p) && has_spare_inclusion(o));
        if (o->view.now_ms < p->repeat_ms && forced == p->forced) continue;
        p->forced = forced;
        p->repeat_ms = o->view.now_ms + REPEAT_MS;
        *out = (struct dsdn_outgoing){{p->bundle.bytes, p->bundle.len}, (enum dsdn_outbox_place)i, forced};
        return true;
    }
    return false;
}
