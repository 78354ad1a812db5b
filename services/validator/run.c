/* run.c: dsdn-validator: opens everything, and goes round. */
#include "services/validator/program.h"

#include "services/host/service.h"
#include "log/key_file.h"
#include "net/service.h"
#include "roles/committee/queries.h"
#include "roles/dsdn.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    REQUESTS = 16,      /* in hand at once: each may hold a batch */
    HALVES = 64 << 20 /* bytes of those that have not come whole: anybody may send them */
};

int program_lines(struct program *p, const struct options *o, struct dsdn_error *error)
{
    p->options = o;
    p->full.advice = "make room: until then nothing is signed here";
    p->reading.passing_ms = 3000;
    return service_lines(&p->lines, o->log_format, o->quiet, o->verbose, error);
}

static void on_follow(void *self, const struct dsdn_follow_event *e)
{
    const struct program *p = self;
    char text[1024];
    if (e->kind == DSDN_FOLLOW_APPLIED) {
        if (p->witness) dsdn_witness_applied(p->witness, e->sequence, e->hash);
        dsdn_line(&p->lines, DSDN_DEBUG, "log", "applied %llu: %u events%s", (unsigned long long)e->sequence, e->events,
                  e->provisional ? ", provisionally" : "");
    } else if (e->kind == DSDN_FOLLOW_ROLLED_BACK) {
        dsdn_line(&p->lines, DSDN_WARN, "log", "rolled back from batch %llu to %llu", (unsigned long long)e->from,
                  (unsigned long long)e->sequence);
    } else if (e->kind == DSDN_FOLLOW_EVIDENCE || e->kind == DSDN_FOLLOW_ALARM || e->kind == DSDN_FOLLOW_HALTED) {
        dsdn_error_format(&e->error, text, sizeof text);
        dsdn_line(&p->lines, DSDN_ERROR_LINE, "log", "%s: %s", dsdn_follow_event_name(e->kind), text);
    }
}

static void on_height(void *self, const struct dsdn_da_height *height)
{
    struct program *p = self;
    if (p->post.submitter) post_saw(&p->post, height);
    for (uint32_t i = 0; p->witness && i < height->blob_cnt; i++)
        if (height->blobs[i].bytes) dsdn_witness_saw(p->witness, height->blobs[i].bytes, height->blobs[i].len);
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

static void on_switching(void *self, const char *notice)
{
    const struct program *p = self;
    dsdn_line(&p->lines, DSDN_INFO, "log", "%s", notice);
}

int program_log(struct program *p, struct dsdn_shelf *shelf, struct dsdn_error *error)
{
    const struct options *o = p->options;
    if (!o->da || !o->genesis)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing: %s", o->da ? "--genesis" : "--da",
                         o->da ? "the network's genesis file" : "a node of the primary DA layer");
    struct follower_options follower = {.dir = o->data,
                                        .genesis = o->genesis,
                                        .url = o->da,
                                        .token_file = o->token_file,
                                        .pin_height = o->pin_height,
                                        .trusted = o->trusted,
                                        .coordinators = &p->post.coordinators,
                                        .switching = on_switching,
                                        .attests = true,
                                        .poll_ms = (uint32_t)o->poll_ms,
                                        .fallback = o->others,
                                        .shelf = shelf,
                                        .event = on_follow,
                                        .height = on_height,
                                        .waits = on_waits,
                                        .self = p};
    memcpy(follower.pin_hash, o->pin_hash, 32);
    int rc = o->coordinator ? coordinators_parse(&p->post.coordinators, o->coordinator, error) : DSDN_OK;
    if (!rc) rc = follower_open(&p->follower, &follower, error);
    p->follower.hold_fallback = !o->others; /* it passes batches on only to the members that its operator has named */
    return rc;
}

/* ---- going round ---- */

/* Where there is no quorum set, following the log is all that a validator can be ready for. */
static bool is_left_out(const struct program *p)
{
    const struct dsdn_state *s = follower_state(&p->follower);
    uint32_t set;
    return dsdn_head(s)->quorum_pct && !dsdn_witness_member(p->witness, &set) &&
           !dsdn_validator_active(s, p->key.public_key);
}

