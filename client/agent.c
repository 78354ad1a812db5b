#include "client/agent.h"

#include "apps/dsdn/language.h"
#include "client/rent.h"
#include "views/reasons.h"

#include "log/key_file.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/storage/queries.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

enum {
    PATH_LEN = 4096,
    RESUBMIT_MS = 30000, /* a coordinator may accept a bundle and then fail, or be cut off from its committee */
    POST_AGAIN_MS = 1000,
    BEAT_MS = 100,
    FALLBACK_BEAT_MS = 10,
    PASSING_MS = 1000, /* what is over sooner is not told */
    STALLED_MS = 2000  /* without progress in catching up: other commands stop waiting for this one */
};

/* ---- waiting ---- */

static void tell(const struct agent *a, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void tell(const struct agent *a, const char *format, ...)
{
    char text[PATH_LEN];
    va_list args;
    if (a->options->quiet) return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    text[dsdn_shown(text, strlen(text))] = 0; /* what a server said may be in it */
    fprintf(stderr, "%s%s\n", isatty(STDERR_FILENO) ? "\r\033[K" : "", text); /* over the line that changes */
}

/* why NULL: it answers. */
static void waits(const struct agent *a, struct agent_wait *w, const char *why)
{
    uint64_t now = clock_ticks();
    if (!why) {
        if (w->told) tell(a, spoken("%s answers again"), w->whom);
        w->told = false;
        w->since_ms = 0;
        return;
    }
    if (!w->since_ms) w->since_ms = now;
    if (w->told || now - w->since_ms < PASSING_MS) return;
    w->told = true;
    tell(a, spoken("waiting for %s: %s"), w->whom, why);
}

static void on_da(void *self, const struct dsdn_error *why)
{
    struct agent *a = self;
    if (!why || !a->outage.reported) waits(a, &a->da, why ? why->message : NULL);
}

static void on_switching(void *self, const char *notice)
{
    struct agent *a = self;
    a->da.told = false; /* the node did answer */
    a->progress_ms = clock_ticks();
    tell(a, "%s", notice);
}

/* ---- opening ---- */

static volatile sig_atomic_t stopped;

static void on_signal(int number)
{
    (void)number;
    stopped = 1;
}

static void catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal,
                               .sa_flags = (int)SA_RESETHAND}; /* a second one ends us */
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGHUP, &action, NULL);
    signal(SIGPIPE, SIG_IGN); /* a node that went away is no reason to end */
}

/* Until the other command has ended: it may be a long upload. */
static int lock_home(struct agent *a, struct dsdn_error *error)
{
    char path[PATH_LEN];
    bool told = false;
    if (!options_home(a->options, "lock", path, sizeof path))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    a->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (a->lock < 0) return dsdn_fail_errno(error, errno, "opening %s", path);
    for (;;) {
        int rc = dsdn_io_lock(&dsdn_io_system, a->lock, path, error);
        if (rc != DSDN_E_LOCKED) return rc;
        if (stopped) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; nothing was begun");
        if (!told) tell(a, spoken("waiting for another dsdn command that writes, in %s"), path);
        told = true;
        poll(NULL, 0, BEAT_MS);
    }
}

/* What became of the bundle that was sent last. */
static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    struct agent *a = self;
    uint32_t cnt = 0;
    (void)e;
    for (uint32_t i = 0; i < p->bundle_cnt && a->sent.nonce; i++) {
        const struct dsdn_bundle *b = &p->bundles[i].bundle;
        if (b->nonce == a->sent.nonce && dsdn_equal32(b->author, a->sent.author))
            a->sent.overtaken = memcmp(b->signature, a->sent.signature, sizeof a->sent.signature) != 0;
    }
    for (uint32_t i = 0; i < p->op_cnt && a->nonce; i++) {
        uint32_t number, index;
        if (p->outcomes[i] == DSDN_OUTCOME_OK) continue;
        dsdn_prepared_position(p, i, &number, &index);
        const struct dsdn_bundle *b = &p->bundles[number].bundle;
        if (b->nonce != a->nonce || !dsdn_equal32(b->author, a->key.public_key)) continue;
        if (!cnt++) a->unmet = p->outcomes[i];
    }
    if (cnt) a->unmet_cnt = cnt;
}

