#include "products/network/node/private.h"

#include "log/key_file.h"
#include "log/remedy.h"
#include "roles/dsdn.h"
#include "roles/work/queries.h"
#include "services/host/offer.h"
#include "products/compute/node/gpu_memory.h"
#include "products/compute/node/own_cgroup.h"
#include "products/compute/node/service.h"
#include "sinks/node/bond.h"
#include "products/compute/runtimes/program.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    LOOK_SHARE = 10, /* looking at the state takes at most a tenth of the time */
    URGENT_LOOK_MS = 1000, /* while a contract waits for a heartbeat, or readiness for a check of the files */
    LOOK_MS = 30000  /* and is done so often though nothing changed */
};

int node_path(const struct node_options *o, const char *name, char out[4096], struct dsdn_error *error)
{
    if (snprintf(out, 4096, "%s/%s", o->host.data, name) < 4096) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "the path of --data is too long");
}

struct dsdn_node_view node_view(const struct node_service *p)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(p->host.follower.follow, &log);
    return (struct dsdn_node_view){.state = host_state(&p->host),
                                   .settled = log.settled,
                                   .rollbacks = p->host.generation,
                                   .time_ms = clock_time(),
                                   .now_ms = clock_ticks()};
}

struct dsdn_row_worker node_worker(const struct node_service *p)
{
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_worker_find(s, p->key.public_key);
    return row == DSDN_NO_ROW ? (struct dsdn_row_worker){.slots = 0} : *dsdn_worker_at(s, row);
}

/* ---- the log ---- */

static void tell_worker(struct node_service *p)
{
    struct dsdn_row_worker w = node_worker(p);
    if (w.slots && (w.slots != p->told.slots || w.programs != p->told.programs || w.memory_mb != p->told.memory_mb))
        dsdn_line(&p->host.lines, DSDN_INFO, "compute", "this node is registered to run WebAssembly%s: %u at a time, with up to %u MiB",
                  w.programs == DSDN_PROGRAMS_IMAGES ? ", Linux programs and images" : w.programs ? " and Linux programs" : "",
                  w.slots, w.memory_mb);
    if (!w.slots && p->told.slots) dsdn_line(&p->host.lines, DSDN_INFO, "compute", "this node is no longer registered to run workloads");
    p->told = w;
}

static void tell_unrecoverable(struct node_service *p)
{
    struct dsdn_node_counts counts;
    char text[128];
    dsdn_node_counts(p->node, &counts);
    (void)snprintf(text, sizeof text, "lost chunks that no other node can supply: %u", counts.unrecoverable);
    if (counts.unrecoverable)
        dsdn_trouble_on(&p->host.lines, &p->unrecoverable, "store", text, "bring back the nodes that are away, and keep the old disk: it may have the last copies");
    else
        dsdn_trouble_off(&p->host.lines, &p->unrecoverable, "store");
}

enum { SPARE_SHARE = 10 }; /* spare copies may take a tenth of the capacity */

/* The node's capacity in the log is a promise; --quota, which includes the tails, may be less.  Spare copies and the reserve file come on top of it. */
static void set_quota(struct node_service *p)
{
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t row = dsdn_node_find(s, p->key.public_key);
    uint64_t quota = p->options->quota_gb << 30;
    if (quota) quota = quota > p->tails.counts.bytes ? quota - p->tails.counts.bytes : 1;
    uint64_t capacity = row == DSDN_NO_ROW ? 0 : (uint64_t)dsdn_node_at(s, row)->capacity_gb << 30;
    dsdn_chunks_set_share(p->store, capacity / SPARE_SHARE, !quota ? UINT64_MAX : quota > capacity ? quota - capacity - DSDN_CHUNKS_RESERVE_BYTES : 0);
    if (capacity && (!quota || capacity < quota)) quota = capacity + DSDN_CHUNKS_RESERVE_BYTES;
    dsdn_chunks_set_quota(p->store, quota);
}

/* Duties are only those of the newest state: an old one names what was deleted since. */
static int on_duties(void *self, struct dsdn_error *error)
{
    struct node_service *p = self;
    struct dsdn_follow_status log;
    struct dsdn_node_view view = node_view(p);
    struct dsdn_roots roots;
    enrol_step(p);
    shed_step(p);
    denying_step(p);
    dsdn_follow_status(p->host.follower.follow, &log);
    bool changed = dsdn_node_stale(p->node) || log.next != p->looked.next ||
                   log.settled != p->looked.settled || p->host.generation != p->looked.generation;
    uint64_t since = view.now_ms - p->looked.ms;
    bool checking = p->host.health.code && strcmp(p->host.health.code, "CHECKING") == 0;
    changed = changed || (since >= URGENT_LOOK_MS && (checking || dsdn_node_owes_beat(p->node, &view)));
    if (since < LOOK_SHARE * p->looked.took_ms || (!changed && since < LOOK_MS)) return DSDN_OK;
    if (dsdn_node_beats(p->node, &view)) {
        int rc = dsdn_engine_root(dsdn_follow_engine(p->host.follower.follow), 2, &roots, error);
        if (rc) return rc;
        view.root = roots.state;
    }
    p->looked.next = log.next;
    p->looked.settled = log.settled;
    p->looked.generation = p->host.generation;
    set_quota(p);
    if (dsdn_node_look(p->node, &view, NULL)) p->looked.next = 0; /* no memory: again */
    pay_tell(p);
    tell_worker(p);
    offer_tell(p);
    bid_tell(p);
    bar_tell(p);
    tell_unrecoverable(p);
    p->looked.ms = clock_ticks();
    p->looked.took_ms = p->looked.ms - view.now_ms;
    return DSDN_OK;
}

