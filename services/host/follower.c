#include "services/host/follower.h"

#include "adapters/avail.h"
#include "adapters/p2p/heights.h"
#include "log/cpu.h"
#include "log/private_dir.h"
#include "log/reading_key.h"
#include "net/clock.h"
#include "roles/tables.h"
#include "services/host/checkpoints.h"
#include "services/host/companion.h"
#include "services/host/declared_root.h"
#include "services/host/light.h"
#include "services/host/log_damage.h"
#include "services/host/p2p/certified.h"
#include "services/host/p2p/heights.h"
#include "services/host/p2p/promises.h"
#include "services/host/p2p/proof_gaps.h"
#include "statemachine/behind.h"
#include "statemachine/follow_module.h"
#include "statemachine/state_dir.h"
#include "views/catalogues.h"
#include "statemachine/settled.h"
#include "views/modules/saved_state.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/random.h>

enum { HEIGHTS_AHEAD = 1024 }; /* that the follower is given at once */
enum { JOBS_MAX = 16 };        /* the heights that it holds keep no more threads busy */
enum { HEIGHTS_A_TURN = 64, HEIGHTS_A_SYNC = 1024, PATH_LEN = 4096, LOOK_MS = 250, SILENT_MS = 2000, REFUSED_MS = 3000 };

static int make_dir(char path[PATH_LEN], const char *dir, const char *name, struct dsdn_error *error)
{
    if (snprintf(path, PATH_LEN, "%s%s", dir, name) >= PATH_LEN)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    return dsdn_private_dir_make(path, error);
}

static int open_log(struct follower *f, const char *dir, struct dsdn_error *error)
{
    const char *trusted = f->options.trusted;
    uint8_t root[32];
    struct dsdn_follow_options follow = {.catalogue = catalogue_of_genesis(&f->genesis),
                                         .dir = dir,
                                         .genesis = {f->genesis.bytes, f->genesis.len},
                                         .keep_direct = f->options.keep_direct,
                                         .jobs = MIN(MAX(dsdn_cpu_usable(), 2), JOBS_MAX),
                                         .trusted_root = root,
                                         .advance = true,
                                         .attested = true,
                                         .attests = f->options.attests,
                                         .short_lived = f->options.short_lived,
                                         .applied = f->options.applied,
                                         .changes = f->options.changes,
                                         .self = f->options.self};
    follow.fingerprint = follow.catalogue->loaded && follow.keep_direct; /* a ledger's sequencer records it */
    if (trusted && !dsdn_follow_read_trusted(trusted, root, &follow.trusted))
        return dsdn_fail(error, DSDN_E_USAGE, "a trusted state must be given as ROOT:FILE (64 hex digits), not \"%.100s\"",
                         trusted);
    if (getrandom(&follow.hash_seed, sizeof follow.hash_seed, 0) != (ssize_t)sizeof follow.hash_seed)
        return dsdn_fail_errno(error, errno, "random bytes");
    /* A sequencer has checked that its module keeps all past results. */
    const struct catalogue_module *module = follow.keep_direct ? NULL : catalogue_module(follow.catalogue);
    int rc = module ? dsdn_follow_open_module(&follow, module->hash, &f->follow, &f->report, error)
                    : dsdn_follow_open(&follow, &f->follow, &f->report, error);
    if (!rc && follow.keep_direct) rc = saved_state_claim(follow.catalogue, follow.dir, error);
    if (!rc && trusted && module) saved_state_accept(follow.catalogue, dsdn_follow_engine(f->follow), follow.trusted);
    return rc ? rc : dsdn_follow_retain(f->follow, f->options.retention, error);
}

/* The store takes genesis.bin as it is, and only replays of old batches would notice that it has changed. */
static int check_stored_genesis(const struct follower *f, const char *log, struct dsdn_error *error)
{
    const struct dsdn_view stored = dsdn_store_genesis(dsdn_follow_store(f->follow));
    if (stored.len == f->genesis.len && memcmp(stored.bytes, f->genesis.bytes, stored.len) == 0) return DSDN_OK;
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, log, DSDN_NO_OFFSET, "genesis.bin differs from the network's genesis");
}

