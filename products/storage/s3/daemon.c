/* daemon.c: the life of the S3 gateway: opening, stepping the space, taking buckets over, and flushing at the end. */
#include "log/cpu.h"
#include "products/storage/s3/daemon_private.h"

#include "log/array.h"
#include "log/system/env_file.h"
#include "log/text/node_url.h"
#include "log/text/plural.h"
#include "net/service.h"
#include "products/storage/remote/bucket_writer.h"
#include "products/storage/remote/space_requests.h"
#include "services/host/light_host.h"
#include "products/storage/buckets/seal.h"
#include "products/storage/buckets/tails.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    URL_CAP = 280,
    THREADS_MIN = 3,
    THREADS_MAX = 16,
    FUNDS_MS = 1000,
    OUTAGE_MS = 500,           /* without the DA layer at the start, after which the state on disk is used */
    GIVE_UP_MS = 15000,        /* without it at the end, after which the gateway stops waiting for a commit */
    TAKE_OVER_HOLD_MS = 30000, /* for which requests wait to learn whether there is anything to take over */
    REQUESTS_GRACE_MS = 5000,  /* for requests under way when the gateway stops */
};
#define CURRENT_MARK "caught-up"

/* ---- running ---- */

static bool is_stalled_for(const struct s3_daemon *d, uint64_t ms)
{
    return d->host.phase == HOST_STALLED && clock_ticks() - d->answered_ms >= ms;
}

/* After a restart during an outage, the state on disk is used.  A state that has never been current is not: it would show buckets as
 * empty, and a client that mirrors them would delete its files. */
bool s3_daemon_serves(const struct s3_daemon *d)
{
    /* Until the log names us, the former writer may confirm writes that we would not show. */
    if (d->taking_over && (d->has_found_foreign || clock_ticks() - d->opened_ms < TAKE_OVER_HOLD_MS)) return false;
    return d->host.has_state || d->uses_disk_state;
}

uint64_t s3_daemon_sequence(const struct s3_daemon *d)
{
    struct remote_log log;
    if (!d->space) return 0;
    const struct bucket_remote *remote = remote_calls(d->remote);
    remote->log(remote->self, &log);
    return log.sequence;
}

static void mark_current(struct s3_daemon *d)
{
    char path[CONFIG_PATH_CAP];
    d->was_current = d->host.has_state;
    if (config_path(d->options->host.data, CURRENT_MARK, path, NULL)) return;
    if (d->was_current)
        (void)dsdn_io_write_file(&dsdn_io_system, path, "", 0, NULL); /* without it, the next start waits for the log */
    else
        (void)unlink(path);
}

struct foreign {
    struct bucket **buckets; /* whose heads name another writer */
    size_t cnt, cap;
    bool no_memory;
};

static void find_foreign(void *self, struct bucket *bucket)
{
    struct foreign *f = self;
    if (bucket_head_names_other_writer(bucket)) f->no_memory |= !ARRAY_ADD(f->buckets, f->cnt, f->cap, bucket);
}

/* A takeover that loses in the log, because the former writer has moved to other nodes, is made again. */
static int take_over_bucket(struct s3_daemon *d, struct bucket *bucket, struct dsdn_error *error)
{
    const struct bucket_settings before = *bucket_settings(bucket), after = {.writer = d->writer};
    uint64_t serial = space_serial(d->space);
    if (memcmp(before.writer.id, d->writer.id, sizeof d->writer.id) != 0) {
        int rc = bucket_configure(bucket, BUCKET_SET_WRITER, &after, &serial, error);
        if (rc) return rc;
        dsdn_line(&d->host.lines, DSDN_INFO, "s3", "taking over the bucket %s from %s", before.name, before.writer.name);
    }
    (void)space_reached(d->space, bucket, serial, BUCKET_LOG, NULL);
    return DSDN_OK;
}

/* It has ended when no head names another writer. */
static int take_over(struct s3_daemon *d, struct dsdn_error *error)
{
    struct foreign f = {};
    int rc = space_list(d->space, find_foreign, &f, error);
    if (f.no_memory) rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the list of buckets");
    if (rc == DSDN_E_INCOMPLETE && f.cnt) rc = DSDN_OK;
    if (!rc) d->taking_over = d->has_found_foreign = f.cnt != 0;
    for (size_t i = 0; !rc && i < f.cnt; i++)
        if ((rc = take_over_bucket(d, f.buckets[i], error)) == DSDN_E_AGAIN) rc = DSDN_OK;
    free((void *)f.buckets);
    return rc;
}

