#include "products/audit/parallel/head_start.h"

#include "products/audit/heights/shared.h"
#include "products/audit/parallel/assembly.h"
#include "products/audit/parallel/derived.h"
#include "products/audit/parallel/schedule.h"

#include <inttypes.h>
#include <stdlib.h>

struct head_start {
    struct division division;
    struct schedule schedule;
    struct assembly assembly;
};

/* ---- following the chain ---- */

/* Findings that do not join leave the later batches without snapshots, so the pass replays them. */
static void take_snapshots(struct head_start *h, size_t point)
{
    const struct schedule *s = &h->schedule;
    struct range before = {0};
    char dir[DSDN_CHECKPOINT_PATH];
    int rc = DSDN_OK;
    for (size_t at = s->first; !rc && at < point; at = s->slots[at].end)
        rc = range_join(&before, &s->slots[at].range, NULL);
    (void)derived_log(&s->slots[point].worker, dir);
    if (!rc) series_adopt(&h->assembly.snapshots, &before, dir, h->assembly.stop.settled.next);
    range_free(&before);
}

static int take_slot(struct head_start *h, size_t point, struct dsdn_error *error)
{
    const struct slot *slot = &h->schedule.slots[point];
    const bool ends_log = slot_has_finished(slot);
    const struct stop *stop = ends_log ? &slot->outcome->stop : &slot->stop;
    struct range rest = {0};
    if (stop->header.height <= h->assembly.stop.header.height) return DSDN_OK;
    const struct range *range = ends_log ? &rest : &slot->range;
    int rc = ends_log ? worker_read_range(&slot->worker, &rest, error) : DSDN_OK;
    if (!rc) rc = schedule_confirm_reposts(&h->schedule, range, error);
    if (!rc) rc = assembly_extend(&h->assembly, &slot->worker, stop, range, error);
    if (!rc) take_snapshots(h, point);
    range_free(&rest);
    return rc;
}

static int take_chain(void *self, struct dsdn_error *error)
{
    struct head_start *h = self;
    const struct schedule *s = &h->schedule;
    if (h->division.peers) h->division.peers->shared->idle(h->division.peers);
    for (size_t point = s->first;; point = s->slots[point].end) {
        const int rc = take_slot(h, point, error);
        if (rc || point == s->front) return rc;
        worker_remove_scratch(&s->slots[point].worker);
    }
}

/* ---- the attempt ---- */

static int run_ranges(struct head_start *h, struct dsdn_error *error)
{
    struct height_source *peers = h->division.peers;
    struct dsdn_error why = DSDN_ERROR_INIT;
    h->schedule.after_news = take_chain;
    h->schedule.self = h;
    int rc = peers ? peers->shared->introduce(peers, &why) : DSDN_OK;
    if (!rc) rc = schedule_run(&h->schedule, &why);
    schedule_gather_warnings(&h->schedule);
    const uint64_t height = h->assembly.stop.header.height;
    if (rc == DSDN_E_INTERRUPTED) return dsdn_fail(error, rc, "interrupted at height %" PRIu64, height + 1);
    schedule_tell(&h->schedule, "continuing", rc ? &why : NULL);
    return DSDN_OK;
}

int head_start(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source,
               const struct anchor *trusted, bool *given, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct head_start *h = calloc(1, sizeof *h);
    if (!h) return DSDN_OK;
    int unfit = assembly_is_possible(in->dir)
                    ? division_open_followed(&h->division, in, genesis, source, &trusted->header, &why)
                    : dsdn_fail(&why, DSDN_E_EXISTS, "a saved log is continued in one pass");
    if (!unfit) unfit = assembly_open(&h->assembly, &h->division, trusted->kind, &why);
    if (!unfit) unfit = schedule_begin(&h->schedule, &h->division, o, 0, h->division.points.cnt, &why);
    if (unfit && o->checkpoints)
        (void)fprintf(o->err, "dsdn-replay: warning: no checkpoint is used: %s\n", why.message);
    const int rc = unfit ? DSDN_OK : run_ranges(h, error);
    *given = !unfit;
    in->applied += h->assembly.stop.settled.next;
    schedule_end(&h->schedule);
    assembly_close(&h->assembly);
    division_close(&h->division);
    free(h);
    return rc;
}