static int replace_log(struct follower *f, char log[PATH_LEN], const struct dsdn_error *why, struct dsdn_error *error)
{
    const struct follower_options *o = &f->options;
    char notice[LOG_DAMAGE_NOTICE_CAP];
    if (!o->replaced)
        return dsdn_fail_at(error, why->code, why->file, why->offset,
                            "%.130s; restore %.140s from a backup, or move only that folder away to have it read again", why->message, log);
    dsdn_follow_close(f->follow);
    f->follow = NULL;
    int rc = log_damage_set_aside(o->dir, why, notice, error);
    if (rc) return rc;
    o->replaced(o->self, notice);
    rc = make_dir(log, o->dir, "/log", error);
    return rc ? rc : open_log(f, log, error);
}

static int open_or_replace_log(struct follower *f, char log[PATH_LEN], struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = log_damage_check_mark(f->options.dir, &why);
    if (!rc) rc = open_log(f, log, &why);
    if (!rc && f->options.replaced) rc = check_stored_genesis(f, log, &why);
    if (rc && log_damage_prevents_opening(f->options.dir, &why)) return replace_log(f, log, &why, error);
    if (rc && error) *error = why;
    return rc;
}

static int mark_damage(const struct follower *f, int rc, struct dsdn_error *error)
{
    return f->options.replaced ? log_damage_mark(f->options.dir, rc, error) : rc;
}

/* How to reach the Celestia node; the result points to chain_id. */
static struct dsdn_primary_options node_options(const struct follower *f, char chain_id[64])
{
    const struct follower_options *o = &f->options;
    const struct dsdn_ev_genesis_declared *g = &f->genesis.event;
    memset(chain_id, 0, 64);
    memcpy(chain_id, g->da_chain_id.bytes, g->da_chain_id.len < 63 ? g->da_chain_id.len : 63);
    struct dsdn_primary_options primary = {.url = o->url,
                                           .token_file = o->token_file,
                                           .without_token = o->without_token,
                                           .without_tuning = o->without_tuning,
                                           .chain_id = chain_id,
                                           .poll_ms = o->poll_ms,
                                           .timeout_ms = o->timeout_ms,
                                           .subscribe = o->subscribe};
    memcpy(primary.ns, g->da_namespace, DSDN_NAMESPACE_LEN);
    return primary;
}

/* Who has its sources of heights and its proofs; NULL: it reads a Celestia node alone. */
static struct p2p *keeper_of(const struct follower *f)
{
    return f->keeper ? f->keeper : f->options.p2p;
}

static int open_sources(struct follower *f, struct dsdn_error *error)
{
    const struct follower_options *o = &f->options;
    const bool needs_keeper = o->keeps_proofs || (o->history_from && !o->p2p);
    int rc = needs_keeper ? p2p_open_keeper(f, o->keeps_proofs ? o->dir : NULL, &f->keeper, error) : DSDN_OK;
    return rc || !o->history_from ? rc : p2p_add_history(keeper_of(f), f, error);
}

static int open_primary(struct follower *f, const char *dir, struct dsdn_error *error)
{
    const struct follower_options *o = &f->options;
    struct p2p *p2p = keeper_of(f);
    char chain_id[64];
    struct dsdn_primary_options primary = node_options(f, chain_id);
    struct dsdn_follow_status status;
    dsdn_follow_status(f->follow, &status);
    primary.from = status.want;
    primary.trusted = join_trusted(&f->join, f->follow);
    primary.state_dir = dir;
    primary.pin.height = o->pin_height;
    memcpy(primary.pin.hash, o->pin_hash, 32);
    int rc = p2p ? p2p_open_primary(p2p, &primary, &f->da, error) : dsdn_primary_open(&primary, &f->da, error);
    f->router.layers[DSDN_DA_PRIMARY] = f->da;
    return rc;
}

static int open_layers(struct follower *f, const char *layers, struct dsdn_error *error)
{
    struct dsdn_shelf *shelf = f->fallback.shelf;
    fallback_close(&f->fallback);
    return fallback_open(&f->fallback, &f->router, layers, f->genesis.hash, f->follow, shelf, error);
}

