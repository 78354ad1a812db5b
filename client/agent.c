#include "client/agent.h"

#include "client/light.h"
#include "client/money/downloads.h"
#include "client/money/funds.h"
#include "client/trail.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/protocol.h"
#include "products/storage/remote/payer.h"
#include "services/host/light_trips.h"
#include "sinks/transfer/search.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/random.h>
#include <unistd.h>

enum {
    BEAT_MS = 100,
    FALLBACK_BEAT_MS = 10,
    PASSING_MS = 1000, /* a shorter wait is not reported */
    STALLED_MS = 2000, /* without progress in catching up: other clients stop waiting for this one */
    IDLE_MS = 2000,    /* after this the follower no longer knows where the log ends */
    CATCH_UP_MAX_MS = 86400000
};

/* ---- callbacks ---- */

void client_notice(const struct dsdn_options *o, enum dsdn_notice_level level, const char *format, ...)
{
    char text[AGENT_PATH_LEN];
    va_list args;
    if (!o->notice) return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    text[dsdn_shown(text, strlen(text))] = 0; /* it may quote a server */
    o->notice(o->self, level, text);
}

void agent_progress(const struct dsdn *a, const struct dsdn_progress *progress)
{
    if (a->options.progress) a->options.progress(a->options.self, progress);
}

int agent_confirm(const struct dsdn *a, const struct dsdn_price *price, struct dsdn_error *error)
{
    if (!price->amount || !a->options.confirm || a->options.confirm(a->options.self, price)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "the price was declined; nothing was paid");
}

static bool is_cancelled(void *self)
{
    struct dsdn *a = self;
    if (!a->stopped && a->options.cancelled && a->options.cancelled(a->options.self)) a->stopped = 1;
    return a->stopped;
}

void agent_waits(const struct dsdn *a, struct agent_wait *w, const char *why)
{
    uint64_t now = clock_ticks();
    if (!why) {
        if (w->told) agent_info(a, TR(a, "%s is available again"), w->whom);
        w->told = false;
        w->since_ms = 0;
        return;
    }
    if (!w->since_ms) w->since_ms = now;
    if (w->told || now - w->since_ms < PASSING_MS) return;
    w->told = true;
    agent_info(a, TR(a, "waiting for %s: %s"), w->whom, why);
}

/* ---- the lock of writers ----
 * HOME/lock holds a counter that is odd while a writer is at work.  If it has changed, the log may have a transaction of this
 * key that the follower has not read yet, so the follower is reopened. */

static uint64_t read_counter(int fd)
{
    uint8_t bytes[8];
    return pread(fd, bytes, sizeof bytes, 0) == (ssize_t)sizeof bytes ? dsdn_load64(bytes) : 0;
}

/* On a full disk other clients miss the change.  At worst a transaction of theirs then ends as overtaken. */
static void write_counter(struct dsdn *a, uint64_t value)
{
    uint8_t bytes[8];
    dsdn_store64(bytes, value);
    if (pwrite(a->lock, bytes, sizeof bytes, 0) == (ssize_t)sizeof bytes) a->writes_seen = value;
}

static uint64_t peek_counter(const struct dsdn *a)
{
    char path[AGENT_PATH_LEN];
    int fd = client_path(a->options.home, "lock", path, NULL) ? -1 : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    uint64_t counter = read_counter(fd);
    close(fd);
    return counter;
}

static int fail_not_started(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped before anything was done");
}

/* There is no timeout: the other writer may be in a long upload. */
int agent_lock_file(struct dsdn *a, const char *name, bool follows, int *locked, struct dsdn_error *error)
{
    char path[AGENT_PATH_LEN];
    int rc = client_path(a->options.home, name, path, error);
    if (rc) return rc;
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return dsdn_fail_errno(error, errno, "opening %s", path);
    for (bool told = false; (rc = dsdn_io_lock(&dsdn_io_system, fd, path, error)) == DSDN_E_LOCKED && !is_cancelled(a); told = true) {
        if (!told) agent_info(a, TR(a, "waiting for another dsdn command to release %s"), path);
        if (!follows)
            clock_sleep(BEAT_MS);
        else if ((rc = agent_turn(a, BEAT_MS, error)))
            break;
    }
    if (rc) {
        close(fd);
        return rc == DSDN_E_LOCKED ? fail_not_started(error) : rc;
    }
    *locked = fd;
    return DSDN_OK;
}

