/* service.c: the list of services, their admission and their folders. */
#include "products/compute/node/service_instance.h"

#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"
#include "net/proxy/destinations.h"
#include "net/rpc/services.h"
#include "roles/book/queries.h"
#include "roles/protocol.h"
#include "roles/rules.h"
#include "roles/work/queries.h"
#include "products/storage/files/renewal.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    ADMIT_EVERY_MS = 100, /* each admission syncs the disk */
    ENDED_MAX = 16,       /* services that have used one contract, beyond its slots */
    DISK_MB = 4096,
    DRAIN_MS = 75000,     /* systemd waits for 90 s */
};

void hosting_wake(struct node_service *p)
{
    if (!atomic_exchange(&p->hosting->woken, true)) loop_wake(&p->host.loop);
}

struct hosted *hosting_find(const struct hosting *all, const uint8_t id[32])
{
    struct hosted *h = TAILQ_FIRST(&all->services);
    while (h && !dsdn_equal32(h->id, id)) h = TAILQ_NEXT(h, link);
    return h;
}

/* ---- one service's folder ---- */

/* compute_open has checked the length of the data directory's path. */
void hosted_path(const struct hosted *h, const char *name, char out[HOSTED_PATH_CAP])
{
    char id[65];
    dsdn_hex_encode(h->id, 32, id);
    (void)snprintf(out, HOSTED_PATH_CAP, "%s/services/%s%s%s", h->node->options->host.data, id,
                   *name ? "/" : "", name);
}

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a service");
}

static struct hosted *hosted_new(struct hosting *all, const uint8_t id[32])
{
    struct hosted *h = calloc(1, sizeof *h);
    if (!h) return NULL;
    h->node = all->node;
    h->decision.role = SERVICE_PREPARING;
    memcpy(h->id, id, 32);
    hosted_log_load(h);
    TAILQ_INSERT_TAIL(&all->services, h, link);
    return h;
}

static void hosted_free(struct hosted *h)
{
    hosted_rest(h);
    hosted_log_store(h, true);
    hosted_places_close(h);
    version_assign(&h->next, NULL);
    version_assign(&h->good, NULL);
    service_description_free(h->newest);
    TAILQ_REMOVE(&h->node->hosting->services, h, link);
    free(h);
}

int hosted_open_description(const struct hosted *h, struct dsdn_view sealed, struct service_description **d,
                            struct dsdn_error *error)
{
    int rc = service_description_open(sealed, h->node->host.follower.genesis.hash, &h->node->key, d, error);
    if (rc) return rc;
    (*d)->has_body &=
        service_place_of(&(*d)->header, h->node->key.public_key) != NULL; /* the node may be the owner */
    if (!dsdn_equal32((*d)->id, h->id))
        return dsdn_fail(error, DSDN_E_MALFORMED, "the description is that of another service");
    if ((rc = service_description_unlock(*d, h->places.pass, &h->node->key, error))) return rc;
    if ((*d)->has_body && h->next && sodium_memcmp((*d)->body.data_seed, h->next->body->data_seed, 32))
        return dsdn_fail(error, DSDN_E_USAGE, "the key of a service's data cannot change");
    return DSDN_OK;
}

static int store(const struct hosted *h, const struct service_description *d, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    hosted_path(h, "", path);
    int rc = h->next ? DSDN_OK : dsdn_private_dir_make(path, error);
    if (!rc && !h->next) rc = dsdn_io_sync_parent(&dsdn_io_system, path, error);
    if (!rc && d->has_body && !service_place_of(&d->named, h->node->key.public_key))
        rc = hosted_store_pass(h, error);
    hosted_path(h, d->has_body ? "program" : "ending", path);
    return rc ? rc : dsdn_io_write_file(&dsdn_io_system, path, d->sealed.bytes, d->sealed.len, error);
}

void hosted_wake(struct hosted *h)
{
    h->rests = false;
    h->placed_ms = 0;
    if (h->decision.role == SERVICE_ENDED) h->decision.role = SERVICE_PREPARING;
}

