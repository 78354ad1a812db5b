/* work.c: the thread that keeps the tables at the end of the log. */
#include "services/mirror/program.h"

#include "roles/dsdn.h"
#include "views/catalogues.h"
#include "log/typed.h"

#include <stdio.h>
#include <unistd.h>

enum {
    PAUSE_LEAST_MS = 500, /* before the database is asked again, doubled up to ... */
    PAUSE_MOST_MS = 30000,
    TICK_MS = 50,
    SHOW_MS = 1000,
    CHECK_MS = 1000, /* between checks of the database while there is nothing to write */
    FORKS_MOST = 5 /* a log that is another one each time it is looked at is damaged */
};

/* ---- what is told ---- */

static void judge(struct program *p, struct health *h, uint64_t next)
{
    if (p->database.on)
        health_because(h, "DATABASE", p->database.advice, "%s", p->database.message);
    else if (!p->begun || p->now.tables.next < next)
        health_because(h, "CATCHING_UP", "wait", "the tables are at batch %llu of %llu%s",
                       (unsigned long long)p->now.tables.next, (unsigned long long)next,
                       p->whole ? ": all rows are being written" : "");
}

static void publish(struct program *p, const struct health_view *v)
{
    health_end(&p->now.health, v);
    p->now.looked_ms = v->now_ms;
    pthread_mutex_lock(&p->sharing);
    p->shown = p->now;
    pthread_mutex_unlock(&p->sharing);
}

/* The database keeps this thread waiting, perhaps in the middle of a batch: the follower is not asked. */
static void on_waiting(void *self, const struct dsdn_mirror_wait *wait)
{
    struct program *p = self;
    struct health *h = &p->now.health;
    struct health_view v = {.lines = &p->lines, .component = "mirror", .now_ms = clock_ticks()};
    if (p->live && p->live_next > p->now.next) p->now.next = p->live_next;
    health_begin(h, &v);
    h->answered_ms = h->head_ms = v.now_ms; /* the Celestia node is not silent: it is not being asked */
    if (wait->advice) {
        dsdn_trouble_on(&p->lines, &p->database, "database", wait->message, wait->advice);
        health_because(h, "DATABASE", wait->advice, "%s", wait->message);
    } else {
        health_because(h, "CATCHING_UP", "wait", "%s", wait->message);
    }
    publish(p, &v);
}

static void show(struct program *p)
{
    struct health *h = &p->now.health;
    struct dsdn_follow_status log = {.next = 0};
    bool follows = p->follower.follow != NULL;
    if (follows) dsdn_follow_status(p->follower.follow, &log);
    if (p->feed.engine) {
        const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->feed.engine));
        if (head->sequence > log.next) log.next = head->sequence;
        if (!follows) log.complete = head->origin_height;
    }
    struct health_view v = {.lines = &p->lines,
                            .component = "mirror",
                            .da = p->follower.da,
                            .reading = &p->reading,
                            .poll_ms = (uint32_t)p->options->poll_ms,
                            .read = log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete,
                            .caught_up = p->caught_up,
                            .now_ms = clock_ticks(),
                            .time_ms = clock_time()};
    p->now.tables = dsdn_mirror_counts(p->mirror);
    p->now.next = log.next;
    p->now.settled = log.settled;
    p->now.height = v.read;
    health_begin(h, &v);
    if (!follows) h->head = v.read;
    if (!follows || health_reads(h, &v)) judge(p, h, log.next);
    publish(p, &v);
}

static void on_follow(void *self, const struct dsdn_follow_event *e)
{
    struct program *p = self;
    char text[1024];
    if (e->kind == DSDN_FOLLOW_ROLLED_BACK) {
        if (p->live) dsdn_fail(&p->late, DSDN_E_CHAIN, "the log was rolled back");
        dsdn_line(&p->lines, DSDN_WARN, "log", "rolled back from batch %llu to %llu",
                  (unsigned long long)e->from, (unsigned long long)e->sequence);
    } else if (e->kind == DSDN_FOLLOW_EVIDENCE || e->kind == DSDN_FOLLOW_ALARM ||
               e->kind == DSDN_FOLLOW_HALTED) {
        dsdn_error_format(&e->error, text, sizeof text);
        dsdn_line(&p->lines, DSDN_ERROR_LINE, "log", "%s: %s", dsdn_follow_event_name(e->kind), text);
    }
}