static bool on_catching_up(void *self)
{
    struct agent *a = self;
    uint64_t now = clock_ticks(), progress = dsdn_follow_want(a->follower.follow) + dsdn_head(follower_state(&a->follower))->sequence;
    if (progress != a->progress) a->progress_ms = now;
    a->progress = progress;
    if (now - a->progress_ms > STALLED_MS) log_copy_caught_up(&a->copy);
    log_copy_leave(&a->copy);
    (void)coordinators_turn(&a->coordinators, 0, now, NULL);
    (void)log_copy_enter(&a->copy, true);
    outage_turn(a);
    return a->use == AGENT_READS && outage_may_read(a, now - a->progress_ms);
}

/* The first copy of the log that nobody else has open. */
static int open_follower(struct agent *a, const char *home, const char *genesis, struct dsdn_error *error)
{
    const struct options *o = a->options;
    struct dsdn_genesis network;
    uint8_t hash[32];
    int rc = dsdn_genesis_load(&network, &dsdn_io_system, genesis, error);
    if (rc) return rc;
    memcpy(hash, network.hash, 32);
    dsdn_genesis_free(&network);
    struct follower_options follower = {.dir = a->copy.dir,
                                        .genesis = genesis,
                                        .coordinators = &a->coordinators,
                                        .fallback = o->fallback,
                                        .switching = on_switching,
                                        .poll_ms = 250,
                                        .waits = on_da,
                                        .applied = on_applied,
                                        .catching_up = on_catching_up,
                                        .self = a,
                                        .stopped = &stopped};
    if ((rc = home_follower(o, &follower, error))) return rc;
    rc = DSDN_E_LOCKED;
    for (int i = 0; i < LOG_COPIES && rc == DSDN_E_LOCKED; i++) {
        rc = log_copy_claim(&a->copy, home, i, error);
        if (!rc) log_copy_refresh(&a->copy, hash, &stopped);
        if (!rc) rc = follower_open(&a->follower, &follower, error);
        if (rc) follower_close(&a->follower);
        if (rc) log_copy_release(&a->copy);
    }
    return rc;
}

/* Until one of the commands that have them has ended. */
static int await_follower(struct agent *a, const char *home, const char *genesis, struct dsdn_error *error)
{
    for (bool told = false;; told = true) {
        int rc = open_follower(a, home, genesis, error);
        if (rc != DSDN_E_LOCKED) return rc;
        if (stopped) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; nothing was begun");
        if (!told) tell(a, spoken("waiting for one of %d other dsdn commands to end"), LOG_COPIES);
        poll(NULL, 0, BEAT_MS);
    }
}

/* Whoever sends has other nodes, or tries again: who refuses a connection is not waited for. */
static int open_transfers(struct agent *a, enum agent_use use, struct dsdn_error *error)
{
    uint8_t seed[32];
    if (getrandom(seed, sizeof seed, 0) != (ssize_t)sizeof seed)
        return dsdn_fail_errno(error, errno, "random bytes");
    int rc = dsdn_carry_new(&(struct dsdn_carry_options){.refusals = use == AGENT_WRITES}, &a->carry, error);
    if (rc) return rc;
    struct dsdn_client_options client = {.genesis = a->follower.genesis.hash, .key = &a->key, .seed = seed};
    a->client = dsdn_client_new(&client);
    return a->client ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for transfers");
}

static int catch_up(struct agent *a, struct dsdn_error *error)
{
    uint64_t patience = a->options->patience;
    outage_open(a);
    int rc = follower_catch_up(&a->follower, (uint32_t)(patience < 86400 ? patience * 1000 : 86400000), error);
    log_copy_caught_up(&a->copy);
    log_copy_leave(&a->copy);
    while (!rc && outage_pending(a)) rc = agent_turn(a, FALLBACK_BEAT_MS, error);
    if (!rc) outage_report(a);
    return rc;
}

