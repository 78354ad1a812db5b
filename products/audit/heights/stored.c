/* stored.c: the Celestia proofs of an archive or a data directory, as the source of its log.
 *
 * However the proofs were stored, they only deliver heights, and the log is what a follower derives from them.  The
 * batches beside them are its cache (derive/proven_log.h).  One that differs is a fault.  Those that the proofs do
 * not reach are counted, and are read only if the plan takes signed batches. */
#include "products/audit/cache/derivation.h"
#include "products/audit/decide/words.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/bookmark.h"
#include "products/audit/heights/compare.h"
#include "products/audit/heights/confirm.h"
#include "products/audit/heights/proof_source.h"
#include "views/ledger_rules.h"
#include "views/modules/saved_state.h"

#include <inttypes.h>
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
    struct audit_options options; /* of the follower */
    struct proofs_start start;
};

/* ---- the follower's directory ---- */

static bool kept_directory(const struct audit_options *o, char dir[INPUT_DIR_MAX])
{
    return o->state && snprintf(dir, INPUT_DIR_MAX, "%s/progress.log", o->state) < (int)INPUT_DIR_MAX;
}

/* A --state that cannot be written matters only after an interruption, which then says so. */
static int open_directory(struct audit *a, struct dsdn_error *error)
{
    const struct audit_options *o = a->in->options;
    char *dir = a->derived.dir;
    if (!a->in->plan.can_resume || a->start.first || !kept_directory(o, dir)) return log_directory(&a->derived, NULL, error);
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

/* ---- the batches that count ---- */

int stored_choose_batches(struct input *in, uint64_t first, uint64_t equal_end, struct spill *spill, struct dsdn_error *error)
{
    struct da_facts *da = in->da;
    struct dsdn_source *stored = in->source;
    const struct place *to = &in->plan.to;
    const uint64_t stored_end = stored->first + stored->count;
    const bool has_proofs = da->complete != DSDN_HEIGHT_NONE;
    const bool has_period = da->closed_end || da->key_end.height || (has_proofs && to->kind == PLACE_HEIGHT && da->complete >= to->number);
    struct proven_extent proven = {first > stored->first ? first : stored->first, equal_end, da->next};
    if (da->closed_end) proven.end = da->closed_end + (to->kind == PLACE_TIME); /* with the batch that has closed it */
    if (proven.end < proven.first) proven.end = proven.cached_end = proven.first;

    if (!has_proofs || (in->plan.takes_signed && proven.first > stored->first))
        da->unproven = (struct unproven){stored->first, stored->count, .is_read = true};
    else if (!has_period && equal_end < stored_end)
        da->unproven = (struct unproven){equal_end, stored_end - equal_end, in->plan.takes_signed};
    if (proven.first || (da->unproven.is_read && equal_end < da->next)) input_drop_followed(in);
    const bool is_the_archive = in->kind == INPUT_ARCHIVE && proven.first == stored->first && proven.end == stored_end && equal_end >= stored_end;
    if (da->unproven.is_read || is_the_archive) return spill_free(spill), DSDN_OK;
    in->stored = stored;
    in->source = NULL;
    return proven_log_open(stored, spill, proven, &in->source, error);
}

/* Damage after a closed period does not concern it.  A failover may displace batches that are not final, at a height
 * whose proof is still to come. */
static int check_cache(struct audit *a, struct dsdn_error *error)
{
    const struct da_facts *da = a->in->da;
    struct comparison *c = &a->comparison;
    if (!da->closed_end) (void)comparison_end(c, da->next, NULL);
    const bool is_harmless = c->differs ? c->takeover && c->equal_end >= da->settled : da->closed_end && c->equal_end >= da->closed_end;
    const struct dsdn_error *fault = c->fault.code && !is_harmless ? &c->fault : &c->lost;
    return fail_as(fault->code, fault, error);
}

/* Nothing is proven, for a reason that is no fault of the log. */
static int prove_nothing(struct input *in, const char *why, struct dsdn_error *error)
{
    const struct conduct evidence = in->conduct;
    in->conduct = (struct conduct){0};
    const int rc = input_facts(in, &in->genesis, error);
    in->conduct = evidence;
    input_drop_followed(in);
    if (rc) return rc;
    (void)snprintf(in->da->gap, sizeof in->da->gap, "%.159s", why);
    for (enum pin pin = PIN_HEADER; pin <= PIN_WITNESS; pin++) (void)snprintf(in->pins.obstacles[pin], OBSTACLE_CAP, "%s", why);
    return DSDN_OK;
}

/* A failed audit rests on no header, and false headers prove no height. */
static void retract(struct audit *a, int rc)
{
    struct da_facts *da = a->in->da;
    uint64_t trusted_end;
    if (!da) return;
    if (is_false_or_damaged(rc) && a->proofs->ops->conclude(a->proofs, DSDN_OK, da, &trusted_end, NULL)) {
        free(da);
        a->in->da = NULL;
        return;
    }
    da->trust = (struct trust){0};
    da->gap[0] = 0;
}

/* ---- following ---- */

int stored_proofs_open(const struct input *in, uint64_t start, uint64_t pin_height, struct proof_stream **stream, struct dsdn_error *error)
{
    char dir[INPUT_DIR_MAX];
    *stream = NULL;
    if (in->kind == INPUT_ARCHIVE) return archive_stream_open(input_stored(in), stream, error);
    return input_proofs_dir(in, dir) ? store_stream_open(dir, start, pin_height, stream, error) : DSDN_OK;
}

static int open_proofs(struct audit *a, struct dsdn_error *error)
{
    struct proof_stream *stream = NULL;
    const uint64_t start = a->start.first ? a->start.origin.height : a->in->genesis.event.da_start;
    const int rc = stored_proofs_open(a->in, start, a->trust.pin.header.height, &stream, error);
    a->trust.saved = a->bookmark.scan;
    return rc || !stream ? rc : proof_source_open(&a->trust, stream, &a->proofs, error);
}

static void take_state(struct audit *a, struct dsdn_engine *engine, const struct dsdn_checkpoint_info *info, const char *path)
{
    const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(engine));
    (void)snprintf(a->start.state, sizeof a->start.state, "%s:%s", HEX(info->roots.state), path);
    a->start.origin = header_make(head->origin_height, 0, head->origin_hash);
    a->start.first = info->sequence;
}

