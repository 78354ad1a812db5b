/* follow.c: a source of heights through a follower. */
#include "products/audit/derive/celestia.h"
#include "products/audit/derive/session.h"
#include "products/audit/heights/closing.h"
#include "products/audit/heights/detour.h"
#include "products/audit/heights/kept.h"
#include "products/audit/heights/shared.h"
#include "products/audit/heights/watcher.h"

#include "log/reading_key.h"
#include "log/typed.h"
#include "net/clock.h"
#include "statemachine/checkpoint.h"
#include "statemachine/follow_guided.h"
#include "statemachine/follow_module.h"
#include "statemachine/settled.h"
#include "views/modules/saved_state.h"

#include <stdlib.h>

/* ---- opening a follower ---- */

/* The root that a state has to have: the one that is named; where validators vouch for it later, its own. */
static int trusted_root(const struct audit_options *options, const char *trusted, struct dsdn_follow_options *o,
                        uint8_t root[32], struct dsdn_error *error)
{
    struct dsdn_checkpoint_info info;
    if (!trusted) return DSDN_OK;
    o->trusted_root = root;
    if (!options->trusted_validators) {
        if (!dsdn_follow_read_trusted(trusted, root, &o->trusted))
            return dsdn_fail(error, DSDN_E_USAGE,
                             "--trusted-state expects ROOT:FILE (64 hex digits), not \"%.100s\"", trusted);
        return dsdn_typed_keep(&o->trusted, UINT64_MAX - 1, error);
    }
    if (!options->trusted_header || strcmp(options->trusted_header, "node") == 0 || options->state)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--trusted-validators requires --trusted-header HEIGHT:HASH and cannot be used with --state, which saves "
            "only verified states");
    o->trusted = trusted;
    int rc = dsdn_typed_keep(&o->trusted, UINT64_MAX - 1, error);
    if (!rc) rc = dsdn_checkpoint_info(&dsdn_io_system, o->trusted, &info, error);
    if (!rc) memcpy(root, info.roots.state, 32);
    return rc;
}

/* *o has the catalogue, the directory, and whatever else only the caller knows.  `guide` may be NULL. */
static int open_follower(struct dsdn_follow_options o, const struct dsdn_follow_guide *guide, const struct dsdn_genesis *genesis,
                         const struct audit_options *options, const char *trusted, struct dsdn_follow **follow,
                         struct dsdn_error *error)
{
    uint8_t root[32];
    struct dsdn_follow_report report = {0};
    o.genesis = (struct dsdn_view){genesis->bytes, genesis->len};
    o.jobs = options_jobs(options);
    int rc = o.catalogue == catalogue_of_genesis(genesis) ? catalogue_check(genesis, error) : DSDN_OK;
    if (!rc) rc = trusted_root(options, trusted, &o, root, error);
    if (rc) return rc;
    o.hash_seed = conditions_make(options).hash_seed;
    const struct catalogue_module *module = catalogue_module(o.catalogue);
    rc = guide    ? dsdn_follow_open_guided(&o, guide, follow, &report, error)
         : module ? dsdn_follow_open_module(&o, module->hash, follow, &report, error)
                  : dsdn_follow_open(&o, follow, &report, error);
    if (!rc && o.trusted) saved_state_accept(o.catalogue, dsdn_follow_engine(*follow), o.trusted);
    if (!rc && report.record_lost && !options->quiet)
        (void)fprintf(options->err,
                      "dsdn-replay: %s: the record of the last final batch is damaged; reading all heights again\n",
                      o.dir);
    return rc;
}

int feed_follow(const char *dir, const struct dsdn_genesis *genesis, const struct audit_options *options,
                const char *trusted, struct dsdn_follow **follow, struct dsdn_error *error)
{
    const int rc = dsdn_reading_key_check(genesis, error);
    if (rc) return rc;
    return open_follower((struct dsdn_follow_options){.catalogue = catalogue_of_genesis(genesis), .dir = dir}, NULL, genesis, options, trusted, follow, error);
}

/* ---- one pass ---- */

enum { COMMIT_MS = 1000 }; /* of work that a crash may cost */

struct pass {
    struct input *in;
    const struct dsdn_genesis *genesis;
    struct height_source *source;
    struct feed feed;
    struct closing closing;
    struct evidence_file evidence; /* unless the log is temporary */
    bool was_kept;                 /* the follower comes from the previous look */
    uint64_t committed_ms;
    uint64_t asked_end;   /* the follower got or failed at no height from here on */
    uint64_t trusted_end; /* as the source concluded */
};