/* Only a warning: the buckets that exist are served, and the network may grow. */
static void check_defaults(struct s3_daemon *d)
{
    struct bucket_settings settings = d->options->defaults;
    const struct bucket_features *f = &settings.features;
    struct dsdn_error why = DSDN_ERROR_INIT;
    settings.copies = (uint8_t)d->options->copies;
    d->checked_defaults = true;
    if ((f->tier || f->erasure.data || f->volume_size) && space_check_features(d->space, &settings, &why))
        dsdn_line(&d->host.lines, DSDN_WARN, "s3", "no bucket can be created with this %s: %s",
                  f->tier ? "--tier, --erasure or --volume-size" : "--erasure or --volume-size", why.message);
}

static int on_duties(void *self, struct dsdn_error *error)
{
    struct s3_daemon *d = self;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!d->checked_defaults) check_defaults(d);
    int rc = d->taking_over ? take_over(d, &why) : DSDN_OK;
    return !rc || rc == DSDN_E_AGAIN ? DSDN_OK : dsdn_fail(error, rc, "--take-over: %s", why.message);
}

static void watch_upkeep(struct s3_daemon *d)
{
    struct space_status s;
    space_status(d->space, NULL, &s);
    if (s.upkeep.code && (!d->upkeep.code || strcmp(s.upkeep.message, d->upkeep.message) != 0))
        dsdn_line(&d->host.lines, DSDN_WARN, "s3", "%s", s.upkeep.message);
    d->upkeep = s.upkeep;
}

static void watch_locks(struct s3_daemon *d)
{
    struct lock_census census;
    lock_census_of_space(d->space, &census);
    if (census.outlived.cnt)
        dsdn_trouble_on(&d->host.lines, &d->outlived, "s3", "current objects have outlived their locks, and newer backups may need them",
                        "see `dsdn bucket status NAME`; a locked snapshot covers them");
    else
        dsdn_trouble_off(&d->host.lines, &d->outlived, "s3");
}

static int on_tick(void *self, struct dsdn_error *error)
{
    struct s3_daemon *d = self;
    uint64_t now = clock_ticks();
    (void)error;
    if (d->host.phase != HOST_STALLED) d->answered_ms = now;
    /* A switch to a checkpoint replaces the state on disk. */
    if (!host_is_light(&d->host) && (d->host.has_state ? !d->was_current : d->was_current && d->host.generation)) mark_current(d);
    d->uses_disk_state = d->was_current && (d->uses_disk_state || is_stalled_for(d, OUTAGE_MS));
    if (d->funds_ms && now - d->funds_ms < FUNDS_MS) return DSDN_OK;
    d->funds_ms = now;
    remote_status(d->remote, &d->funds);
    (void)s3_daemon_keys(d);
    watch_upkeep(d);
    watch_locks(d);
    s3_durability_watch(d);
    s3_sts_tick(d);
    return DSDN_OK;
}

static int on_io(void *self, struct dsdn_error *error)
{
    struct s3_daemon *d = self;
    uint64_t now = clock_ticks();
    (void)error;
    bool changed = remote_turn(d->remote, now);
    expiry_trial_step(d->space, &d->expiry);
    changed |= space_step(d->space, now, clock_time());
    if (changed) s3_api_wake(d->api);
    d->host.busy = remote_turn(d->remote, now) || changed;
    return DSDN_OK;
}

static void on_applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    struct s3_daemon *d = self;
    (void)engine;
    if (d->remote) remote_applied(d->remote, batch);
}

static int on_request(void *self, const struct request *r, struct dsdn_text *t, struct dsdn_error *error)
{
    struct s3_daemon *d = self;
    return space_requests_answer(d->space, d->key.public_key, s3_daemon_sequence(d), r, t, error);
}

/* ---- stopping ---- */

static void note_what_is_left(struct s3_daemon *d, const char *why)
{
    struct space_status s;
    space_status(d->space, NULL, &s);
    dsdn_fail(&d->left, DSDN_E_INCOMPLETE, "%.100s/buckets has %s (%llu bytes) that the network lacks until the next start: %.170s",
              d->options->host.data, COUNTED(s.unpublished_cnt, "change", "changes"), (unsigned long long)s.packs.unstored_bytes, why);
}

