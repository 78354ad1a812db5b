/* images.c: a round fetches the catalog and its machines, and runs the self-test.  One begins when the
 * catalog or QEMU has changed, and some time after one that fell short.  The last verdict stands meanwhile.
 */
#include "products/compute/node/images.h"

#include "log/machine.h"
#include "products/compute/node/image_task.h"
#include "products/compute/node/memory_fetch.h"
#include "products/network/node/private.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    POLL_MS = 250,
    RETRY_MS = 1000, /* doubled after each round that falls short */
    RETRY_MAX_MS = 60000,
    RECHECK_MS = 60000, /* between self-tests that failed runs cause */
    SELF_TEST_MS = 600000,
    SANDBOX_IN_USE_MS = 600000, /* between attempts to change to KVM */
    MEMORY_PERCENT = 75 /* of the host's memory, for all workloads and services */
};

enum stage { IDLE, FETCHING_CATALOG, FETCHING_MACHINES, TESTING };

struct machines {
    struct layer_set *sets[DSDN_CATALOG_MACHINES_MAX];
    uint8_t hashes[DSDN_CATALOG_MACHINES_MAX][32];
    uint32_t cnt;
};

struct images {
    struct node_service *program;
    uint8_t publisher[32]; /* of --image-publisher */
    enum dsdn_isolation isolation;
    bool is_public_network;
    uint64_t memory_mb, services_mb;

    /* The current or last round. */
    enum stage stage;
    uint8_t located[32], qemu_stamp[32]; /* what it began with; zero: there is none */
    struct memory_fetch fetch;
    struct machines candidates;
    struct image_process *self_test;
    struct dsdn_error shortfall; /* what it could not get from the network */
    bool repeats;                /* it ignores earlier self-tests */
    uint64_t poll_ms, due_ms, pause_ms, tested_ms;

    struct dsdn_catalog catalog;
    uint8_t loaded[32]; /* its object */
    struct machines machines;
    struct dsdn_error verdict;
    enum dsdn_run_mode fast_mode;
    char fast_machine[DSDN_CACHE_PATH_CAP];
    char without_kvm[sizeof((struct task_self_test *)0)->without_kvm]; /* as it was last logged */
    struct dsdn_trouble waiting;

    struct layer_set *prefetch;
    uint32_t prefetched_cnt;
};

static void release_machines(struct machines *m)
{
    while (m->cnt) layers_release(m->sets[--m->cnt]);
}

static void locate_catalog(const struct images *im, uint8_t object[32])
{
    const struct host *h = &im->program->host;
    uint8_t publisher[32];
    memcpy(publisher, im->publisher, 32);
    bool known = im->program->options->image_publisher || dsdn_catalog_default_publisher(&h->follower.genesis, host_state(h), publisher);
    if (!known || !dsdn_catalog_locate(host_state(h), publisher, object)) memset(object, 0, 32);
}

/* ---- a round ---- */

static void tell_verdict(struct images *im, int earlier)
{
    struct dsdn_lines *lines = &im->program->host.lines;
    const char *where = im->fast_mode == DSDN_RUN_SANDBOX ? "the sandbox"
                        : im->fast_mode == DSDN_RUN_KVM   ? "KVM"
                                                          : "emulation";
    if (im->verdict.code != earlier && im->verdict.code)
        dsdn_line(lines, DSDN_WARN, "images", "this node cannot run images: %s", im->verdict.message);
    if (earlier && !im->verdict.code)
        dsdn_line(lines, DSDN_INFO, "images", "the self-test passed; fast runs and services use %s", where);
    if (im->shortfall.code)
        dsdn_trouble_on(lines, &im->waiting, "images", im->shortfall.message,
                        "the node keeps trying; --image-publisher selects another catalog");
    else
        dsdn_trouble_off(lines, &im->waiting, "images");
}

