/* space.c: opens a space for a command, and turns its loop. */
#include "products/storage/client/buckets/space.h"

#include "products/storage/client/buckets/bucket_lock.h"
#include "products/storage/client/buckets/damage.h"
#include "products/storage/client/buckets/space_as.h"
#include "products/storage/client/buckets/space_rent.h"
#include "client/light.h"
#include "client/money/rent.h"
#include "client/servers.h"
#include "client/trail.h"
#include "log/external_key.h"
#include "log/key_file.h"
#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"
#include "net/waker.h"
#include "products/storage/remote/bucket_spending.h"
#include "products/storage/remote/bucket_writer.h"
#include "services/host/light_trips.h"
#include "sinks/transfer/activity.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK_ENDING ".lock" /* after the name of a directory */

enum {
    THREADS = 2,
    WAIT_MS = 100,
    NAP_MS = 20,      /* the log and submissions are polled */
    NOTICE_MS = 3000, /* without progress: the user is told what it waits for */
    BREAK_MS = 1000,  /* between two waits: the caller was at work meanwhile */
};

struct client_space_loop {
    int lock;           /* descriptor; -1: none */
    struct waker waker; /* for jobs that end */
    bool begun;
    bool has_own_key;   /* client_space_open_as */
    uint64_t mark, progress_ms; /* a sum of counters, and when it last changed */
    uint64_t waited_ms;         /* when the last wait ended */
    char told[sizeof((struct dsdn_error *)0)->message];
    struct damage damage;
};

/* ---- callbacks ---- */

static void on_out(void *self, const struct dsdn_client_out *out)
{
    (void)remote_take(((struct client_space *)self)->remote, out);
}

static void on_applied(void *self, const struct dsdn_prepared *batch)
{
    struct client_space *s = self;
    client_trail_add_batch(s->client->trail, batch, s->key.public_key);
    remote_applied(s->remote, batch);
}

static bool is_live(void *self)
{
    const struct follower *f = self;
    return follower_away(f) ? fallback_current(&f->fallback) : !follower_behind(f);
}

/* ---- directories ---- */

/* HOME/s3 is this space's gateway if it has this space's key. */
static int find_gateway(struct client_space *s, struct dsdn_error *error)
{
    const char *home = s->client->options.home;
    char path[AGENT_PATH_LEN];
    struct dsdn_sign_key key;
    int rc = client_path(home, "s3/space.key", path, error);
    if (rc || access(path, F_OK) != 0 || (rc = dsdn_key_file_load(path, &key, error))) return rc;
    if (dsdn_equal32(key.public_key, s->key.public_key)) rc = client_path(home, "s3", s->gateway, error);
    dsdn_sign_wipe(&key);
    return rc;
}

/* A spool belongs to one key, so a key other than the home's has directories of its own.  The lock is taken before the log is read, so
 * that the state has the commits of the command that had it before. */
static int choose_dir(struct client_space *s, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    char parent[AGENT_PATH_LEN], name[64], key[17] = "";
    if (a->options.key_file || s->loop->has_own_key) dsdn_hex_encode((s->loop->has_own_key ? &s->key : &a->key)->public_key, 8, key);
    int len = snprintf(name, sizeof name, "buckets/%s%s%u", key, *key ? "-" : "", s->options.number);
    int rc = client_path(a->options.home, name, s->dir, error);
    if (rc) return rc;
    memcpy(s->own_dir, s->dir, sizeof s->dir);
    if (!s->options.writes) {
        if (*s->gateway && !client_path(s->gateway, "buckets", parent, NULL) && access(parent, F_OK) == 0) memcpy(s->dir, parent, sizeof parent);
        if (s->loop->has_own_key || access(s->dir, F_OK) != 0) s->dir[0] = 0;
        return DSDN_OK;
    }
    (void)snprintf(name + len, sizeof name - (size_t)len, LOCK_ENDING);
    rc = client_path(a->options.home, "buckets", parent, error);
    if (!rc) rc = dsdn_private_dir_make(parent, error);
    if (!rc && s->loop->has_own_key) rc = dsdn_remove_tree(s->dir, error); /* the caller has a lock of its own */
    if (!rc) rc = dsdn_private_dir_make(s->dir, error);
    if (!rc) rc = bucket_writer_load(a->options.home, &s->writer, error);
    return rc || s->loop->has_own_key ? rc : agent_lock_file(a, name, false, &s->loop->lock, error);
}

/* ---- opening ---- */