static bool on_draining(void *self)
{
    struct s3_daemon *d = self;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct space_status s;
    uint64_t now = clock_ticks();
    int rc = space_reached(d->space, NULL, space_serial(d->space), BUCKET_LOG, &why);
    struct seal_status locks;
    seal_status(d->space, &locks);
    if (locks.has_locks && (!rc || rc == DSDN_E_EXISTS)) rc = seal_written(d->space, space_serial(d->space), &why);
    space_status(d->space, NULL, &s);
    if (!d->stopping_ms) {
        d->stopping_ms = now;
        dsdn_service_tell("STOPPING=1\nEXTEND_TIMEOUT_USEC=%llu", (unsigned long long)(d->options->flush_timeout_s + 30) * 1000000);
        if (rc == DSDN_E_AGAIN)
            dsdn_line(&d->host.lines, DSDN_INFO, "s3", "committing %s, for at most %llu s; a second signal stops at once and keeps the spool",
                      COUNTED(s.unpublished_cnt, "change", "changes"), (unsigned long long)d->options->flush_timeout_s);
    }
    uint64_t waited_ms = now - d->stopping_ms;
    bool has_requests = s3_api_stats(d->api).active && waited_ms < REQUESTS_GRACE_MS;
    bool may_arrive = rc == DSDN_E_AGAIN && !is_stalled_for(d, GIVE_UP_MS);
    if ((has_requests || may_arrive) && waited_ms < d->options->flush_timeout_s * 1000) return true;
    if (rc && rc != DSDN_E_EXISTS && (s.unpublished_cnt || s.packs.unstored_bytes))
        note_what_is_left(d, why.message);
    else if (rc && locks.has_locks)
        dsdn_line(&d->host.lines, DSDN_WARN, "s3", "the log may lack the newest locks until the gateway runs again: %s", why.message);
    return false;
}

static void on_close(void *self)
{
    struct s3_daemon *d = self;
    if (d->api) s3_api_free(d->api);
    expiry_free(d->expiry.pass);
    if (d->space) space_close(d->space);
    remote_close(d->remote);
    d->remote = NULL;
    s3_sts_close(d);
    s3_keys_free(&d->keys);
    dsdn_sign_wipe(&d->key);
}

/* ---- starting ---- */

static int open_space(struct s3_daemon *d, struct dsdn_error *error)
{
    const struct s3_daemon_options *o = d->options;
    unsigned cores = dsdn_cpu_usable();
    int rc = host_open_jobs(&d->host, cores < THREADS_MIN ? THREADS_MIN : cores > THREADS_MAX ? THREADS_MAX : cores, error);
    if (!rc)
        rc = remote_open_on_host(&d->host,
                                 &(struct remote_options){.key = &d->key,
                                                          .gas_price = o->gas_price,
                                                          .rent_dir = o->host.data,
                                                          .read_budget = o->read_budget},
                                 &d->remote, error);
    if (!rc) rc = bucket_writer_load(o->host.data, &d->writer, error);
    if (!rc) rc = config_path(o->host.data, "buckets", d->space_dir, error);
    if (rc) return rc;
    const struct space_options space = {.io = &dsdn_io_system,
                                        .remote = remote_calls(d->remote),
                                        .jobs = d->host.jobs,
                                        .genesis = d->host.follower.genesis.hash,
                                        .key = &d->key,
                                        .dir = d->space_dir,
                                        .mirror = o->mirror ? &d->mirror : NULL,
                                        .lock_max_ms = o->lock_max_ms,
                                        .seals = true,
                                        .writer = d->writer,
                                        .claims = true,
                                        .exclusive = o->ack != S3_ACK_SPOOL,
                                        .accepts_loss = o->accept_loss,
                                        .public_network = d->host.follower.genesis.event.chain_profile != DSDN_PROFILE_DEVNET,
                                        .spool_max = o->spool_mib << 20,
                                        .cache_max = o->cache_mib << 20,
                                        .commit_every_ms = o->commit_every_s * 1000,
                                        .upkeep_every_ms = UPKEEP_EVERY_MS};
    if (o->lifecycle_day_ms && space.public_network)
        return dsdn_fail(error, DSDN_E_USAGE, "--lifecycle-day deletes objects early, so it is only for development networks");
    d->expiry.day_ms = o->lifecycle_day_ms;
    return space_open(&space, &d->space, error);
}

static int open_log(struct s3_daemon *d, struct dsdn_error *error)
{
    char mark[CONFIG_PATH_CAP];
    int rc = config_path(d->options->host.data, CURRENT_MARK, mark, error);
    if (!rc) rc = host_find_network(&d->host, PEERING_CLIENT, error);
    if (!rc) rc = host_join(&d->host, NULL, error);
    if (!rc && !d->host.p2p && !d->options->host.coordinator)
        rc = dsdn_fail(error, DSDN_E_USAGE, "--coordinator is missing: the URL that takes transactions; or join the peer network with --join");
    if (!rc) rc = host_open_light(&d->host, error);
    if (rc) return rc;
    struct dsdn_follow_status log;
    follower_status(&d->host.follower, &log);
    d->was_current = access(mark, F_OK) == 0;
    if (d->was_current && !log.next) mark_current(d); /* the log has been removed */
    return DSDN_OK;
}

