/* deadline.c: deadlines and height schedules (protocol.md, sections 10 and 11). */
#include "statemachine/engine/engine_internal.h"
#include "statemachine/engine/guard.h"
#include "statemachine/engine/hooks.h"
#include "statemachine/engine/rule_watch.h"
#include "statemachine/overdue.h"
#include "statemachine/rules.h"
#include "statemachine/state/sparse.h"

#include <assert.h>

#define SUBJECT_LEN 72u
#define ROUND_FUEL  100000000u

static uint64_t excess(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* The part of the gap before this batch that the fair clock does not count (statemachine/clock.h).  Batches continue on a
 * fallback layer while the origin stands still, so batch time counts only up to one step past the origin, or as far as the origin
 * has advanced.  An origin that catches up later gives no time back. */
static uint64_t outage_before(const struct dsdn_state *s, const struct dsdn_tick *t)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    if (dsdn_version_at(s, t) < DSDN_PROTOCOL(3, 0, 0)) return 0;
    uint64_t step = (uint64_t)DSDN_SETTING(s, clock_step_ms);
    uint64_t counted = excess(step, excess(head->time_ms, t->origin_time));
    uint64_t progress = t->has_primary && head->sequence ? excess(t->origin_time, head->origin_time) : 0;
    if (counted < progress) counted = progress < step ? progress : step;
    return excess(excess(t->time_ms, head->time_ms), counted);
}

struct dsdn_tick dsdn_tick_of(const struct dsdn_state *s, const struct dsdn_header *h)
{
    bool primary = dsdn_head(s)->has_primary;
    struct dsdn_tick t = {
        .time_ms = h->time_ms,
        .height = primary ? h->origin.height : 0,
        .origin_time = primary ? h->origin.time_ms : h->time_ms,
        .has_primary = primary,
        .scanned =
            !primary || (h->cursor.height == h->origin.height && h->cursor.blob_index == DSDN_CURSOR_END),
        .sequence = h->sequence,
    };
    t.outage_ms = dsdn_head(s)->outage_ms + outage_before(s, &t);
    return t;
}

/* The moment a clock stands at, or false when its deadlines cannot fire in this batch. */
static bool clock_now(const struct dsdn_tick *t, uint8_t clock, uint64_t *now)
{
    switch (clock) {
    case DSDN_CLOCK_OBJECTION: *now = excess(t->origin_time, t->outage_ms); return t->scanned;
    case DSDN_CLOCK_HEIGHT: *now = t->height; return t->has_primary;
    default: *now = t->time_ms; return true;
    }
}

_Static_assert(sizeof((struct dsdn_deadline *)0)->key == dsdn_sys_KEY_LEN_deadline && dsdn_sys_KEY_LEN_deadline == 11 + SUBJECT_LEN,
               "a key of the table");

/* The 8 bytes of a zero-padded subject from `at` on. */
static inline uint64_t subject_word(const uint8_t *subject, uint32_t len, uint32_t at)
{
    uint64_t word = 0;
    if (at + 8 <= len) return dsdn_load64(subject + at);
    for (uint32_t i = at; i < len; i++) word |= (uint64_t)subject[i] << 8 * (i - at);
    return word;
}

/* The key is clock, due, kind and subject.  It is put together in whole words, because the hash reads whole words, and a load of
 * bytes from several recent stores waits until they are all in the cache. */
void dsdn_deadline_make(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due, uint16_t kind,
                        const void *subject, uint32_t subject_len, struct dsdn_deadline *out)
{
    uint8_t key[DSDN_KEY_MAX];
    uint64_t ordered_due = __builtin_bswap64(due), carry = ordered_due >> 56 | (uint64_t)__builtin_bswap16(kind) << 8;
    dsdn_store64(key, (uint8_t)clock | ordered_due << 8);
#pragma GCC unroll 9
    for (uint32_t at = 0; at < SUBJECT_LEN; at += 8) {
        uint64_t word = subject_word(subject, subject_len, at);
        dsdn_store64(key + 8 + at, carry | word << 24);
        carry = word >> 40;
    }
    dsdn_store64(key + 8 + SUBJECT_LEN, carry);
    dsdn_store64(key + 16 + SUBJECT_LEN, 0);
    const struct dsdn_hash_key *k = &c->state->hash_key; /* dsdn_key_hash, which pads a key with zeros in the same way */
    out->hash = dsdn_key_end(k, dsdn_key_sum32(k, 0, key) + dsdn_key_sum32(k, 4, key + 32) + dsdn_key_sum32(k, 8, key + 64));
    memcpy(out->key, key, sizeof out->key);
    dsdn_table_prefetch_slot(&c->state->tables[dsdn_sys_TABLE_deadline], out->hash);
}