static int choose_key(struct client_space *s, char server[SERVER_NAME_MAX + 1], struct dsdn_error *error)
{
    const struct dsdn *a = s->client;
    if (!client_server_of_home(a->options.home, a->key.public_key, server))
        bucket_space_key(&a->key, s->options.number, &s->key);
    else if (s->options.number)
        return dsdn_fail(error, DSDN_E_USAGE, "the limited key of a server has only one space; leave out --space");
    else
        s->key = a->key;
    return dsdn_key_require_seed(&a->key, "derive the keys of buckets", error);
}

static int open_remote(struct client_space *s, struct dsdn_error *error)
{
    struct dsdn *a = s->client;
    int rc = agent_begin_light(a, s->options.plans && !s->options.writes ? AGENT_PLANS : AGENT_READS, error);
    if (rc) return rc;
    s->loop->begun = true;
    if (s->options.writes && (rc = light_check_writing(&a->follower, error))) return rc;
    agent_close_transfers(a); /* an outer call's have another key */
    if ((rc = agent_open_transfers_as(a, &s->key, true, error))) return rc;
    if (s->options.nodes_only) client_damage_watch(&s->loop->damage, a);
    const struct remote_options options = {.follower = &a->follower,
                                           .transfers = a->transfers.client,
                                           .live = is_live,
                                           .self = &a->follower,
                                           .key = &s->key,
                                           .coordinators = s->options.writes ? &a->coordinators : NULL,
                                           .gas_price = a->options.gas_price,
                                           .days = s->options.days,
                                           .keeper = &s->keeper};
    client_space_rent_begin(s);
    if ((rc = remote_open(&options, &s->remote, error))) return rc;
    a->out = on_out;
    a->applied = on_applied;
    a->self = s;
    return DSDN_OK;
}

static int open_space(struct client_space *s, struct kept_journal *kept, struct dsdn_error *error)
{
    int rc = waker_open(&s->loop->waker, error);
    if (!rc) rc = workers_new(THREADS, waker_wake, &s->loop->waker, &s->jobs, error);
    if (rc) return rc;
    const struct space_options options = {.io = light_io(&s->client->follower),
                                          .remote = remote_calls(s->remote),
                                          .jobs = s->jobs,
                                          .genesis = s->client->follower.genesis.hash,
                                          .key = &s->key,
                                          .reader = &s->client->key,
                                          .dir = *s->dir ? s->dir : NULL,
                                          .read_only = !s->options.writes,
                                          .lock_max_ms = LOCK_MAX_LOG_MS,
                                          .nodes_only = s->options.nodes_only,
                                          .with_deleted = s->options.with_deleted,
                                          .public_network = s->client->follower.genesis.event.chain_profile != DSDN_PROFILE_DEVNET,
                                          .flushes = true,
                                          .is_guest = s->options.is_guest,
                                          .accepts_loss = s->options.accepts_loss,
                                          .writer = s->writer};
    return space_open_kept(&options, options.read_only ? kept : NULL, &s->space, error);
}

/* An old copy of the log may show what the network has since replaced or deleted. */
static int await_current_log(struct client_space *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !is_live(&s->client->follower)) {
        dsdn_fail(error, DSDN_E_AGAIN, "the newest state of the log is not available");
        rc = client_space_wait(s, error);
    }
    return rc;
}

/* A timer's backup or sync may be all that pays the rent, so it does that before it is refused.  A flush goes on. */
static int keep_alive_until_upgrade(struct client_space *s, struct dsdn_error *error)
{
    if (s->options.only_flushes) return client_space_renew(s, error);
    const bool is_due = client_rent_top_up(s->client, s->key.public_key, s->options.days);
    const int rc = is_due ? client_space_keep_alive(s, error) : DSDN_OK;
    return rc ? rc : agent_require_full(s->client, error);
}

static int open_with_key(struct dsdn *a, const struct dsdn_sign_key *key, const struct client_space_options *options, struct kept_journal *kept,
                         struct client_space **space, struct dsdn_error *error)
{
    struct client_space *s = calloc(1, sizeof *s);
    struct client_space_loop *loop = calloc(1, sizeof *loop);
    *space = NULL;
    if (!s || !loop) {
        free(s);
        free(loop);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a space");
    }
    loop->lock = loop->waker.fd = -1;
    s->client = a;
    s->options = *options;
    s->loop = loop;
    char server[SERVER_NAME_MAX + 1];
    int rc = choose_key(s, server, error);
    if ((loop->has_own_key = key != NULL)) s->key = *key;
    if (!rc) rc = find_gateway(s, error);
    if (!rc) rc = choose_dir(s, error);
    if (!rc) rc = open_remote(s, error);
    if (!rc && client_space_is_server(s)) remote_act_as_server(s->remote, server);
    if (!rc && options->writes) rc = client_spaces_check_number(a, options->number, error);
    if (!rc) rc = open_space(s, kept, error);
    if (!rc) rc = client_space_turn(s, error);
    if (!rc && options->nodes_only) rc = await_current_log(s, error);
    if (!rc && options->writes && agent_is_outdated(a)) rc = keep_alive_until_upgrade(s, error);
    if (!rc && options->writes) rc = client_space_flush_gateway(s, error);
    if (rc)
        client_space_close(s);
    else
        *space = s;
    return rc;
}