/* The checkpoint of --from, or else the directory's oldest one, from which the proofs go on. */
static void find_state(struct audit *a, uint64_t first_height)
{
    const struct input *in = a->in;
    const struct dsdn_checkpoint_options restore = {.engine = &(struct dsdn_engine_options){0}, .threads = 1};
    struct dsdn_checkpoint_info info;
    struct dsdn_engine *engine = NULL;
    char path[DSDN_CHECKPOINT_PATH];
    if (in->plan.from.kind == PLACE_CHECKPOINT) {
        if (!dsdn_checkpoint_restore(in->catalogue, &restore, &dsdn_io_system, in->plan.from.path, &engine, &info, NULL))
            take_state(a, engine, &info, in->plan.from.path);
        dsdn_engine_free(engine);
        return;
    }
    for (uint64_t latest = in->source->first + in->source->count; in->store && latest; latest = info.sequence - 1) {
        if (saved_state_nearest(in->catalogue, &restore, in->store, in->dir, latest, &engine, &info, path)) return;
        const bool fits = info.origin_height >= first_height && info.sequence >= in->source->first && info.sequence;
        if (fits) take_state(a, engine, &info, path);
        dsdn_engine_free(engine);
        if (!fits) return;
    }
}

/* Afterwards a->proofs is NULL if they cannot be followed from any state. */
static int start_at_state(struct audit *a, uint64_t first_height, struct dsdn_error *error)
{
    height_source_close(a->proofs);
    a->proofs = NULL;
    bookmark_free(&a->bookmark);
    find_state(a, first_height);
    if (!a->start.first || a->start.origin.height < first_height) return DSDN_OK;
    a->options.trusted_state = a->start.state;
    a->trust.start = &a->start.origin;
    if (a->trust.pin.kind == ANCHOR_BASE)
        a->trust.pin = (struct anchor){a->start.origin, a->in->plan.from.kind == PLACE_CHECKPOINT ? ANCHOR_BASE : ANCHOR_SOURCE};
    return open_proofs(a, error);
}

