/* recall.c: what somebody said in the log, by the number of the event: a move in a game repeats the one
 * before. */
#include "products/network/node/private.h"

#include "log/batch.h"
#include "log/source.h"
#include "log/store.h"
#include "roles/dsdn.h"

#include <stdlib.h>

/* Numbers rise with the sequence.  What is not durable yet cannot be read. */
static bool find_batch(struct dsdn_store *store, uint64_t next, uint64_t ordinal, uint64_t *sequence,
                       uint64_t *first)
{
    struct dsdn_position at;
    struct dsdn_store_info log;
    dsdn_store_info(store, &log);
    for (uint64_t low = log.first_sequence, high = next; low < high;) {
        uint64_t middle = low + (high - low) / 2;
        if (dsdn_store_position(store, middle, &at, NULL) || ordinal < at.first_event) {
            high = middle;
        } else if (ordinal >= at.first_event + at.event_count) {
            low = middle + 1;
        } else {
            *sequence = middle;
            *first = at.first_event;
            return true;
        }
    }
    return false;
}

/* The frame number `skip` of a batch. */
static bool find_frame(const struct dsdn_record *record, uint64_t skip, struct dsdn_frame *frame)
{
    struct dsdn_batch batch;
    struct dsdn_bundle bundle;
    if (dsdn_batch_decode(record->batch, record->len, &batch, NULL)) return false;
    const uint8_t *p = batch.body, *end = batch.body + batch.header.body_len;
    while (p < end && !dsdn_bundle_next(batch.bytes, &p, end, &bundle, NULL)) {
        const uint8_t *e = bundle.events, *last = e + bundle.events_len;
        if (skip >= bundle.event_count) {
            skip -= bundle.event_count;
            continue;
        }
        while (e < last && !dsdn_frame_next(batch.bytes, &e, last, frame, NULL))
            if (!skip--) return true;
        return false;
    }
    return false;
}

bool node_recall(void *self, uint64_t ordinal, uint8_t *payload, size_t cap, uint32_t *len)
{
    struct node_service *p = self;
    struct dsdn_store *store = dsdn_follow_store(p->host.follower.follow);
    struct dsdn_buffer buffer = {.bytes = NULL};
    struct dsdn_record record;
    struct dsdn_frame frame;
    uint64_t sequence, first;
    bool found =
        find_batch(store, dsdn_head(host_state(&p->host))->sequence, ordinal, &sequence, &first) &&
        follower_read(&p->host.follower, sequence, &buffer, &record) &&
        find_frame(&record, ordinal - first, &frame) && frame.len <= cap;
    if (found) {
        memcpy(payload, frame.payload, frame.len);
        *len = frame.len;
    }
    free(buffer.bytes);
    return found;
}

uint64_t node_oldest_needed(const struct dsdn_state *s)
{
    const struct dsdn_table *games = &s->tables[dsdn_TABLE_game];
    uint64_t oldest = UINT64_MAX;
    for (uint32_t row = 0; row < games->row_end; row++) {
        if (!dsdn_table_live(games, row)) continue;
        const struct dsdn_row_game *g = dsdn_game_at(s, row);
        if (!dsdn_zero32(g->list) && g->list_ordinal < oldest) oldest = g->list_ordinal;
    }
    return oldest;
}
