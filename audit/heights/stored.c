/* stored.c: an archive or a data directory against the Celestia proofs that it keeps. */
#include "audit/celestia.h"
#include "audit/heights/bookmark.h"
#include "audit/heights/compare.h"

#include "log/text/plural.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct audit {
    struct input *in;
    struct input derived; /* has the follower's directory, and borrows the batches of `in` */
    struct height_source *proofs;
    struct bookmark bookmark;
    struct comparison comparison;
    struct place to;
    uint64_t pin_height;
    uint8_t pin_hash[32];
};

/* ---- the proofs ---- */

struct archive_heights {
    struct height_source base;
    struct proofs *proofs;
};

static int archive_get(struct height_source *s, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    return proofs_get(((struct archive_heights *)s)->proofs, height, out, error);
}

static int archive_conclude(struct height_source *s, int rc, struct da_facts *facts, uint64_t *trusted_end, struct dsdn_error *error)
{
    uint64_t first, end;
    (void)facts, (void)error;
    proofs_result(((struct archive_heights *)s)->proofs, &first, &end, trusted_end);
    return rc;
}

static void archive_close(struct height_source *s)
{
    proofs_close(((struct archive_heights *)s)->proofs);
    free(s);
}

/* a->proofs stays NULL if there are none. */
static int open_proofs(struct audit *a, struct dsdn_error *error)
{
    static const struct height_source_ops ops = {NULL, archive_get, archive_conclude, archive_close};
    struct input *in = a->in;
    struct proofs *proofs = NULL;
    uint64_t first, end, trusted_end;
    if (in->kind != INPUT_ARCHIVE) return DSDN_OK;
    int rc = celestia_pin(in->options, &in->genesis, &a->pin_height, a->pin_hash, error);
    if (!rc) rc = proofs_open(in->options, in->source, &in->genesis, a->pin_height, a->pin_hash, &proofs, error);
    if (rc || !proofs) return rc;
    struct archive_heights *h = malloc(sizeof *h);
    if (!h) return proofs_close(proofs), dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    proofs_result(proofs, &first, &end, &trusted_end);
    *h = (struct archive_heights){{&ops, end - 1}, proofs};
    a->proofs = &h->base;
    return DSDN_OK;
}

/* ---- the follower's directory ---- */

static bool kept_directory(const struct audit_options *o, char dir[INPUT_DIR_MAX])
{
    return o->state && snprintf(dir, INPUT_DIR_MAX, "%s/progress.log", o->state) < (int)INPUT_DIR_MAX;
}

static bool can_resume(const struct audit_options *o)
{
    return !o->receipts && !o->reexecute && !o->cosigners && !o->key && o->repeat <= 1;
}

/* A --state that cannot be written matters only after an interruption, which then says so. */
static int open_directory(struct audit *a, struct dsdn_error *error)
{
    const struct audit_options *o = a->in->options;
    char *dir = a->derived.dir;
    if (!can_resume(o) || !kept_directory(o, dir)) return log_directory(&a->derived, NULL, error);
    a->in->made_state = mkdir(o->state, 0777) == 0;
    if (mkdir(dir, 0777) != 0 && errno != EEXIST) return log_directory(&a->derived, NULL, error);
    a->in->continued = bookmark_take(&a->bookmark, dir) && o->resume;
    if (!a->in->continued) {
        a->bookmark.saved.height = 0;
        log_directory_clear(dir);
    }
    return DSDN_OK;
}

void stored_forget(const struct input *in)
{
    char dir[INPUT_DIR_MAX];
    if (!kept_directory(in->options, dir)) return;
    temporary_remove(dir);
    if (in->made_state || in->options->resume) (void)rmdir(in->options->state); /* if nothing else is in it */
}

/* Evidence against the log is not saved, so a run that has seen any must start again. */
static void close_directory(struct audit *a, int rc)
{
    const struct da_facts *da = a->in->da;
    if (a->derived.temporary) {
        temporary_remove(a->derived.dir);
        return;
    }
    bool sound = (!rc || rc == DSDN_E_INTERRUPTED) && da && !da->found_cnt && a->comparison.equal_end >= da->settled;
    a->in->bookmarked = sound && !bookmark_leave(&a->bookmark, a->derived.dir, NULL);
    if (!a->in->bookmarked) stored_forget(a->in);
}

/* ---- what the proofs show ---- */