int client_space_open(struct dsdn *a, const struct client_space_options *options, struct client_space **space, struct dsdn_error *error)
{
    return open_with_key(a, NULL, options, NULL, space, error);
}

int client_space_open_kept(struct dsdn *a, const struct client_space_options *options, struct kept_journal *kept, struct client_space **space,
                           struct dsdn_error *error)
{
    return open_with_key(a, NULL, options, kept, space, error);
}

int client_space_open_as(struct dsdn *a, const struct dsdn_sign_key *key, bool writes, struct client_space **space, struct dsdn_error *error)
{
    return open_with_key(a, key, &(struct client_space_options){.writes = writes}, NULL, space, error);
}

/* A command that reads shows the spool on top of what the network has. */
static void warn_of_spool(const struct client_space *s)
{
    const struct dsdn *a = s->client;
    struct space_status status;
    space_status(s->space, NULL, &status);
    if (!status.shown_cnt) return;
    agent_warn(
        a,
        status.shown_headless
            ? TR(a, "warning: a bucket with %s exists only on this machine, not on the network; run `dsdn bucket flush`")
            : TR(a, "warning: the network lacks %s that only this machine has; run `dsdn bucket flush`"),
        TR_COUNTED(a, status.shown_cnt, "change", "changes"));
}

/* Writing commands wait for this lock.  A gateway would not, so its directory is left alone.  After a failure the next command tries again. */
static void drop_settled_journal(const struct client_space *s)
{
    char path[AGENT_PATH_LEN + sizeof LOCK_ENDING];
    struct stat status;
    if (strcmp(s->dir, s->own_dir) != 0 || !space_journal_is_settled(s->space)) return;
    (void)snprintf(path, sizeof path, "%s" LOCK_ENDING, s->own_dir);
    const int lock = open(path, O_RDWR | O_CLOEXEC);
    if (lock < 0) return;
    const bool is_own = !fstat(lock, &status) && status.st_uid == geteuid(); /* the owner could not open a journal that root has written */
    if (is_own && !dsdn_io_lock(&dsdn_io_system, lock, path, NULL)) (void)space_drop_journal(s->space, NULL);
    close(lock);
}

void client_space_close(struct client_space *s)
{
    if (!s) return;
    struct dsdn *a = s->client;
    if (!s->loop->has_own_key) client_space_rent_end(s);
    if (s->space && !s->options.writes) warn_of_spool(s);
    if (s->space && !s->options.writes && a->connected && !a->stopped) drop_settled_journal(s);
    if (s->jobs) workers_free(s->jobs);
    if (s->space) space_close(s->space);
    if (s->loop->has_own_key && *s->dir) (void)dsdn_remove_tree(s->dir, NULL); /* the next command tries again */
    remote_close(s->remote);
    if (s->loop->begun) {
        agent_close_transfers(a);
        a->applied = NULL;
        a->self = NULL;
        (void)agent_end(a, DSDN_OK);
    }
    waker_close(&s->loop->waker);
    if (s->loop->lock >= 0) close(s->loop->lock);
    dsdn_sign_wipe(&s->key);
    free(s->loop->damage.copies);
    free(s->loop);
    free(s);
}

const struct damage *client_space_damage(const struct client_space *s)
{
    return &s->loop->damage;
}

/* ---- the loop ---- */

/* Until a node answers, a job ends or a transfer is due.  False: nothing of that has happened. */
static bool nap(const struct client_space *s)
{
    const struct dsdn_exchange *transfers = &s->client->transfers;
    uint64_t now = clock_ticks(), due = dsdn_client_due(transfers->client);
    return due <= now || waker_wait(&s->loop->waker, dsdn_carry_fd(transfers->carrier), due - now < NAP_MS ? (uint32_t)(due - now) : NAP_MS);
}

static enum light_haste haste_of(const struct client_space *s)
{
    const struct dsdn_client *transfers = s->client->transfers.client;
    if (dsdn_client_due(transfers) == UINT64_MAX) return s->options.writes ? LIGHT_HURRIED : LIGHT_UNHURRIED;
    return s->client->follower.light && dsdn_client_is_streaming(transfers) ? LIGHT_STREAMING : LIGHT_UNHURRIED;
}

