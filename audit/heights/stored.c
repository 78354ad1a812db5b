/* stored.c: an archive or a data directory against the Celestia proofs that it keeps.
 *
 * A recording claims to be canonical, so whatever its proofs fail to show is a gap in the verdict.  The proofs that
 * a daemon keeps, in its data directory or an export of it, claim nothing: they may be pruned, or lag behind its
 * log.  They raise the assurance as far as they go, and fail the run only if they are false or contradict the log. */
#include "audit/derive/celestia.h"
#include "audit/heights/bookmark.h"
#include "audit/heights/compare.h"
#include "audit/heights/confirm.h"
#include "audit/heights/proof_source.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

struct audit {
    struct input *in;
    struct input derived; /* has the follower's directory, and borrows the batches of `in` */
    struct proof_source_options trust;
    struct height_source *proofs; /* NULL: there are none */
    struct bookmark bookmark;     /* of the run that is continued */
    bool confirmed;               /* the trusted heights vouch for all that its follower has had */
    struct comparison comparison;
    struct place to;
};

/* ---- the follower's directory ---- */

static bool kept_directory(const struct audit_options *o, char dir[INPUT_DIR_MAX])
{
    return o->state && snprintf(dir, INPUT_DIR_MAX, "%s/progress.log", o->state) < (int)INPUT_DIR_MAX;
}

static bool can_resume(const struct audit_options *o)
{
    return !o->receipts && !o->reexecute && !o->preconfirmation && !o->cosigners && !o->key && o->repeat <= 1;
}

/* A --state that cannot be written matters only after an interruption, which then says so. */
static int open_directory(struct audit *a, struct dsdn_error *error)
{
    const struct audit_options *o = a->in->options;
    char *dir = a->derived.dir;
    if (!can_resume(o) || !kept_directory(o, dir)) return log_directory(&a->derived, NULL, error);
    a->in->made_state |= mkdir(o->state, 0777) == 0;
    if (!a->bookmark.file) temporary_remove(dir);
    return mkdir(dir, 0777) == 0 || errno == EEXIST ? DSDN_OK : log_directory(&a->derived, NULL, error);
}

void stored_forget(const struct input *in)
{
    char dir[INPUT_DIR_MAX];
    if (!kept_directory(in->options, dir)) return;
    temporary_remove(dir);
    if (in->made_state || in->options->resume) (void)rmdir(in->options->state); /* if nothing else is in it */
}

static void close_directory(struct audit *a, int rc)
{
    struct input *in = a->in;
    if (a->derived.temporary) {
        temporary_remove(a->derived.dir);
        return;
    }
    const struct da_facts *da = in->da;
    uint64_t followed = a->bookmark.followed;
    if (da && da->complete != DSDN_HEIGHT_NONE && da->complete > followed) followed = da->complete;
    bool sound = (!rc || rc == DSDN_E_INTERRUPTED) && da && !da->closed_end && a->comparison.equal_end >= da->settled;
    in->bookmarked = sound && followed && !bookmark_leave(a->derived.dir, followed, a->proofs, NULL);
    if (!in->bookmarked) stored_forget(in);
}

/* ---- what the proofs show ---- */

static uint64_t source_end(const struct input *in)
{
    return in->source->first + in->source->count;
}

static void explain_gap(const struct audit *a)
{
    struct da_facts *da = a->in->da;
    proof_source_explain(a->proofs, da->equal_end - a->in->source->first, da);
}

/* Whether the source has the canonical batches of a closed period.  The later ones do not matter then. */
static bool has_period(const struct audit *a)
{
    return a->in->da->closed_end && a->comparison.equal_end >= a->in->da->closed_end;
}

static int judge_recording(struct audit *a, struct dsdn_error *error)
{
    struct da_facts *da = a->in->da;
    int rc = comparison_end(&a->comparison, da->next, error);
    da->equal_end = a->comparison.equal_end;
    if (rc) return rc;
    if (a->to.kind != PLACE_HEIGHT) {
        if (da->equal_end < source_end(a->in)) explain_gap(a);
        return DSDN_OK;
    }
    da->gap[0] = 0;
    da->to_height = a->to.number;
    /* The replay skips signatures and ends at the last proven batch.  Without one, it would have no end. */
    return da->next ? DSDN_OK
                    : dsdn_fail(error, DSDN_E_INCOMPLETE,
                                "nothing was checked: the archive proves no batch at height %llu or below",
                                (unsigned long long)a->to.number);
}