int agent_open(struct agent *a, const struct options *o, enum agent_use use, struct dsdn_error *error)
{
    char home[PATH_LEN], key[PATH_LEN], genesis[PATH_LEN];
    *a = (struct agent){.options = o,
                        .use = use,
                        .copy.locks = -1,
                        .lock = -1,
                        .da = {.whom = spoken("the node of the DA layer")},
                        .coordinator = {.whom = spoken("the coordinator")},
                        .refused = DSDN_ERROR_INIT};
    catch_signals();
    if ((!o->da && !o->public_da) || !o->coordinator)
        return dsdn_fail(error, DSDN_E_USAGE, "no network is known; `dsdn init` remembers one");
    if (!options_home(o, "", home, sizeof home) || !options_home(o, "key", key, sizeof key) ||
        !options_home(o, "genesis.json", genesis, sizeof genesis))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of --home is too long");
    int rc = dsdn_key_file_load(o->key ? o->key : key, &a->key, error);
    if (!rc) rc = coordinators_open(&a->coordinators, o->coordinator, error);
    if (!rc && use == AGENT_WRITES) rc = lock_home(a, error);
    if (!rc) rc = await_follower(a, home, genesis, error);
    if (!rc) coordinators_discover(&a->coordinators, home, a->follower.genesis.hash);
    if (!rc && a->follower.da->token_exposed)
        fprintf(stderr, "dsdn: warning: " DSDN_DA_TOKEN_EXPOSED "\n", a->follower.da->name);
    if (!rc) rc = open_transfers(a, use, error);
    if (!rc) rc = catch_up(a, error);
    a->opened = !rc;
    return rc;
}

void agent_close(struct agent *a)
{
    if (a->opened) rent_warn(a); /* at the end, so that it counts what the command has paid */
    for (int i = 0; i < AGENT_POSTS; i++) {
        submission_end(&a->posts[i].submission);
        free((void *)a->posts[i].bundle.bytes);
    }
    coordinators_close(&a->coordinators);
    dsdn_client_free(a->client);
    dsdn_carry_free(a->carry);
    if (a->follower.follow) (void)log_copy_enter(&a->copy, true);
    outage_close(a);
    follower_close(&a->follower);
    log_copy_release(&a->copy);
    if (a->lock >= 0) close(a->lock);
    dsdn_sign_wipe(&a->key);
}

/* ---- transfers ---- */

static void drain_client(struct agent *a, uint64_t now)
{
    struct dsdn_client_out out;
    while (dsdn_client_next(a->client, now, &out)) {
        char address[65];
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (out.what == DSDN_CLIENT_CANCEL) {
            dsdn_carry_cancel(a->carry, out.tag);
        } else if (out.what == DSDN_CLIENT_SEND) {
            int rc = follower_address(&a->follower, out.node, address, sizeof address)
                         ? dsdn_carry_ask(a->carry, address, out.tag, out.head, out.bytes, &why)
                         : dsdn_fail(&why, DSDN_E_NOT_FOUND, "the log has no address of it");
            if (rc) dsdn_client_lost(a->client, out.tag, why.message, now);
        } else if (a->out)
            a->out(a->self, &out);
    }
}

static void take_answers(struct agent *a, uint64_t now)
{
    struct dsdn_carry_in in;
    while (dsdn_carry_next(a->carry, &in)) {
        if (in.what == DSDN_CARRY_ANSWER)
            dsdn_client_answer(a->client, in.tag, in.bytes.bytes, in.bytes.len, now);
        if (in.what == DSDN_CARRY_LOST) dsdn_client_lost(a->client, in.tag, in.why, now);
        drain_client(a, now); /* the answer's bytes live until release */
        dsdn_carry_release(a->carry, &in);
    }
    drain_client(a, now);
}

/* ---- bundles ---- */

static uint64_t highest_nonce(const struct agent *a, const uint8_t author[32])
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_sys_nonce_find(s, author);
    return row == DSDN_NO_ROW ? 0 : dsdn_sys_nonce_at(s, row)->highest;
}

static void free_post(struct agent_post *p)
{
    submission_end(&p->submission);
    free((void *)p->bundle.bytes);
    *p = (struct agent_post){.accepted = false};
}

static bool nonce_reached(const struct agent *a, const uint8_t *bundle)
{
    return highest_nonce(a, bundle + DSDN_BUNDLE_AT_AUTHOR) >= dsdn_load64(bundle + DSDN_BUNDLE_AT_NONCE);
}

