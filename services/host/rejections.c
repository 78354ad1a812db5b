#include "services/host/rejections.h"

#include "log/hash.h"
#include "log/kind.h"
#include "net/backoff.h"
#include "roles/events.h"
#include "roles/storage/queries.h"

#include <stdlib.h>

enum { REJECTIONS_MAX = 64, CHUNKS_COMPARED = 32, FIRST_PAUSE_MS = 600000, PAUSE_MAX_MS = 86400000 };

struct rejection {
    struct rejection *next;
    struct tracker_result result;
    struct dsdn_bundle bundle; /* points to the last two members */
    uint32_t times;
    bool is_new; /* the next three are not set yet */
    uint64_t until_ms, balance;
    uint8_t rows[32];
    uint8_t author[32], events[];
};

static struct rejection *find(struct rejection *r, const struct dsdn_bundle *b)
{
    for (; r; r = r->next)
        if (dsdn_equal32(r->author, b->author) && r->bundle.events_len == b->events_len &&
            memcmp(r->events, b->events, b->events_len) == 0)
            break;
    return r;
}

bool rejections_have(struct rejection *list, const struct dsdn_bundle *bundle)
{
    return find(list, bundle) != NULL;
}

void rejections_clear(struct rejection **list)
{
    for (struct rejection *r; (r = *list); free(r)) *list = r->next;
}

void rejections_add(struct rejection **list, const struct dsdn_bundle *bundle,
                    const struct tracker_result *result)
{
    struct rejection *r = find(*list, bundle);
    if (!r) {
        if (!(r = calloc(1, sizeof *r + bundle->events_len))) return; /* it may cost another fee */
        r->next = *list;
        *list = r;
    }
    r->bundle = *bundle;
    r->bundle.author = memcpy(r->author, bundle->author, sizeof r->author);
    r->bundle.events = memcpy(r->events, bundle->events, bundle->events_len);
    r->result = *result;
    r->is_new = true;
    for (int kept = 0; *list && kept < REJECTIONS_MAX; kept++) list = &(*list)->next;
    rejections_clear(list);
}

/* ---- what may have changed ---- */

static uint64_t balance_of(const struct dsdn_state *s, const uint8_t author[32])
{
    const uint32_t row = dsdn_account_find(s, author);
    return row == DSDN_NO_ROW ? 0 : dsdn_account_at(s, row)->balance;
}

static void add_row(struct dsdn_sha256 *sum, const struct dsdn_state *s, uint32_t table, uint32_t row)
{
    uint8_t hash[32] = {0};
    if (row != DSDN_NO_ROW) dsdn_state_value_hash(s, table, row, hash);
    dsdn_sha256_update(sum, hash, sizeof hash);
}

static void add_named(struct dsdn_sha256 *sum, const struct dsdn_state *s, const uint8_t author[32],
                      const uint8_t name[32])
{
    const uint32_t chunk = dsdn_chunk_find(s, name);
    const uint32_t object =
        chunk == DSDN_NO_ROW ? dsdn_query_object(s, author, name) : dsdn_chunk_at(s, chunk)->object;
    add_row(sum, s, dsdn_TABLE_chunk, chunk);
    add_row(sum, s, dsdn_TABLE_object, object);
    for (uint32_t i = 0;
         object != DSDN_NO_ROW && i < CHUNKS_COMPARED && i < dsdn_object_at(s, object)->chunk_count; i++)
        add_row(sum, s, dsdn_TABLE_chunk, dsdn_query_chunk(s, object, i));
}

static void hash_rows(const struct rejection *r, const struct dsdn_state *s, uint8_t out[32])
{
    const uint8_t *at = r->events, *end = at + r->bundle.events_len;
    struct dsdn_sha256 sum;
    struct dsdn_frame frame;
    union dsdn_decoded event;
    dsdn_sha256_init(&sum);
    add_row(&sum, s, dsdn_TABLE_lease, dsdn_lease_find(s, r->author));
    while (at < end && !dsdn_frame_next(r->events, &at, end, &frame, NULL)) {
        const int known = dsdn_event_find(&dsdn_event_table, frame.type);
        if (known < 0 || dsdn_event_decode(&dsdn_event_table.events[known], frame.version, frame.payload,
                                           frame.len, &event, NULL))
            continue;
        for (const struct dsdn_field *f = dsdn_event_fields(&dsdn_event_table.events[known]); f->name; f++)
            if (strcmp(f->name, "object") == 0 || strcmp(f->name, "target") == 0)
                if (dsdn_kinds[f->kind].width == 32 && dsdn_field_pointer(f, &event))
                    add_named(&sum, s, r->author, dsdn_field_pointer(f, &event));
    }
    dsdn_sha256_final(&sum, out);
}

/* One that has kept its nonce has cost nothing: it came too late, or offered too little. */
void rejections_look(struct rejection *list, const struct dsdn_state *state, uint64_t now_ms)
{
    for (struct rejection *r = list; r; r = r->next) {
        if (!r->is_new) continue;
        const bool was_paid = r->result.outcome != DSDN_OUTCOME_STALE &&
                              r->result.outcome != DSDN_OUTCOME_EXPIRED &&
                              tracker_nonce_spent(state, &r->bundle);
        r->is_new = false;
        r->until_ms = was_paid ? now_ms + backoff_after(++r->times, FIRST_PAUSE_MS, PAUSE_MAX_MS) : 0;
        r->balance = balance_of(state, r->author);
        if (was_paid) hash_rows(r, state, r->rows);
    }
}

const struct tracker_result *rejections_forbid(struct rejection *list, const struct dsdn_bundle *bundle,
                                               const struct dsdn_state *state, uint64_t now_ms)
{
    const struct rejection *r = find(list, bundle);
    uint8_t rows[32];
    if (!r || now_ms >= r->until_ms || balance_of(state, r->author) > r->balance) return NULL;
    hash_rows(r, state, rows);
    return dsdn_equal32(rows, r->rows) ? &r->result : NULL;
}
