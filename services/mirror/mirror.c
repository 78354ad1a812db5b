/* mirror.c: when the mirror's steps run, what follows from their failures, and its health. */
#include "services/mirror/private.h"

#include "log/reading_key.h"
#include "log/typed.h"
#include "net/backoff.h"
#include "services/host/offer.h"
#include "services/host/placeholder.h"
#include "views/catalogues.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    PAUSE_LEAST_MS = 500, /* before the database is tried again, doubled up to ... */
    PAUSE_MOST_MS = 30000,
    CHECK_MS = 1000,  /* between checks of the database while there is nothing to write */
    STALE_MS = 10000, /* a step without a report for this long makes the mirror unready */
    STOP_MS = 3000
};

/* ---- progress ---- */

static struct mirror_progress progress_of(const struct mirror *p)
{
    struct mirror_progress now = {
        .tables = dsdn_mirror_counts(p->mirror), .loads = p->loads, .begun = p->begun, .whole = p->whole, .history = p->history.plan,
        .ms = clock_ticks()};
    if (p->live) now.next = p->live_next;
    if (p->feed.engine) {
        const struct dsdn_sys_row_head *head = dsdn_head(dsdn_engine_state(p->feed.engine));
        now.next = head->sequence;
        now.height = head->origin_height;
    }
    return now;
}

static void show(struct mirror *p, struct mirror_progress now)
{
    struct dsdn_follow_status *log = &p->host.log;
    if (now.wait.advice)
        dsdn_trouble_on(&p->host.lines, &p->database, "database", now.wait.message, now.wait.advice);
    else if (now.tables.commits != p->shown.tables.commits)
        dsdn_trouble_off(&p->host.lines, &p->database, "database");
    p->shown = now;
    if (p->options->log || now.next > log->next) log->next = now.next;
    if (p->options->log) log->complete = now.height;
}

struct report {
    struct work_item item;
    struct mirror *mirror;
    struct mirror_progress progress;
};

static void take_report(struct work_item *item)
{
    struct report *r = (struct report *)item;
    show(r->mirror, r->progress);
    free(r);
}

void mirror_report(void *self, const struct dsdn_mirror_wait *wait)
{
    struct mirror *p = self;
    struct report *r = malloc(sizeof *r);
    if (!r) return;
    *r = (struct report){{.done = take_report}, p, progress_of(p)};
    if (wait) r->progress.wait = *wait;
    p->reported_ms = r->progress.ms;
    workers_post(p->host.jobs, &r->item);
}

static void on_health(void *self, struct health *h, bool reading)
{
    const struct mirror *p = self;
    const struct mirror_progress *s = &p->shown;
    uint64_t age_ms = clock_ticks() - s->ms;
    if (reading && p->options->nats.urls) mirror_nats_health(p, h);
    if (!reading || !p->has_database) return;
    if (p->database.on)
        health_because(h, "DATABASE", p->database.advice, "%s", p->database.message);
    else if (p->nats.trouble.on)
        return;
    else if (*s->wait.message)
        health_because(h, "CATCHING_UP", "wait", "%s", s->wait.message);
    else if (s->history == DSDN_HISTORY_FILL)
        health_because(h, "CATCHING_UP", "wait", "the history is being filled in: batch %llu of %llu", (unsigned long long)s->next,
                       (unsigned long long)p->host.log.next);
    else if (!s->begun || s->tables.next < p->host.log.next)
        health_because(h, "CATCHING_UP", "wait", "the tables are at batch %llu of %llu%s", (unsigned long long)s->tables.next,
                       (unsigned long long)p->host.log.next, s->whole ? ": all rows are being written" : "");
    else if (p->host.calling && !p->nats.calling && age_ms > STALE_MS)
        health_because(h, "CATCHING_UP", "wait; if this persists, check the disk and the connection to the database",
                       "the mirror has been busy with one step for %llu s", (unsigned long long)(age_ms / 1000));
}

static uint32_t figures(const void *self, struct figure *out)
{
    const struct mirror *p = self;
    const struct mirror_progress *s = &p->shown;
    const struct figure all[] = {{"tables", "next", "batches below this number are in the tables", false, s->tables.next},
                                 {"tables", "time_ms", "timestamp of the newest batch in the tables", false, s->tables.time_ms},
                                 {"tables", "commits", "database transactions", true, s->tables.commits},
                                 {"tables", "rows", "state rows written or compared", true, s->tables.rows},
                                 {"tables", "batches", "batches written", true, s->tables.batches},
                                 {"tables", "events", "events in the batches written", true, s->tables.events},
                                 {"tables", "loads", "full comparisons of the tables with the state", true, s->loads},
                                 {"tables", "history", "1 while the history is complete, and is written with the other tables", false,
                                  s->history == DSDN_HISTORY_CONTINUE}};
    uint32_t cnt = p->has_database ? sizeof all / sizeof *all : 0;
    memcpy(out, all, cnt * sizeof *all);
    return cnt + (p->options->nats.urls ? mirror_nats_figures(p, out + cnt) : 0);
}

