/* service_space.c: the space that holds a service's /data and its lease. */
#include "products/compute/node/service_changes.h"

#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"
#include "roles/amount.h"
#include "roles/chain/queries.h"
#include "roles/duties/tier.h"
#include "products/storage/remote/bucket_remote_beside.h"
#include "products/storage/remote/payer.h"
#include "products/storage/buckets/takeover.h"
#include "products/storage/files/format/format.h"
#include "products/storage/files/renewal.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
    THREADS = 2, /* of its own, so that storage duties never wait for a service */
    COPIES = 3,
    UPKEEP_EVERY_MS = 6 * 3600000,
    MEMORY_MAX = 16 << 20,
    ENTRY_MAX = 2 << 20,
    SPOOL_MIN_MB = 1024,
};

static void on_readable(void *self, bool readable)
{
    (void)readable;
    hosting_wake(self);
}

/* Output may wait for a patch that has now been synced, so the next tick would be too late. */
static void on_job_done(void *self)
{
    hosting_wake(self);
}

static void load_seen(struct hosted *h)
{
    char path[HOSTED_PATH_CAP];
    uint8_t *bytes = NULL;
    size_t len = 0;
    hosted_path(h, "seen", path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, sizeof h->data.seen, &bytes, &len, NULL);
    h->data.seen = rc == DSDN_E_NOT_FOUND              ? 0
                   : !rc && len == sizeof h->data.seen ? dsdn_load64(bytes)
                                                       : h->next->generation;
    if (!rc) free(bytes);
}

static void store_seen(struct hosted *h)
{
    char path[HOSTED_PATH_CAP];
    struct dsdn_error error;
    h->data.seen = h->next->generation;
    hosted_path(h, "seen", path);
    if (dsdn_io_write_file(&dsdn_io_system, path, &h->data.seen, sizeof h->data.seen, &error))
        hosted_log(h, DSDN_WARN, "%s", error.message);
}

static int open_remote(struct hosted *h, struct dsdn_error *error)
{
    struct hosted_space *d = &h->data;
    struct host *host = &h->node->host;
    int fd;
    dsdn_sign_key_from_seed(&d->key, h->next->body->data_seed);
    hosted_path(h, "", d->rent_dir);
    int rc = remote_open_beside(host, &(struct remote_options){.key = &d->key, .rent_dir = d->rent_dir},
                                "dsdn service renew", &d->remote, &fd, error);
    d->watch = (struct fd_watch){.loop = &host->loop.uv, .ready = on_readable, .self = h->node};
    if (!rc && !fd_watch_set(&d->watch, fd, POLLIN))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a service");
    return rc;
}

static int open_space(struct hosted *h, struct dsdn_error *error)
{
    struct hosted_space *d = &h->data;
    struct host *host = &h->node->host;
    char node[65];
    hosted_path(h, "space", d->dir);
    load_seen(h);
    int rc = dsdn_private_dir_make(d->dir, error);
    if (!rc) rc = open_remote(h, error);
    if (!rc) rc = workers_new(THREADS, on_job_done, h->node, &d->jobs, error);
    if (rc) return rc;
    struct space_options options = {.io = &dsdn_io_system,
                                    .remote = remote_calls(d->remote),
                                    .jobs = d->jobs,
                                    .genesis = host->follower.genesis.hash,
                                    .key = &d->key,
                                    .dir = d->dir,
                                    .public_network =
                                        host->follower.genesis.event.chain_profile != DSDN_PROFILE_DEVNET,
                                    .spool_max = MAX(SPOOL_MIN_MB, 2 * hosting_disk_mb(h->node)) << 20,
                                    .cache_max = h->node->options->compute_mb << 20,
                                    .memory_max = MEMORY_MAX,
                                    .entry_max = ENTRY_MAX,
                                    .upkeep_every_ms = UPKEEP_EVERY_MS};
    memcpy(options.writer.id, h->node->key.public_key, sizeof options.writer.id);
    dsdn_hex_encode(h->node->key.public_key, 32, node);
    (void)snprintf(options.writer.name, sizeof options.writer.name, "node %.16s", node);
    d->published_ms = clock_ticks();
    return space_open(&options, &d->space, error);
}

void hosted_space_close(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    hosted_cancel_save(h);
    hosted_rescue_close(h);
    workers_free(d->jobs);
    hosted_snapshots_close(h);
    if (d->bucket) bucket_release(d->bucket);
    if (d->space) space_close(d->space);
    fd_watch_end(&d->watch);
    remote_close(d->remote);
    dsdn_sign_wipe(&d->key);
    *d = (struct hosted_space){.lease = {.published = d->lease.published, .spooled = d->lease.published}};
    dsdn_fail(&d->unread, DSDN_E_AGAIN, "opening the bucket of /data");
}

void hosted_space_discard(struct hosted *h)
{
    char dir[HOSTED_PATH_CAP];
    struct dsdn_error error;
    hosted_space_close(h);
    hosted_path(h, "space", dir);
    if (dsdn_remove_tree(dir, &error)) hosted_log(h, DSDN_WARN, "%s", error.message);
}

uint64_t hosted_funds(const struct hosted *h)
{
    const struct dsdn_rent_view view = {.state = host_state(&h->node->host),
                                        .owner = h->data.key.public_key,
                                        .now_ms = payer_now(&h->node->host.follower)};
    return dsdn_capped_add(dsdn_chain_spendable(view.state, view.owner, view.now_ms),
                           dsdn_renewal_drawable(&view));
}