static int get_height(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct pass *p = self;
    int rc = p->source->ops->get(p->source, height, out, error);
    if (rc != DSDN_E_NOT_FOUND && height >= p->asked_end) p->asked_end = height + 1;
    return rc;
}

static void applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    struct pass *p = self;
    struct watcher *watcher = p->in->watcher;
    (void)engine; /* computing a root needs it writable */
    p->in->applied++;
    if (watcher) watcher->applied(watcher, dsdn_follow_engine(p->feed.follow), batch);
}

/* ---- a log that outlives the run ---- */

static struct dsdn_engine *restore(void *self, struct dsdn_store *log, uint64_t settled, const struct dsdn_engine_options *options)
{
    struct watcher *watcher = ((struct pass *)self)->in->watcher;
    return watcher && watcher->restore ? watcher->restore(watcher, log, settled, options) : NULL;
}

/* The record stays below whatever has not been saved, so that the next run meets it again. */
static int commit(struct pass *p, struct dsdn_error *error)
{
    int rc;
    if (p->feed.torn || p->in->da->alarm.code) {
        rc = dsdn_follow_sync(p->feed.follow, error);
    } else {
        struct dsdn_follow_status now;
        dsdn_follow_status(p->feed.follow, &now);
        finality_sync(p->closing.saved);
        rc = evidence_save(&p->evidence, now.complete, now.settled, error);
        if (!rc && p->in->detour) rc = ascent_sync(p->in->detour->ascent, error);
        if (!rc) rc = dsdn_follow_commit(p->feed.follow, error);
    }
    p->committed_ms = clock_ticks();
    return rc;
}

static int between_heights(void *self, struct dsdn_error *error)
{
    struct pass *p = self;
    struct watcher *watcher = p->in->watcher;
    const uint64_t want = dsdn_follow_want(p->feed.follow);
    if (watcher && watcher->between) watcher->between(watcher, p->feed.follow, want > p->feed.to ? 0 : p->feed.to - want + 1);
    return clock_ticks() - p->committed_ms < COMMIT_MS ? DSDN_OK : commit(p, error);
}

/* Without --genesis, it may be the source that has changed its network. */
static int refuse_other_network(const struct input *in, struct dsdn_error *error)
{
    return dsdn_fail_at(error, in->options->genesis ? DSDN_E_USAGE : DSDN_E_WRONG_GENESIS, in->dir, DSDN_NO_OFFSET,
                        "the source belongs to another network than the earlier runs with this --state; give each network its own directory");
}

/* Nothing has been read from the source yet, so the fault is the directory's.  A directory without the file
 * `ascent` may be no audit's, and is never replaced. */
static int refuse_damaged(struct input *in, struct dsdn_error *error)
{
    const struct dsdn_error cause = *error;
    if (in->detour->has_saved) detour_renew(in, "is damaged");
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, *cause.file ? cause.file : in->dir, DSDN_NO_OFFSET,
                        "the saved progress is damaged (%.250s); use an empty directory", cause.message);
}

static bool is_damage(const struct input *in, int rc, const struct dsdn_error *error)
{
    const bool concerns_trusted_state = in->options->trusted_state && strncmp(error->file, in->dir, strlen(in->dir)) != 0;
    if (!in->detour || concerns_trusted_state) return false;
    return is_false_or_damaged(rc) || (rc == DSDN_E_NOT_FOUND && in->detour->has_saved);
}

/* A follower has the genesis from its caller, so it does not notice if the directory's copy is damaged. */
static int check_saved_genesis(const struct pass *p, struct dsdn_error *error)
{
    struct dsdn_source *log = NULL;
    int rc = dsdn_store_source(dsdn_follow_store(p->feed.follow), &log, error);
    if (!rc && (log->genesis.len != p->genesis->len || memcmp(log->genesis.bytes, p->genesis->bytes, p->genesis->len) != 0))
        rc = dsdn_fail(error, DSDN_E_CHECKSUM, "genesis.bin is not the network's genesis");
    dsdn_source_close(log);
    return rc;
}

