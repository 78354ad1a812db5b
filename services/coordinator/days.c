#include "services/coordinator/days.h"

#include "adapters/days/writer.h"
#include "services/coordinator/coordinator.h"
#include "services/host/p2p/p2p.h"
#include "services/host/published.h"

#include <inttypes.h>

enum {
    RESERVE = 256 << 20, /* of the disk: more than the store of proofs leaves, so that days stop first */
    LOOK_MS = 1000,
    RETRY_MS = 60000,
};

static void fail(struct days *d)
{
    if (!d->failing) dsdn_line(d->coordinator->lines, DSDN_WARN, "days", "daily files are not being written: %s. Trying again every minute", d->why.message);
    d->failing = true;
    d->resume_ms = clock_ticks() + RETRY_MS;
}

static void put(struct work_item *job)
{
    struct days *d = (struct days *)job;
    d->why.code = days_writer_put(d->writer, &d->written, &d->why);
}

static void put_done(struct work_item *job)
{
    struct days *d = (struct days *)job;
    d->working = false;
    if (d->why.code) fail(d);
    if (!d->written) return;
    d->failing = false;
    d->offered = 0;
    dsdn_line(d->coordinator->lines, DSDN_INFO, "days", "wrote %s" DAYS_SUFFIX ": heights %" PRIu64 " to %" PRIu64 ", %" PRIu64 " bytes",
              d->written->date, d->written->first, d->written->last, d->written->bytes);
}

/* The follower has written the file already, so the sequencer does not wait. */
static void offer(struct work_item *job)
{
    struct days *d = (struct days *)job;
    const struct days_folder folder = {&dsdn_io_system, d->dir, d->coordinator->genesis.hash, RESERVE};
    char path[4200];
    (void)snprintf(path, sizeof path, "%s/checkpoints/%012" PRIu64 ".checkpoint", d->coordinator->follow_dir, d->offered);
    d->why.code = published_offer(&folder, path, &d->why);
}

static void offer_done(struct work_item *job)
{
    struct days *d = (struct days *)job;
    d->working = false;
    if (!d->why.code)
        dsdn_line(d->coordinator->lines, DSDN_INFO, "days", "published the checkpoint after batch %" PRIu64, d->offered);
    else if (d->why.code != DSDN_E_AGAIN && d->why.code != DSDN_E_NOT_FOUND) /* the log may have moved on */
        dsdn_line(d->coordinator->lines, DSDN_WARN, "days", "the checkpoint after batch %" PRIu64 " was not published: %s", d->offered, d->why.message);
}

static void offer_newest(struct days *d)
{
    uint64_t sequence;
    uint8_t root[32];
    if (!dsdn_follow_attestable(d->coordinator->follow, &sequence, root) || sequence == d->offered) return;
    d->offered = sequence;
    d->working = true;
    d->job = (struct work_item){.run = offer, .done = offer_done};
    workers_add(d->coordinator->host.jobs, WORK_SCRUB, &d->job);
}

static int open_writer(struct days *d, const char *data)
{
    (void)snprintf(d->dir, sizeof d->dir, "%s/days", data);
    const struct days_writer_options options = {.dir = d->dir, .genesis = &d->coordinator->genesis, .reserve = RESERVE, .io = &dsdn_io_system};
    return days_writer_new(&options, &d->writer, &d->why);
}

void days_turn(struct coordinator *c, const struct p2p *p)
{
    struct days *d = &c->days;
    if (c->options->no_days || !p || !p->proofs || d->working || clock_ticks() < d->resume_ms) return;
    d->coordinator = c;
    int rc = d->writer ? DSDN_OK : open_writer(d, p->options.dir);
    if (!rc) rc = days_writer_take(d->writer, p->proofs, &d->why);
    if (rc == DSDN_E_AGAIN) {
        d->resume_ms = clock_ticks() + LOOK_MS;
        offer_newest(d);
    } else if (rc) {
        fail(d);
    } else {
        d->working = true;
        d->job = (struct work_item){.run = put, .done = put_done};
        workers_add(c->host.jobs, WORK_SCRUB, &d->job);
    }
}

void days_close(struct days *d)
{
    days_writer_free(d->writer);
    d->writer = NULL;
}