int agent_lock_home(struct dsdn *a, bool follows, struct dsdn_error *error)
{
    int rc = agent_lock_file(a, "lock", follows, &a->lock, error);
    if (rc) return rc;
    uint64_t counter = read_counter(a->lock);
    a->missed_writes |= counter != a->writes_seen || counter % 2;
    a->nonce = 0;
    write_counter(a, (counter + 2) | 1);
    return DSDN_OK;
}

void agent_unlock_home(struct dsdn *a)
{
    if (a->lock < 0) return;
    write_counter(a, read_counter(a->lock) + 1);
    close(a->lock);
    a->lock = -1;
}

/* ---- the follower ---- */

static void on_da(void *self, const struct dsdn_error *why)
{
    struct dsdn *a = self;
    if (!why || !a->outage.reported) agent_waits(a, &a->da, why ? why->message : NULL);
}

static void on_switching(void *self, const char *notice)
{
    struct dsdn *a = self;
    a->da.told = false; /* the node did respond */
    a->progress_ms = clock_ticks();
    agent_info(a, "%s", notice);
}

static void on_replaced(void *self, const char *notice)
{
    struct dsdn *a = self;
    agent_warn(a, "dsdn: warning: %s", notice);
}

static void on_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *p)
{
    struct dsdn *a = self;
    (void)e;
    if (a->connected) client_trail_add_batch(a->trail, p, a->tracker.pending ? a->key.public_key : NULL);
    tracker_applied(&a->tracker, p);
    read_payer_applied(a->reads, p);
    if (a->applied) a->applied(a->self, p);
}

static bool on_catching_up(void *self)
{
    struct dsdn *a = self;
    if (a->follower.light) return is_cancelled(a);
    uint64_t now = clock_ticks(), progress = dsdn_follow_want(a->follower.follow) + dsdn_head(follower_state(&a->follower))->sequence;
    if (progress != a->progress) a->progress_ms = now;
    a->progress = progress;
    (void)is_cancelled(a); /* the follower reads a->stopped */
    if (now - a->progress_ms > STALLED_MS) client_log_copy_caught_up(&a->copy);
    client_log_copy_leave(&a->copy);
    (void)coordinators_turn(&a->coordinators, 0, now, NULL);
    if (a->peers.p2p) (void)p2p_turn(a->peers.p2p, 0);
    (void)client_log_copy_enter(&a->copy, true);
    client_outage_turn(a);
    return a->use == AGENT_READS && client_outage_may_read(a, now - a->progress_ms);
}

/* A light follower, or the first copy of the log that nobody else has open. */
static int open_follower(struct dsdn *a, const char *genesis, bool light, struct dsdn_error *error)
{
    const struct dsdn_options *o = &a->options;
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
                                        .replaced = on_replaced,
                                        .poll_ms = 250,
                                        .waits = on_da,
                                        .applied = on_applied,
                                        .catching_up = on_catching_up,
                                        .self = a,
                                        .stopped = &a->stopped};
    struct dsdn_error damage = DSDN_ERROR_INIT;
    if (seen_check(o->home, &damage)) agent_warn(a, "%s: %s", damage.file, damage.message);
    rc = client_follower_options(o, &follower, error);
    if (!rc) rc = client_peers_open(&a->peers, &follower, error);
    if (!rc && light) rc = client_light_open(a, &follower, error);
    if (rc || a->follower.light) return rc ? rc : peering_save(&a->peers.peering, 0, error);
    rc = DSDN_E_LOCKED;
    for (int i = 0; i < LOG_COPIES && rc == DSDN_E_LOCKED; i++) {
        rc = client_log_copy_claim(&a->copy, o->home, i, error);
        if (!rc) client_log_copy_refresh(&a->copy, hash, is_cancelled, a);
        if (!rc) rc = follower_open(&a->follower, &follower, error);
        if (!rc && a->follower.report.record_lost) agent_warn(a, "%s/log/follow is damaged, so all heights are read again", follower.dir);
        if (!rc) rc = peering_save(&a->peers.peering, 0, error);
        if (rc) follower_close(&a->follower);
        if (rc) client_log_copy_release(&a->copy);
    }
    return rc;
}