static void look_at_health(struct program *p, uint64_t now)
{
    struct dsdn_follow_status log;
    struct dsdn_witness_stats witness;
    dsdn_follow_status(p->follower.follow, &log);
    dsdn_witness_stats(p->witness, &witness);
    struct health_view v = {.lines = &p->lines,
                            .component = "validator",
                            .reader = p->follower.reader,
                            .reading = &p->reading,
                            .poll_ms = (uint32_t)p->options->poll_ms,
                            .read = log.complete == DSDN_HEIGHT_NONE ? 0 : log.complete,
                            .caught_up = p->caught_up,
                            .now_ms = now,
                            .time_ms = clock_time()};
    health_begin(&p->health, &v);
    if (p->full.on || witness.full)
        health_because(&p->health, "DISK_FULL", p->full.advice, "the disk of --data is full");
    else if (witness.past.code)
        health_because(&p->health, "OLD_DATA", "see that nobody else uses this key; it signs again by itself, once the log has gone on",
                       "%s", witness.past.message);
    else if (health_reads(&p->health, &v) && is_left_out(p))
        health_because(&p->health, "NO_MEMBER", "give --key the key of a member, or have this one declared: `dsdn-validator declare`",
                       "this key is in no set that certifies");
    health_end(&p->health, &v);
}

/* Frames of others.  Each is answered at once: a signature costs a sync of the disk. */
static int answer_all(struct program *p, struct dsdn_error *error)
{
    struct dsdn_carry_in in;
    int rc = DSDN_OK;
    while (!rc && dsdn_carry_next(p->carrier, &in)) {
        rc = dsdn_witness_answer(p->witness, in.from, in.bytes.bytes, in.bytes.len, clock_time(), &p->answer, error);
        dsdn_carry_release(p->carrier, &in);
        if (rc)
            dsdn_carry_reply(p->carrier, in.slot, 0);
        else
            dsdn_carry_answer(p->carrier, in.slot, (struct dsdn_view){p->answer.bytes, p->answer.len});
    }
    return rc;
}

static bool is_current(const struct follower *f)
{
    return follower_away(f) ? fallback_current(&f->fallback) : !follower_behind(f);
}

static void declare_root(struct program *p, uint64_t now)
{
    struct follower *f = &p->follower;
    struct dsdn_view bundle = {NULL, 0};
    if (!follower_behind(f)) bundle = dsdn_declarer_next(&p->declarer, f->follow, &p->key, now);
    if (bundle.len) post_say(&p->post, bundle, false, now);
    post_step(&p->post, dsdn_reader_head(f->reader).height, now);
}

static int follow(struct program *p, struct dsdn_error *why)
{
    if (full_rests(&p->full)) return DSDN_OK;
    int rc = follower_turn(&p->follower, follower_behind(&p->follower) ? LOOP_TICK_MS : 1, why);
    if (rc == DSDN_E_AGAIN) rc = DSDN_OK;
    if (!rc && is_current(&p->follower)) dsdn_witness_current(p->witness);
    if (!rc) rc = dsdn_witness_turn(p->witness, clock_time(), follower_away(&p->follower), why);
    return full_bear(&p->full, &p->lines, p->options->data, rc, why);
}

static int turn(struct program *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t now = clock_ticks();
    int rc = follow(p, &why);
    p->caught_up = p->caught_up || !follower_behind(&p->follower);
    if (rc && error) *error = why;
    if (!rc) declare_root(p, now);
    look_at_health(p, now);
    if (p->watchdog_ms && now - p->watched_ms >= p->watchdog_ms) {
        p->watched_ms = now;
        dsdn_service_tell("WATCHDOG=1");
    }
    return rc;
}

static int go_round(struct program *p, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !p->loop.stopped) {
        bool behind = !p->full.on && follower_behind(&p->follower);
        if (p->loop.ticked || behind) {
            p->loop.ticked = false;
            rc = turn(p, error);
        }
        if (!rc) rc = answer_all(p, error);
        if (!rc && p->failed.code) rc = p->failed.code, *error = p->failed;
        uv_run(&p->loop.uv, behind ? UV_RUN_NOWAIT : UV_RUN_ONCE);
    }
    return rc;
}

/* ---- opening ---- */

static int open_key(struct program *p, struct dsdn_error *error)
{
    const char *path = p->options->key;
    if (!path) return dsdn_fail(error, DSDN_E_USAGE, "--key is missing: the secret key of a member");
    return dsdn_service_credential(path) ? dsdn_key_file_read(path, &p->key, error)
                                         : dsdn_key_file_load(path, &p->key, error);
}

/* What the key signed must be known.  Where a log is and this file is not, somebody lost it. */
static int open_signer(struct program *p, struct dsdn_error *error)
{
    struct dsdn_signer_report report;
    char path[4096], log[4096];
    snprintf(path, sizeof path, "%.4000s/signed", p->options->data);
    snprintf(log, sizeof log, "%.4000s/log", p->options->data);
    if (access(path, F_OK) != 0 && access(log, F_OK) == 0)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "%.200s is gone, and with it what this key signed: it could sign another batch beside one. Begin with a "
                         "new key and an empty --data, and have the key declared: `dsdn-validator declare`", path);
    struct dsdn_signer_options signer = {
        .io = &dsdn_io_system, .path = path, .genesis = p->genesis, .key = &p->key, .witness = true};
    int rc = dsdn_signer_open(&signer, &p->signer, &report, error);
    if (!rc && report.cut)
        dsdn_line(&p->lines, DSDN_WARN, "validator", "a crash cut %llu bytes of a batch, which was not signed",
                  (unsigned long long)report.cut);
    return rc;
}