static void take_result(struct agent *a, struct agent_post *p, enum submission_result result)
{
    bool retry = result == SUBMISSION_UNAVAILABLE || result == SUBMISSION_BUSY;
    bool failed = result == SUBMISSION_REFUSED || result == SUBMISSION_FOREIGN;
    bool newest = memcmp(p->bundle.bytes + DSDN_BUNDLE_AT_SIGNATURE, a->sent.signature, sizeof a->sent.signature) == 0;
    if (result != SUBMISSION_FOREIGN) waits(a, &a->coordinator, retry ? p->submission.error.message : NULL);
    if (failed && !p->accepted && !a->refused.code) a->refused = p->submission.error;
    submission_end(&p->submission);
    p->accepted |= !retry && !failed;
    p->again_ms = clock_ticks() + (p->accepted ? RESUBMIT_MS : POST_AGAIN_MS);
    if (failed || (p->accepted && !newest)) free_post(p);
}

static int take_posts(struct agent *a, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (struct agent_post *p = a->posts; p < a->posts + AGENT_POSTS && !rc; p++) {
        if (p->submission.call) {
            enum submission_result result = submission_poll(&p->submission);
            if (result != SUBMISSION_PENDING) take_result(a, p, result);
        } else if (p->accepted && nonce_reached(a, p->bundle.bytes)) {
            free_post(p);
        } else if (p->bundle.bytes && clock_ticks() >= p->again_ms) {
            rc = submission_start(&p->submission, &a->coordinators, p->bundle, error);
        }
    }
    return rc;
}

int agent_submit(struct agent *a, const uint8_t *bundle, size_t len, struct dsdn_error *error)
{
    struct agent_post *p = NULL;
    for (int i = 0; i < AGENT_POSTS; i++) {
        if (a->posts[i].accepted) free_post(&a->posts[i]);
        if (!p && !a->posts[i].bundle.bytes) p = &a->posts[i];
    }
    if (!p) return dsdn_fail(error, DSDN_E_AGAIN, "the coordinator has %d bundles to answer", AGENT_POSTS);
    uint8_t *copy = malloc(len);
    if (!copy) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a bundle");
    memcpy(copy, bundle, len);
    p->bundle = (struct dsdn_view){copy, len};
    a->sent.nonce = dsdn_load64(bundle + DSDN_BUNDLE_AT_NONCE);
    a->sent.overtaken = false;
    memcpy(a->sent.author, bundle + DSDN_BUNDLE_AT_AUTHOR, sizeof a->sent.author);
    memcpy(a->sent.signature, bundle + DSDN_BUNDLE_AT_SIGNATURE, sizeof a->sent.signature);
    int rc = submission_start(&p->submission, &a->coordinators, p->bundle, error);
    if (rc) free_post(p);
    return rc;
}

static int settle_timeout(const struct agent *a, struct dsdn_error *error)
{
    for (const struct agent_post *p = a->posts; p < a->posts + AGENT_POSTS; p++)
        if (p->bundle.bytes && !p->accepted)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "no coordinator has confirmed the bundle, and it is not in the log");
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the coordinator has it, and the log does not yet");
}

uint64_t agent_next(const struct agent *a, const uint8_t author[32])
{
    return highest_nonce(a, author) + 1;
}

uint64_t agent_nonce(struct agent *a)
{
    uint64_t highest = highest_nonce(a, a->key.public_key);
    if (a->nonce < highest) a->nonce = highest;
    return ++a->nonce;
}

int agent_say(struct agent *a, uint32_t event, const void *fields, struct dsdn_error *error)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version),
            payload[65536];
    struct dsdn_header header = {.sequence = 0};
    struct dsdn_view batch;
    uint32_t len;
    struct dsdn_batch_builder *b = dsdn_batch_builder_new();
    if (!b) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a bundle");
    int rc = dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, error);
    if (!rc) rc = dsdn_batch_builder_begin(b, DSDN_BUNDLE_POOL, a->key.public_key, agent_nonce(a), 0, error);
    if (!rc) rc = dsdn_batch_builder_event(b, desc->type, version, payload, len, error);
    if (!rc) rc = dsdn_batch_builder_end(b, a->follower.genesis.hash, &a->key, error);
    if (!rc) rc = dsdn_batch_builder_finish(b, &header, NULL, &batch, error);
    if (!rc)
        rc = agent_submit(a, batch.bytes + DSDN_BATCH_FIXED_LEN, batch.len - DSDN_BATCH_FIXED_LEN, error);
    dsdn_batch_builder_free(b);
    return rc;
}