const char *follower_layers(const struct follower *f)
{
    const struct follower_options *o = &f->options;
    return o->fallback && *o->fallback ? o->fallback : o->coordinators ? o->coordinators->fallback : "";
}

void follower_open_layers(struct follower *f)
{
    const char *layers = f->hold_fallback ? "" : follower_layers(f);
    if (strncmp(layers, f->layers, sizeof f->layers - 1) == 0) return;
    (void)snprintf(f->layers, sizeof f->layers, "%s", layers);
    if (open_layers(f, layers, NULL)) (void)open_layers(f, NULL, NULL); /* what a coordinator reported may be malformed */
}

int follower_open(struct follower *f, const struct follower_options *options, struct dsdn_error *error)
{
    char dir[PATH_LEN], log[PATH_LEN], primary[PATH_LEN];
    *f = (struct follower){.options = *options};
    f->join = (struct join){
        .dir = options->dir, .coordinators = options->coordinators, .switching = options->switching, .self = options->self};
    f->join.header = options->header;
    f->join.p2p = options->p2p;
    f->join.start = options->start;
    int rc = options->reading_key ? dsdn_reading_key_use_file(options->reading_key, error) : DSDN_OK;
    if (!rc) rc = dsdn_genesis_load(&f->genesis, &dsdn_io_system, options->genesis, error);
    if (!rc) rc = dsdn_reading_key_check(&f->genesis, error);
    if (!rc) rc = catalogue_check(&f->genesis, error);
    bool is_ledger = rc ? rc == DSDN_E_CATALOGUE || rc == DSDN_E_UPGRADE_REQUIRED : catalogue_of_genesis(&f->genesis)->rules != NULL;
    if ((is_ledger || f->genesis.is_private) && !options->any_catalogue)
        return dsdn_fail(error, DSDN_E_CATALOGUE, "this genesis is of a ledger with its own catalogue, not of a storage network; submit to it "
                                                  "with `dsdn send`, and read it with `dsdn-replay`. Native rules need --catalogue FILE.so");
    if (rc) return rc;
    if (!f->genesis.event.da_chain_id.len)
        return dsdn_fail(error, DSDN_E_USAGE, "the network of this genesis has no DA layer to follow");
    const struct dsdn_catalogue *catalogue = catalogue_of_genesis(&f->genesis);
    if (!options->any_catalogue && catalogue != catalogue_default())
        return dsdn_fail(error, DSDN_E_USAGE, "this program cannot follow a log of catalogue %s", catalogue->name);
    rc = make_dir(dir, options->dir, "", error);
    if (!rc) rc = make_dir(log, options->dir, "/log", error);
    if (!rc) rc = make_dir(primary, options->dir, "/primary", error);
    if (!rc) rc = open_or_replace_log(f, log, error);
    if (!rc) rc = open_sources(f, error);
    if (!rc) rc = open_primary(f, primary, error);
    if (!rc) f->cache = height_cache_open(dir, f->genesis.hash, HEIGHT_CACHE_BYTES);
    if (options->routes || options->shelf) height_cache_make_durable(f->cache); /* it signs batches */
    if (!rc) join_begin(&f->join, f->follow, options->url);
    f->fallback.shelf = options->shelf;
    (void)snprintf(f->layers, sizeof f->layers, "%s", options->fallback ? options->fallback : "");
    if (!rc) rc = open_layers(f, options->fallback, error);
    if (!rc && options->p2p && options->p2p->light && !options->p2p->soft) rc = promises_part.open(options->p2p, error);
    if (!rc && options->p2p) options->p2p->follower = f;
    return rc;
}

void follower_close(struct follower *f)
{
    if (f->options.p2p) f->options.p2p->follower = NULL;
    if (f->options.kept) checkpoints_close(f->options.kept);
    join_close(&f->join);
    fallback_close(&f->fallback);
    height_cache_close(f->cache);
    dsdn_buffer_free(&f->opened);
    dsdn_router_close(&f->router);
    p2p_close_keeper(f->keeper);
    if (f->follow) (void)dsdn_follow_sync(f->follow, NULL);
    dsdn_follow_close(f->follow);
    dsdn_genesis_free(&f->genesis);
    *f = (struct follower){.da = NULL};
}