static int open_saved(struct pass *p, struct dsdn_follow_options o, struct dsdn_error *error)
{
    struct input *in = p->in;
    const struct catalogue_module *module = catalogue_module(o.catalogue);
    const struct dsdn_follow_guide guide = {.module = module ? module->hash : NULL, .restore = in->kept ? NULL : restore};
    if (in->kept) o.applied = NULL; /* nobody watches a look, and its follower outlives this pass */
    p->evidence = (struct evidence_file){.dir = in->dir, .conduct = &in->conduct, .headers = &p->feed.headers};
    memcpy(p->evidence.genesis, p->genesis->hash, 32);
    if (module) memcpy(p->evidence.module, module->hash, 32);
    if (in->kept) p->feed.follow = kept_take(in->kept, in->dir, p->genesis->hash, p->feed.to);
    p->was_kept = p->feed.follow != NULL;
    int rc = p->was_kept ? DSDN_OK : open_follower(o, &guide, p->genesis, in->options, in->options->trusted_state, &p->feed.follow, error);
    if (rc == DSDN_E_WRONG_GENESIS && in->detour) detour_leave_empty(in);
    if (rc == DSDN_E_WRONG_GENESIS && in->detour && in->options->verify && error && strcmp(error->file, in->dir) == 0) return refuse_other_network(in, error);
    if (!rc && in->detour && in->detour->has_saved && !p->was_kept) rc = check_saved_genesis(p, error);
    if (rc && rc != DSDN_E_WRONG_GENESIS && error && is_damage(in, rc, error)) return refuse_damaged(in, error);
    if (rc == DSDN_E_INCOMPLETE && in->options->verify && !in->options->trusted_state) detour_renew(in, "has lost the state that it starts from");
    if (!rc) temporary_remove(DSDN_FILE_IN(in->dir, RANGES_HOME)); /* that a killed run has left */
    if (!rc) rc = evidence_load(&p->evidence, p->feed.follow, error);
    if (p->evidence.damage.code && !in->options->quiet)
        (void)fprintf(in->options->err, "dsdn-replay: %s: %s\n", p->evidence.damage.file, p->evidence.damage.message);
    return rc ? rc : detour_check(in, p->feed.follow, &p->evidence, p->feed.to, error);
}

static int feed_saved(struct pass *p, struct dsdn_error *error)
{
    p->feed.fed = between_heights;
    p->committed_ms = clock_ticks();
    /* The source must still have the header at which the previous look ended, which ascent_pass compares. */
    int rc = p->was_kept ? get_height(p, p->feed.first - 1, &(struct dsdn_da_height){0}, error) : DSDN_OK;
    if (rc == DSDN_E_NOT_FOUND) rc = dsdn_fail(error, DSDN_E_AGAIN, "the source has fallen behind height %llu", (unsigned long long)p->feed.first - 1);
    if (!rc) rc = between_heights(p, error);
    if (!rc) rc = feed_run(&p->feed, error);
    int committed = commit(p, rc ? NULL : error);
    if (p->in->plan.to.kind == PLACE_HEIGHT) /* an earlier run may have read on */
        closing_drop_cases(&p->in->conduct, p->in->da->complete, p->in->da->settled);
    return rc ? rc : committed;
}

/* ---- the end of a period ---- */

static int conclude(struct pass *p, int rc, struct dsdn_error *error)
{
    struct input *in = p->in;
    const uint64_t needed = !rc && closing_is_done(&p->closing) ? in->da->complete + 1 : 0;
    p->source->closed_below = needed;
    if (needed && p->asked_end > needed) p->asked_end = needed;
    rc = p->source->ops->conclude(p->source, rc, in->da, &p->trusted_end, error);
    if (rc || (!in->options->verify && in->detour)) return rc;
    struct da_facts unused = *in->da; /* with --follow, the facts tell the next look where this one ended */
    const bool looks_again = in->options->follow && !(needed && in->kind == INPUT_DA);
    if (closing_apply(&p->closing, looks_again ? &unused : in->da, &in->conduct)) return DSDN_OK;
    if (!in->detour || in->detour->route != ROUTE_SAVED || in->options->given || in->options->follow) return DSDN_OK; /* all that was read counts */
    detour_renew(in, "does not record when the batch of --to became final");
    return dsdn_fail(error, DSDN_E_USAGE, "the saved progress %s", in->detour->why);
}

/* ---- following ---- */

int input_facts(struct input *in, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    conduct_free(&in->conduct);
    if (!in->da) in->da = malloc(sizeof *in->da);
    if (!in->da) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    *in->da = (struct da_facts){
        .da_start = genesis->event.da_start, .start = DSDN_HEIGHT_NONE, .complete = DSDN_HEIGHT_NONE};
    return DSDN_OK;
}

static enum dsdn_follow_scratch scratch(const struct input *in)
{
    if (!in->temporary) return DSDN_FOLLOW_DURABLE;
    if (in->source) return DSDN_FOLLOW_SCRATCH_STATE;
    /* Whoever does not replay from the genesis needs the checkpoints and their index. */
    const bool is_audit = in->options->verify && input_is_of_run(in) && !in->options->given;
    return (in->watcher || is_audit) && !in->options->trusted_state ? DSDN_FOLLOW_SCRATCH_LOG : DSDN_FOLLOW_DURABLE;
}