static void write_url(const struct s3_daemon *d, const char *address, const struct dsdn_server *server, char out[URL_CAP])
{
    const char *colon = strrchr(address, ':');
    bool brackets = strchr(address, ':') != colon && *address != '[';
    (void)snprintf(out, URL_CAP, "%s://%s%.*s%s:%u", host_scheme(&d->host), brackets ? "[" : "", (int)(colon - address), address, brackets ? "]" : "",
                   dsdn_server_port(server));
}

static void announce(struct s3_daemon *d)
{
    char s3[URL_CAP], registry[URL_CAP] = "";
    write_url(d, d->options->listen, d->host.server, s3);
    if (d->options->registry) write_url(d, d->options->registry, d->host.second_server, registry);
    host_announce(&d->host, "\"listening\":\"%s\",\"ack\":\"%s\",\"space\":\"%s%s%s\"", s3, s3_ack_name(d->options->ack), d->owner,
                  *registry ? "\",\"registry\":\"" : "", registry);
}

static int on_open(void *self, struct dsdn_error *error)
{
    struct s3_daemon *d = self;
    const struct s3_daemon_options *o = d->options;
    int rc = s3_daemon_check_address(o, error);
    if (!rc) rc = s3_directory_load_space_key(o->host.data, &d->key, error);
    if (rc) return rc;
    dsdn_hex_encode(d->key.public_key, 32, d->owner);
    s3_durability_begin(d);
    rc = open_log(d, error);
    if (!rc) rc = open_space(d, error);
    if (!rc) rc = s3_sts_open(d, error);
    if (!rc) rc = s3_daemon_listen(d, error);
    if (rc) return rc;
    s3_durability_watch(d);
    d->taking_over = o->take_over;
    d->opened_ms = d->answered_ms = clock_ticks();
    announce(d);
    return DSDN_OK;
}

/* What no option names is taken from the data directory, if it is there. */
static void default_to_file(const char **option, const char *dir, const char *name, char path[CONFIG_PATH_CAP])
{
    if (!*option && !config_path(dir, name, path, NULL) && access(path, F_OK) == 0) *option = path;
}

/* The token in the data directory is for the node that its settings name. */
static bool uses_other_node(const struct s3_daemon_options *o)
{
    char path[CONFIG_PATH_CAP];
    struct env_file *settings = NULL;
    if (!o->host.da || config_path(o->host.data, S3_FILE_SETTINGS, path, NULL) || env_file_load(path, &settings, NULL)) return false;
    const char *own = env_file_value(settings, "DSDN_DA");
    const bool is_other = own && !node_url_same(own, o->host.da);
    env_file_free(settings);
    return is_other;
}

int s3_daemon_run(const struct s3_daemon_options *options, struct dsdn_error *error)
{
    static const struct service service = {.name = "s3",
                                           .ready_help = "1 when the log has been read to its end and writes can be committed",
                                           .disk_advice = "free some disk space, or lower --cache; until then writes are not committed",
                                           .prunes = true,
                                           .bulk = true,
                                           .open = on_open,
                                           .close = on_close,
                                           .cancel = s3_sts_cancel,
                                           .applied = on_applied,
                                           .duties = on_duties,
                                           .tick = on_tick,
                                           .io = on_io,
                                           .draining = on_draining,
                                           .request = on_request,
                                           .health = s3_daemon_health,
                                           .figures = s3_daemon_figures,
                                           .metrics = s3_daemon_metrics};
    char genesis[CONFIG_PATH_CAP], token[CONFIG_PATH_CAP];
    struct s3_daemon_options o = *options;
    default_to_file(&o.host.genesis, o.host.data, S3_FILE_GENESIS, genesis);
    if (!uses_other_node(&o)) default_to_file(&o.host.token_file, o.host.data, S3_FILE_TOKEN, token);
    if (!o.host.da && o.public_da) {
        o.host.da = o.public_da;
        o.host.token_file = NULL;
        o.host.without_token = true;
    }
    struct s3_daemon *d = calloc(1, sizeof *d);
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a gateway");
    d->options = &o;
    int rc = host_run(&service, &d->host, &o.host, error);
    if (!rc && d->left.code) rc = dsdn_fail(error, d->left.code, "%s", d->left.message);
    free(d);
    return rc;
}