/* A batch that cannot be read or is not canonical is left to the replay first, which names its fault better. */
static void judge_kept(struct audit *a)
{
    struct da_facts *da = a->in->da;
    const struct comparison *c = &a->comparison;
    bool faulty = comparison_end(&a->comparison, da->next, NULL) != DSDN_OK;
    da->equal_end = c->equal_end;
    da->gap[0] = 0;
    if (faulty || da->equal_end < source_end(a->in)) explain_gap(a);
    /* A failover may displace batches that are not final, at a height whose proof is still to come. */
    if (c->differs && (!c->takeover || c->equal_end < da->settled)) da->differs = c->fault;
}

static int judge(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in;
    in->da->trust.exact_from = TRUST_ALL_HEIGHTS; /* a bookmark is continued only by the release that left it */
    if (has_period(a)) {
        in->da->equal_end = in->da->closed_end;
        in->da->gap[0] = 0;
        return DSDN_OK;
    }
    if (!in->kept_proofs) return judge_recording(a, error);
    judge_kept(a);
    return DSDN_OK;
}

/* A daemon's proofs show nothing, for a reason that is no fault of the log. */
static int do_without(struct input *in, const char *why, struct dsdn_error *error)
{
    input_drop_followed(in);
    int rc = input_facts(in, &in->genesis, error);
    if (!rc) (void)snprintf(in->da->gap, sizeof in->da->gap, "%.159s", why);
    return rc;
}

/* A failed audit rests on no header, and false headers prove no height. */
static void retract(struct audit *a, int rc)
{
    struct da_facts *da = a->in->da;
    uint64_t trusted_end;
    if (!da) return;
    int class = dsdn_error_exit(rc);
    if ((class == 3 || class == 4) && a->proofs->ops->conclude(a->proofs, DSDN_OK, da, &trusted_end, NULL)) {
        free(da);
        a->in->da = NULL;
        return;
    }
    da->trust = (struct trust){0};
    da->gap[0] = 0;
}

/* ---- the audit ---- */

static int open_proofs(struct audit *a, struct dsdn_error *error)
{
    const struct input *in = a->in;
    struct proof_stream *stream = NULL;
    char dir[INPUT_DIR_MAX];
    int rc = DSDN_OK;
    if (in->kind == INPUT_ARCHIVE)
        rc = archive_stream_open(in->source, &stream, error);
    else if (input_proofs_dir(in, dir))
        rc = store_stream_open(dir, in->genesis.event.da_start, a->trust.pin.header.height, &stream, error);
    a->trust.saved = a->bookmark.scan;
    return rc || !stream ? rc : proof_source_open(&a->trust, stream, &a->proofs, error);
}

static int follow(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in, *derived = &a->derived;
    bool recorded = !in->kept_proofs;
    *derived = (struct input){.options = in->options,
                              .kind = in->kind,
                              .source = in->source,
                              .watcher = &a->comparison.base,
                              .kept_proofs = in->kept_proofs};
    if (recorded && a->to.kind == PLACE_HEIGHT && a->to.number < a->proofs->last) a->proofs->last = a->to.number;
    int rc = open_directory(a, error);
    if (rc) return rc;
    comparison_begin(&a->comparison, in->source, in->watcher);
    rc = heights_follow(derived, &in->genesis, a->proofs, error);
    in->da = derived->da;
    conduct_free(&in->conduct);
    in->conduct = derived->conduct;
    in->followed = derived->followed;
    in->applied += derived->applied;
    if (!rc) rc = judge(a, error);
    /* The follower's state is of use if the replay would pass through it. */
    bool passed = in->da && !in->source->first && a->comparison.equal_end >= in->da->next;
    if (!in->watcher || !passed || (!recorded && a->to.kind)) input_drop_followed(in);
    close_directory(a, rc);
    verified_free(&in->verified);
    in->verified = a->comparison.verified;
    a->comparison.verified = (struct verified){0};
    comparison_free(&a->comparison);
    if (rc) retract(a, rc);
    return rc;
}

