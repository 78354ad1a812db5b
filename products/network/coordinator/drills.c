#include "products/network/coordinator/drills.h"

#include "products/network/coordinator/coordinator.h"
#include "sinks/publish/genuine.h"

#include <stdio.h>
#include <stdlib.h>

bool drills_on(const struct coordinator *c)
{
    return c->drills.rules.phase != DSDN_DRILL_RESTS;
}

bool drills_had(const struct coordinator *c, uint64_t sequence)
{
    for (int i = 0; sequence && i < DRILLS_KEPT; i++)
        if (c->drills.batches[i] == sequence) return true;
    return false;
}

static void path_of(const struct coordinator *c, char path[4200])
{
    snprintf(path, 4200, "%s/drills", c->recovery.dir);
}

void drills_open(struct coordinator *c)
{
    char path[4200];
    uint8_t *bytes;
    size_t len;
    path_of(c, path);
    if (dsdn_io_read_file(&dsdn_io_system, path, sizeof c->drills.batches, &bytes, &len, NULL)) return;
    for (size_t i = 0; i + 8 <= len; i += 8) c->drills.batches[i / 8] = dsdn_load64(bytes + i);
    free(bytes);
}

/* Before the batch goes anywhere: who is started again meets it on the primary with a certificate. */
static void write_down(struct coordinator *c, uint64_t sequence)
{
    uint64_t *batches = c->drills.batches;
    uint8_t bytes[8 * DRILLS_KEPT];
    char path[4200];
    struct dsdn_error why = DSDN_ERROR_INIT;
    memmove(batches + 1, batches, (DRILLS_KEPT - 1) * sizeof *batches);
    batches[0] = sequence;
    for (size_t i = 0; i < DRILLS_KEPT; i++) dsdn_store64(bytes + 8 * i, batches[i]);
    path_of(c, path);
    if (dsdn_io_write_file(&dsdn_io_system, path, bytes, sizeof bytes, &why))
        dsdn_line(c->seq.lines, DSDN_WARN, "fallback", "after a restart, a failover test may be mistaken for an outage: %s", why.message);
}

static struct dsdn_drill_facts facts_of(const struct coordinator *c)
{
    const struct dsdn_monitor *m = &c->seq.outage.rules.monitor;
    struct dsdn_publisher_status publisher;
    struct dsdn_pool_stats pool;
    struct dsdn_follow_status log;
    uint64_t now = clock_ticks();
    dsdn_publisher_status(c->seq.publisher, &publisher);
    dsdn_pool_stats(c->seq.pool, &pool);
    dsdn_follow_status(c->seq.follow, &log);
    bool healthy = m->status == DSDN_PRIMARY_HEALTHY && log.next == log.included;
    return (struct dsdn_drill_facts){
        .now_ms = now,
        .quiet = healthy && !pool.waiting && publisher.flight == 1 && !publisher.posting &&
                 c->seq.outage.rules.posting == 0,
        .layer = fallback_works(&c->seq.host.follower.fallback, true) || fallback_works(&c->seq.host.follower.fallback, false),
        .silent = c->seq.host.reading.on || now - c->seq.host.health.head_ms >= m->options.fallback_ms,
        .next = log.next,
        .included = log.included,
        .over = healthy};
}

/* Batches that are made while a drill lasts go the same way. */
static void write_down_further(struct coordinator *c)
{
    struct dsdn_publisher_status publisher;
    dsdn_publisher_status(c->seq.publisher, &publisher);
    while (c->drills.batches[0] + 1 < publisher.next) write_down(c, c->drills.batches[0] + 1);
}

void drills_turn(struct coordinator *c)
{
    struct dsdn_drill *d = &c->drills.rules;
    struct dsdn_monitor *m = &c->seq.outage.rules.monitor;
    struct dsdn_drill_facts facts = facts_of(c);
    bool changed = dsdn_drill_look(d, &facts);
    if (changed && d->phase == DSDN_DRILL_CERTIFIES) write_down(c, d->sequence);
    if (drills_on(c)) write_down_further(c);
    if (!changed) return;
    /* From then on everything goes as in an outage that is over: the monitor sees that the primary works. */
    dsdn_monitor_force(m, d->phase == DSDN_DRILL_CERTIFIES ? DSDN_PRIMARY_DEGRADED : -1, facts.now_ms);
    if (d->phase != DSDN_DRILL_RESTS) return;
    c->drills.ended_time_ms = clock_time();
    if (d->told.trouble)
        dsdn_line(c->seq.lines, DSDN_WARN, "fallback",
                  "a failover test failed: %s. To do: check which members respond (GET /status)", d->told.trouble);
    else
        dsdn_line(c->seq.lines, DSDN_INFO, "fallback",
                  "a failover test succeeded: batch %llu was certified in %llu ms, and was on Celestia after %llu ms",
                  (unsigned long long)d->told.sequence, (unsigned long long)d->told.certified_ms,
                  (unsigned long long)d->told.total_ms);
}

void drills_saw(struct coordinator *c, const struct dsdn_da_height *height)
{
    const struct dsdn_drill *d = &c->drills.rules;
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_certificate certificate;
    struct dsdn_record record;
    struct dsdn_batch batch;
    if (d->phase != DSDN_DRILL_BRINGS) return;
    for (uint32_t i = 0; i < height->blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &height->blobs[i];
        if (!blob->bytes || blob->len < 4 || memcmp(blob->bytes, "DSDC", 4) != 0 ||
            dsdn_certified_decode(blob->bytes, blob->len, &certificate, &batch, NULL) ||
            batch.header.sequence != d->sequence ||
            !dsdn_equal32(batch.header.publisher, c->seq.key.public_key) || dsdn_genuine_batch(&batch, NULL) ||
            !dsdn_genuine_certificate(c->seq.follow, &certificate, &batch) ||
            dsdn_store_read(dsdn_follow_store(c->seq.follow), d->sequence, &buffer, &record, NULL))
            continue;
        dsdn_drill_saw(&c->drills.rules,
                       record.len == batch.len && memcmp(record.batch, batch.bytes, batch.len) == 0);
    }
    dsdn_buffer_free(&buffer);
}

void drills_write(const struct coordinator *c, struct dsdn_text *t)
{
    const struct dsdn_drill *d = &c->drills.rules;
    if (!d->told.ended_ms) {
        dsdn_text_null(t);
        return;
    }
    dsdn_text_open(t, '{');
    dsdn_text_member_u64(t, "time_ms", c->drills.ended_time_ms);
    if (d->told.sequence == DSDN_DRILL_NO_BATCH) {
        dsdn_text_key(t, "batch");
        dsdn_text_null(t);
    } else
        dsdn_text_member_u64(t, "batch", d->told.sequence);
    dsdn_text_member_u64(t, "certified_ms", d->told.certified_ms);
    dsdn_text_member_u64(t, "total_ms", d->told.total_ms);
    dsdn_text_key(t, "trouble");
    if (d->told.trouble)
        dsdn_text_string(t, d->told.trouble);
    else
        dsdn_text_null(t);
    dsdn_text_member_u64(t, "done", d->told.done);
    dsdn_text_member_u64(t, "failed", d->told.failed);
    dsdn_text_close(t, '}');
}