/* Its header always has this node, if need be without a contract. */
static int set_next(struct hosted *h, struct dsdn_view sealed, struct dsdn_error *error)
{
    struct service_description *d;
    int rc = service_description_open(sealed, h->node->host.follower.genesis.hash, &h->node->key, &d, error);
    if (!rc) rc = service_description_unlock(d, h->places.pass, &h->node->key, error);
    if (rc) {
        service_description_free(d);
        return rc;
    }
    if (!hosting_find_place(h->node, d)) {
        d->header.places[0] = (struct service_place){.contract = {0}};
        memcpy(d->header.places[0].node, h->node->key.public_key, 32);
    }
    struct version *v = version_new(d);
    if (!v) return no_memory(error);
    if (h->instance && h->next->body->is_public && !v->body->is_public)
        instance_isolate(h->instance, "the service is now private");
    version_assign(&h->next, v);
    hosted_wake(h);
    return DSDN_OK;
}

/* A pass can open a description that this node has had without its body. */
static bool supersedes(const struct service_description *d, const struct service_description *old)
{
    return !old || d->header.generation > old->header.generation ||
           (d->has_body && !old->has_body && !bucket_key_compare(d->sealed, old->sealed));
}

static int adopt(struct hosted *h, struct dsdn_view sealed, bool stores, struct dsdn_error *error)
{
    struct service_description *d;
    char missing[DESTINATION_HOST_CAP];
    int rc = hosted_open_description(h, sealed, &d, error);
    bool is_newer = !rc && supersedes(d, h->newest);
    if (is_newer && !d->has_body && !h->next)
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "this node does not have the service");
    if (is_newer && !rc && stores) rc = store(h, d, error);
    if (is_newer && !rc && d->has_body) rc = set_next(h, sealed, error);
    if (rc || !is_newer) {
        service_description_free(d);
        return rc;
    }
    service_description_free(h->newest);
    h->newest = d;
    h->described_ms = clock_ticks();
    if (d->has_body && !destinations_cover(h->node->options->service_outbound, d->body.outbound, missing))
        hosted_log(h, DSDN_WARN, "the operator of this node does not allow calls to %s (--service-outbound)",
                   missing);
    return DSDN_OK;
}

int hosted_adopt(struct hosted *h, struct dsdn_view sealed, struct dsdn_error *error)
{
    return adopt(h, sealed, true, error);
}

static int load_file(struct hosted *h, const char *name, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    uint8_t *bytes;
    size_t len;
    hosted_path(h, name, path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, SERVICE_DESCRIPTION_MAX, &bytes, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND && h->next ? DSDN_OK : rc;
    rc = adopt(h, (struct dsdn_view){bytes, len}, false, error);
    free(bytes);
    return rc;
}

/* A damaged service must not keep the node from starting.  Its other node sends the description again. */
static int load(struct hosting *all, const char *name, struct dsdn_error *error)
{
    struct dsdn_error why;
    uint8_t id[32];
    if (strlen(name) != 2 * sizeof id || sodium_hex2bin(id, sizeof id, name, 2 * sizeof id, NULL, NULL, NULL))
        return DSDN_OK;
    struct hosted *h = hosted_new(all, id);
    if (!h) return no_memory(error);
    hosted_load_pass(h);
    if (!load_file(h, "program", &why) && !load_file(h, "ending", &why)) return hosted_disk_load(h), DSDN_OK;
    dsdn_line(&all->node->host.lines, DSDN_WARN, "service", "ignoring services/%s: %s", name, why.message);
    hosted_free(h);
    return DSDN_OK;
}

/* ---- admission ---- */

uint64_t hosting_disk_mb(const struct node_service *p)
{
    const struct node_options *o = p->options;
    return o->compute_disk_mb ? o->compute_disk_mb : o->compute_mb > DISK_MB ? o->compute_mb : DISK_MB;
}

int hosting_check_body(const struct node_service *p, const struct service_body *body,
                       struct dsdn_image_manifest *manifest, struct dsdn_error *error)
{
    if (body->memory_mb > p->options->compute_mb)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the service needs %u MiB of memory, but a slot of this node has %" PRIu64,
                         body->memory_mb, p->options->compute_mb);
    if (service_disk_mb(body->disk_mb, body->memory_mb) > hosting_disk_mb(p))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "the service needs a `disk` of %u MiB, but this node allows %" PRIu64,
                         service_disk_mb(body->disk_mb, body->memory_mb), hosting_disk_mb(p));
    int rc = dsdn_image_manifest_read(body->manifest, manifest, error);
    if (!rc) rc = destinations_check(body->outbound, error);
    return rc ? rc : images_status(p, error);
}