/* Only the fallback layers and the p2p point into a follower. */
void follower_move(struct follower *to, struct follower *from)
{
    const struct fallback before = from->fallback;
    assert(!from->keeper);
    fallback_close(&from->fallback);
    *to = *from;
    *from = (struct follower){.da = NULL};
    to->fallback.shelf = before.shelf;
    *to->layers = 0;
    (void)open_layers(to, NULL, NULL); /* the next turn adds the layers, and only they can fail */
    to->fallback.peers_current = before.peers_current;
    if (to->options.p2p) to->options.p2p->follower = to;
}

static int tell_events(struct follower *f, struct dsdn_error *error)
{
    struct dsdn_follow_event e;
    struct p2p *p = f->options.p2p;
    int rc = DSDN_OK;
    while (dsdn_follow_event(f->follow, &e)) {
        f->unsynced = true;
        if (p && e.kind == DSDN_FOLLOW_APPLIED) soft_applied(p->soft, e.sequence, e.hash);
        if (f->options.event) f->options.event(f->options.self, &e);
        if (e.kind != DSDN_FOLLOW_HALTED || rc) continue;
        rc = e.error.code ? e.error.code : DSDN_E_UPGRADE_REQUIRED;
        if (error) *error = e.error;
    }
    if (p) p2p_update_soft(p, f);
    return rc;
}

int follower_tell_events(struct follower *f, struct dsdn_error *error)
{
    return tell_events(f, error);
}

/* Nodes that answer falsely, late or not at all may be other ones tomorrow. */
static bool may_pass(int code)
{
    return code == DSDN_E_AGAIN || code == DSDN_E_INCOMPLETE || dsdn_error_exit(code) == 3 ||
           code == DSDN_E_MALFORMED || code == DSDN_E_IO;
}

/* Trouble lasts until a height is read, or the node says that there is none: while a question is open nobody knows
 * whether it will fail like the one before.  A node that is away at the beginning is asked for long before it counts as
 * failing. */
static void judge(struct follower *f)
{
    bool behind = follower_behind(f);
    /* A follower that fallback layers keep current is not behind, but may still be unable to read a height that exists. */
    bool lacks_height = dsdn_follow_want(f->follow) <= dsdn_da_head(f->da).height;
    if (dsdn_router_watch_responses(&f->router, behind) && !behind && !lacks_height) f->why.code = 0;
    if (!f->why.code && dsdn_router_silence_ms(&f->router) > SILENT_MS)
        dsdn_fail(&f->why, DSDN_E_AGAIN, "no response from %s", f->da->name);
}

/* Every height of the primary comes through here, so all else sees a private ledger's batches in plain. */
static int read_primary(struct follower *f, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                        struct dsdn_error *error)
{
    int rc = dsdn_da_next(f->da, wait_ms, height, answer, error);
    if (rc) return rc;
    height->proof = height->step = (struct dsdn_view){NULL, 0}; /* as from the cache; reading ahead would copy them */
    rc = dsdn_height_open(&f->genesis, height, &f->opened, height, error);
    if (rc != DSDN_E_INCOMPLETE) return rc;
    f->beyond_key = (struct dsdn_da_head){height->height, height->time_ms};
    return rc;
}

/* That height may have been met while reading ahead, so the reader's last answer need not be about the key. */
static bool reaches_key_end(struct follower *f, uint64_t want)
{
    struct dsdn_da_height height = {.height = want, .time_ms = f->beyond_key.time_ms};
    f->is_past_key = want == f->beyond_key.height && dsdn_height_open(&f->genesis, &height, &f->opened, &height, &f->why);
    return f->is_past_key;
}

/* The reader fetches ahead, so once it is at work it goes on until the follower wants another height than its next. */
static int next_height(struct follower *f, uint64_t want, uint32_t wait_ms, struct dsdn_da_height *height,
                       enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    bool elsewhere = want != dsdn_da_wanted(f->da);
    if ((elsewhere || !f->reading) && height_cache_get(f->cache, want, height)) {
        f->reading = false;
        height->is_opened = f->genesis.is_private;
        (void)dsdn_router_watch_responses(&f->router, false);
        return DSDN_OK;
    }
    f->reading = true;
    int rc = elsewhere ? dsdn_da_seek(f->da, want, NULL, error) : DSDN_OK;
    return rc ? rc : read_primary(f, wait_ms, height, answer, error);
}

