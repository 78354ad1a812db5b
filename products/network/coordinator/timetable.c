#include "products/network/coordinator/timetable.h"

#include "products/network/coordinator/node_health.h"
#include "services/host/block_time.h"
#include "sinks/safety/drift.h"
#include "views/network/network.h"

#include <stdlib.h>

enum { ENTRY_LEN = 16, LOOK_EVERY = 16 /* heights */ };

struct timetable {
    struct safety check;
    char path[PATH_MAX];
    uint8_t entries[NETWORK_PLANS_MAX][ENTRY_LEN];
    size_t cnt;
    bool has_news; /* that the file lacks */
};

/* False: the block time is not known. */
static bool load(const struct host *h, struct timetable *t)
{
    uint8_t *saved = NULL;
    size_t len = 0;
    uint64_t block_ms = follower_block_time(&h->follower);
    if (!block_ms) return false;
    *t = (struct timetable){.check = {&h->follower.genesis.event, host_state(h), .block_ms = block_ms}};
    uint64_t height = drift_next_scheduled(t->check.state, 0);
    (void)snprintf(t->path, sizeof t->path, "%s/timetable", h->options->data);
    if (height && dsdn_io_read_file(&dsdn_io_system, t->path, sizeof t->entries, &saved, &len, NULL)) len = 0;
    for (; height && t->cnt < NETWORK_PLANS_MAX; height = drift_next_scheduled(t->check.state, height)) {
        size_t at = 0;
        while (at + ENTRY_LEN <= len && dsdn_load64(saved + at) != height) at += ENTRY_LEN;
        bool is_new = at + ENTRY_LEN > len;
        uint8_t *entry = t->entries[t->cnt++];
        dsdn_store64(entry, height);
        dsdn_store64(entry + 8, is_new ? drift_arrival_ms(&t->check, height) : dsdn_load64(saved + at + 8));
        t->has_news |= is_new;
    }
    free(saved);
    return true;
}

/* A failed write is tried again at the next look. */
void timetable_saw(const struct host *h, const struct dsdn_da_height *height)
{
    struct timetable t;
    if (h->follower.follow && height->height % LOOK_EVERY == 0 && load(h, &t) && t.has_news)
        (void)dsdn_io_write_file(&dsdn_io_system, t.path, (const uint8_t *)t.entries, t.cnt * ENTRY_LEN,
                                 NULL);
}

void timetable_metrics(const struct host *h, struct dsdn_text *t)
{
    struct timetable table;
    struct drift periods[DRIFT_PERIODS];
    uint64_t drifted = 0;
    if (load(h, &table)) {
        drifted = drift_periods(&table.check, periods);
        for (size_t i = 0; i < table.cnt; i++)
            drifted += drift_is_early(&table.check, dsdn_load64(table.entries[i]),
                                      dsdn_load64(table.entries[i] + 8));
    }
    metrics_gauge(t, "block_time_drift", "periods and scheduled heights that no longer fit the block time",
                  drifted);
}

void timetable_write(const struct host *h, struct dsdn_text *t)
{
    struct timetable table;
    if (!h->has_state || !load(h, &table) || !table.cnt) return;
    dsdn_text_key(t, "planned");
    dsdn_text_open(t, '[');
    for (size_t i = 0; i < table.cnt; i++) {
        uint64_t height = dsdn_load64(table.entries[i]), time_ms = dsdn_load64(table.entries[i] + 8);
        if ((height | time_ms) >> 53) break; /* it never comes, and JSON cannot hold it */
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "height", height);
        dsdn_text_member_u64(t, "time_ms", time_ms);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}