static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *prepared)
{
    struct program *p = self;
    if (!p->live || p->late.code) return;
    if (prepared->batch.header.sequence != p->live_next++)
        dsdn_fail(&p->late, DSDN_E_CHAIN, "the log was rolled back");
    else
        dsdn_mirror_batch(p->mirror, e, prepared, &p->late);
}

/* ---- where log and tables agree ---- */

static int same(struct program *p, uint64_t next, const uint8_t hash[32], bool *is, struct dsdn_error *error)
{
    uint8_t of_log[32];
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = feed_hash(&p->feed, next, of_log, &why);
    *is = !rc && dsdn_equal32(of_log, hash);
    if (!rc || rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (error) *error = why;
    return rc;
}

/* Batches name their predecessors, so whatever stands before one that both have is the same too. */
static int fork_of(struct program *p, uint64_t most, uint64_t *next, struct dsdn_error *error)
{
    uint64_t low, high;
    feed_span(&p->feed, &low, &high);
    if (high > most) high = most;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        uint8_t hash[32];
        bool is = false;
        struct dsdn_error why = DSDN_ERROR_INIT;
        int rc = dsdn_mirror_hash(p->mirror, middle, hash, &why);
        if (!rc) rc = same(p, middle + 1, hash, &is, &why);
        if (rc && rc != DSDN_E_NOT_FOUND) {
            if (error) *error = why;
            return rc;
        }
        if (is)
            low = middle + 1;
        else
            high = middle;
    }
    *next = low;
    return DSDN_OK;
}

static int begin(struct program *p, struct dsdn_error *error)
{
    struct dsdn_mirror_position at;
    uint64_t next, end;
    bool is = false;
    struct dsdn_store *store = p->follower.follow ? dsdn_follow_store(p->follower.follow) : NULL;
    int rc = dsdn_mirror_open(p->mirror, &at, error);
    if (!rc) rc = feed_open(&p->feed, store ? p->dir : p->options->log, store, &p->stopped, error);
    if (rc) return rc;
    feed_span(&p->feed, &next, &end);
    bool anew = !at.there || (p->options->events && !at.events);
    if (!anew) rc = same(p, at.next, at.hash, &is, error);
    if (is) next = at.next;
    if (!rc && !anew && at.next < next) {
        dsdn_line(&p->lines, DSDN_WARN, "mirror",
                  "the tables are at batch %llu, and the log starts from a checkpoint at batch %llu: they are loaded again, "
                  "without the batches in between",
                  (unsigned long long)at.next, (unsigned long long)next);
    } else if (!rc && !anew && !is) {
        rc = fork_of(p, at.next, &next, error);
        dsdn_line(&p->lines, DSDN_WARN, "mirror",
                  "the tables are at batch %llu of another branch: back to batch %llu",
                  (unsigned long long)at.next, (unsigned long long)next);
    }
    if (!rc) rc = feed_seek(&p->feed, next, error);
    if (rc) return rc;
    p->whole = !is || at.older;
    p->now.loads += p->whole;
    dsdn_mirror_begin(p->mirror, next, dsdn_head(dsdn_engine_state(p->feed.engine))->time_ms, p->whole);
    p->begun = true;
    return DSDN_OK;
}

/* ---- going on ---- */

static int commit(struct program *p, struct dsdn_error *error)
{
    struct dsdn_mirror_counts before = dsdn_mirror_counts(p->mirror);
    uint64_t begun = clock_ticks();
    struct dsdn_engine *engine = p->live ? dsdn_follow_engine(p->follower.follow) : p->feed.engine;
    int rc = dsdn_mirror_commit(p->mirror, engine, error);
    if (rc) return rc;
    struct dsdn_mirror_counts now = dsdn_mirror_counts(p->mirror);
    dsdn_line(&p->lines, p->whole ? DSDN_INFO : DSDN_DEBUG, "mirror",
              "the tables are at batch %llu: %llu rows in %llu ms", (unsigned long long)now.next,
              (unsigned long long)(now.rows - before.rows), (unsigned long long)(clock_ticks() - begun));
    dsdn_trouble_off(&p->lines, &p->database, "database");
    p->checked_ms = clock_ticks();
    p->whole = false;
    p->pause_ms = 0;
    p->forks = 0;
    return DSDN_OK;
}