/* After a sync a restart begins at the cursor of the newest settled batch. */
static void prune_cache(struct follower *f)
{
    struct dsdn_follow_status log;
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    struct dsdn_header header;
    if (dsdn_follow_want(f->follow) / HEIGHT_CACHE_SPAN == f->pruned_at / HEIGHT_CACHE_SPAN) return;
    dsdn_follow_status(f->follow, &log);
    f->pruned_at = log.want;
    if (log.settled > log.first && !dsdn_store_read(dsdn_follow_store(f->follow), log.settled - 1, &buffer, &record, NULL) &&
        !dsdn_header_decode(record.batch, record.len, &header, NULL)) {
        height_cache_prune(f->cache, header.cursor.height);
        dsdn_da_release(f->da, header.cursor.height);
    }
    dsdn_buffer_free(&buffer);
}

static int trim_log(struct follower *f, struct dsdn_error *error)
{
    struct dsdn_store_info before, after;
    if (!f->options.retention.period_ms) return DSDN_OK;
    dsdn_store_info(dsdn_follow_store(f->follow), &before);
    int rc = dsdn_follow_trim(f->follow, error);
    dsdn_store_info(dsdn_follow_store(f->follow), &after);
    if (after.first_sequence != before.first_sequence && f->options.trimmed) f->options.trimmed(f->options.self, after.first_sequence);
    return rc;
}

/* What reading a height came to. */
struct reading {
    uint64_t height;
    int rc;
    enum dsdn_da_answer answer;
    struct dsdn_error why;
};

/* Gives the follower the later heights that the reader has ready, so that their batches are verified together.  A failure counts only if
 * the follower gets to that height in this turn; otherwise the reader is asked again. */
static void read_ahead(struct follower *f, struct reading *later)
{
    struct dsdn_da_height height;
    for (int i = 0; i < HEIGHTS_AHEAD && !later->rc; i++) {
        later->height = dsdn_follow_want_ahead(f->follow);
        if (later->height == dsdn_follow_want(f->follow) || later->height != dsdn_da_wanted(f->da)) return;
        later->rc = read_primary(f, 0, &height, &later->answer, &later->why);
        if (!later->rc && !dsdn_follow_ahead(f->follow, &height)) return;
    }
}

static void cache_height(struct follower *f, const struct dsdn_da_height *height)
{
    const uint64_t needed_from = f->backlog.head ? dsdn_follow_needed_from(f->follow) : 0;
    if (needed_from)
        height_cache_defer(f->cache, height, needed_from);
    else
        height_cache_put(f->cache, height);
}

/* A ledger's sequencer has nobody to ask for a checkpoint or a header. */
static bool asks_for_help(struct follower *f, struct reading *r)
{
    if (!f->options.keep_direct || !catalogue_of_genesis(&f->genesis)->rules) return join_failed(&f->join, r->answer, &r->why);
    const struct dsdn_error why = r->why;
    if (r->answer == DSDN_DA_PRUNED)
        dsdn_fail(&r->why, why.code, "%.260s; restart with --history-from and a recording, a mirror or the standby's URL, or with an archival node",
                  why.message);
    return false;
}