static void on_status(void *self, struct dsdn_request *r)
{
    const struct mirror *p = self;
    struct figure f[HOST_FIGURES];
    struct dsdn_text t;
    dsdn_text_init(&t, 1 << 16, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_hex(&t, "genesis", p->genesis, 32);
    if (p->has_database) dsdn_text_member_string(&t, "schema", p->options->schema);
    health_write(&p->host.health, clock_ticks(), &t);
    host_write_peers(&p->host, &t);
    page_figures(f, host_figures(&p->host, f), &t);
    dsdn_text_close(&t, '}');
    dsdn_text_line(&t);
    dsdn_answer_text(r, 200, "application/json", &t);
}

/* ---- steps ---- */

static void call(struct mirror *p, void (*step)(void *self))
{
    p->shown.ms = clock_ticks();
    host_call(&p->host, step);
}

/* Resolving a name and connecting cannot be interrupted.  Tables and log survive an exit at any point. */
static void on_waiting(void *self)
{
    struct mirror *p = self;
    if (!p->host.loop.stopped) return;
    __atomic_store_n(&p->stopped, 1, __ATOMIC_RELAXED);
    if (!p->stop_ms) p->stop_ms = clock_ticks();
    if (clock_ticks() - p->stop_ms < STOP_MS) return;
    dsdn_line(&p->host.lines, DSDN_INFO, "mirror", "stopped without finishing the current step");
    _exit(0);
}

/* A rollback is reported only after the batches of the new branch have been applied. */
static void on_applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    struct mirror *p = self;
    if (!p->live || p->failed.code) return;
    if (p->generation != p->host.generation || batch->batch.header.sequence != p->live_next++) {
        mirror_disconnect(p);
        return;
    }
    p->engine = engine;
    p->batch = batch;
    call(p, mirror_take_batch);
}

/* What the database refuses is retried, except with --once.  worked: the step before succeeded. */
static int recover(struct mirror *p, bool worked, struct dsdn_error *error)
{
    const struct dsdn_error why = p->failed;
    int rc = why.code == DSDN_E_LOCKED ? DSDN_E_AGAIN : why.code; /* LOCKED: another mirror */
    mirror_disconnect(p);
    if (rc == DSDN_E_INTERRUPTED) return DSDN_OK;
    if (rc == DSDN_E_ROLLED_BACK && ++p->forks < FORKS_MOST) return DSDN_OK;
    if (why.code == DSDN_E_AGAIN && worked) { /* a new connection cures it, or finds the cause */
        dsdn_line(&p->host.lines, DSDN_INFO, "database", "reconnecting: %s", why.message);
        return DSDN_OK;
    }
    if (rc != DSDN_E_AGAIN && rc != DSDN_E_NO_SPACE) {
        *error = why;
        return rc;
    }
    const char *advice = rc == DSDN_E_NO_SPACE ? MIRROR_NO_ROOM : dsdn_mirror_advice(p->mirror);
    if (p->options->once) return dsdn_fail(error, rc, "%.200s. To do: %s", why.message, advice);
    p->pause_ms = backoff_next(p->pause_ms, PAUSE_LEAST_MS, PAUSE_MOST_MS);
    p->retry_ms = clock_ticks() + p->pause_ms;
    dsdn_trouble_on(&p->host.lines, &p->database, "database", why.message, advice);
    return DSDN_OK;
}

static bool has_work(const struct mirror *p, uint64_t now)
{
    if (!p->begun) return true;
    if (p->options->log) return p->options->once || now - p->polled_ms >= p->options->host.poll_ms;
    return !p->live || dsdn_mirror_waits(p->mirror);
}

