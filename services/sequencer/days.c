#include "services/sequencer/days.h"

#include "adapters/p2p/heights.h"
#include "services/host/p2p/day_keeper.h"
#include "services/host/published.h"
#include "services/sequencer/sequencer.h"

#include <inttypes.h>

enum { RESERVE = 256 << 20 }; /* of the disk: more than the store of proofs leaves, so that days stop first */

static void keep(struct work_item *job)
{
    day_keeper_work(((struct days *)job)->keeper);
}

static void keep_done(struct work_item *job)
{
    struct days *d = (struct days *)job;
    d->working = false;
    if (day_keeper_done(d->keeper)) d->offered = 0;
}

/* The follower has written the file already, so the sequencer does not wait. */
static void offer(struct work_item *job)
{
    struct days *d = (struct days *)job;
    const struct days_folder folder = {&dsdn_io_system, d->dir, d->sequencer->genesis.hash, RESERVE};
    char path[4200];
    (void)snprintf(path, sizeof path, "%s/checkpoints/%012" PRIu64 ".checkpoint", d->sequencer->follow_dir, d->offered);
    d->why.code = published_offer(&folder, path, &d->why);
}

static void offer_done(struct work_item *job)
{
    struct days *d = (struct days *)job;
    d->working = false;
    if (!d->why.code)
        dsdn_line(d->sequencer->lines, DSDN_INFO, "days", "published the checkpoint after batch %" PRIu64, d->offered);
    else if (d->why.code != DSDN_E_AGAIN && d->why.code != DSDN_E_NOT_FOUND) /* the log may have moved on */
        dsdn_line(d->sequencer->lines, DSDN_WARN, "days", "the checkpoint after batch %" PRIu64 " was not published: %s", d->offered, d->why.message);
}

static void offer_newest(struct days *d)
{
    uint64_t sequence;
    uint8_t root[32];
    if (!dsdn_follow_attestable(d->sequencer->follow, &sequence, root) || sequence == d->offered) return;
    d->offered = sequence;
    d->working = true;
    d->job = (struct work_item){.run = offer, .done = offer_done};
    workers_add(d->sequencer->host.jobs, WORK_SCRUB, &d->job);
}

int days_start(struct sequencer *seq, struct p2p *p, struct dsdn_error *error)
{
    struct days *d = &seq->days;
    if (!p || !p->proofs) return DSDN_OK;
    (void)snprintf(d->dir, sizeof d->dir, "%s/days", p->options.dir);
    const struct days_writer_options folder = {.dir = d->dir, .genesis = &seq->genesis, .reserve = RESERVE, .io = &dsdn_io_system};
    d->sequencer = seq;
    d->keeper = day_keeper_new(p, &folder, !seq->options->no_days);
    if (!d->keeper) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to write days");
    heights_add_own_days(p->heights, seq->genesis.hash, d->dir);
    return DSDN_OK;
}

void days_turn(struct days *d)
{
    if (!d->keeper || d->working) return;
    if (day_keeper_take(d->keeper)) {
        d->working = true;
        d->job = (struct work_item){.run = keep, .done = keep_done};
        workers_add(d->sequencer->host.jobs, WORK_SCRUB, &d->job);
    } else if (!d->sequencer->options->no_days && !d->sequencer->genesis.is_private) { /* a checkpoint has plain rows */
        offer_newest(d);
    }
}

void days_close(struct days *d)
{
    day_keeper_free(d->keeper);
    d->keeper = NULL;
}