static void end_round(struct images *im, const struct dsdn_error *verdict)
{
    int earlier = im->verdict.code;
    im->verdict = *verdict;
    if (verdict->code) im->verdict.code = DSDN_E_IO;
    tell_verdict(im, earlier);
    release_machines(&im->machines);
    im->machines = im->candidates;
    im->candidates.cnt = 0;
    image_process_free(im->self_test);
    im->self_test = NULL;
    im->stage = IDLE;

    bool failed = im->verdict.code, retries = failed || (im->shortfall.code && !dsdn_zero32(im->located));
    im->pause_ms = !retries ? RETRY_MS : 2 * im->pause_ms < RETRY_MAX_MS ? 2 * im->pause_ms : RETRY_MAX_MS;
    if (retries) im->due_ms = clock_ticks() + im->pause_ms;
    dsdn_node_runs_images(im->program->node, failed               ? DSDN_NODE_IMAGES_NO
                                             : im->shortfall.code ? DSDN_NODE_IMAGES_CHECKING
                                                                  : DSDN_NODE_IMAGES_YES);
}

/* What runs in the sandbox has its layers in another form, and needs them again for a restart. */
static void adopt_fast_mode(struct images *im, const struct task_self_test *test)
{
    struct dsdn_lines *lines = &im->program->host.lines;
    const bool improves = !im->verdict.code && im->fast_mode == DSDN_RUN_SANDBOX && test->fast_mode == DSDN_RUN_KVM;
    const bool waits = improves && layers_any_extracted(im->program->layers);
    const char *why = waits ? "it works now, but must wait until the sandbox is idle or the node restarts"
                            : test->without_kvm;
    if (*why && strcmp(why, im->without_kvm) != 0)
        dsdn_line(lines, waits || test->retry_s ? DSDN_WARN : DSDN_INFO, "images", "KVM is not used: %s%s", why,
                  test->retry_s ? "; the node will try it again" : "");
    if (improves && !waits) dsdn_line(lines, DSDN_INFO, "images", "fast runs and services now use KVM");
    (void)snprintf(im->without_kvm, sizeof im->without_kvm, "%s", why);
    if (!waits) im->fast_mode = test->fast_mode;
    const uint64_t retry_ms = waits ? SANDBOX_IN_USE_MS : UINT64_C(1000) * test->retry_s;
    if (retry_ms) im->due_ms = MIN(im->due_ms, clock_ticks() + retry_ms);
}

static void await_self_test(struct images *im)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct image_task *task = image_process_result(im->self_test);
    if (task) {
        adopt_fast_mode(im, &task->self_test);
        memcpy(im->fast_machine, task->self_test.machines[0].file, sizeof im->fast_machine);
        end_round(im, &task->error);
    } else if (clock_ticks() >= im->tested_ms + SELF_TEST_MS) {
        dsdn_fail(&error, DSDN_E_IO, "the self-test did not end within %d minutes", SELF_TEST_MS / 60000);
        end_round(im, &error);
    }
}

static void await_machines(struct images *im)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    const struct machines *m = &im->candidates;
    for (uint32_t i = 0; i < m->cnt; i++)
        if (layers_status(m->sets[i], NULL) == DSDN_E_AGAIN) return;
    struct image_task task = {.kind = IMAGE_TASK_SELF_TEST,
                              .self_test = {.isolation = im->isolation,
                                            .is_public_network = im->is_public_network,
                                            .repeats = im->repeats}};
    for (uint32_t i = 0; i < m->cnt; i++) {
        if (layers_status(m->sets[i], &error)) {
            dsdn_fail(&im->shortfall, error.code, "a machine of the catalog cannot be fetched: %s",
                      error.message);
            continue;
        }
        struct task_machine *machine = &task.self_test.machines[task.self_test.machine_cnt++];
        (void)snprintf(machine->file, sizeof machine->file, "%s", layers_path(m->sets[i], 0));
        memcpy(machine->hash, m->hashes[i], 32);
    }
    im->stage = TESTING;
    im->repeats = false;
    im->tested_ms = clock_ticks();
    if (image_process_start(im->program, &task, NULL, &im->self_test, &error)) end_round(im, &error);
}