static int audit(struct audit *a, struct dsdn_error *error)
{
    struct proofs_read read;
    char why[160];
    int rc = open_proofs(a, error);
    if (rc || !a->proofs) return rc;
    proof_source_result(a->proofs, &read);
    uint64_t start = a->in->genesis.event.da_start;
    /* A source that rejects what was saved has read only its first header. */
    if (read.end != a->bookmark.scanned_end || read.end <= read.first + 1) bookmark_free(&a->bookmark);
    if (!a->in->kept_proofs || read.first <= start) {
        rc = follow(a, error);
    } else {
        (void)snprintf(why, sizeof why, "the proofs start at height %llu, but the log starts at height %llu",
                       (unsigned long long)read.first, (unsigned long long)start);
        rc = do_without(a->in, why, error);
    }
    proof_source_result(a->proofs, &read);
    a->confirmed = a->bookmark.followed < read.trusted_end && a->bookmark.followed <= a->proofs->last;
    height_source_close(a->proofs);
    a->proofs = NULL;
    return rc;
}

/* A continued run that fails may have been given other proofs than the interrupted one.  Only a whole run can tell. */
static int audit_or_continue(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in;
    struct dsdn_error failure = DSDN_ERROR_INIT;
    char dir[INPUT_DIR_MAX];
    in->continued = in->options->resume && kept_directory(in->options, dir) && bookmark_take(&a->bookmark, dir);
    if (!in->continued) return audit(a, error);
    int rc = audit(a, &failure);
    if (rc == DSDN_E_INTERRUPTED || !a->bookmark.file || (!rc && a->confirmed)) {
        if (rc) *error = failure;
        return rc;
    }
    bookmark_free(&a->bookmark);
    input_drop_followed(in);
    verified_free(&in->verified);
    free(in->da);
    in->da = NULL;
    return audit(a, error);
}

static struct confirmation confirmation_of(struct input *in, struct proofs_place *place, char dir[INPUT_DIR_MAX], struct trust *trust)
{
    const struct dsdn_ev_genesis_declared *g = &in->genesis.event;
    *place = (struct proofs_place){.options = in->options, .genesis = &in->genesis, .dir = input_proofs_dir(in, dir) ? dir : NULL};
    if (in->kind == INPUT_DA) place->days = in->name;
    if (in->kind == INPUT_ARCHIVE) place->archive = in->source;
    return (struct confirmation){.options = in->options,
                                 .trust = trust,
                                 .pins = &in->pins,
                                 .linker = {proof_source_link, place},
                                 .genesis = &in->genesis,
                                 .base = header_make(g->da_start, g->genesis_time, g->da_start_hash)};
}

int stored_confirm(struct input *in, struct dsdn_error *error)
{
    struct proofs_place place;
    char dir[INPUT_DIR_MAX];
    if (!in->da) return DSDN_OK;
    const struct confirmation c = confirmation_of(in, &place, dir, &in->da->trust);
    return confirm_pins(&c, error);
}

static int explain_failure(struct input *in, int rc, struct dsdn_error *error)
{
    struct proofs_place place;
    struct trust none = {0};
    char dir[INPUT_DIR_MAX];
    const struct confirmation c = confirmation_of(in, &place, dir, &none);
    return confirm_after_failure(&c, rc, error);
}

int stored_audit(struct input *in, bool kept_too, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    struct dsdn_error failure = DSDN_ERROR_INIT;
    char dir[INPUT_DIR_MAX];
    in->kept_proofs |= in->kind == INPUT_ARCHIVE ? archive_has_kept_proofs(in->source) : input_proofs_dir(in, dir);
    if (in->kept_proofs ? !kept_too : in->kind != INPUT_ARCHIVE) return DSDN_OK;
    struct audit *a = calloc(1, sizeof *a);
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    a->in = in;
    a->trust = (struct proof_source_options){.options = o, .genesis = &in->genesis, .stops_early = o->to != NULL};
    int rc = options_place("to", o->to, PLACE_SEQUENCE | PLACE_TIME | PLACE_HEIGHT, &a->to, &failure);
    if (!rc) rc = celestia_anchor(o, &in->genesis, &a->trust.pin, &failure);
    if (!rc) rc = audit_or_continue(a, &failure);
    bookmark_free(&a->bookmark);
    free(a);
    rc = rc ? explain_failure(in, rc, &failure) : stored_confirm(in, &failure);
    bool unchecked = dsdn_error_exit(rc) == 2 || dsdn_error_exit(rc) == 6;
    if (unchecked && in->kept_proofs) return do_without(in, failure.message, error);
    if (rc && error) *error = failure;
    return rc;
}