static void explain_gap(const struct audit *a, struct da_facts *facts)
{
    const struct proofs *proofs = ((struct archive_heights *)a->proofs)->proofs;
    uint64_t first, end, trusted_end, hole = proofs_hole(proofs);
    uint64_t equal = facts->equal_end - a->in->source->first;
    proofs_result(proofs, &first, &end, &trusted_end);
    unsigned long long unlinked = trusted_end > first ? trusted_end : first;
    if (first > facts->da_start) hole = facts->da_start; /* the first of all is a hole too */
    if (hole)
        (void)snprintf(facts->gap, sizeof facts->gap,
                       "height %llu has no proof, so height %llu and later heights are not linked to the trusted header",
                       (unsigned long long)hole, unlinked);
    else if (trusted_end < end)
        (void)snprintf(facts->gap, sizeof facts->gap,
                       "heights %llu to %llu are not linked to the trusted header (--trusted-header)", unlinked,
                       (unsigned long long)end - 1);
    else
        (void)snprintf(facts->gap, sizeof facts->gap, "the proofs cover heights %llu to %llu, which contain only %s",
                       (unsigned long long)first, (unsigned long long)end - 1, COUNTED(equal, "batch", "batches"));
}

static int judge_archive(struct audit *a, struct dsdn_error *error)
{
    const struct input *in = a->in;
    struct da_facts *da = in->da;
    int rc = comparison_end(&a->comparison, da->next, error);
    da->equal_end = a->comparison.equal_end;
    if (rc) return rc;
    /* The replay skips signatures and ends at the last proven batch.  Without one, it would have no end. */
    if (a->to.kind == PLACE_HEIGHT && !da->next)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "nothing was checked: the archive proves no batch at height %llu or below",
                         (unsigned long long)a->to.number);
    if (a->to.kind == PLACE_HEIGHT)
        da->to_height = a->to.number;
    else if (da->equal_end < in->source->first + in->source->count || a->bookmark.trusted_end <= a->proofs->last)
        explain_gap(a, da);
    return DSDN_OK;
}

static void note_anchor(const struct audit *a, struct da_facts *da)
{
    /* A genesis that only an archive names pins nothing. */
    da->anchored = a->pin_height && a->in->options->genesis;
    da->source = da->anchored ? DSDN_ANCHOR_PINNED : DSDN_ANCHOR_NODE;
    da->header_height = a->pin_height;
    memcpy(da->header_hash, a->pin_hash, 32);
}

/* ---- the audit ---- */

static int follow(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in, *derived = &a->derived;
    if (a->to.kind == PLACE_HEIGHT && a->to.number < a->bookmark.base.last) a->bookmark.base.last = a->to.number;
    int rc = heights_follow(derived, &in->genesis, &a->bookmark.base, error);
    if (rc != DSDN_E_INTERRUPTED && !bookmark_confirmed(&a->bookmark)) {
        if (error) *error = (struct dsdn_error)DSDN_ERROR_INIT;
        input_drop_followed(derived);
        log_directory_clear(derived->dir);
        rc = heights_follow(derived, &in->genesis, &a->bookmark.base, error);
    }
    in->da = derived->da;
    in->followed = derived->followed;
    in->applied = derived->applied;
    return rc;
}

static int audit(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in;
    const struct audit_options *o = in->options;
    a->derived = (struct input){.options = o, .kind = in->kind, .source = in->source, .watcher = &a->comparison.base};
    bookmark_begin(&a->bookmark, a->proofs);
    comparison_begin(&a->comparison, in->source, in->watcher);
    int rc = open_directory(a, error);
    if (rc) return rc;
    rc = follow(a, error);
    if (!rc) rc = judge_archive(a, error);
    if (!rc) note_anchor(a, in->da);
    /* The follower's state is of use if a replay of the source would pass through it. */
    if (!in->watcher || !in->da || in->source->first || a->comparison.equal_end < in->da->next) input_drop_followed(in);
    close_directory(a, rc);
    comparison_free(&a->comparison);
    return rc;
}

int stored_audit(struct input *in, struct dsdn_error *error)
{
    struct audit *a = calloc(1, sizeof *a);
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    a->in = in;
    int rc = options_place("to", in->options->to, PLACE_SEQUENCE | PLACE_TIME | PLACE_HEIGHT, &a->to, error);
    if (!rc) rc = open_proofs(a, error);
    if (!rc && a->proofs) rc = audit(a, error);
    height_source_close(a->proofs);
    free(a);
    return rc;
}