static bool keeps_failed(const struct dsdn_state *s)
{
    return s->undo && dsdn_guard_of(s)->is_strict;
}

static bool drop_kept(struct dsdn_state *s, const struct dsdn_deadline *d)
{
    struct dsdn_deadline kept = *d;
    kept.key[0] |= DSDN_CLOCK_KEPT;
    const uint32_t row = dsdn_sys_deadline_find(s, kept.key);
    if (row != DSDN_NO_ROW) dsdn_sys_deadline_erase(s, row);
    return row != DSDN_NO_ROW;
}

/* Takes the room of the row that was just erased.  A deadline is never both scheduled and kept. */
static void put_on_clock(struct dsdn_state *s, struct dsdn_sys_row_deadline erased, unsigned clock)
{
    erased.clock[0] = (uint8_t)clock;
    assert(dsdn_sys_deadline_find(s, (const uint8_t *)&erased) == DSDN_NO_ROW);
    dsdn_sys_deadline_insert(s, (const uint8_t *)&erased);
}

void dsdn_deadline_put(struct dsdn_context *c, const struct dsdn_deadline *d)
{
    if (dsdn_sys_deadline_find_hashed(c->state, d->key, d->hash) != DSDN_NO_ROW) return;
    if (keeps_failed(c->state)) drop_kept(c->state, d);
    dsdn_sys_deadline_insert_hashed(c->state, d->key, d->hash);
}

bool dsdn_deadline_drop(struct dsdn_context *c, const struct dsdn_deadline *d)
{
    uint32_t row = dsdn_sys_deadline_find_hashed(c->state, d->key, d->hash);
    if (row != DSDN_NO_ROW) dsdn_table_erase_hashed(&c->state->tables[dsdn_sys_TABLE_deadline], row, d->hash);
    return row != DSDN_NO_ROW || (keeps_failed(c->state) && drop_kept(c->state, d));
}

void dsdn_deadline_set(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due, uint16_t kind,
                       const void *subject, uint32_t subject_len)
{
    struct dsdn_deadline deadline;
    dsdn_deadline_make(c, clock, due, kind, subject, subject_len, &deadline);
    dsdn_deadline_put(c, &deadline);
}

bool dsdn_deadline_clear(struct dsdn_context *c, enum dsdn_clock clock, uint64_t due, uint16_t kind,
                         const void *subject, uint32_t subject_len)
{
    struct dsdn_deadline deadline;
    dsdn_deadline_make(c, clock, due, kind, subject, subject_len, &deadline);
    return dsdn_deadline_drop(c, &deadline);
}

/* The due rows of a clock, in order.  Every batch asks several times, so this reads the index without a struct dsdn_walk. */
struct due_rows {
    const struct dsdn_state *state;
    uint32_t leaf, slot;
    uint8_t clock;
    uint64_t now;
};

static struct due_rows due_rows(const struct dsdn_state *s, uint8_t clock, uint64_t now)
{
    struct due_rows w = {.state = s, .clock = clock, .now = now};
    dsdn_ordered_seek(s->tables[dsdn_sys_TABLE_deadline].index[0], &clock, 1, &w.leaf, &w.slot);
    return w;
}