/* Until the log has been read to its end, tables that are ahead of it cannot be told from tables of another branch. */
static int tick_database(struct mirror *p, struct dsdn_error *error)
{
    uint64_t now = clock_ticks();
    if (p->generation != p->host.generation) mirror_disconnect(p);
    p->generation = p->host.generation;
    bool complete = mirror_has_read(p) && (p->live || !p->host.full.on); /* a full disk lacks the newest batches */
    bool worked = p->begun, due = (complete || p->options->log) && now >= p->retry_ms;
    if (due && !p->failed.code && has_work(p, now)) {
        p->polled_ms = now;
        call(p, mirror_advance);
    }
    if (due && !p->failed.code && clock_ticks() - p->checked_ms >= CHECK_MS) call(p, mirror_check);
    if (due && !p->failed.code) {
        dsdn_trouble_off(&p->host.lines, &p->database, "database");
        p->pause_ms = 0;
    }
    show(p, progress_of(p));
    if (p->failed.code) {
        p->shown.begun = false;
        return recover(p, worked, error);
    }
    return DSDN_OK;
}

/* The follower asks a URL again for ever. */
static int check_ledger(const struct mirror *p, struct dsdn_error *error)
{
    const struct dsdn_error *why = &p->host.follower.why;
    if (!p->options->ledger || !why->code || p->host.follower.is_past_key || (!p->options->once && why->code != DSDN_E_WRONG_GENESIS)) return DSDN_OK;
    return dsdn_fail(error, why->code, "--ledger: %s", why->message);
}

static int on_tick(void *self, struct dsdn_error *error)
{
    struct mirror *p = self;
    const struct mirror_options *o = p->options;
    int rc = check_ledger(p, error);
    if (!rc && p->has_database) rc = tick_database(p, error);
    if (!rc && o->nats.urls) rc = mirror_nats_tick(p, error);
    bool tables_done = !p->has_database || (p->begun && (p->live || o->log) && p->shown.tables.next == p->shown.next);
    if (rc || !tables_done || (o->nats.urls && !mirror_nats_done(p))) return rc;
    if (p->host.follower.is_past_key) return mirror_end_of_key(p, "all that it opens is mirrored", error);
    if (o->once) host_stop(&p->host);
    return DSDN_OK;
}

/* --keep-log deletes no batch before it is committed, however long the database or NATS is away. */
static uint64_t oldest_unread(const void *self)
{
    const struct mirror *p = self;
    uint64_t tables = !p->has_database ? UINT64_MAX : p->shown.begun ? p->shown.tables.next : 0;
    uint64_t stream = !p->options->nats.urls ? UINT64_MAX : p->nats.begun ? p->nats.shown.next : 0;
    return tables < stream ? tables : stream;
}

/* ---- opening ---- */

static int choose_source(struct mirror *p, struct dsdn_error *error)
{
    const struct mirror_options *o = p->options;
    if (o->ledger) {
        p->host_options.history_from = o->ledger;
        p->host_options.da = NULL; /* from a variable */
        return offer_is_url(o->ledger) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "--ledger expects the URL of a ledger, with http:// or https://");
    }
    if (o->log && offer_is_url(o->log))
        return dsdn_fail(error, DSDN_E_USAGE, "--log expects a directory or an archive; follow a ledger's URL with --ledger URL --genesis FILE");
    if (o->log || !o->host.da) return DSDN_OK;
    p->host_options.da = p->da.url;
    return da_option_parse(o->host.da, &p->da) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "--da expects a node's URL, or celestia:URL?namespace=HEX");
}

