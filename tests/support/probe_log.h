/* probe_log.h: logs of the probe catalogue (probe.h), event by event.  Static functions only. */
#ifndef DSDN_TESTS_PROBE_LOG_H
#define DSDN_TESTS_PROBE_LOG_H

#include "tests/support/engine_util.h"
#include "tests/support/probe.h"

static inline const uint8_t *id_of(uint8_t number)
{
    static uint8_t ids[256][32];
    ids[number][0] = number;
    ids[number][31] = 1;
    return ids[number];
}

static inline void mark_set(struct log *l, uint8_t id, uint64_t value)
{
    log_event(l, probe_EVENT_mark_set, 1, &(struct probe_ev_mark_set){id_of(id), value});
}

static inline void mark_claimed(struct log *l, uint8_t id, uint64_t value)
{
    log_event(l, probe_EVENT_mark_claimed, 2, &(struct probe_ev_mark_claimed){id_of(id), value});
}

static inline void arm(struct log *l, uint8_t clock, uint64_t due, uint16_t kind, uint64_t subject)
{
    log_event(l, probe_EVENT_armed, 1, &(struct probe_ev_armed){clock, due, kind, subject});
}

static inline void schedule(struct log *l, uint64_t height, uint64_t version)
{
    log_event(l, probe_EVENT_scheduled, 1, &(struct probe_ev_scheduled){height, version});
}

static inline void tune(struct log *l, uint64_t height, uint32_t order, const char *name, int64_t value)
{
    struct dsdn_view view = {(const uint8_t *)name, strlen(name)};
    log_event(l, probe_EVENT_tuned, 1, &(struct probe_ev_tuned){height, order, view, value});
}

static inline void authority(struct log *l)
{
    log_bundle(l, DSDN_BUNDLE_AUTHORITY, NULL, 0, 0);
}

/* One bundle of one claim. */
static inline void claim(struct log *l, uint8_t kind, const struct dsdn_sign_key *author, uint64_t nonce,
                         uint64_t valid_until, uint64_t value)
{
    log_bundle(l, kind, author, nonce, valid_until);
    mark_claimed(l, (uint8_t)value, value);
    log_end(l);
}

static inline const struct probe_row_trace *trace(const struct log *l, uint32_t place)
{
    uint8_t key[4];
    dsdn_store32(key, __builtin_bswap32(place));
    uint32_t row = probe_trace_find(log_state(l), key);
    assert_int_not_equal(row, DSDN_NO_ROW);
    return probe_trace_at(log_state(l), row);
}

static inline uint32_t trace_count(const struct log *l)
{
    return log_state(l)->tables[probe_TABLE_trace].live_cnt;
}

static const struct log_options plain = {.catalogue = &probe_catalogue};
static const struct log_options primary = {.catalogue = &probe_catalogue, .primary = true};

/* A batch at a height of the primary, read to its end. */
static inline void at_height(struct log *l, uint64_t height)
{
    l->next.origin = (struct dsdn_origin){height, height * 10, {(uint8_t)height, 7}};
    l->next.time_ms = height * 10 + 3;
    l->next.cursor = (struct dsdn_cursor){height, DSDN_CURSOR_END};
}

#endif