static const uint8_t *contract_of(const struct hosting *all, const struct service_description *d)
{
    return service_place_of(&d->header, all->node->key.public_key)->contract;
}

/* Counts the services that have this contract and come before this one.  All do if it is new to the contract.
 */
static uint32_t count_rivals(const struct hosting *all, const struct service_description *d, bool with_ended)
{
    uint32_t cnt = 0;
    for (const struct hosted *h = TAILQ_FIRST(&all->services); h; h = TAILQ_NEXT(h, link)) {
        if (!dsdn_equal32(contract_of(all, h->next->description), contract_of(all, d)) ||
            !dsdn_equal32(h->newest->header.owner, d->header.owner))
            continue;
        bool occupies = h->newest->has_body || hosted_holds(h), is_self = dsdn_equal32(h->id, d->id);
        if (is_self && occupies) break;
        cnt += !is_self && (occupies || with_ended);
    }
    return cnt;
}

int hosting_check_slot(const struct hosting *all, const struct service_description *d,
                       struct dsdn_error *error)
{
    const struct dsdn_state *s = host_state(&all->node->host);
    const uint8_t *key = contract_of(all, d);
    const struct dsdn_row_contract *k = dsdn_contract_running(s, key);
    const struct hosted *h = hosting_find(all, d->id);
    char id[65];
    dsdn_hex_encode(key, 32, id);
    if (!k && h && h->next->description == d && hosted_bridges(h)) return DSDN_OK;
    if (!k && dsdn_contract_find(s, key) == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_AGAIN, "the log has no contract %.16s", id);
    if (!k) return dsdn_fail(error, DSDN_E_USAGE, "contract %.16s has ended", id);
    if (!dsdn_equal32(k->buyer, d->header.owner) || !dsdn_equal32(k->node, all->node->key.public_key))
        return dsdn_fail(error, DSDN_E_USAGE,
                         "contract %.16s is not between the service's owner and this node", id);
    if (k->programs < DSDN_PROGRAMS_IMAGES)
        return dsdn_fail(error, DSDN_E_USAGE, "the slots of contract %.16s do not run images", id);
    if (count_rivals(all, d, false) + k->busy >= k->slots)
        return dsdn_fail(error, DSDN_E_LOCKED,
                         "the slots of contract %.16s are used by other services or workloads", id);
    if (!hosting_find(all, d->id) && count_rivals(all, d, true) >= (uint32_t)k->slots + ENDED_MAX)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "contract %.16s has been used for too many services; buy another", id);
    return DSDN_OK;
}

static int check_admission(const struct hosting *all, struct service_description *d, struct dsdn_error *error)
{
    const struct node_service *p = all->node;
    struct dsdn_image_manifest manifest;
    if (!p->host.has_state || p->host.loop.stopped || clock_ticks() < all->admit_ms)
        return dsdn_fail(error, DSDN_E_AGAIN, "the node is starting, stopping or busy");
    if (!d->has_body) return DSDN_OK;
    if (!hosting_find_place(p, d))
        return dsdn_fail(error, DSDN_E_AGAIN, "the log has not rented this node for the service");
    int rc = hosting_check_slot(all, d, error);
    return rc ? rc : hosting_check_body(p, &d->body, &manifest, error);
}

static void remove_service(struct hosted *h)
{
    char path[HOSTED_PATH_CAP];
    struct dsdn_error error;
    hosted_rest(h);
    hosted_log_store(h, true);
    hosted_disk_discard(h);
    hosted_path(h, "", path);
    if (dsdn_remove_tree(path, &error)) hosted_log(h, DSDN_WARN, "%s", error.message);
    hosted_free(h);
}