static int on_tick(void *self, struct dsdn_error *error)
{
    struct node_service *p = self;
    if (p->host.has_state && dsdn_node_find(host_state(&p->host), p->key.public_key) != DSDN_NO_ROW)
        probed_step(&p->probed, &p->host.post.coordinators, p->key.public_key, clock_ticks());
    relays_step(&p->relays, &p->host, clock_ticks());
    upkeep_step(p);
    denying_reload(p);
    /* Removing deleted chunks is how a full disk gets space again, and that needs a current state but not a saved one. */
    bool unsaved = p->host.full.on && !p->host.full.read_only && p->host.has_state && !follower_behind(&p->host.follower);
    return unsaved ? on_duties(p, error) : DSDN_OK;
}

static void on_applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    reads_applied(self, engine, batch);
    hosting_applied(self, batch);
}

static int on_io(void *self, struct dsdn_error *error)
{
    hosting_step(self);
    return node_transfer_step(self, error);
}

/* ---- opening ---- */

/* A damaged or missing chunk, on its way from the thread that found it to the loop. */
struct loss {
    struct work_item item;
    struct node_service *program;
    uint8_t content[32];
    char why[256];
};

static void take_loss(struct work_item *item)
{
    struct loss *loss = (struct loss *)item;
    struct node_service *p = loss->program;
    dsdn_line(&p->host.lines, DSDN_WARN, "store", "a local chunk was lost and will be fetched again: %s", loss->why);
    p->upkeep.lost_cnt++;
    if (p->node) {
        dsdn_node_lost(p->node, loss->content);
        dsdn_node_recheck(p->node);
    }
    free(loss);
}

static void take_damage(struct work_item *item)
{
    struct loss *loss = (struct loss *)item;
    struct node_service *p = loss->program;
    dsdn_line(&p->host.lines, DSDN_WARN, "store", "a part of a local chunk will be fetched again: %s",
              loss->why);
    p->upkeep.lost_cnt++;
    if (p->node) dsdn_node_lost(p->node, loss->content);
    free(loss);
}

static void post_loss(struct node_service *p, void (*take)(struct work_item *), const uint8_t content[32],
                      const char *why)
{
    struct loss *loss = p->host.jobs ? malloc(sizeof *loss) : NULL;
    if (!loss) return; /* it is found again when the files are compared with the log */
    *loss = (struct loss){.item.done = take, .program = p};
    memcpy(loss->content, content, 32);
    (void)snprintf(loss->why, sizeof loss->why, "%s", why);
    workers_post(p->host.jobs, &loss->item);
}

static void on_lost(void *self, const uint8_t content[32], const char *why)
{
    post_loss(self, take_loss, content, why);
}

static void on_damaged(void *self, const uint8_t content[32], const char *why)
{
    post_loss(self, take_damage, content, why);
}

static int open_store(struct node_service *p, struct dsdn_error *error)
{
    char dir[4096];
    struct dsdn_chunks_report report;
    struct dsdn_chunks_options store = {.node = p->key.public_key,
                                        .genesis = p->host.follower.genesis.hash,
                                        .quota_bytes = p->options->quota_gb << 30,
                                        .keeps_trash = true,
                                        .overdraws = true,
                                        .lost = on_lost,
                                        .damaged = on_damaged,
                                        .self = p};
    int rc = node_path(p->options, "chunks", dir, error);
    if (!rc) rc = dsdn_chunks_open(dir, &store, &p->store, &report, error);
    if (rc == DSDN_E_NOT_FOUND && error) {
        size_t len = strlen(error->message);
        snprintf(error->message + len, sizeof error->message - len, ": run `dsdn-node replace-disk`, or repeat `dsdn-node init`, which keeps the key");
    }
    if (error_is_damage(rc))
        error_add_remedy(error, "if this is the node's own disk, remove that file and run `dsdn-node replace-disk`, which keeps the key and the chunks");
    struct dsdn_chunks_usage usage;
    if (!rc && report.index_rebuilt && !dsdn_chunks_usage(p->store, &usage, NULL) && usage.stored_cnt)
        dsdn_line(&p->host.lines, DSDN_WARN, "store", "the index was rebuilt: %s", report.index_reason);
    return rc;
}