/* DSDN_NO_ROW: no more are due. */
static uint32_t due_next(struct due_rows *w)
{
    uint32_t row = dsdn_ordered_at(w->state->tables[dsdn_sys_TABLE_deadline].index[0], &w->leaf, &w->slot);
    if (row == DSDN_NO_ROW) return row;
    const struct dsdn_sys_row_deadline *d = dsdn_sys_deadline_at(w->state, row);
    return d->clock[0] == w->clock && dsdn_load64_be(d->due) <= w->now ? row : DSDN_NO_ROW;
}

static uint32_t first_due(const struct dsdn_state *s, uint8_t clock, uint64_t now)
{
    struct due_rows w = due_rows(s, clock, now);
    return due_next(&w);
}

uint32_t dsdn_deadline_budget(const struct dsdn_state *s, const struct dsdn_tick *tick)
{
    enum { LEAST = 1000 };
    uint32_t budget = (uint32_t)DSDN_SETTING(s, deadline_budget);
    return budget < LEAST && dsdn_version_at(s, tick) >= DSDN_PROTOCOL(3, 0, 0) ? LEAST : budget;
}

uint32_t dsdn_deadlines_due(const struct dsdn_state *s, const struct dsdn_tick *tick, uint32_t limit)
{
    uint32_t due = 0;
    uint64_t now;
    if (!s->tables[dsdn_sys_TABLE_deadline].live_cnt) return 0;
    for (uint8_t clock = DSDN_CLOCK_OBJECTION; clock <= DSDN_CLOCK_TIME; clock++) {
        if (!clock_now(tick, clock, &now)) continue;
        struct due_rows w = due_rows(s, clock, now);
        while (due < limit && due_next(&w) != DSDN_NO_ROW) due++;
    }
    return due;
}

uint32_t dsdn_deadlines_overdue(const struct dsdn_state *s, uint32_t limit)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    const struct dsdn_header newest = {.sequence = head->sequence,
                                       .time_ms = head->time_ms,
                                       .origin = {.height = head->origin_height, .time_ms = head->origin_time},
                                       .cursor = {head->cursor_height, head->cursor_index}};
    const struct dsdn_tick tick = dsdn_tick_of(s, &newest);
    return dsdn_deadlines_due(s, &tick, limit);
}

uint32_t dsdn_deadlines_kept(const struct dsdn_state *s, uint32_t limit)
{
    uint32_t kept = 0;
    for (uint8_t clock = DSDN_CLOCK_KEPT; clock <= DSDN_CLOCK_KEPT + DSDN_CLOCK_TIME; clock++) {
        struct due_rows w = due_rows(s, clock, UINT64_MAX);
        while (kept < limit && due_next(&w) != DSDN_NO_ROW) kept++;
    }
    return kept;
}

void dsdn_deadlines_revive(struct dsdn_state *s)
{
    for (uint8_t clock = DSDN_CLOCK_KEPT; clock <= DSDN_CLOCK_KEPT + DSDN_CLOCK_TIME; clock++)
        for (uint32_t row; (row = first_due(s, clock, UINT64_MAX)) != DSDN_NO_ROW;) {
            const struct dsdn_sys_row_deadline kept = *dsdn_sys_deadline_at(s, row);
            dsdn_sys_deadline_erase(s, row);
            put_on_clock(s, kept, clock - DSDN_CLOCK_KEPT);
            dsdn_state_settle(s);
        }
}

void dsdn_deadlines_list_inserts(struct dsdn_engine *e)
{
    uint32_t most[UINT8_MAX + 1] = {0};
    for (const struct dsdn_deadline_kind *k = e->catalogue->deadlines; k && k->name; k++)
        for (int i = 0; i < 2; i++) {
            const struct dsdn_insert *one = &k->insert[i], *other = &k->insert[1 - i];
            uint32_t rows = one->rows + (other->table == one->table ? other->rows : 0u);
            if (most[one->table] < rows) most[one->table] = rows;
        }
    e->deadlines_chain = most[dsdn_sys_TABLE_deadline] != 0;
    for (uint32_t t = 0; t < e->table_cnt; t++)
        if (most[t]) e->deadline_inserts[e->deadline_insert_cnt++] = (struct dsdn_deadline_insert){(uint16_t)t, (uint16_t)most[t]};
}