/* What was signed and what certifies it lie beside the log. */
static int open_witness(struct program *p, struct dsdn_error *error)
{
    struct dsdn_genesis genesis;
    char path[4096];
    int rc = p->options->genesis ? dsdn_genesis_load(&genesis, &dsdn_io_system, p->options->genesis, error)
                                 : program_log(p, NULL, error); /* says what is missing */
    if (rc) return rc;
    if (mkdir(p->options->data, 0700) != 0 && errno != EEXIST)
        rc = dsdn_fail_errno(error, errno, "making the directory %s", p->options->data);
    snprintf(path, sizeof path, "%.4000s/certificates", p->options->data);
    if (!rc) rc = dsdn_shelf_open(&dsdn_io_system, path, genesis.hash, &p->shelf, error);
    memcpy(p->genesis, genesis.hash, 32);
    dsdn_genesis_free(&genesis);
    if (!rc) rc = open_signer(p, error);
    if (!rc) rc = home_check(p->options, error);
    if (!rc) rc = program_log(p, p->shelf, error);
    struct dsdn_witness_options witness = {.catalogue = &dsdn_catalogue,
                                           .genesis = p->genesis,
                                           .follow = p->follower.follow,
                                           .shelf = p->shelf,
                                           .signer = p->signer,
                                           .key = &p->key,
                                           .agreed = members_agreed,
                                           .heir = heir_agreed,
                                           .self = (void *)(uintptr_t)p->options};
    if (!rc && !(p->witness = dsdn_witness_new(&witness)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a witness");
    return rc;
}

static int open_post(struct program *p, struct dsdn_error *error)
{
    const struct options *o = p->options;
    struct post_options post = {
        .coordinator = o->coordinator, .data = o->data, .da = o->da, .token_file = o->token_file, .lines = &p->lines};
    memcpy(post.genesis, p->genesis, 32);
    memcpy(post.ns, p->follower.genesis.event.da_namespace, DSDN_NAMESPACE_LEN);
    return post_open(&p->post, &post, error);
}

static int open_sockets(struct program *p, struct dsdn_error *error)
{
    struct dsdn_carry_options carrier = {
        .message_max = DSDN_WITNESS_FRAME_MAX, .requests = REQUESTS, .halves_max = HALVES};
    int rc = dsdn_carry_new(&carrier, &p->carrier, error);
    if (!rc) rc = loop_watch(&p->loop, dsdn_carry_fd(p->carrier), error);
    if (!rc) rc = dsdn_carry_listen(p->carrier, p->options->listen, &p->port, error);
    return rc ? rc : answer_open(p, error);
}

static void close_all(struct program *p)
{
    if (p->server) dsdn_server_free(p->server);
    loop_watch_end(&p->loop);
    dsdn_carry_free(p->carrier);
    dsdn_witness_free(p->witness);
    dsdn_signer_close(p->signer);
    if (p->follower.follow) follower_close(&p->follower);
    post_close(&p->post);
    dsdn_shelf_close(p->shelf);
    dsdn_buffer_free(&p->answer);
    dsdn_sign_wipe(&p->key);
}

static int run(struct program *p, struct dsdn_error *error)
{
    char id[65];
    p->watchdog_ms = dsdn_service_watchdog_ms();
    dsdn_service_starting(DSDN_SERVICE_EXTEND_MS);
    int rc = loop_open(&p->loop, error);
    if (rc) return rc;
    loop_catch(&p->loop);
    rc = open_key(p, error);
    if (!rc) rc = open_witness(p, error);
    if (!rc) rc = open_post(p, error);
    if (!rc) rc = open_sockets(p, error);
    if (!rc) {
        dsdn_hex_encode(p->key.public_key, 32, id);
        printf("{\"validator\":\"%s\",\"port\":%u,\"http\":%u,\"pid\":%d}\n", id, p->port, dsdn_server_port(p->server),
               (int)getpid());
        fflush(stdout);
        dsdn_service_tell("READY=1");
        rc = go_round(p, error);
    }
    dsdn_service_tell("STOPPING=1");
    close_all(p);
    loop_close(&p->loop);
    if (!rc) dsdn_line(&p->lines, DSDN_INFO, "validator", "stopped");
    return rc;
}

int command_run(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct program p;
    const struct options *o = options;
    (void)arguments;
    int rc = program_lines(&p, o, error);
    return rc ? rc : run(&p, error);
}