/* Only the newest of each size.  A run fetches and tests an older one itself. */
static void acquire_machines(struct images *im)
{
    struct machines *m = &im->candidates;
    const struct dsdn_catalog *catalog = &im->catalog;
    for (const struct dsdn_catalog_machine *one = catalog->machines;
         one < catalog->machines + catalog->machine_cnt; one++)
        if (one == dsdn_catalog_newest_machine(catalog, DSDN_MACHINE_VERSION, one->memory_mib) &&
            !layers_acquire(im->program, NULL, &one->file, 1, LAYERS_UNCHECKED, &m->sets[m->cnt], &im->shortfall))
            memcpy(m->hashes[m->cnt++], one->file.hash, 32);
    if (!m->cnt && !im->shortfall.code && catalog->machine_cnt && im->is_public_network)
        dsdn_fail(&im->shortfall, DSDN_E_FORMAT, "the catalog has no machine that this release can load");
    im->stage = FETCHING_MACHINES;
}

static int load_catalog(struct images *im, struct dsdn_error *error)
{
    if (dsdn_zero32(im->located)) return dsdn_fail(error, DSDN_E_NOT_FOUND, "none is published");
    if (dsdn_equal32(im->located, im->loaded)) return DSDN_OK;
    int rc = im->fetch.program ? DSDN_OK
                               : memory_fetch_open(&im->fetch, im->program, im->located, "file",
                                                   DSDN_CATALOG_BYTES_MAX, error);
    if (!rc) rc = memory_fetch_step(&im->fetch, error);
    if (rc) return rc;
    memset(im->loaded, 0, 32);
    im->prefetched_cnt = 0;
    rc = dsdn_catalog_parse(im->fetch.bytes, &im->catalog, error);
    if (!rc) memcpy(im->loaded, im->located, 32);
    return rc;
}

/* A new network has no catalog, and can get one only from nodes that are ready. */
static bool awaits_first_catalog(const struct images *im)
{
    return im->is_public_network && im->verdict.code == DSDN_E_AGAIN && dsdn_zero32(im->located) &&
           (im->isolation == DSDN_ISOLATION_KVM || im->isolation == DSDN_ISOLATION_EMULATION);
}

static void await_catalog(struct images *im)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    int rc = load_catalog(im, &error);
    if (rc == DSDN_E_AGAIN) return;
    memory_fetch_close(&im->fetch);
    if (rc) dsdn_fail(&im->shortfall, rc, "the catalog of images cannot be read: %s", error.message);
    if (awaits_first_catalog(im)) {
        tell_verdict(im, DSDN_E_AGAIN);
        im->stage = IDLE;
    } else {
        acquire_machines(im);
    }
}

static void poll_for_changes(struct images *im)
{
    uint8_t located[32], stamp[32];
    if (clock_ticks() < im->poll_ms) return;
    im->poll_ms = clock_ticks() + POLL_MS;
    locate_catalog(im, located);
    /* Most development networks never run an image, and so need none of the tools. */
    if (!im->is_public_network && dsdn_zero32(located) &&
        node_worker(im->program).programs != DSDN_PROGRAMS_IMAGES && !im->tested_ms)
        return;
    image_qemu_stamp(stamp);
    if (clock_ticks() < im->due_ms && dsdn_equal32(located, im->located) &&
        dsdn_equal32(stamp, im->qemu_stamp))
        return;
    memcpy(im->located, located, 32);
    memcpy(im->qemu_stamp, stamp, 32);
    im->shortfall.code = DSDN_OK;
    im->due_ms = UINT64_MAX;
    im->stage = FETCHING_CATALOG;
}

