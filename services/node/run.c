/* run.c: dsdn-node run: opens everything, and goes round. */
#include "services/node/program.h"

#include "services/host/service.h"
#include "log/key_file.h"
#include "net/service.h"
#include "roles/dsdn.h"
#include "sinks/exec/program.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    LOOK_SHARE = 10, /* looking at the state takes at most a tenth of the time */
    LOOK_MS = 30000  /* and is done so often though nothing changed */
};

void program_note(struct program *p, enum note_about about, const uint8_t hash[32], const char *why)
{
    struct note *note = calloc(1, sizeof *note);
    if (!note) return; /* found again when files are compared with the log */
    note->about = about;
    memcpy(note->hash, hash, 32);
    snprintf(note->why, sizeof note->why, "%s", why);
    pthread_mutex_lock(&p->noting);
    note->next = p->notes;
    p->notes = note;
    pthread_mutex_unlock(&p->noting);
    uv_async_send(&p->loop.wake);
}

struct dsdn_node_view program_view(const struct program *p)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(p->follower.follow, &log);
    return (struct dsdn_node_view){.state = follower_state(&p->follower),
                                   .settled = log.settled,
                                   .rollbacks = log.rollbacks,
                                   .time_ms = clock_time(),
                                   .now_ms = clock_ticks()};
}

struct dsdn_row_worker program_worker(const struct program *p)
{
    const struct dsdn_state *s = follower_state(&p->follower);
    uint32_t row = dsdn_worker_find(s, p->key.public_key);
    return row == DSDN_NO_ROW ? (struct dsdn_row_worker){.slots = 0} : *dsdn_worker_at(s, row);
}

/* ---- the log ---- */

static void tell_worker(struct program *p)
{
    struct dsdn_row_worker w = program_worker(p);
    if (w.slots && (w.slots != p->told.slots || w.programs != p->told.programs || w.memory_mb != p->told.memory_mb))
        dsdn_line(&p->lines, DSDN_INFO, "compute", "the log knows that this node runs WebAssembly%s: %u at a time, with up to %u MiB",
                  w.programs ? " and Linux programs" : "", w.slots, w.memory_mb);
    if (!w.slots && p->told.slots) dsdn_line(&p->lines, DSDN_INFO, "compute", "the log knows that this node runs no workloads");
    p->told = w;
}

/* The node's capacity in the log is a promise; --quota may be less. */
static void set_quota(struct program *p)
{
    const struct dsdn_state *s = follower_state(&p->follower);
    uint32_t row = dsdn_node_find(s, p->key.public_key);
    uint64_t quota = p->options->quota_gb << 30;
    uint64_t capacity = row == DSDN_NO_ROW ? 0 : (uint64_t)dsdn_node_at(s, row)->capacity_gb << 30;
    if (capacity && (!quota || capacity < quota)) quota = capacity;
    dsdn_chunks_set_quota(p->store, quota);
}

/* Duties are only those of the newest state: an old one names what was deleted since. */
static int look(struct program *p, struct dsdn_error *error)
{
    struct dsdn_follow_status log;
    struct dsdn_node_view view = program_view(p);
    struct dsdn_roots roots;
    dsdn_follow_status(p->follower.follow, &log);
    bool changed = dsdn_node_stale(p->node) || log.next != p->looked_next ||
                   log.settled != p->looked_settled || log.rollbacks != p->looked_rollbacks;
    static uint64_t took_ms; /* the look before */
    uint64_t since = view.now_ms - p->look_ms;
    if (since < LOOK_SHARE * took_ms || (!changed && since < LOOK_MS)) return DSDN_OK;
    if (dsdn_node_beats(p->node, &view)) {
        int rc = dsdn_engine_root(dsdn_follow_engine(p->follower.follow), 1, &roots, error);
        if (rc) return rc;
        view.root = roots.state;
    }
    p->looked_next = log.next;
    p->looked_settled = log.settled;
    p->looked_rollbacks = log.rollbacks;
    set_quota(p);
    if (dsdn_node_look(p->node, &view, NULL)) p->looked_next = 0; /* no memory: again */
    pay_tell(p);
    tell_worker(p);
    p->look_ms = clock_ticks();
    took_ms = p->look_ms - view.now_ms;
    return DSDN_OK;
}

static void on_height(void *self, const struct dsdn_da_height *height)
{
    struct program *p = self;
    post_saw(&p->post, height);
}

static void on_waits(void *self, const struct dsdn_error *why)
{
    struct program *p = self;
    char text[1024];
    if (!why) {
        dsdn_trouble_off(&p->lines, &p->reading, "primary");
        return;
    }
    dsdn_error_format(why, text, sizeof text);
    dsdn_trouble_on(&p->lines, &p->reading, "primary", text, NULL);
}