static int read_some(struct follower *f, uint32_t wait_ms, struct dsdn_error *error)
{
    struct dsdn_da_height height;
    struct reading r = {.answer = DSDN_DA_FUTURE, .why = DSDN_ERROR_INIT}, later = r;
    int rc = DSDN_OK;
    if (!wait_ms) wait_ms = 1; /* without waiting at all the reader sends and hears nothing */
    if (f->is_past_key) {
        clock_sleep(wait_ms); /* the owner's loop waits only here while it is behind */
        return DSDN_OK;
    }
    if (f->reading) read_ahead(f, &later);
    for (int i = 0; i < HEIGHTS_A_TURN && !rc; i++, wait_ms = 0) {
        uint64_t want = dsdn_follow_want(f->follow);
        if (want == DSDN_HEIGHT_NONE) break;
        const struct dsdn_da_height *waiting = dsdn_follow_next_ahead(f->follow);
        if (!waiting && later.rc && later.height == want)
            r = later;
        else if (!waiting)
            r.rc = next_height(f, want, wait_ms, &height, &r.answer, &r.why);
        if ((rc = r.rc)) {
            if (reaches_key_end(f, want)) break;
            bool failed = r.answer != DSDN_DA_FUTURE || rc != DSDN_E_AGAIN;
            if (failed && !asks_for_help(f, &r) && !may_pass(rc)) {
                if (error) *error = r.why;
                return rc;
            }
            /* Answers that fail verification also mean no progress, which must not pass for an outage. */
            if (failed && !(r.answer == DSDN_DA_TIMEOUT && dsdn_error_exit(f->why.code) == 3)) f->why = r.why;
            break;
        }
        if (!waiting && f->reading && dsdn_follow_ahead(f->follow, &height)) {
            read_ahead(f, &later);
            waiting = dsdn_follow_next_ahead(f->follow);
        }
        if (waiting) height = *waiting;
        f->why.code = 0;
        join_reset(&f->join);
        rc = dsdn_follow_height(f->follow, &height, error);
        if (!rc && f->options.any_catalogue && !f->options.compares_roots) rc = declared_root_check(f->follow, error);
        if (!rc) backlog_note(&f->backlog, &height);
        if (!rc && (waiting || f->reading)) cache_height(f, &height);
        if (!rc && f->options.height) f->options.height(f->options.self, &height);
        if (!rc) rc = tell_events(f, error);
        if (rc) return rc;
    }
    height_cache_flush(f->cache);
    bool more = !rc;
    /* While catching up, a sync after each turn would take longer than the reading. */
    uint64_t at = dsdn_follow_want(f->follow);
    if (!f->unsynced || (more && follower_behind(f) && at - f->synced_at < HEIGHTS_A_SYNC)) return DSDN_OK;
    f->synced_at = at;
    rc = dsdn_follow_sync(f->follow, error);
    if (!rc) rc = trim_log(f, error);
    f->unsynced = rc != 0;
    if (!rc) prune_cache(f);
    return rc ? rc : tell_events(f, error);
}

bool follower_away(const struct follower *f)
{
    if (f->light) return f->why.code != DSDN_OK;
    if (f->join.blocked && !f->join.refusal.code) return false;
    return f->why.code || !dsdn_router_works(&f->router, DSDN_DA_PRIMARY);
}

static int read_fallback(struct follower *f, struct dsdn_error *error)
{
    dsdn_router_watch_head(&f->router);
    follower_open_layers(f);
    int rc = fallback_resume(&f->fallback, error);
    bool away = f->prefer_fallback || (!f->options.routes && follower_away(f));
    if (!rc && f->fallback.cnt) rc = fallback_turn(&f->fallback, away, error);
    if (!rc && f->options.p2p && !f->join.starting) rc = p2p_certified_turn(f->options.p2p, &f->fallback, error);
    return rc ? rc : tell_events(f, error);
}

static int rejoin(struct follower *f, struct dsdn_error *error)
{
    bool moved;
    int rc = join_turn(&f->join, f->follow, &moved, error);
    if (f->join.blocked) join_explain(&f->join, &f->why);
    if (rc || !moved) return rc;
    struct dsdn_origin trusted = join_trusted(&f->join, f->follow);
    rc = dsdn_da_seek(f->da, dsdn_follow_want(f->follow), &trusted, error);
    if (rc) return rc;
    f->why.code = 0;
    memset(&f->router.primary, 0, sizeof f->router.primary);
    return DSDN_OK;
}

/* A reader of peers goes on from an expired header when nobody has offered a newer one. */
static int pass_expiry(struct follower *f, struct dsdn_error *error)
{
    char dir[PATH_LEN];
    bool refused = f->join.blocked && !f->join.pruned && f->join.refusal.code && !join_lacks_room(f->join.refusal.code);
    if (!f->da->from_peers || (!refused && !f->options.p2p->expired_open)) return DSDN_OK;
    (void)snprintf(dir, sizeof dir, "%s/primary", f->options.dir);
    p2p_record_expired(f->options.p2p, dir);
    if (!refused) return DSDN_OK;
    join_reset(&f->join);
    f->why.code = 0;
    return p2p_accept_expired(f->options.p2p, dir, error);
}