/* Waits until one of the clients that have the copies has closed. */
static int connect_follower(struct dsdn *a, bool light, struct dsdn_error *error)
{
    char genesis[AGENT_PATH_LEN];
    const char *own = a->options.genesis_file;
    int rc = client_path(a->options.home, "genesis.json", genesis, error);
    if (!rc) rc = client_peers_find_genesis(&a->peers, &a->options, error);
    if (rc) return rc;
    a->writes_seen = peek_counter(a);
    for (bool told = false; (rc = open_follower(a, own ? own : genesis, light, error)) == DSDN_E_LOCKED; told = true) {
        if (is_cancelled(a)) return fail_not_started(error);
        if (!told) agent_info(a, TR(a, "waiting for one of %d other dsdn commands to exit"), LOG_COPIES);
        clock_sleep(BEAT_MS);
    }
    if (rc) return rc;
    a->coordinators.peers = a->peers.p2p ? a->peers.p2p->routing : NULL;
    if (a->coordinators.configured_cnt && !a->coordinators.discovery.path[0])
        coordinators_discover(&a->coordinators, a->options.home, a->follower.genesis.hash);
    if (a->follower.light) return DSDN_OK;
    if (a->follower.da->token_exposed) agent_warn(a, "dsdn: warning: " DSDN_DA_TOKEN_EXPOSED, a->follower.da->name);
    client_outage_open(a);
    return DSDN_OK;
}

void agent_disconnect(struct dsdn *a)
{
    if (a->follower.follow) (void)client_log_copy_enter(&a->copy, true);
    client_outage_close(a);
    follower_close(&a->follower);
    a->coordinators.peers = NULL;
    client_peers_close(&a->peers);
    client_log_copy_release(&a->copy);
    a->outage = (struct outage){.certificates = NULL};
    a->progress = 0;
    a->connected = a->missed_writes = false;
}

static uint32_t patience_of(const struct dsdn *a)
{
    return (uint32_t)(a->timeout_ms < CATCH_UP_MAX_MS ? a->timeout_ms : CATCH_UP_MAX_MS);
}

static int catch_up_log(struct dsdn *a, struct dsdn_error *error)
{
    a->outage.seen = seen_load(a->options.home, a->follower.genesis.hash);
    (void)client_log_copy_enter(&a->copy, true);
    a->progress_ms = clock_ticks();
    int rc = follower_catch_up(&a->follower, patience_of(a), error);
    client_log_copy_caught_up(&a->copy);
    client_log_copy_leave(&a->copy);
    if (!a->connected) a->followed_ms = clock_ticks();
    while (!rc && client_outage_pending(a)) rc = agent_turn(a, FALLBACK_BEAT_MS, error);
    if (!rc) rc = client_outage_await_seen(a, error);
    if (!rc) client_outage_report(a);
    a->connected = !rc;
    return rc;
}

static void note_seen(const struct dsdn *a)
{
    if (a->connected) seen_raise(a->options.home, a->follower.genesis.hash, dsdn_head(follower_state(&a->follower)));
}

static void tell_of_log(const struct dsdn *a, const char *reason)
{
    if (*reason) agent_info(a, TR(a, "%s; reading the log and the whole state"), reason);
}

static int switch_to_log(struct dsdn *a, const char *reason, struct dsdn_error *error)
{
    struct follower light = a->follower;
    tell_of_log(a, reason);
    note_seen(a);
    a->follower = (struct follower){.da = NULL};
    a->connected = a->outage.reported = false;
    int rc = connect_follower(a, false, error);
    if (rc) {
        a->follower = light; /* the caller still reads the state as it ends */
        return rc;
    }
    dsdn_genesis_free(&light.genesis);
    return catch_up_log(a, error);
}

int agent_need_log(struct dsdn *a, struct dsdn_error *error)
{
    int rc = light_check(&a->follower, error);
    return rc || !a->follower.light ? rc : switch_to_log(a, TR(a, "this command searches whole tables"), error);
}

static int switch_until_signed(struct dsdn *a, const char *reason, struct dsdn_error *error)
{
    struct light *light = a->follower.light;
    int rc = switch_to_log(a, reason, error);
    if (!a->follower.light) light_step_aside(light);
    return rc;
}

int agent_need_votes(struct dsdn *a, struct dsdn_error *error)
{
    int rc = light_check(&a->follower, error);
    return rc || !light_votes_missing(&a->follower) ? rc : switch_until_signed(a, TR(a, "too few validators sign"), error);
}

/* What an older root lacks would pass for absent. */
static int await_known_batches(struct dsdn *a, bool was_connected, struct dsdn_error *error)
{
    int rc = agent_need_votes(a, error);
    const uint64_t known = was_connected ? light_known(&a->follower) : light_known_at_start(&a->follower);
    while (!rc && light_lacks(&a->follower, known)) {
        rc = agent_turn(a, BEAT_MS, error);
        if (!rc) rc = agent_need_votes(a, error);
    }
    return rc;
}