/* Unpaid reads are slow on a public network, so bases are fetched before a run has to wait for them.  They
 * evict nothing. */
static void prefetch_bases(struct images *im)
{
    if (im->prefetch && layers_status(im->prefetch, NULL) == DSDN_E_AGAIN) return;
    layers_release(im->prefetch);
    im->prefetch = NULL;
    if (!im->is_public_network || im->verdict.code || im->prefetched_cnt >= im->catalog.base_cnt) return;
    const struct dsdn_catalog_base *base = &im->catalog.bases[im->prefetched_cnt++];
    struct layers_usage usage = layers_usage(im->program->layers);
    for (uint32_t i = 0; i < base->layer_cnt; i++) usage.bytes += base->layers[i].size;
    if (usage.bytes <= usage.limit)
        (void)layers_acquire(im->program, NULL, base->layers, base->layer_cnt, LAYERS_FILES, &im->prefetch, NULL);
}

void images_step(struct node_service *p)
{
    struct images *im = p->images;
    if (p->layers) layers_step(p->layers);
    if (!im || !p->host.has_state) return;
    switch (im->stage) {
    case IDLE: poll_for_changes(im); break;
    case FETCHING_CATALOG: await_catalog(im); break;
    case FETCHING_MACHINES: await_machines(im); break;
    case TESTING: await_self_test(im); break;
    }
    prefetch_bases(im);
}

bool images_take(struct node_service *p, const struct dsdn_client_out *out)
{
    return (p->images && memory_fetch_take(&p->images->fetch, out)) ||
           (p->layers && layers_take(p->layers, out));
}

/* ---- for workloads and services ---- */

int images_status(const struct node_service *p, struct dsdn_error *error)
{
    if (!p->images) return dsdn_fail(error, DSDN_E_USAGE, "this node runs without --compute-images");
    const struct dsdn_error *verdict = &p->images->verdict;
    return verdict->code ? dsdn_fail(error, verdict->code, "%s", verdict->message) : DSDN_OK;
}

enum dsdn_run_mode images_fast_mode(const struct node_service *p)
{
    return p->images->fast_mode;
}

const char *images_fast_machine(const struct node_service *p)
{
    return p->images->fast_mode == DSDN_RUN_SANDBOX ? NULL : p->images->fast_machine;
}

int images_find_machine(struct node_service *p, const uint8_t hash[32], struct dsdn_catalog_machine *found,
                        struct dsdn_error *error)
{
    const struct images *im = p->images;
    const struct dsdn_catalog_machine *machine = dsdn_catalog_machine(&im->catalog, hash);
    uint8_t located[32];
    if (machine && machine->version == DSDN_MACHINE_VERSION) {
        *found = *machine;
        return DSDN_OK;
    }
    locate_catalog(im, located);
    if (im->stage == FETCHING_CATALOG || !dsdn_equal32(located, im->located)) return DSDN_E_AGAIN;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "its machine %s",
                     machine ? "is for another release" : "is not in this node's catalog");
}

void images_recheck(struct node_service *p)
{
    struct images *im = p->images;
    im->repeats = true;
    if (im->due_ms > im->tested_ms + RECHECK_MS) im->due_ms = im->tested_ms + RECHECK_MS;
}

uint64_t images_workload_memory_mb(const struct node_service *p)
{
    return p->images ? p->images->memory_mb - p->images->services_mb : 0;
}

bool images_reserve_memory(struct node_service *p, uint64_t memory_mb)
{
    if (!p->images || compute_memory_mb(p) + memory_mb > images_workload_memory_mb(p)) return false;
    p->images->services_mb += memory_mb;
    return true;
}

void images_release_memory(struct node_service *p, uint64_t memory_mb)
{
    if (p->images) p->images->services_mb -= memory_mb;
}

/* ---- for the operator ---- */