void dsdn_deadlines_rows(const struct dsdn_engine *e, const struct dsdn_tick *tick, uint32_t budget,
                         uint32_t *rows)
{
    uint32_t own = rows[dsdn_sys_TABLE_deadline], fired;
    if (e->deadlines_chain) { /* those they set are drained too, so one may lead to all */
        fired = own || dsdn_deadlines_due(&e->state, tick, 1) ? budget : 0;
    } else {
        fired = dsdn_deadlines_due(&e->state, tick, budget);
        fired = own < budget - fired ? fired + own : budget;
    }
    for (uint32_t i = 0; i < e->deadline_insert_cnt; i++) rows[e->deadline_inserts[i].table] += e->deadline_inserts[i].rows * fired;
}

/* Tells the catalogue of the next rows of a clock that are due, from the first on; returns how many. */
static uint32_t tell_ahead(const struct dsdn_engine *e, uint8_t clock, uint64_t now)
{
    struct dsdn_due due[DSDN_AHEAD_MAX];
    struct due_rows w = due_rows(&e->state, clock, now);
    uint32_t cnt = 0;
    for (uint32_t row; cnt < DSDN_AHEAD_MAX && (row = due_next(&w)) != DSDN_NO_ROW; cnt++) {
        const struct dsdn_sys_row_deadline *d = dsdn_sys_deadline_at(&e->state, row);
        dsdn_table_prefetch_slot(&e->state.tables[dsdn_sys_TABLE_deadline],
                                 dsdn_key_hash(&e->state.hash_key, (const uint8_t *)d, dsdn_sys_KEY_LEN_deadline));
        due[cnt] = (struct dsdn_due){(uint16_t)(d->kind[0] << 8 | d->kind[1]), d->subject};
    }
    if (cnt > 1) e->catalogue->deadlines_ahead(&e->state, due, cnt);
    return cnt;
}

static void fire(const struct dsdn_catalogue *catalogue, struct dsdn_context *c, const struct dsdn_deadline_kind *kind,
                 const struct dsdn_sys_row_deadline *due)
{
    DSDN_RULE_BEGINS(.step = DSDN_STEP_DEADLINE, .context = c, .deadline = kind, .subject = due->subject);
    if (!c->state->undo) {
        dsdn_hook_fire(catalogue, kind, c, due->subject);
        return;
    }
    dsdn_guard_begin(c, DSDN_STEP_DEADLINE, kind->kind, (const uint8_t *)due);
    if (!c->state->undo->lost) dsdn_hook_fire(catalogue, kind, c, due->subject);
    dsdn_guard_end(c, dsdn_guard_check(c, kind->name, DSDN_OUTCOME_OK));
    const bool was_undone = dsdn_guard_of(c->state)->has_failed && !c->state->undo->lost;
    if (was_undone && keeps_failed(c->state)) put_on_clock(c->state, *due, due->clock[0] + DSDN_CLOCK_KEPT);
}

static inline void fire_row(struct dsdn_engine *e, struct dsdn_context *c, uint32_t row)
{
    struct dsdn_state *s = &e->state;
    struct dsdn_sys_row_deadline fired = *dsdn_sys_deadline_at(s, row);
    uint16_t number = (uint16_t)(fired.kind[0] << 8 | fired.kind[1]);
    dsdn_sys_deadline_erase(s, row);
    for (const struct dsdn_deadline_kind *k = e->catalogue->deadlines; k && k->name; k++)
        if (k->kind == number) fire(e->catalogue, c, k, &fired);
    dsdn_moved_by(s, DSDN_CAUSE_DEADLINE, number);
    dsdn_state_settle(s);
    dsdn_engine_tell(e, DSDN_STEP_DEADLINE, number, (const uint8_t *)&fired);
}

/* How many more deadlines may fire. */
struct round {
    uint32_t left;
    const uint64_t *fuel_used; /* NULL: fuel does not count */
};

static bool goes_on(const struct round *r)
{
    return r->left && (!r->fuel_used || *r->fuel_used < ROUND_FUEL);
}