static int load_key(const struct node_options *o, struct dsdn_sign_key *key, struct dsdn_error *error)
{
    char path[4096];
    int rc = node_path(o, "key", path, error);
    if (rc) return rc;
    rc = dsdn_key_file_load(path, key, error);
    if (rc == DSDN_E_NOT_FOUND)
        return dsdn_fail(error, rc, "there is no node in %s: `dsdn-node --join TICKET` or `dsdn-node init` creates one", o->host.data);
    return rc;
}

static bool file_holds(const char *path, const char *text)
{
    uint8_t *bytes = NULL;
    size_t len = 0;
    bool holds = !dsdn_io_read_file(&dsdn_io_system, path, 4096, &bytes, &len, NULL) && len == strlen(text) && memcmp(bytes, text, len) == 0;
    free(bytes);
    return holds;
}

/* For `errors` and `scrub`, which ask this process.  A node must serve its chunks even if the disk takes no more. */
static int write_address(const struct node_service *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char path[4096], url[300];
    int rc = node_path(p->options, "http", path, error);
    const char *address =
        p->local || strncmp(p->options->http, "*:", 2) == 0 ? "127.0.0.1:" : p->options->http;
    const char *colon = strrchr(address, ':');
    bool brackets = strchr(address, ':') != colon && *address != '['; /* an IPv6 address in a URL */
    int len =
        snprintf(url, sizeof url, brackets ? "http://[%.*s]:%u" : "http://%.*s:%u", (int)(colon - address),
                 address, dsdn_server_port(p->local ? p->local : p->host.server));
    if (rc || file_holds(path, url) || !dsdn_io_write_file(&dsdn_io_system, path, url, (size_t)len, &why)) return rc;
    (void)remove(path); /* another program may have the old address now */
    dsdn_line(&p->host.lines, DSDN_WARN, "node", "cannot save the address %s, so `dsdn-node errors` and `scrub` cannot find this node: %s",
              url, why.message);
    return DSDN_OK;
}

/* Without the cgroup the node still stores chunks, and the self-test says whether images need one. */
static void resolve_cgroup(struct node_service *p)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!p->resolved.cgroup || strcmp(p->resolved.cgroup, OWN_CGROUP) != 0) return;
    p->resolved.cgroup = own_cgroup_vacate(p->cgroup, &why) ? NULL : p->cgroup;
    if (why.code) dsdn_line(&p->host.lines, DSDN_WARN, "compute", "--compute-cgroup " OWN_CGROUP " has no effect: %s", why.message);
}

/* Programs of strangers run locked up, or not at all. */
static bool runs_programs(struct node_service *p)
{
    const struct node_options *o = p->options;
    if (!o->programs || !o->computes) return false;
    if (!dsdn_program_able(o->cgroup, &p->lacks)) return true;
    dsdn_line(&p->host.lines, DSDN_WARN, "compute", "%s", p->lacks.message);
    return false;
}

static struct dsdn_gpu find_gpu(struct node_service *p)
{
    struct dsdn_gpu gpu = {.memory_mb = 0};
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = p->options->computes ? dsdn_gpu_find(&gpu, &why) : DSDN_OK;
    if (!rc && gpu.name[0] && !gpu.memory_mb) rc = gpu_memory_ask(&gpu.memory_mb, &why);
    if (rc) dsdn_line(&p->host.lines, DSDN_WARN, "compute", "%s", why.message);
    return gpu;
}