static int follow(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in, *derived = &a->derived;
    *derived = (struct input){.options = &a->options,
                              .kind = in->kind,
                              .catalogue = in->catalogue,
                              .source = a->start.first ? NULL : in->source,
                              .watcher = &a->comparison.base};
    if (!in->plan.reads_stored) derived->plan = in->plan;
    const struct place *to = &derived->plan.to;
    if (to->kind == PLACE_HEIGHT && to->number < a->proofs->last) a->proofs->last = to->number;
    int rc = open_directory(a, error);
    if (rc) return rc;
    comparison_begin(&a->comparison, in->source, in->watcher);
    a->comparison.spills = !in->plan.reads_stored;
    rc = heights_follow(derived, &in->genesis, a->proofs, error);
    in->da = derived->da;
    conduct_free(&in->conduct);
    in->conduct = derived->conduct;
    in->followed = derived->followed;
    in->applied += derived->applied;
    if (!rc) rc = check_cache(a, error);
    if (!rc) {
        in->da->trust.exact_from = TRUST_ALL_HEIGHTS; /* a bookmark is continued only by the release that left it */
        proof_source_explain(a->proofs, in->da->next, in->da);
    }
    if (!in->watcher || in->plan.reads_stored || (rc && a->comparison.equal_end < (in->da ? in->da->next : UINT64_MAX))) input_drop_followed(in);
    close_directory(a, rc);
    verified_free(&in->verified);
    in->verified = a->comparison.verified;
    a->comparison.verified = (struct verified){0};
    if (rc) retract(a, rc);
    return rc;
}

static int audit(struct audit *a, struct dsdn_error *error)
{
    struct proofs_read read;
    char why[160];
    const uint64_t start = a->in->genesis.event.da_start;
    comparison_free(&a->comparison);
    a->comparison = (struct comparison){0};
    int rc = open_proofs(a, error);
    if (rc || !a->proofs) return rc;
    proof_source_result(a->proofs, &read);
    /* A source that rejects what was saved has read only its first header. */
    if (read.end != a->bookmark.scanned_end || read.end <= read.first + 1) bookmark_free(&a->bookmark);
    (void)snprintf(why, sizeof why, "the proofs start at height %" PRIu64 ", but the log starts at height %" PRIu64, read.first, start);
    if (read.first > start && (rc = start_at_state(a, read.first, error))) return rc;
    if (!a->proofs) return prove_nothing(a->in, why, error);
    rc = follow(a, error);
    if (!rc && a->in->plan.takes_signed && a->start.first > a->in->source->first) memcpy(a->in->da->gap, why, sizeof why);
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
    in->continued = in->options->resume && in->plan.can_resume && kept_directory(in->options, dir) && bookmark_take(&a->bookmark, dir);
    if (!in->continued) return audit(a, error);
    int rc = audit(a, &failure);
    if (rc == DSDN_E_INTERRUPTED || !a->bookmark.file || (!rc && a->confirmed)) return fail_as(rc, &failure, error);
    bookmark_free(&a->bookmark);
    input_drop_followed(in);
    verified_free(&in->verified);
    free(in->da);
    in->da = NULL;
    return audit(a, error);
}

static int recall_or_audit(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in;
    struct answer kept = {0};
    const bool is_known = derivation_recall(&kept, in, &a->trust.pin, &a->start);
    const int rc = is_known ? DSDN_OK : audit_or_continue(a, error);
    const uint64_t hashed_end = in->verified.first + in->verified.hashes.len / 32;
    if (is_known)
        a->comparison = (struct comparison){.source = in->source, .equal_end = hashed_end};
    else if (!rc && proven_whole(in->da) && a->comparison.equal_end == hashed_end &&
             (!a->comparison.spill || (!in->da->closed_end && hashed_end >= in->da->next))) /* what it has spilled was rolled back */
        derivation_keep(&kept, in, &a->start);
    dsdn_buffer_free(&kept.text);
    return rc;
}