static void fire_in_order(struct dsdn_engine *e, struct dsdn_context *c, const struct dsdn_tick *tick, struct round *r)
{
    uint64_t now;
    for (uint8_t clock = DSDN_CLOCK_OBJECTION; clock <= DSDN_CLOCK_TIME; clock++) {
        if (!clock_now(tick, clock, &now)) continue;
        uint32_t told = e->catalogue->deadlines_ahead ? 0 : UINT32_MAX; /* of so many that come next */
        for (uint32_t row; goes_on(r) && (row = first_due(&e->state, clock, now)) != DSDN_NO_ROW; r->left--, told--) {
            if (!told) told = tell_ahead(e, clock, now);
            fire_row(e, c, row);
        }
    }
}

/* Appends the keys of the first `most` due rows. */
static int list_due(const struct dsdn_state *s, const struct dsdn_tick *tick, uint32_t most, struct dsdn_buffer *keys)
{
    uint64_t now;
    int rc = DSDN_OK;
    for (uint8_t clock = DSDN_CLOCK_OBJECTION; clock <= DSDN_CLOCK_TIME; clock++) {
        if (!clock_now(tick, clock, &now)) continue;
        struct due_rows w = due_rows(s, clock, now);
        for (uint32_t row; !rc && most && (row = due_next(&w)) != DSDN_NO_ROW; most--)
            rc = dsdn_buffer_add(keys, (const uint8_t *)dsdn_sys_deadline_at(s, row), dsdn_sys_KEY_LEN_deadline, NULL);
    }
    return rc;
}

static void fire_listed(struct dsdn_engine *e, struct dsdn_context *c, const struct dsdn_buffer *keys, struct round *r)
{
    for (size_t at = 0; at < keys->len && goes_on(r); at += dsdn_sys_KEY_LEN_deadline) {
        const uint32_t row = dsdn_sys_deadline_find(&e->state, keys->bytes + at);
        if (row == DSDN_NO_ROW) continue;
        fire_row(e, c, row);
        r->left--;
    }
}

/* A faulty deadline can set itself again for ever, ahead of all others.  So half of the budget is kept for those that were due at
 * the start (docs/formats/ledger-rules.md).  Native rules use no fuel, also when a WebAssembly module replays them. */
static void drain_ledger(struct dsdn_engine *e, struct dsdn_context *c, const struct dsdn_tick *tick, uint32_t budget)
{
    struct dsdn_rules_record record;
    struct dsdn_buffer waiting = {0};
    const bool is_native = dsdn_rules_find(&e->state, DSDN_RULES_NUMBER(c->version), &record) && !record.size;
    uint64_t *fuel_used = dsdn_rule_fuel_owed(c);
    struct round first = {budget / 2, is_native ? NULL : fuel_used};
    struct round second = {budget - first.left, first.fuel_used};
    if (list_due(&e->state, tick, budget, &waiting)) dsdn_rule_abandon(c);
    *fuel_used = 0;
    fire_in_order(e, c, tick, &first);
    if (!goes_on(&first)) {
        *fuel_used = 0;
        fire_listed(e, c, &waiting, &second);
    }
    dsdn_buffer_free(&waiting);
}

void dsdn_deadlines_drain(struct dsdn_engine *e, struct dsdn_context *c, const struct dsdn_tick *tick,
                          uint32_t budget)
{
    struct dsdn_guard *guard = dsdn_guard_of(&e->state);
    if (guard && guard->undoes)
        drain_ledger(e, c, tick, budget);
    else
        fire_in_order(e, c, tick, &(struct round){.left = budget});
    if (guard) guard->fuel_owed = 0; /* the next transaction does not pay for them */
}

/* ---- schedules ---- */