int agent_send(struct agent *a, const struct dsdn_draft *draft, struct dsdn_error *error)
{
    struct dsdn_batch_builder *builder = dsdn_batch_builder_new();
    struct dsdn_view bundle;
    if (!builder) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a bundle");
    int rc = dsdn_draft_seal(draft, &a->key, builder, &bundle, error);
    if (!rc) rc = agent_submit(a, bundle.bytes, bundle.len, error);
    dsdn_batch_builder_free(builder);
    if (!rc) rc = agent_settle(a, draft->nonce, error);
    return rc || !a->sent.overtaken ? rc : agent_in_vain(a, error);
}

int agent_do(struct agent *a, uint32_t event, const void *fields, struct dsdn_error *error)
{
    a->unmet_cnt = 0;
    int rc = agent_say(a, event, fields, error);
    if (!rc) rc = agent_settle(a, a->nonce, error);
    return rc || (!a->sent.overtaken && !a->unmet_cnt) ? rc : agent_in_vain(a, error);
}

int agent_in_vain(const struct agent *a, struct dsdn_error *error)
{
    if (a->sent.overtaken)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "another bundle of this key came first with nonce %llu, perhaps that of a command that was stopped: "
                         "this one is not in the log",
                         (unsigned long long)a->sent.nonce);
    if (!a->unmet_cnt) return dsdn_fail(error, DSDN_E_AUTHORITY, "the log rejected it; `dsdn-replay inspect` says why");
    struct reason why = reason_of(a->unmet);
    return dsdn_fail(error, DSDN_E_AUTHORITY, "the log rejected it: %s: %s%s%s", why.code, why.meaning,
                     why.advice ? "; " : "", why.advice ? why.advice : "");
}

/* ---- moving on ---- */

int agent_turn(struct agent *a, uint32_t wait_ms, struct dsdn_error *error)
{
    uint64_t now = clock_ticks(), due = dsdn_client_due(a->client);
    struct pollfd transfers = {.fd = dsdn_carry_fd(a->carry), .events = POLLIN};
    if (stopped) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; the same command goes on");
    if (wait_ms > BEAT_MS) wait_ms = BEAT_MS; /* log and bundles have no descriptor to wait for */
    if (due <= now)
        wait_ms = 0;
    else if (due - now < wait_ms)
        wait_ms = (uint32_t)(due - now);
    (void)poll(&transfers, 1, (int)wait_ms);
    take_answers(a, clock_ticks());
    int rc = coordinators_turn(&a->coordinators, 0, clock_ticks(), error);
    if (!rc) rc = take_posts(a, error);
    if (rc || (!wait_ms && clock_ticks() - a->followed_ms < BEAT_MS)) return rc; /* there is other work */
    if (!log_copy_enter(&a->copy, false)) return DSDN_OK;
    rc = follower_turn(&a->follower, 1, error); /* it reads only when it may wait, a little: some ms on a busy machine */
    log_copy_leave(&a->copy);
    outage_turn(a);
    a->followed_ms = clock_ticks();
    return rc == DSDN_E_AGAIN ? DSDN_OK : rc; /* the node of the primary may be back at the next turn */
}

int agent_settle(struct agent *a, uint64_t nonce, struct dsdn_error *error)
{
    return agent_settle_of(a, a->key.public_key, nonce, error);
}

int agent_settle_of(struct agent *a, const uint8_t author[32], uint64_t nonce, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks();
    int rc = DSDN_OK;
    while (!rc) {
        if (highest_nonce(a, author) >= nonce) return DSDN_OK;
        if (a->refused.code) {
            *error = a->refused;
            return a->refused.code;
        }
        if (clock_ticks() - begun > a->options->patience * 1000) return settle_timeout(a, error);
        rc = agent_turn(a, 1000, error);
    }
    return rc;
}