/* An idle turn reads the log at once; a busy one leaves that to agent_turn's own beat. */
static int turn(struct client_space *s, bool idle, bool *changed, struct dsdn_error *error)
{
    light_set_haste(&s->client->follower, haste_of(s));
    int rc = agent_turn(s->client, idle, error);
    light_set_haste(&s->client->follower, LIGHT_HURRIED);
    if (!rc) rc = agent_need_votes(s->client, error);
    if (rc) return rc;
    workers_done(s->jobs);
    *changed = remote_turn(s->remote, clock_ticks());
    *changed |= space_step(s->space, clock_ticks(), clock_time());
    return light_check(&s->client->follower, error);
}

void client_space_progress(struct client_space *s)
{
    s->loop->progress_ms = s->loop->waited_ms = clock_ticks();
}

int client_space_turn(struct client_space *s, struct dsdn_error *error)
{
    bool changed;
    client_space_progress(s);
    return turn(s, false, &changed, error);
}

static uint64_t progress_mark(const struct client_space *s)
{
    struct remote_status remote;
    struct space_status space;
    remote_status(s->remote, &remote);
    space_status(s->space, NULL, &space);
    return remote.transactions + remote.fetched_bytes + remote.pushed_bytes + space.commits + space.packs.stored_bytes + space.upkeep_work +
           space_serial(s->space);
}

static int check_progress(struct client_space *s, const struct dsdn_error *waits, struct dsdn_error *error)
{
    struct client_space_loop *loop = s->loop;
    uint64_t mark = progress_mark(s), now = loop->waited_ms = clock_ticks();
    if (mark != loop->mark) loop->progress_ms = now;
    loop->mark = mark;
    if (now - loop->progress_ms > s->client->timeout_ms)
        return dsdn_fail(error, DSDN_E_IO, "no progress for %llu seconds: %s%s", (unsigned long long)(s->client->timeout_ms / 1000), waits->message,
                         s->options.writes ? "; `dsdn bucket flush` resumes" : "");
    if (now - loop->progress_ms < NOTICE_MS || !*waits->message || strcmp(loop->told, waits->message) == 0) return DSDN_OK;
    memcpy(loop->told, waits->message, sizeof loop->told);
    agent_info(s->client, "%s", waits->message);
    return DSDN_OK;
}

int client_space_wait(struct client_space *s, struct dsdn_error *error)
{
    struct dsdn_error waits = DSDN_ERROR_INIT;
    uint64_t begun_ms = clock_ticks();
    bool changed = false;
    if (error) {
        waits = *error;
        *error = (struct dsdn_error)DSDN_ERROR_INIT;
    }
    if (begun_ms - s->loop->waited_ms > BREAK_MS) s->loop->progress_ms = begun_ms;
    int rc = turn(s, false, &changed, error);
    while (!rc && !changed && clock_ticks() - begun_ms < WAIT_MS) rc = turn(s, !nap(s), &changed, error);
    return rc ? rc : check_progress(s, &waits, error);
}

static int await_published(struct client_space *s, struct dsdn_error *error)
{
    uint64_t serial = space_serial(s->space);
    int rc = await_current_log(s, error);
    if (rc) return rc;
    while ((rc = space_reached(s->space, NULL, serial, BUCKET_LOG, error))) {
        struct dsdn_error why = DSDN_ERROR_INIT;
        if (rc == DSDN_E_INCOMPLETE && (rc = client_space_fund(s, &(struct space_need){0}, &why))) return client_fail(error, &why);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        if ((rc = client_space_wait(s, error))) return rc;
    }
    return DSDN_OK;
}

/* A write that has lost or was dropped must not leave the others unsealed. */
int client_space_flush(struct client_space *s, struct dsdn_error *error)
{
    struct dsdn_error lost = DSDN_ERROR_INIT;
    struct space_status status;
    int rc = await_published(s, error);
    if (rc && rc != DSDN_E_EXISTS) return rc;
    space_status(s->space, NULL, &status);
    if (rc)
        dsdn_fail(&lost, rc, "%s", error ? error->message : "");
    else if (status.dropped)
        dsdn_fail(&lost, DSDN_E_INCOMPLETE,
                  "%llu of the files were not stored, because the network had deleted their data; "
                  "upload them again",
                  (unsigned long long)status.dropped);
    rc = client_space_await_gateway(s, error);
    if (!rc) rc = client_space_seal(s, false, error);
    return rc || !lost.code ? rc : client_fail(error, &lost);
}