static int on_open(void *self, struct dsdn_error *error)
{
    struct node_service *p = self;
    char id[65];
    p->host.full.bears_read_only = true;
    resolve_cgroup(p);
    int rc = host_find_network(&p->host, PEERING_NODE, error);
    if (!rc) rc = enrol_prepare(p, error);
    if (!rc) rc = load_key(p->options, &p->key, error);
    if (!rc) rc = host_join(&p->host, &p->key, error);
    if (!p->resolved.listen) p->resolved.listen = p->host.p2p ? p->host.shared_listen : "127.0.0.1:45840";
    if (!p->resolved.http) p->resolved.http = p->host.p2p ? p->host.shared_http : "127.0.0.1:45841";
    if (!rc) rc = reads_open(p, error);
    if (!rc) rc = host_open_log(&p->host, NULL, error);
    bool has_route = coordinators_have_route(&p->host.post.coordinators);
    if (!rc && has_route) post_limit(&p->host.post, &p->host.follower, p->options->post_budget);
    if (!rc && !has_route) rc = host_refuse_unused(&p->options->host, "--post-budget", "without --coordinator or --join", error);
    if (!rc) rc = host_open_jobs(&p->host, (uint32_t)p->options->threads, error);
    if (!rc) rc = open_store(p, error);
    struct dsdn_node_options node = {
        .genesis = p->host.follower.genesis.hash,
        .key = &p->key,
        .collect_ms = pay_every(p->options),
        .by_hand = p->options->by_hand,
        .computes = (uint32_t)p->options->computes,
        .compute_mb = (uint32_t)p->options->compute_mb,
        .programs = runs_programs(p),
        .attests = p->options->attests,
        .gpu = find_gpu(p),
        .watches = p->options->watches != UINT64_MAX ? p->options->watches : p->options->computes ? DSDN_WATCH_BY_DEFAULT : 0,
        .watch_unasked = p->options->watches == UINT64_MAX,
        .offer = p->offer,
        .bid = p->bid,
        .recall = node_recall,
        .failed = disk_note_failure,
        .self = p,
        .direct = !has_route,
        .pins = true,
    };
    if (!rc && !(p->node = dsdn_node_new(&node)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a node");
    if (!rc) rc = denying_open(p, error);
    if (!rc) rc = node_transfer_open(p, error);
    if (!rc) rc = hosting_open(p, error);
    if (!rc) rc = node_listen(p, error);
    if (!rc) rc = shed_open(p, error);
    if (!rc) rc = adoption_open(p, error);
    if (!rc) rc = write_address(p, error);
    if (rc) return rc;
    dsdn_hex_encode(p->key.public_key, 32, id);
    host_announce(&p->host, "\"node\":\"%s\",\"port\":%u,\"http\":%u", id, p->port, dsdn_server_port(p->host.server));
    return DSDN_OK;
}

static void on_close(void *self)
{
    struct node_service *p = self;
    dsdn_server_free(p->local);
    hosting_close(p);
    shed_close(p);
    reads_close(p);
    node_transfer_close(p);
    dsdn_node_free(p->node);
    denying_close(p);
    dsdn_chunks_close(p->store);
    probed_close(&p->probed, &p->host.post.coordinators);
    relays_close(&p->relays);
    adoption_close(p);
    enrol_close(&p->enrol);
    dsdn_sign_wipe(&p->key);
}

/* --da may be written as the coordinator's is, with the layer and ?namespace=.  A genesis URL was fetched by init. */
static int resolve_options(struct node_service *p, struct dsdn_error *error)
{
    struct host_options *o = &p->resolved.host;
    o->peering.datacenter = p->resolved.datacenter;
    o->peering.network = NULL; /* an option of bootstrap nodes */
    if (o->da) {
        const char *url = strncmp(o->da, "celestia:", 9) == 0 || strncmp(o->da, "avail:", 6) == 0 ? strchr(o->da, ':') + 1 : o->da;
        size_t len = strcspn(url, "?");
        if (len >= sizeof p->da) return dsdn_fail(error, DSDN_E_USAGE, "the URL of --da is too long");
        o->da = memcpy(p->da, url, len);
    }
    if (o->genesis && !offer_is_url(o->genesis)) return DSDN_OK;
    o->genesis = p->genesis;
    return node_path(p->options, "genesis.json", p->genesis, error);
}

int node_run(const struct node_options *options, struct dsdn_error *error)
{
    static const struct service service = {
        .name = "node",
        .ready_help = "1 when the node can do everything that the log assigns to it",
        .disk_advice = "free some disk space; until then stored chunks can only be read",
        .prunes = true,
        .oldest_needed = node_oldest_needed,
        .open = on_open,
        .close = on_close,
        .duties = on_duties,
        .tick = on_tick,
        .applied = on_applied,
        .io = on_io,
        .draining = hosting_draining,
        .metrics = hosting_write_metrics,
        .vitals = node_vitals,
        .health = node_health,
        .figures = node_figures};
    if (options->mode ? strcmp(options->mode, "bootstrap") == 0 : peering_is_bootstrap(options->host.data)) return bootstrap_run(options, error);
    if (options->mode && strcmp(options->mode, "storage-compute") != 0) return dsdn_fail(error, DSDN_E_USAGE, "--mode must be storage-compute or bootstrap");
    struct node_service *p = calloc(1, sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a node");
    p->resolved = *options;
    p->options = &p->resolved;
    p->lacks = (struct dsdn_error)DSDN_ERROR_INIT;
    int rc = resolve_options(p, error);
    if (!rc) rc = dsdn_kernel_parse(options->kernel, &p->kernel, error);
    if (!rc) rc = offer_policy(p->options, &p->offer, error);
    if (!rc) rc = bid_policy(p->options, &p->bid, error);
    if (!rc) rc = host_run(&service, &p->host, &p->resolved.host, error);
    free(p->computer); /* the loop held on to its processes until it was closed */
    free(p);
    return rc;
}