static void on_follow(void *self, const struct dsdn_follow_event *e)
{
    const struct program *p = self;
    char text[1024];
    if (e->kind == DSDN_FOLLOW_APPLIED) {
        dsdn_line(&p->lines, DSDN_DEBUG, "log", "applied %llu: %u events", (unsigned long long)e->sequence,
                  e->events);
    } else if (e->kind == DSDN_FOLLOW_ROLLED_BACK) {
        dsdn_line(&p->lines, DSDN_WARN, "log", "rolled back from batch %llu to %llu",
                  (unsigned long long)e->from, (unsigned long long)e->sequence);
    } else if (e->kind == DSDN_FOLLOW_EVIDENCE || e->kind == DSDN_FOLLOW_ALARM ||
               e->kind == DSDN_FOLLOW_HALTED) {
        dsdn_error_format(&e->error, text, sizeof text);
        dsdn_line(&p->lines, DSDN_ERROR_LINE, "log", "%s: %s", dsdn_follow_event_name(e->kind), text);
    }
}

/* Requests wait while the state changes. */
static int turn(struct program *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool behind = follower_behind(&p->follower);
    if (full_rests(&p->full)) return DSDN_OK;
    if (p->open) dsdn_door_shut(p->door);
    int rc = follower_turn(&p->follower, behind ? LOOP_TICK_MS : 1, &why);
    if (rc == DSDN_E_AGAIN) rc = DSDN_OK;
    rc = full_bear(&p->full, &p->lines, p->options->data, rc, &why);
    behind = follower_behind(&p->follower);
    p->caught_up = p->caught_up || !behind;
    if (!rc && !behind) rc = look(p, &why);
    p->open = true;
    dsdn_door_open(p->door, follower_state(&p->follower));
    if (rc && error) *error = why;
    return rc;
}

static void tell_watchdog(struct program *p)
{
    uint64_t now = clock_ticks();
    if (!p->watchdog_ms || now - p->watched_ms < p->watchdog_ms) return;
    p->watched_ms = now;
    dsdn_service_tell("WATCHDOG=1");
}

static int go_round(struct program *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !p->loop.stopped) {
        bool behind = !p->full.on && follower_behind(&p->follower);
        if (p->loop.ticked || behind) {
            p->loop.ticked = false;
            rc = turn(p, error);
            post_step(&p->post, dsdn_da_head(p->follower.da).height, clock_ticks());
            if (p->caught_up && dsdn_node_find(follower_state(&p->follower), p->key.public_key) != DSDN_NO_ROW)
                reach_step(&p->reach, &p->post.coordinators, p->key.public_key, clock_ticks());
            health_look(&p->health, p);
            upkeep_step(p);
            tell_watchdog(p);
        }
        if (!rc) transfer_step(p);
        uv_run(&p->loop.uv, behind ? UV_RUN_NOWAIT : UV_RUN_ONCE);
    }
    return rc;
}

/* ---- opening ---- */

static void on_lost(void *self, const uint8_t content[32], const char *why)
{
    program_note(self, NOTE_LOST, content, why);
}

static int open_store(struct program *p, struct dsdn_error *error)
{
    char dir[4096];
    struct dsdn_chunks_report report;
    struct dsdn_chunks_options store = {.node = p->key.public_key,
                                        .genesis = p->follower.genesis.hash,
                                        .quota_bytes = p->options->quota_gb << 30,
                                        .lost = on_lost,
                                        .self = p};
    int rc = options_path(p->options, "chunks", dir, error);
    if (!rc) rc = dsdn_chunks_open(dir, &store, &p->store, &report, error);
    if (rc == DSDN_E_NOT_FOUND && error) {
        size_t len = strlen(error->message);
        snprintf(error->message + len, sizeof error->message - len, ": repeat `dsdn-node init`, which keeps the key");
    }
    struct dsdn_chunks_usage usage;
    if (!rc && report.index_rebuilt && !dsdn_chunks_usage(p->store, &usage, NULL) && usage.stored_cnt)
        dsdn_line(&p->lines, DSDN_WARN, "store", "the index was made anew: %s", report.index_reason);
    return rc;
}

static void on_switching(void *self, const char *notice)
{
    const struct program *p = self;
    dsdn_line(&p->lines, DSDN_INFO, "log", "%s", notice);
}