/* The owner has copied /data to the space of the new key, or begins without any. */
static bool has_new_data_key(const struct hosted *h, const struct service_description *d)
{
    return d->has_body && !dsdn_protocol_is_outdated(dsdn_head(host_state(&h->node->host))->version) &&
           sodium_memcmp(d->body.data_seed, h->next->body->data_seed, 32);
}

/* The owner takes the payer from a key that it gives up, and no save with that key counts any more. */
static bool is_paid_for(const struct hosted *h)
{
    const struct dsdn_rent_view view = {.state = host_state(&h->node->host), .owner = h->data.key.public_key};
    return dsdn_equal32(dsdn_renewal_of(&view).payer, h->newest->header.owner);
}

static int adopt_with_pass(struct hosted *h, struct dsdn_view sealed, const uint8_t *pass,
                           struct dsdn_error *error)
{
    uint8_t before[SERVICE_PASS_LEN];
    memcpy(before, h->places.pass, sizeof before);
    if (pass) memcpy(h->places.pass, pass, sizeof before);
    int rc = hosted_adopt(h, sealed, error);
    if (rc) memcpy(h->places.pass, before, sizeof before);
    return rc;
}

int hosting_admit(struct hosting *all, struct service_description *d, const uint8_t *pass,
                  struct dsdn_error *error)
{
    struct hosted *h = hosting_find(all, d->id);
    bool is_named = service_place_of(&d->named, all->node->key.public_key);
    d->has_body &= is_named; /* the node may be the owner */
    int rc = pass ? service_description_unlock(d, pass, &all->node->key, error) : DSDN_OK;
    if (rc) return rc;
    if (h && !supersedes(d, h->newest))
        return !bucket_key_compare(h->newest->sealed, d->sealed)
                   ? DSDN_OK
                   : dsdn_fail(error, DSDN_E_EXISTS,
                               "this node has generation %" PRIu64 " of the service already",
                               h->newest->header.generation);
    if ((rc = check_admission(all, d, error))) return rc;
    if (h && has_new_data_key(h, d)) {
        if ((hosted_holds(h) || h->instance) && is_paid_for(h))
            return dsdn_fail(error, DSDN_E_AGAIN, "this node still runs the service with another key for /data");
        remove_service(h);
        h = NULL;
    }
    bool is_new = !h;
    if (!h && !(h = hosted_new(all, d->id))) return no_memory(error);
    rc = adopt_with_pass(h, d->sealed, d->has_body && !is_named ? pass : NULL, error);
    if (!rc && is_new) hosted_disk_load(h); /* the node may have ignored it for a damaged description */
    if (!rc) all->admit_ms = clock_ticks() + ADMIT_EVERY_MS;
    if (!h->newest) hosted_free(h);
    return rc;
}

/* ---- all services ---- */

/* An old description could be replayed for as long as its owner has a contract with this node.  And while the
 * log looks for nodes, this one may be the last that has the service. */
static void remove_if_expired(struct hosted *h)
{
    const struct dsdn_state *s = host_state(&h->node->host);
    struct dsdn_walk walk;
    if (h->places.renews && !h->places.has_handed_over) return;
    dsdn_contracts_of_node(&walk, s, h->node->key.public_key);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW &&
                       dsdn_contract_at(s, row)->state == DSDN_CONTRACT_RUNNING;)
        if (dsdn_equal32(dsdn_contract_at(s, row)->buyer, h->newest->header.owner)) return;
    remove_service(h);
}

/* Requests that only pass through wake the loop too, and must not cost a step each. */
void hosting_step(struct node_service *p)
{
    struct hosting *all = p->hosting;
    if (!all || (!all->woken && clock_ticks() - all->stepped_ms < LOOP_TICK_MS - 1)) return;
    all->woken = false;
    all->stepped_ms = clock_ticks();
    workers_done(all->removals);
    for (struct hosted *h = TAILQ_FIRST(&all->services), *next; h && p->host.has_state; h = next) {
        next = TAILQ_NEXT(h, link);
        hosted_log_store(h, false);
        hosted_places_step(h);
        if (h->rests)
            remove_if_expired(h);
        else
            hosted_step(h);
    }
    hosting_requests_step(all);
}