static int on_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *prepared,
                    const struct dsdn_record *record, struct dsdn_error *error)
{
    struct program *p = self;
    (void)record;
    int rc = dsdn_mirror_batch(p->mirror, e, prepared, error);
    if (!rc && dsdn_mirror_due(p->mirror)) rc = commit(p, error);
    if (clock_ticks() - p->now.looked_ms > SHOW_MS) show(p);
    return rc;
}

/* One state in memory is enough: where the follower stands behind the same batch, its own is that of the
 * tables. */
static void join(struct program *p)
{
    if (p->live || !p->follower.follow) return;
    const struct dsdn_sys_row_head *here = dsdn_head(dsdn_engine_state(p->feed.engine));
    const struct dsdn_sys_row_head *there = dsdn_head(follower_state(&p->follower));
    if (here->sequence != there->sequence || !dsdn_equal32(here->batch_hash, there->batch_hash)) return;
    p->live_next = here->sequence;
    p->live = true;
    feed_close(&p->feed);
}

/* Without new batches nothing else would notice a server that is gone, or tables that were changed. */
static int check(struct program *p, struct dsdn_error *error)
{
    if (clock_ticks() - p->checked_ms < CHECK_MS) return DSDN_OK;
    p->checked_ms = clock_ticks();
    return dsdn_mirror_check(p->mirror, error);
}

static int go_on(struct program *p, struct dsdn_error *error)
{
    if (p->late.code) {
        *error = p->late;
        return error->code;
    }
    int rc = p->begun ? DSDN_OK : begin(p, error);
    if (!rc && !p->live) rc = feed_run(&p->feed, on_batch, p, error);
    if (!rc && dsdn_mirror_waits(p->mirror)) rc = commit(p, error);
    if (!rc) join(p);
    return rc ? rc : check(p, error);
}

static void leave(struct program *p)
{
    dsdn_mirror_close(p->mirror);
    feed_close(&p->feed);
    p->begun = p->whole = p->live = false;
    p->late.code = DSDN_OK;
}

/* One step with the tables.  What the database refuses is tried again, unless somebody waits for the end. */
static int mirror(struct program *p, int (*step)(struct program *p, struct dsdn_error *error),
                  struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool worked = p->begun; /* the step before succeeded */
    if (clock_ticks() < p->retry_ms) return DSDN_OK;
    int rc = step(p, &why);
    if (!rc) {
        dsdn_trouble_off(&p->lines, &p->database, "database");
        p->pause_ms = 0;
        return rc;
    }
    leave(p);
    bool branch = rc == DSDN_E_CHAIN && strstr(why.message, "rolled back") && ++p->forks < FORKS_MOST;
    if (branch) return DSDN_OK; /* at the next turn, from where both agree */
    if (rc == DSDN_E_AGAIN && worked) { /* a new connection cures it, or finds the cause */
        dsdn_line(&p->lines, DSDN_INFO, "database", "reconnecting: %s", why.message);
        return DSDN_OK;
    }
    if (why.code == DSDN_E_LOCKED) rc = DSDN_E_AGAIN; /* another mirror */
    if (rc == DSDN_E_AGAIN && !p->options->once) {
        p->pause_ms = p->pause_ms ? 2 * p->pause_ms : PAUSE_LEAST_MS;
        if (p->pause_ms > PAUSE_MOST_MS) p->pause_ms = PAUSE_MOST_MS;
        p->retry_ms = clock_ticks() + p->pause_ms;
        dsdn_trouble_on(&p->lines, &p->database, "database", why.message, dsdn_mirror_advice(p->mirror));
        return DSDN_OK;
    }
    if (rc == DSDN_E_AGAIN)
        return dsdn_fail(error, rc, "%.200s. To do: %s", why.message, dsdn_mirror_advice(p->mirror));
    if (error) *error = why;
    return rc;
}

static int follow(struct program *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = follower_turn(&p->follower, TICK_MS, &why);
    if (rc == DSDN_E_AGAIN) {
        dsdn_trouble_on(&p->lines, &p->reading, "primary", why.message, NULL);
        return DSDN_OK;
    }
    if (!rc) dsdn_trouble_off(&p->lines, &p->reading, "primary");
    p->caught_up = p->caught_up || !follower_behind(&p->follower);
    if (rc && error) *error = why;
    return rc;
}

/* A log directory is looked at as often as a node.  The database is checked meanwhile, and a lost one is not
 * left waiting for the next look. */