static int open_log(struct program *p, struct dsdn_error *error)
{
    static char url[600], genesis[4096];
    const struct options *o = p->options;
    if (!o->da) return dsdn_fail(error, DSDN_E_USAGE, "--da is missing: a node of the primary DA layer");
    if (!options_da(o, url, sizeof url)) return dsdn_fail(error, DSDN_E_USAGE, "the URL of --da is too long");
    struct follower_options follower = {.dir = o->data,
                                        .genesis = options_genesis(o, genesis),
                                        .url = url,
                                        .token_file = o->token_file,
                                        .pin_height = o->pin_height,
                                        .trusted = o->trusted,
                                        .coordinators = &p->post.coordinators,
                                        .switching = on_switching,
                                        .poll_ms = (uint32_t)o->poll_ms,
                                        .fallback = o->fallback,
                                        .event = on_follow,
                                        .height = on_height,
                                        .waits = on_waits,
                                        .self = p};
    memcpy(follower.pin_hash, o->pin_hash, 32);
    int rc = follower_open(&p->follower, &follower, error);
    if (rc) return rc;
    struct post_options post = {
        .coordinator = o->coordinator, .data = o->data, .da = url, .token_file = o->token_file, .lines = &p->lines};
    memcpy(post.genesis, p->follower.genesis.hash, 32);
    memcpy(post.ns, p->follower.genesis.event.da_namespace, DSDN_NAMESPACE_LEN);
    return post_open(&p->post, &post, error);
}

static int load_key(const struct options *o, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[4096];
    int rc = options_path(o, "key", path, error);
    if (rc) return rc;
    rc = dsdn_key_file_load(path, key, error);
    if (rc == DSDN_E_NOT_FOUND)
        return dsdn_fail(error, rc, "there is no node in %s: `dsdn-node init` makes one", o->data);
    return rc;
}

/* For `errors` and `scrub`, which ask this process. */
static int write_address(const struct program *p, struct dsdn_error *error)
{
    char path[4096], url[300];
    int rc = options_path(p->options, "http", path, error);
    const char *colon = strrchr(p->options->http, ':');
    int len = snprintf(url, sizeof url, "http://%.*s:%u", (int)(colon - p->options->http), p->options->http,
                       dsdn_server_port(p->server));
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, url, (size_t)len, error);
}

/* Programs of strangers run locked up, or not at all. */
static bool runs_programs(struct program *p)
{
    const struct options *o = p->options;
    if (!o->programs || !o->computes) return false;
    if (!dsdn_program_able(o->cgroup, &p->lacks)) return true;
    dsdn_line(&p->lines, DSDN_WARN, "compute", "%s", p->lacks.message);
    return false;
}

static int program_open(struct program *p, struct dsdn_error *error)
{
    int rc = load_key(p->options, &p->key, error);
    if (!rc) rc = open_log(p, error);
    if (!rc) rc = open_store(p, error);
    struct dsdn_node_options node = {
        .genesis = p->follower.genesis.hash,
        .key = &p->key,
        .collect_ms = pay_every(p->options),
        .by_hand = p->options->by_hand,
        .computes = (uint32_t)p->options->computes,
        .compute_mb = (uint32_t)p->options->compute_mb,
        .programs = runs_programs(p),
        .watches = p->options->watches,
        .recall = program_recall,
        .self = p,
        .direct = !p->options->coordinator,
    };
    if (!rc && !(p->node = dsdn_node_new(&node)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a node");
    if (!rc) rc = transfer_open(p, error);
    if (!rc) rc = answer_open(p, error);
    return rc ? rc : write_address(p, error);
}

static void program_close(struct program *p)
{
    if (p->server) dsdn_server_free(p->server);
    transfer_close(p);
    dsdn_node_free(p->node);
    dsdn_chunks_close(p->store);
    reach_close(&p->reach, &p->post.coordinators);
    post_close(&p->post);
    if (p->follower.follow) follower_close(&p->follower);
    for (struct note *note = p->notes, *next; note; note = next) {
        next = note->next;
        free(note);
    }
    dsdn_sign_wipe(&p->key);
}

static int run(struct program *p, struct dsdn_error *error)
{
    char id[65];
    p->watchdog_ms = dsdn_service_watchdog_ms();
    dsdn_service_starting(DSDN_SERVICE_EXTEND_MS);
    pthread_mutex_init(&p->noting, NULL);
    int rc = loop_open(&p->loop, error);
    if (rc) return rc;
    rc = program_open(p, error);
    if (!rc) {
        loop_catch(&p->loop);
        dsdn_hex_encode(p->key.public_key, 32, id);
        printf("{\"node\":\"%s\",\"port\":%u,\"http\":%u,\"pid\":%d}\n", id, p->port,
               dsdn_server_port(p->server), (int)getpid());
        fflush(stdout);
        dsdn_service_tell("READY=1");
        rc = go_round(p, error);
    }
    dsdn_service_tell("STOPPING=1");
    program_close(p);
    loop_close(&p->loop);
    free(p->computer); /* the loop held on to its processes */
    pthread_mutex_destroy(&p->noting);
    if (!rc) dsdn_line(&p->lines, DSDN_INFO, "node", "stopped");
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct program p;
    const struct options *o = options;
    (void)arguments;
    p.options = o;
    p.lacks = (struct dsdn_error)DSDN_ERROR_INIT;
    p.reading.passing_ms = 3000;
    p.full.advice = "make room: until then only what is there can be read";
    int rc = service_lines(&p.lines, o->log_format, o->quiet, o->verbose, error);
    return rc ? rc : run(&p, error);
}