void hosting_applied(struct node_service *p, const struct dsdn_prepared *batch)
{
    for (struct hosted *h = p->hosting ? TAILQ_FIRST(&p->hosting->services) : NULL; h;
         h = TAILQ_NEXT(h, link))
        remote_applied(h->data.remote, batch);
}

/* What is only in the spool is published after the next start, unless the standby has taken over by then. */
static bool has_to_save(const struct hosted *h)
{
    const struct hosted_space *d = &h->data;
    if (!hosted_holds(h) || !d->space) return false;
    if (h->instance) return !h->instance->refused_save;
    if (hosted_has_unsaved_changes(h) && !h->unsaved.code) return true;
    if (space_reached(d->space, NULL, space_serial(d->space), BUCKET_SPOOL, NULL) == DSDN_E_AGAIN)
        return true;
    bool can_publish = h->node->host.phase != HOST_STALLED && d->late.code != DSDN_E_INCOMPLETE;
    return can_publish && !service_lease_same(&d->lease.spooled, &d->lease.published);
}

/* A standby stays until the active node has recorded that it goes on alone. */
bool hosting_draining(void *self)
{
    struct node_service *p = self;
    struct hosting *all = p->hosting;
    if (!all || !p->host.has_state) return false;
    if (!all->stopping_ms) all->stopping_ms = clock_ticks();
    for (struct hosted *h = TAILQ_FIRST(&all->services); h; h = TAILQ_NEXT(h, link))
        if (has_to_save(h) || (hosted_is_needed(h) && p->host.phase != HOST_STALLED)) return clock_ticks() - all->stopping_ms < DRAIN_MS;
    return false;
}

/* Relays lead to the peer port, which need not be the one for chunks. */
static void handle_connections(struct node_service *p, void (*take)(void *self, struct connection *c),
                               void *self)
{
    dsdn_carry_handle_services(p->carrier, take, self);
    if (p->host.p2p && p->host.p2p->listener)
        listener_handle(p->host.p2p->listener, CONNECTION_SERVICE, take, self);
}

int hosting_open(struct node_service *p, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    int rc = destinations_check(p->options->service_outbound, error);
    if (rc || !p->images) return rc;
    if ((rc = node_path(p->options, "services", path, error)) || (rc = dsdn_private_dir_make(path, error)))
        return rc;
    struct hosting *all = p->hosting = calloc(1, sizeof *all);
    if (!all) return no_memory(error);
    all->node = p;
    TAILQ_INIT(&all->services);
    TAILQ_INIT(&all->callers);
    if ((rc = hosting_disks_open(all, path, error))) return rc;
    DIR *dir = opendir(path);
    if (!dir) return dsdn_fail_errno(error, errno, "opening %s", path);
    for (const struct dirent *entry; !rc && (entry = readdir(dir));) rc = load(all, entry->d_name, error);
    closedir(dir);
    handle_connections(p, hosting_accept, all);
    return rc;
}

void hosting_close(struct node_service *p)
{
    struct hosting *all = p->hosting;
    if (!all) return;
    handle_connections(p, NULL, NULL);
    hosting_requests_close(all);
    for (struct hosted *h = TAILQ_FIRST(&all->services), *next; h; h = next) {
        next = TAILQ_NEXT(h, link);
        if (h->instance)
            hosted_log(h, DSDN_WARN, "changes to /data since the last save are %s",
                       hosted_disk_term(h) ? "only on this node's disk" : "lost");
        if (hosted_holds(h) && h->data.lease.spooled.save_id != h->data.lease.published.save_id)
            hosted_log(h, DSDN_WARN,
                       "the last save is only on this node's disk, and is lost if the standby takes over");
        hosted_free(h);
    }
    workers_free(all->removals);
    free(all);
    p->hosting = NULL;
}