/* The first scheduled upgrade that the batch reaches.  Without a primary `height` is a batch sequence. */
static uint32_t upgrade_due(const struct dsdn_state *s, const struct dsdn_tick *t)
{
    struct dsdn_walk w;
    if (!s->tables[dsdn_sys_TABLE_upgrade].live_cnt) return DSDN_NO_ROW;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_upgrade], 0, NULL, 0);
    uint32_t row = dsdn_walk_next(&w);
    uint64_t reached = t->has_primary ? t->height : t->sequence;
    return row != DSDN_NO_ROW && dsdn_load64_be(dsdn_sys_upgrade_at(s, row)->height) <= reached ? row
                                                                                                : DSDN_NO_ROW;
}

uint64_t dsdn_version_at(const struct dsdn_state *s, const struct dsdn_tick *t)
{
    uint64_t version = dsdn_head(s)->version, reached = t->has_primary ? t->height : t->sequence;
    if (!s->tables[dsdn_sys_TABLE_upgrade].live_cnt) return version;
    struct dsdn_walk w;
    dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_upgrade], 0, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_sys_row_upgrade *u = dsdn_sys_upgrade_at(s, row);
        if (dsdn_load64_be(u->height) > reached) break;
        if (dsdn_load64_be(u->version) > version) version = dsdn_load64_be(u->version);
    }
    return version;
}

uint32_t dsdn_schedules_rows(const struct dsdn_state *s)
{
    uint32_t pending = s->tables[dsdn_sys_TABLE_pending_param].live_cnt;
    return pending ? pending + 1 : 0; /* and DSDN_LEAST_LAG */
}

static struct dsdn_sys_row_parameter *param_row(struct dsdn_state *s, const void *name, size_t len)
{
    uint8_t key[48] = {0};
    memcpy(key, name, len);
    uint32_t row = dsdn_sys_parameter_find(s, key);
    return dsdn_sys_parameter_edit(s, row == DSDN_NO_ROW ? dsdn_sys_parameter_insert(s, key) : row);
}

/* Who signed a second batch far enough from the first one did no wrong, though more is asked for now. */
static void remember_lag(struct dsdn_state *s)
{
    int64_t least = dsdn_parameter_named(s, DSDN_LEAST_LAG), lag = DSDN_SETTING(s, origin_lag_max);
    if (dsdn_head(s)->feature_level >= 2 && dsdn_head(s)->version >= DSDN_PROTOCOL(2, 0, 0) &&
        (!least || lag < least))
        param_row(s, DSDN_LEAST_LAG, strlen(DSDN_LEAST_LAG))->value = lag;
}

static void param_set(struct dsdn_state *s, const struct dsdn_sys_row_pending_param *p)
{
    const struct dsdn_parameter_desc *desc = dsdn_parameter_find(p->name, p->name_len);
    if (desc == &dsdn_parameters[DSDN_PARAMETER_origin_lag_max] && p->value > DSDN_SETTING(s, origin_lag_max))
        remember_lag(s);
    param_row(s, p->name, p->name_len)->value = p->value;
    if (desc) s->parameters[desc - dsdn_parameters] = p->value;
}

void dsdn_schedules_run(struct dsdn_state *s, const struct dsdn_tick *t)
{
    for (uint32_t row; (row = upgrade_due(s, t)) != DSDN_NO_ROW;) {
        uint64_t version = dsdn_load64_be(dsdn_sys_upgrade_at(s, row)->version);
        if (version > dsdn_head(s)->version) dsdn_sys_head_edit(s, 0)->version = version;
        dsdn_sys_upgrade_erase(s, row);
    }
    while ((t->has_primary || dsdn_head(s)->version >= DSDN_PROTOCOL(3, 0, 0)) && s->tables[dsdn_sys_TABLE_pending_param].live_cnt) {
        struct dsdn_walk w;
        dsdn_walk_begin(&w, &s->tables[dsdn_sys_TABLE_pending_param], 0, NULL, 0);
        uint32_t row = dsdn_walk_next(&w);
        struct dsdn_sys_row_pending_param p = *dsdn_sys_pending_param_at(s, row);
        if (dsdn_load64_be(p.effective) > (t->has_primary ? t->height : t->sequence)) break;
        dsdn_sys_pending_param_erase(s, row);
        param_set(s, &p);
    }
    dsdn_state_settle(s);
}