/* The log comes first: only a follower that has nothing to read does this. */
static void fill_proofs(const struct follower *f)
{
    struct p2p *keeper = keeper_of(f);
    char chain_id[64];
    if (!keeper || !f->options.url || !p2p_keeps_all_history(keeper) || f->why.code || follower_behind(f)) return;
    const struct dsdn_primary_options node = node_options(f, chain_id);
    if (!dsdn_avail_chain(chain_id)) proof_gaps_turn(keeper, &node, f->genesis.event.da_start);
}

/* A new follower would otherwise replay years of history from its peers, although they offer a checkpoint. */
static void prefer_checkpoint(const struct follower *f)
{
    struct dsdn_store_info log;
    if (!f->options.url || !f->options.p2p || !f->options.p2p->heights) return;
    dsdn_store_info(dsdn_follow_store(f->follow), &log);
    heights_prefer_checkpoint(f->options.p2p->heights, !log.next_sequence && !f->join.refusal.code);
}

/* Tells the log, the sources of heights and the checkpoints for newcomers whether the follower is far behind. */
static int judge_backlog(struct follower *f, bool has_read, struct dsdn_error *error)
{
    const struct p2p *keeper = keeper_of(f);
    const bool was_far = f->backlog.head != 0, is_behind = follower_behind(f);
    backlog_judge(&f->backlog, &(struct backlog_view){.want = dsdn_follow_want(f->follow),
                                                      .head = dsdn_da_head(f->da).height,
                                                      .is_claim = f->da->from_peers,
                                                      .is_behind = is_behind,
                                                      .now_ms = clock_ticks(),
                                                      .time_ms = clock_time()});
    if (keeper && keeper->heights) heights_prefer_others(keeper->heights, f->backlog.head != 0);
    if (f->backlog.head) dsdn_follow_fall_behind(f->follow, f->backlog.head, f->options.replaying);
    /* Nobody asks for a newer head meanwhile, so an old one does not show that the chain stands still. */
    if (f->backlog.head && has_read) f->router.primary.head_ms = clock_ticks();
    if (f->backlog.head || (is_behind && !was_far)) return DSDN_OK;
    int rc = was_far ? dsdn_follow_draw_near(f->follow, error) : DSDN_OK;
    if (f->options.kept) checkpoints_draw_near(f->options.kept); /* an earlier run may have skipped some */
    return rc;
}

static int turn_log(struct follower *f, uint32_t wait_ms, struct dsdn_error *error)
{
    const uint64_t read_to = f->backlog.newest.height;
    wait_ms = join_wait(&f->join, wait_ms);
    prefer_checkpoint(f);
    if (f->options.kept) f->options.kept->follow = f->follow; /* the first batch may make it write a step */
    /* Otherwise a turn in which no height arrives would pass for the end of a full state directory. */
    int rc = dsdn_pages_refusals() ? dsdn_follow_resume(f->follow, error) : DSDN_OK;
    if (!rc && !f->join.starting) rc = read_some(f, wait_ms, error);
    if (!rc) rc = rejoin(f, error);
    if (!rc) rc = pass_expiry(f, error);
    if (!rc) rc = judge_backlog(f, f->backlog.newest.height != read_to, error);
    if (!rc) rc = read_fallback(f, error);
    /* The owner goes on serving the state, and must know what happened to it before the disk was full. */
    if (rc == DSDN_E_NO_SPACE) {
        int halted = tell_events(f, error);
        if (halted) return halted;
    }
    if (rc) return mark_damage(f, rc, error);
    judge(f);
    fill_proofs(f);
    return DSDN_OK;
}

int follower_turn(struct follower *f, uint32_t wait_ms, struct dsdn_error *error)
{
    int rc = f->light ? light_turn(f->light, wait_ms, error) : turn_log(f, wait_ms, error);
    if (rc) return rc;
    if (f->options.waits) f->options.waits(f->options.self, f->why.code ? &f->why : NULL);
    if (!f->why.code) return DSDN_OK;
    if (error) *error = f->why;
    return DSDN_E_AGAIN;
}