int hosted_space_create(struct hosted *h, struct dsdn_error *error)
{
    struct hosted_space *d = &h->data;
    const struct bucket_remote *remote = remote_calls(d->remote);
    struct bucket_settings settings = {.name = SERVICE_BUCKET,
                                       .enc = DSDN_FILE_XCHACHA,
                                       .copies = h->next->body->copies,
                                       .keep_ms = SERVICE_KEEP_MS,
                                       .reader_cnt = 1};
    unsigned operators = remote->operators(remote->self);
    if (!settings.copies) settings.copies = (uint8_t)MAX(1, MIN(COPIES, operators));
    memcpy(settings.readers[0], h->newest->header.owner, 32);
    int rc = space_create(d->space, &settings, NULL, NULL, error);
    if (rc == DSDN_E_EXISTS) rc = DSDN_OK;
    if (!rc && !d->bucket) rc = space_find(d->space, SERVICE_BUCKET, &d->bucket, error);
    if (rc || bucket_settings(d->bucket)->reader_cnt) return rc;
    return bucket_configure(d->bucket, BUCKET_ADD_READERS, &settings, NULL, error);
}

/* ---- the lease ---- */

static int read_lease(struct hosted *h, struct dsdn_error *error)
{
    struct hosted_space *d = &h->data;
    struct service_lease_state lease = {.asked = false};
    int rc = d->bucket ? DSDN_OK : space_find(d->space, SERVICE_BUCKET, &d->bucket, error);
    if (!rc) rc = service_lease_read(d->bucket, &lease, error);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    bool may_create = h->next->body->creates_data && h->next->generation > d->seen;
    if (!lease.published.term && !may_create)
        return dsdn_fail(
            error, DSDN_E_NOT_FOUND,
            "the network does not have the bucket of /data: it was deleted, or its rent ran out");
    if (lease.published.term && may_create) store_seen(h);
    if (service_lease_same(&lease.published, &lease.spooled) ||
        !service_lease_same(&lease.published, &d->lease.published))
        d->published_ms = clock_ticks();
    d->lease = lease;
    return DSDN_OK;
}

/* The spool would otherwise publish the files of a deleted service again. */
static void forget_erased_data(struct hosted *h)
{
    struct bucket_id id;
    bucket_id_of(&h->data.key, SERVICE_BUCKET, &id);
    uint64_t erased = remote_erased_head(h->data.remote, &id);
    if (!erased || erased == h->erased_head) return;
    h->erased_head = erased;
    h->held_term = 0;
    hosted_disk_discard(h);
    hosted_space_discard(h);
    h->data.lease = (struct service_lease_state){.asked = false};
}

/* Upkeep then gives the older data its copies.  As for any deployment, neither tier nor copies are lowered by
 * a description that names none. */
static void follow_tier(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    struct dsdn_error error;
    if (h->decision.action != FAILOVER_RUN || !d->bucket || d->unread.code || !h->good ||
        d->tier_generation == h->good->generation)
        return;
    const struct service_body *body = h->good->body;
    struct bucket_settings settings = *bucket_settings(d->bucket);
    int rc = DSDN_OK;
    if (body->tier && body->tier < TIER_END && body->tier != settings.features.tier) {
        settings.features.tier = (uint8_t)body->tier;
        settings.copies = MAX(settings.copies, body->copies);
        rc = bucket_configure(d->bucket, BUCKET_SET_TIER | BUCKET_SET_COPIES, &settings, NULL, &error);
    }
    if (rc == DSDN_E_AGAIN) return;
    if (rc) hosted_log(h, DSDN_WARN, "cannot give /data its tier: %s", error.message);
    d->tier_generation = h->good->generation;
}

void hosted_space_step(struct hosted *h)
{
    struct hosted_space *d = &h->data;
    struct dsdn_error error;
    uint64_t now_ms = clock_ticks();
    if (!d->space && now_ms >= d->retry_ms && open_space(h, &error)) {
        hosted_space_close(h);
        d->unread = error;
        d->retry_ms = now_ms + HOSTED_RETRY_MS;
    }
    if (d->space && !h->instance) forget_erased_data(h);
    if (!d->space) return;
    workers_done(d->jobs);
    bool changed = remote_turn(d->remote, now_ms);
    changed |= space_step(d->space, now_ms, clock_time());
    if (d->bucket) d->late.code = bucket_hurry(d->bucket, &d->late);
    d->unread.code = read_lease(h, &d->unread);
    if (!d->unread.code) d->unread.code = hosted_follow_versions(h, &d->unread);
    follow_tier(h);
    hosted_snapshots_step(h);
    if (remote_turn(d->remote, now_ms) || changed) hosting_wake(h->node);
}

struct service_lease_change hosted_lease_change(const struct hosted *h)
{
    struct service_lease_change c = {.lease = h->data.lease.spooled};
    if (h->newest->header.generation > c.lease.newest) {
        c.lease.newest = h->newest->header.generation;
        c.kept[SERVICE_KEPT_NEWEST] = h->newest->sealed;
    }
    if (h->good && h->good->generation > c.lease.running) {
        c.lease.running = h->good->generation;
        c.kept[SERVICE_KEPT_RUNNING] = h->good->description->sealed;
    }
    c.lease.failed = h->failed;
    memcpy(c.lease.failure, h->failure, sizeof h->failure);
    c.lease.alone = h->decision.alone;
    c.lease.scheduled_minute = MAX(c.lease.scheduled_minute, h->scheduled_minute);
    if (h->changes && c.lease.term && h->changes->loss.term == c.lease.term) c.lease.loss = h->changes->loss;
    return c;
}

int hosted_lease_write(struct hosted *h, const struct service_lease_change *change, struct dsdn_error *error)
{
    int rc = service_lease_write(h->data.bucket, change, error);
    if (!rc) h->data.unread.code = read_lease(h, &h->data.unread);
    return rc;
}