static int catch_up(struct dsdn *a, struct dsdn_error *error)
{
    if (!a->follower.light) return catch_up_log(a, error);
    const bool was_connected = a->connected;
    int rc = was_connected ? agent_turn(a, 1, error) : follower_catch_up(&a->follower, patience_of(a), error);
    if (!a->follower.light) return rc;
    if (!rc && light_declined(&a->follower)) return switch_until_signed(a, light_declined(&a->follower), error);
    a->followed_ms = clock_ticks();
    a->connected = !rc;
    if (!rc) rc = await_known_batches(a, was_connected, error);
    if (!rc && a->follower.light) client_light_report(a);
    if (!rc && !was_connected) rc = agent_need_owner(a, a->key.public_key, error);
    return rc || a->use == AGENT_READS ? rc : light_check_writing(&a->follower, error);
}

uint64_t agent_now(const struct dsdn *a)
{
    return payer_now(&a->follower);
}

/* ---- transfers ---- */

static bool find_address(void *self, const uint8_t node[32], char *out, size_t cap)
{
    return search_copy_address(node, out, cap) || follower_address(&((struct dsdn *)self)->follower, node, out, cap);
}

static struct pin find_pin(void *self, const uint8_t node[32])
{
    return pin_of(follower_state(&((struct dsdn *)self)->follower), node);
}

static void take_transfer(void *self, const struct dsdn_client_out *out)
{
    struct dsdn *a = self;
    if (a->out) a->out(a->self, out);
}

int agent_open_transfers_as(struct dsdn *a, const struct dsdn_sign_key *key, bool refusals, struct dsdn_error *error)
{
    struct dsdn_carry *carrier;
    uint8_t seed[32];
    if (a->transfers.client) return DSDN_OK;
    if (getrandom(seed, sizeof seed, 0) != (ssize_t)sizeof seed) return dsdn_fail_errno(error, errno, "reading random bytes");
    int rc = dsdn_carry_new(&(struct dsdn_carry_options){.refusals = refusals, .dialer = p2p_dialer(a->peers.p2p)}, &carrier, error);
    if (rc) return rc;
    struct dsdn_client_options client = {.genesis = a->follower.genesis.hash, .key = key, .seed = seed};
    a->transfers = (struct dsdn_exchange){dsdn_client_new(&client), carrier, find_address, take_transfer, a, find_pin};
    rc = a->transfers.client ? client_downloads_open(a, error)
                             : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for transfers");
    if (rc) agent_close_transfers(a);
    return rc;
}

/* An upload has other nodes or retries, so it does not wait for a node that refuses connections. */
int agent_open_transfers(struct dsdn *a, struct dsdn_error *error)
{
    return agent_open_transfers_as(a, &a->key, a->use == AGENT_WRITES, error);
}

void agent_close_transfers(struct dsdn *a)
{
    client_downloads_close(a);
    dsdn_client_free(a->transfers.client);
    dsdn_carry_free(a->transfers.carrier);
    a->transfers = (struct dsdn_exchange){.client = NULL};
    a->out = NULL;
}

/* Returns the wait that transfers allowed. */
static uint32_t turn_transfers(struct dsdn *a, uint32_t wait_ms)
{
    struct dsdn_carry_in in;
    if (!a->transfers.client) {
        client_peers_sleep(&a->peers, wait_ms);
        return wait_ms;
    }
    if (a->peers.p2p && p2p_turn(a->peers.p2p, 0)) wait_ms = 0;
    uint64_t now = clock_ticks(), due = dsdn_client_due(a->transfers.client);
    if (due < now + wait_ms) wait_ms = due > now ? (uint32_t)(due - now) : 0;
    dsdn_carry_wait(a->transfers.carrier, wait_ms);
    now = clock_ticks();
    while (dsdn_carry_next(a->transfers.carrier, &in)) {
        dsdn_exchange_take(&a->transfers, &in, now);
        dsdn_carry_release(a->transfers.carrier, &in);
    }
    (void)dsdn_exchange_step(&a->transfers, now);
    return wait_ms;
}

/* ---- calls ---- */

bool agent_is_outdated(const struct dsdn *a)
{
    return dsdn_protocol_is_outdated(dsdn_head(follower_state(&a->follower))->version);
}

int agent_require_full(const struct dsdn *a, struct dsdn_error *error)
{
    return dsdn_protocol_require_full(dsdn_head(follower_state(&a->follower))->version, error);
}