bool follower_behind(const struct follower *f)
{
    if (f->light) return light_behind(f->light);
    uint64_t head = dsdn_da_head(f->da).height, want = dsdn_follow_want(f->follow);
    if (f->join.blocked && !f->join.refusal.code) return true;
    if (f->why.code && fallback_current(&f->fallback)) return false;
    return !head || (want != DSDN_HEIGHT_NONE && want <= head);
}

int follower_catch_up(struct follower *f, uint32_t patience_ms, struct dsdn_error *error)
{
    if (f->light) return light_catch_up(f->light, patience_ms, error);
    uint64_t moved = clock_ticks(), at = dsdn_follow_want(f->follow);
    while (follower_behind(f)) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (f->options.stopped && __atomic_load_n(f->options.stopped, __ATOMIC_RELAXED))
            return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped while the log was being read");
        int rc = follower_turn(f, LOOK_MS, &why);
        if ((!rc || rc == DSDN_E_AGAIN) && f->options.catching_up && f->options.catching_up(f->options.self)) return DSDN_OK;
        if (dsdn_follow_want(f->follow) != at || f->join.job) {
            at = dsdn_follow_want(f->follow);
            moved = clock_ticks();
        } else if (!rc && clock_ticks() - moved > patience_ms)
            rc = dsdn_fail(&why, DSDN_E_INCOMPLETE, "%s",
                           f->da->from_peers ? "the peers do not deliver the newest block" : "the Celestia node does not report its newest block");
        /* Who wants a token, or has the beginning no more, says the same in ten minutes. */
        uint32_t patience = why.code == DSDN_E_INCOMPLETE && patience_ms > REFUSED_MS ? REFUSED_MS : patience_ms;
        if (!rc || (rc == DSDN_E_AGAIN && !f->join.refusal.code && clock_ticks() - moved <= patience)) continue;
        if (error) *error = why;
        return why.code ? why.code : rc;
    }
    return f->options.short_lived && f->follow ? dsdn_settled_save(f->follow, error) : DSDN_OK;
}

bool follower_read(struct follower *f, uint64_t sequence, struct dsdn_buffer *buffer, struct dsdn_record *record)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_store_read(dsdn_follow_store(f->follow), sequence, buffer, record, &why);
    if (rc && !f->damage.code && mark_damage(f, rc, &why) != rc) f->damage = why;
    return !rc;
}

void follower_status(const struct follower *f, struct dsdn_follow_status *status)
{
    if (f->light)
        light_status(f->light, status);
    else
        dsdn_follow_status(f->follow, status);
}

uint64_t follower_settled_ms(const struct follower *f)
{
    struct dsdn_store_info info;
    struct dsdn_buffer buffer = {0};
    struct dsdn_record record;
    struct dsdn_header header;
    if (f->light) return light_settled_ms(f->light);
    if (f->lent) return 0;
    struct dsdn_store *store = dsdn_follow_store(f->follow);
    dsdn_store_info(store, &info);
    struct dsdn_follow_status log;
    dsdn_follow_status(f->follow, &log);
    uint64_t end = log.settled < info.durable_next ? log.settled : info.durable_next;
    bool found = end && !dsdn_store_read(store, end - 1, &buffer, &record, NULL) && !dsdn_header_decode(record.batch, record.len, &header, NULL);
    dsdn_buffer_free(&buffer);
    return found ? header.time_ms : 0;
}

const struct dsdn_state *follower_state(const struct follower *f)
{
    return f->light ? light_state(f->light) : dsdn_engine_state(dsdn_follow_engine(f->follow));
}

bool follower_address(const struct follower *f, const uint8_t node[32], char *out, size_t cap)
{
    const struct dsdn_state *s = follower_state(f);
    uint32_t row = dsdn_node_find(s, node);
    if (row == DSDN_NO_ROW) return false;
    const struct dsdn_row_node *n = dsdn_node_at(s, row);
    if (!n->address_len || n->address_len >= cap) return false;
    memcpy(out, n->address, n->address_len);
    out[n->address_len] = 0;
    return true;
}