void images_health(const struct node_service *p, struct health *h)
{
    if (p->images && p->images->verdict.code == DSDN_E_IO)
        health_because(
            h, "ISOLATION",
            "docs/reference/image-hosting.md lists the requirements; or run the node without --compute-images",
            "%s", p->images->verdict.message);
}

void images_figures(const struct node_service *p, struct figure *out)
{
    const struct layers_usage cache = p->layers ? layers_usage(p->layers) : (struct layers_usage){0};
    const struct images *im = p->images;
    bool passed = im && !im->verdict.code;
    const struct figure all[IMAGES_FIGURES] = {
        {"images", "tested", "1 when the self-test for images has passed", false, passed},
        {"images", "kvm", "1 when fast runs and services use KVM", false,
         passed && im->fast_mode == DSDN_RUN_KVM},
        {"images", "memory_mb", "memory reserved by workloads and services", false,
         im ? im->services_mb + compute_memory_mb(p) : 0},
        {"images", "memory_limit_mb", "memory that workloads and services share", false,
         im ? im->memory_mb : 0},
        {"images", "cache_bytes", "bytes in the layer cache, including extracted copies", false, cache.bytes},
        {"images", "cache_limit_bytes", "bytes that --layer-cache and the disk allow", false, cache.limit},
        {"images", "fetched_bytes", "bytes of layers and machines fetched", true, cache.fetched_bytes}};
    memcpy(out, all, sizeof all);
}

/* ---- opening ---- */

static uint64_t slot_host_mb(uint64_t memory_mb)
{
    uint64_t exact = dsdn_run_host_mb(DSDN_RUN_EXACT,
                                      dsdn_machine_fit(MIN(memory_mb, DSDN_MACHINE_LARGE_MIB) << 20), false);
    uint64_t service = dsdn_run_host_mb(DSDN_RUN_KVM, memory_mb, true);
    return MAX(exact, service);
}

static uint64_t shared_memory_mb(struct node_service *p)
{
    uint64_t usable = (dsdn_machine_memory_bytes() >> 20) * MEMORY_PERCENT / 100;
    uint64_t declared = p->options->computes * slot_host_mb(p->options->compute_mb);
    if (!usable || declared <= usable) return declared;
    if (p->images->is_public_network)
        dsdn_line(
            &p->host.lines, DSDN_WARN, "images",
            "--compute times --compute-memory may be too much for this host; images and services share %llu MiB",
            (unsigned long long)usable);
    return usable;
}

static int choose_publisher(struct images *im, struct dsdn_error *error)
{
    const char *key = im->program->options->image_publisher;
    if (!key || (strlen(key) == 64 && dsdn_hex_decode(key, 32, im->publisher)))
        return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "--image-publisher must be the public key of an account, as 64 hex digits");
}

int images_open(struct node_service *p, struct dsdn_error *error)
{
    int rc = layers_open(p, error);
    if (rc || !p->options->images || !p->options->computes) return rc;
    struct images *im = p->images = calloc(1, sizeof *im);
    if (!im) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the catalog of images");
    im->program = p;
    im->is_public_network = p->host.follower.genesis.event.chain_profile != DSDN_PROFILE_DEVNET;
    im->memory_mb = shared_memory_mb(p);
    im->pause_ms = RETRY_MS;
    dsdn_fail(&im->verdict, DSDN_E_AGAIN, "the node has not finished its self-test");
    dsdn_node_runs_images(p->node, DSDN_NODE_IMAGES_CHECKING);
    rc = choose_publisher(im, error);
    return rc ? rc : dsdn_isolation_parse(p->options->isolation, &im->isolation, error);
}

void images_close(struct node_service *p)
{
    struct images *im = p->images;
    if (im) {
        image_process_free(im->self_test);
        memory_fetch_close(&im->fetch);
        release_machines(&im->candidates);
        release_machines(&im->machines);
        layers_release(im->prefetch);
        free(im);
    }
    if (p->layers) layers_close(p->layers);
    p->images = NULL;
    p->layers = NULL;
}