/* Each question opens the log in --state again. */
static bool is_short_lived(const struct input *in)
{
    const struct audit_options *o = in->options;
    return o->state && !o->verify && !o->no_cache && !o->given && !in->watcher && !in->source;
}

static int open_pass(struct pass *p, struct dsdn_error *error)
{
    struct input *in = p->in;
    struct watcher *watcher = in->watcher;
    struct dsdn_follow_options o = {.catalogue = catalogue_of_genesis(p->genesis), .dir = in->dir, .scratch = scratch(in), .applied = applied, .self = p};
    if (in->catalogue && catalogue_check(p->genesis, NULL)) o.catalogue = in->catalogue; /* stored.c confirms it */
    o.short_lived = is_short_lived(in);
    if (watcher) watcher->opening(watcher, p->genesis, &o);
    int rc = in->temporary ? open_follower(o, NULL, p->genesis, in->options, in->options->trusted_state, &p->feed.follow, error) : open_saved(p, o, error);
    if (!rc && watcher) watcher->opened(watcher, dsdn_follow_engine(p->feed.follow));
    if (!rc) rc = closing_begin(&p->closing, in, p->feed.follow, error);
    if (rc) return rc;
    rc = p->source->ops->begin ? p->source->ops->begin(p->source, p->feed.follow, error) : DSDN_OK;
    const bool contradicts = dsdn_error_exit(rc) == 3; /* which ascent_conclude explains */
    if (rc && rc != DSDN_E_INTERRUPTED && !contradicts && closing_is_done(&p->closing))
        detour_renew(in, "ends after --to, in a part of the source that cannot be read");
    return rc;
}

/* An alarm is not saved, and must be met again. */
static void close_pass(struct pass *p, int rc)
{
    const struct input *in = p->in;
    closing_end(&p->closing);
    if (!rc && in->kept && p->source->is_live && in->detour->route == ROUTE_SAVED && !in->da->alarm.code && (p->was_kept || in->da->heights))
        kept_put(in->kept, p->feed.follow, in->dir, p->genesis->hash);
    else
        dsdn_follow_close(p->feed.follow);
}

static int follow_to(struct pass *p, uint64_t last, struct dsdn_error *error)
{
    struct input *in = p->in;
    const struct audit_options *o = in->options;
    struct progress progress = {0};
    int rc = input_facts(in, p->genesis, error);
    struct feed *feed = &p->feed;
    *feed = (struct feed){.options = o, .to = last, .get = get_height, .self = p, .progress = &progress, .facts = in->da,
                          .closing = &p->closing, .conduct = &in->conduct};
    feed->headers.watcher = in->watcher;
    feed->genesis = p->genesis;
    feed->may_end_with_key = true;
    feed->source = p->source;
    feed->day_copy = in->day_copy;
    feed->without_root = !input_is_of_run(in);
    p->asked_end = 0;
    p->trusted_end = UINT64_MAX;
    if (!rc) rc = open_pass(p, error);
    if (!rc) {
        feed->first = dsdn_follow_want(feed->follow);
        progress_start(&progress, o, in->source ? "auditing" : "following",
                       feed->first <= last && last != UINT64_MAX ? last + 1 - feed->first : 0);
        rc = in->temporary ? feed_run(feed, error) : feed_saved(p, error);
        rc = conclude(p, rc, error);
    }
    if (in->detour && in->da) rc = ascent_conclude(in->detour->ascent, in, p->source, p->closing.saved, rc, error);
    if (!rc && is_short_lived(in)) rc = dsdn_settled_save(feed->follow, error);
    if (in->watcher && (!rc || rc == DSDN_E_INTERRUPTED) && feed->follow) in->followed = dsdn_follow_take_engine(feed->follow);
    close_pass(p, rc);
    signed_headers_free(&feed->headers);
    feed->progress = NULL;
    return rc;
}

int heights_follow(struct input *in, const struct dsdn_genesis *genesis, struct height_source *source,
                   struct dsdn_error *error)
{
    struct pass p = {.in = in, .genesis = genesis, .source = source};
    struct dsdn_error first = DSDN_ERROR_INIT;
    int rc = follow_to(&p, source->last, &first);
    if (rc == DSDN_E_INTERRUPTED || p.asked_end <= p.trusted_end) return fail_as(rc, &first, error);
    input_drop_followed(in);
    log_directory_clear(in->dir);
    return follow_to(&p, p.trusted_end ? p.trusted_end - 1 : 0, error);
}