static int enter(struct dsdn *a, enum agent_use use, bool light, struct dsdn_error *error)
{
    if (a->depth && use == AGENT_WRITES && a->use != AGENT_WRITES)
        return dsdn_fail(error, DSDN_E_USAGE, "a call that writes was made during a call that only reads");
    int unavailable = a->depth && !light ? agent_need_log(a, error) : DSDN_OK;
    if (unavailable || a->depth++) return unavailable;
    a->use = use;
    a->stopped = 0;
    a->nonce = 0;
    a->sent = (struct tracker_result){.end = TRACKER_PENDING};
    a->refused = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = use == AGENT_WRITES ? agent_lock_home(a, false, error) : DSDN_OK;
    if (!rc && (light_check(&a->follower, NULL) || a->missed_writes || clock_ticks() - a->followed_ms > IDLE_MS || peek_counter(a) != a->writes_seen)) agent_disconnect(a);
    if (!rc && (light ? light_may_return(&a->follower) : a->follower.light != NULL)) agent_disconnect(a);
    if (!rc && !light && !a->connected && client_light_is_usual(a)) tell_of_log(a, TR(a, "this command searches whole tables"));
    if (!rc && !a->connected) rc = connect_follower(a, light, error);
    if (!rc) rc = catch_up(a, error);
    return rc ? agent_end(a, rc) : DSDN_OK;
}

static int begin(struct dsdn *a, enum agent_use use, bool light, struct dsdn_error *error)
{
    int rc = enter(a, use == AGENT_WRITES || use == AGENT_UPKEEP ? AGENT_WRITES : AGENT_READS, light, error);
    if (rc || use == AGENT_READS || use == AGENT_UPKEEP) return rc;
    rc = agent_require_full(a, error);
    return rc ? agent_end(a, rc) : DSDN_OK;
}

int agent_begin(struct dsdn *a, enum agent_use use, struct dsdn_error *error)
{
    return begin(a, use, false, error);
}

int agent_begin_light(struct dsdn *a, enum agent_use use, struct dsdn_error *error)
{
    return begin(a, use, true, error);
}

int agent_end(struct dsdn *a, int rc)
{
    const int lost = light_check(&a->follower, NULL);
    if (lost) rc = lost;
    if (--a->depth) return rc;
    if (lost) a->connected = false;
    if (a->connected) light_remember(&a->follower, a->options.home);
    note_seen(a);
    agent_close_transfers(a);
    client_funds_tell(a);
    tracker_clear(&a->tracker);
    if (!a->connected) agent_disconnect(a);
    agent_unlock_home(a);
    return rc;
}

static int turn_follower(struct dsdn *a, struct dsdn_error *error)
{
    const bool has_log = !a->follower.light;
    if (has_log && !client_log_copy_enter(&a->copy, false)) return DSDN_OK;
    int rc = follower_turn(&a->follower, 1, error); /* it reads only if it may wait a little */
    if (has_log) {
        client_log_copy_leave(&a->copy);
        client_outage_turn(a);
        (void)light_may_return(&a->follower); /* the next call does */
    } else if (a->told_trust) {
        client_light_report(a);
    }
    a->followed_ms = clock_ticks();
    if (rc == DSDN_E_AGAIN) return DSDN_OK; /* the DA node may be back at the next turn */
    if (rc) a->connected = false;
    return rc;
}

int agent_turn(struct dsdn *a, uint32_t wait_ms, struct dsdn_error *error)
{
    if (is_cancelled(a)) return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped; run the command again to resume");
    const int lost = light_check(&a->follower, error);
    if (lost) return lost;
    read_payer_turn(a->reads, clock_ticks());
    wait_ms = turn_transfers(a, wait_ms < BEAT_MS ? wait_ms : BEAT_MS); /* the log and submissions are polled */
    int rc = coordinators_turn(&a->coordinators, 0, clock_ticks(), error);
    if (!rc && (wait_ms || clock_ticks() - a->followed_ms >= BEAT_MS)) rc = turn_follower(a, error);
    if (!rc && a->depth && a->use == AGENT_WRITES) rc = agent_need_votes(a, error);
    return rc ? rc : tracker_turn(&a->tracker, follower_state(&a->follower), clock_ticks(), error);
}

void agent_idle(struct dsdn *a)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (!a->connected) return;
    a->stopped = 0;
    if (agent_turn(a, 0, &error) || a->follower.why.code) agent_disconnect(a); /* a state that is not followed must not pass for current */
}

int dsdn_poll(struct dsdn *client, uint32_t wait_ms, struct dsdn_error *error)
{
    uint64_t until = clock_ticks() + wait_ms;
    int rc = agent_begin_light(client, AGENT_READS, error);
    if (rc) return rc;
    rc = agent_turn(client, 0, error);
    for (uint64_t now; !rc && (now = clock_ticks()) < until;) rc = agent_turn(client, (uint32_t)(until - now), error);
    return agent_end(client, rc);
}