static int check_source(const struct mirror *p, const struct dsdn_genesis *genesis, struct dsdn_error *error)
{
    if (p->da.has_namespace && !namespace_is_placeholder(p->da.ns) && genesis->event.da_chain_id.len &&
        memcmp(p->da.ns, genesis->event.da_namespace, DSDN_NAMESPACE_LEN) != 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the namespace of --da differs from the one in the genesis");
    if (p->options->ledger && !catalogue_check(genesis, NULL) && !catalogue_of_genesis(genesis)->rules)
        return dsdn_fail(error, DSDN_E_USAGE, "--ledger needs the genesis of a ledger; follow a storage network with --join or --da");
    return DSDN_OK;
}

/* If the genesis file cannot be read, opening the log reports why. */
static int find_catalogue(struct mirror *p, const struct dsdn_catalogue **catalogue, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    *catalogue = catalogue_default();
    if (p->options->log) {
        int rc = feed_open(&p->feed, p->options->log, NULL, &p->stopped, error);
        if (!rc) rc = dsdn_reading_key_check(&p->feed.genesis, error);
        if (!rc) rc = catalogue_check(&p->feed.genesis, error);
        if (!rc) *catalogue = catalogue_of_genesis(&p->feed.genesis);
        if (!rc) memcpy(p->genesis, p->feed.genesis.hash, 32);
        feed_close(&p->feed);
        return rc;
    }
    int rc = dsdn_typed_keep(&p->host_options.genesis, DSDN_GENESIS_MAX, error); /* it is read twice, and may be a pipe */
    if (!rc) rc = host_find_network(&p->host, PEERING_FOLLOWER, error);
    if (rc || !host_genesis(&p->host) || dsdn_genesis_load(&genesis, &dsdn_io_system, host_genesis(&p->host), NULL)) return rc;
    *catalogue = catalogue_of_genesis(&genesis);
    memcpy(p->genesis, genesis.hash, 32);
    rc = dsdn_reading_key_check(&genesis, error);
    if (!rc) rc = check_source(p, &genesis, error);
    dsdn_genesis_free(&genesis);
    return rc;
}

static int on_open(void *self, struct dsdn_error *error)
{
    static const struct page pages[] = {
        HOST_PAGES,
        {PAGE_ALWAYS("/status", on_status), "getStatus", "Readiness and counters", PAGE_JSON("Ready&{genesis:hex schema:string? log:object}")},
        {.id = NULL}};
    struct mirror *p = self;
    const struct mirror_options *o = p->options;
    struct dsdn_mirror_options tables = {.catalogue = catalogue_default(),
                                         .to = o->to ? o->to : "",
                                         .schema = o->schema,
                                         .genesis = p->genesis,
                                         .events = o->events,
                                         .stopped = &p->stopped,
                                         .waiting = mirror_report,
                                         .self = p,
                                         .history = &p->history.tables};
    struct dsdn_error no_log = DSDN_ERROR_INIT;
    (void)snprintf(p->dir, sizeof p->dir, "%s/log", o->host.data);
    int unreadable = choose_source(p, &no_log);
    if (!unreadable) unreadable = dsdn_reading_key_use_file(o->host.reading_key, &no_log);
    if (!unreadable) unreadable = find_catalogue(p, &tables.catalogue, &no_log);
    const struct catalogue_module *module = catalogue_module(tables.catalogue);
    p->catalogue = tables.catalogue;
    tables.module = p->module = module ? module->hash : NULL;
    p->history.is_wanted = !o->no_history && (o->events || tables.catalogue->rules);
    mirror_history_set_rules(&p->history, tables.catalogue, p->module);
    p->has_database = o->to || !o->nats.urls;
    int rc = p->has_database ? dsdn_mirror_new(&tables, &p->mirror, error) : DSDN_OK; /* a usage error comes first */
    if (!rc && o->nats.urls) rc = mirror_nats_open(p, error);
    if (!rc && unreadable) *error = no_log, rc = unreadable;
    if (!rc && !o->log && !o->ledger && !o->host.da && !p->host.peering.joined)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--da is missing: the URL of a Celestia node; or specify a ledger's URL with --ledger, or a log with --log");
    if (!rc) rc = host_join(&p->host, NULL, error);
    if (!rc && !o->log) rc = host_open_log(&p->host, NULL, error);
    if (!rc) rc = host_open_jobs(&p->host, 2, error);
    if (!rc) rc = host_listen(&p->host, "--listen", o->listen, openapi_routes(&p->openapi, "dsdn-mirror", pages, NULL), false, error);
    if (!rc) host_announce_url(&p->host, o->listen);
    return rc;
}

static void on_close(void *self)
{
    struct mirror *p = self;
    if (p->mirror) mirror_disconnect(p);
    dsdn_mirror_free(p->mirror);
    publisher_free(&p->nats.publisher);
}

int mirror_run(const struct mirror_options *options, struct dsdn_error *error)
{
    struct service service = {.name = "mirror",
                                           .ready_help = "1 when the tables are up to date with the log",
                                           .disk_advice = "free some disk space; until then the tables are not updated",
                                           .any_catalogue = true,
                                           .needs_disk = options->once && options->host.state_dir,
                                           .oldest_unread = oldest_unread,
                                           .open = on_open,
                                           .close = on_close,
                                           .applied = on_applied,
                                           .changes = true,
                                           .tick = on_tick,
                                           .waiting = on_waiting,
                                           .health = on_health,
                                           .figures = figures};
    if (options->nats.urls) {
        service.ready_help = "1 when the stream, and the tables if there are any, are up to date with the log";
        service.disk_advice = "free some disk space; until then nothing new is mirrored";
        service.changes = options->to != NULL;
    }
    struct mirror *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a mirror");
    p->options = options;
    p->host_options = options->host;
    p->failed = (struct dsdn_error)DSDN_ERROR_INIT;
    mirror_history_init(&p->history, &p->mirror);
    int rc = host_run(&service, &p->host, &p->host_options, error);
    log_history_free(&p->history.rows);
    free(p);
    return rc;
}