int stored_confirm(struct input *in, int rc, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &in->genesis.event;
    struct trust none = {0};
    char dir[INPUT_DIR_MAX];
    if (!rc && !in->da) return DSDN_OK;
    struct proofs_place place = {.options = in->options, .genesis = &in->genesis, .dir = input_proofs_dir(in, dir) ? dir : NULL};
    if (in->kind == INPUT_DA) place.days = in->name;
    if (in->kind == INPUT_ARCHIVE) place.archive = input_stored(in);
    const struct confirmation c = {.options = in->options,
                                   .trust = rc ? &none : &in->da->trust,
                                   .pins = &in->pins,
                                   .linker = {proof_source_link, &place},
                                   .genesis = &in->genesis,
                                   .base = header_make(g->da_start, g->genesis_time, g->da_start_hash)};
    return rc ? confirm_after_failure(&c, rc, error) : confirm_pins(&c, error);
}

static int follow_and_confirm(struct audit *a, struct dsdn_error *error)
{
    struct input *in = a->in;
    struct dsdn_error failure = DSDN_ERROR_INIT;
    int rc = celestia_anchor(in->options, &in->genesis, &a->trust.pin, &failure);
    if (!rc) rc = recall_or_audit(a, &failure);
    rc = stored_confirm(in, rc, &failure);
    const bool could_not_read = dsdn_error_exit(rc) == 2 || dsdn_error_exit(rc) == 6;
    if (could_not_read && in->plan.takes_signed) return prove_nothing(in, failure.message, error);
    if (rc) return *error = failure, rc;
    /* The directory's own checkpoint has named the first header, so it takes a witness to make that Celestia's. */
    struct trust *trust = a->start.first && in->da ? &in->da->trust : NULL;
    if (trust && trust->anchor.kind == ANCHOR_SOURCE && trust_witnessed(trust) >= a->start.origin.height) trust->anchor.kind = ANCHOR_BASE;
    return DSDN_OK;
}

/* A ledger's native past was replayed with a module from the stored batches, so those that count must have it too. */
static int confirm_module(const struct audit *a, struct dsdn_error *error)
{
    const struct input *in = a->in;
    struct ledger_rules found = {0};
    if (!catalogue_check(&in->genesis, NULL)) return DSDN_OK;
    const struct dsdn_rules *used = (in->catalogue->rules->past ? in->catalogue->rules->past : in->catalogue)->rules;
    if (*a->start.state) (void)ledger_rules_of_checkpoint(&found, strchr(a->start.state, ':') + 1);
    ledger_rules_of_source(&found, in->source, 0);
    return found.first && dsdn_equal32(found.first->rules->identity, used->identity) ? DSDN_OK : catalogue_check(&in->genesis, error);
}

int stored_derive(struct input *in, struct dsdn_error *error)
{
    const struct audit_options *o = in->options;
    const struct audit_plan *plan = &in->plan;
    if ((in->kind != INPUT_ARCHIVE && in->kind != INPUT_LOG) || !genesis_on_celestia(&in->genesis)) return DSDN_OK;
    if (plan->reads_stored && plan->needs_proofs && in->kind == INPUT_LOG)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "--follow reads no proofs from a directory; follow a ticket or celestia:URL, or pass --require authorised");
    if (!plan->reads_proofs) return DSDN_OK;
    struct audit *a = calloc(1, sizeof *a);
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    a->in = in;
    a->options = *o;
    a->options.trusted_state = NULL;
    a->options.follow = false;
    a->trust = (struct proof_source_options){.options = o, .genesis = &in->genesis, .stops_early = plan->to.kind && !plan->reads_stored};
    int rc = follow_and_confirm(a, error);
    if (in->plan.reads_stored) {
        free(in->da);
        in->da = NULL;
        verified_free(&in->verified);
    } else if (!rc && in->da) {
        rc = stored_choose_batches(in, a->start.first, a->comparison.equal_end, a->comparison.spill, error);
        a->comparison.spill = NULL;
        if (!rc) rc = confirm_module(a, error);
    }
    if (!rc && a->comparison.source && in->source->count) rc = dsdn_source_seek(in->source, in->source->first, error);
    comparison_free(&a->comparison);
    bookmark_free(&a->bookmark);
    free(a);
    return rc;
}