static int rest(struct program *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (uint64_t ms = 0; !rc && !p->stopped && ms < p->options->poll_ms; ms += TICK_MS) {
        usleep(TICK_MS * 1000);
        rc = mirror(p, p->begun ? check : go_on, error);
        show(p);
    }
    return rc;
}

int work_run(struct program *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !p->stopped) {
        if (p->follower.follow) rc = follow(p, error);
        /* Before the log was read to its end nobody knows whether tables that are ahead of it are of another
         * branch. */
        if (!rc && p->caught_up) rc = mirror(p, go_on, error);
        show(p);
        if (!rc && p->options->once && p->begun && p->now.tables.next == p->now.next) break;
        if (!rc && !p->follower.follow) rc = rest(p, error);
    }
    return rc == DSDN_E_INTERRUPTED ? DSDN_OK : rc;
}

/* ---- opening ---- */

static void on_switching(void *self, const char *notice)
{
    struct program *p = self;
    dsdn_line(&p->lines, DSDN_INFO, "log", "%s", notice);
    leave(p); /* the tables are loaded again from the new state */
    p->caught_up = false;
}

static int open_follower(struct program *p, const char *genesis, struct dsdn_error *error)
{
    const struct options *o = p->options;
    if (!o->da || !o->genesis)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing: %s", o->da ? "--genesis" : "--da",
                         o->da ? "the network's genesis file"
                               : "a node of the primary DA layer; or name a log by --log");
    struct follower_options follower = {.dir = o->data,
                                        .genesis = genesis,
                                        .url = o->da,
                                        .token_file = o->token_file,
                                        .pin_height = o->pin_height,
                                        .trusted = o->trusted,
                                        .coordinators = &p->coordinators,
                                        .switching = on_switching,
                                        .poll_ms = (uint32_t)o->poll_ms,
                                        .fallback = o->fallback,
                                        .any_catalogue = true,
                                        .event = on_follow,
                                        .applied = on_applied,
                                        .stopped = &p->stopped,
                                        .self = p};
    memcpy(follower.pin_hash, o->pin_hash, 32);
    snprintf(p->dir, sizeof p->dir, "%s/log", o->data);
    int rc = o->coordinator ? coordinators_parse(&p->coordinators, o->coordinator, error) : DSDN_OK;
    if (!rc) rc = follower_open(&p->follower, &follower, error);
    if (!rc) memcpy(p->genesis, p->follower.genesis.hash, 32);
    return rc;
}

/* If the genesis cannot be read, opening the log reports why. */
static const struct dsdn_catalogue *choose_catalogue(struct program *p, const char *genesis_file)
{
    const struct options *o = p->options;
    const struct dsdn_catalogue *catalogue = catalogue_default();
    struct dsdn_genesis genesis;
    if (o->log) {
        if (!feed_open(&p->feed, o->log, NULL, &p->stopped, NULL)) catalogue = catalogue_of_genesis(&p->feed.genesis);
        feed_close(&p->feed);
    } else if (genesis_file && !dsdn_genesis_load(&genesis, &dsdn_io_system, genesis_file, NULL)) {
        catalogue = catalogue_of_genesis(&genesis);
        dsdn_genesis_free(&genesis);
    }
    return catalogue;
}

int work_open(struct program *p, struct dsdn_error *error)
{
    const struct options *o = p->options;
    const char *genesis = o->genesis; /* is read twice, and may be a pipe */
    int rc = dsdn_typed_keep(&genesis, DSDN_GENESIS_MAX, error);
    if (rc) return rc;
    struct dsdn_mirror_options mirror = {.catalogue = choose_catalogue(p, genesis),
                                         .to = o->to,
                                         .schema = o->schema,
                                         .genesis = p->genesis,
                                         .events = o->events,
                                         .stopped = &p->stopped,
                                         .waiting = on_waiting,
                                         .self = p};
    rc = dsdn_mirror_new(&mirror, &p->mirror, error);
    if (!rc && !o->log) rc = open_follower(p, genesis, error);
    if (rc || !o->log) return rc;
    rc = feed_open(&p->feed, o->log, NULL, &p->stopped, error);
    if (!rc) memcpy(p->genesis, p->feed.genesis.hash, 32);
    feed_close(&p->feed);
    p->caught_up = true;
    return rc;
}

void work_close(struct program *p)
{
    if (p->mirror) leave(p);
    dsdn_mirror_free(p->mirror);
    if (p->follower.follow) follower_close(&p->follower);
}
