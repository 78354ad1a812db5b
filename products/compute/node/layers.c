#include "products/compute/node/layers.h"

#include "products/compute/guest/machine.h"
#include "roles/book/queries.h"
#include "products/compute/node/image_task.h"
#include "products/compute/node/input_fetch.h"
#include "products/compute/node/layer_fetch.h"
#include "products/network/node/private.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    DEFAULT_GIB = 20,
    THREADS = 3,
    TIDY_MS = 2000,
    ERASE_RETRY_MS = 10000,
    FREE_SHARE = 50,     /* the chunk store stops at 2 % of its disk, or at 1 GiB ... */
    FREE_MARGIN_GIB = 2, /* ... and the cache this much earlier */
    FREE_INODES_SHARE = 10
};

/* What is being done about an entry of the cache, and what came of it.  It is the entry's `user`. */
struct activity {
    struct work_item item; /* first */
    struct layers *layers;
    struct dsdn_cached *entry;
    struct layer_fetch *fetch;
    struct image_process *extraction;
    bool on_worker, extracted;
    /* Of a listing.  Its tree is `extracted` too, and tree_bytes counts both forms. */
    bool is_listing, has_image;
    struct input_fetch *input;
    bool input_is_tree;
    uint64_t input_bytes; /* that the fetch will write */
    char image[DSDN_CACHE_PATH_CAP + sizeof "/image"];
    uint64_t erase_ms;           /* not before this time */
    struct dsdn_error job_error; /* of the worker */
    struct dsdn_error file_error;
};

struct layer_set {
    struct layer_set *next;
    struct layers *layers;
    uint8_t owner[32]; /* zeros: the node */
    enum layer_form form;
    struct dsdn_layer wanted[DSDN_IMAGE_LAYERS_MAX];
    struct dsdn_cached *entries[DSDN_IMAGE_LAYERS_MAX];
    uint32_t cnt, ready_cnt; /* they are prepared in turn, so that a set has one transfer at a time */
    struct dsdn_error error;
};

struct layers {
    struct node_service *program;
    struct dsdn_layer_cache cache;
    struct workers *workers; /* its own, so that readers of chunks never wait for them */
    struct layer_set *sets;
    uint64_t limit, fetched_bytes;
    uint64_t tidy_ms;
};

/* NULL without memory. */
static struct activity *activity_of(struct layers *l, struct dsdn_cached *e)
{
    if (e->user) return e->user;
    struct activity *a = e->user = malloc(sizeof *a);
    if (a) *a = (struct activity){.layers = l, .entry = e};
    return a;
}

static void start_job(struct activity *a, enum work_kind kind, void (*run)(struct work_item *),
                      void (*done)(struct work_item *))
{
    a->on_worker = true;
    a->item = (struct work_item){.run = run, .done = done};
    workers_add(a->layers->workers, kind, &a->item);
}

static void stop_activity(struct activity *a)
{
    if (a->fetch) a->layers->fetched_bytes += layer_fetch_written(a->fetch);
    if (a->input) a->layers->fetched_bytes += input_fetch_done(a->input);
    layer_fetch_free(a->fetch);
    input_fetch_free(a->input);
    image_process_free(a->extraction);
    a->fetch = NULL;
    a->input = NULL;
    a->extraction = NULL;
}

/* ---- space ---- */

/* Reserved bytes that are not on the disk yet. */
static uint64_t pending_bytes(const struct layers *l)
{
    uint64_t bytes = 0;
    for (const struct dsdn_cached *e = l->cache.entries; e; e = e->next) {
        const struct activity *a = e->user;
        if (a && a->fetch) bytes += e->file_bytes - layer_fetch_written(a->fetch);
        if (a && a->extraction) bytes += e->tree_bytes;
        if (a && a->input) bytes += a->input_bytes - MIN(a->input_bytes, input_fetch_done(a->input));
    }
    return bytes;
}

/* How large the cache may be now: it gives way to everything else on its disk. */
static uint64_t current_limit(const struct layers *l)
{
    struct statvfs disk;
    if (statvfs(l->cache.dir, &disk) != 0) return l->limit;
    if (disk.f_favail < disk.f_files / FREE_INODES_SHARE) return 0;
    uint64_t available =
        (uint64_t)disk.f_bavail * disk.f_frsize + dsdn_layer_cache_bytes(&l->cache) - pending_bytes(l);
    uint64_t kept_free =
        (uint64_t)disk.f_blocks * disk.f_frsize / FREE_SHARE + ((uint64_t)FREE_MARGIN_GIB << 30);
    available = available > kept_free ? available - kept_free : 0;
    return available < l->limit ? available : l->limit;
}

/* AGAIN while evicted entries are being erased. */
static int make_room(struct activity *a, uint64_t bytes, struct dsdn_error *error)
{
    struct layers *l = a->layers;
    uint64_t limit = current_limit(l);
    if (bytes > limit || !dsdn_layer_cache_shrink(&l->cache, limit - bytes))
        return dsdn_fail(error, DSDN_E_NO_SPACE, "the layer cache has no room for %llu MiB more: %s",
                         (unsigned long long)(bytes >> 20) + 1,
                         limit < l->limit ? "its disk is nearly full" : "--layer-cache is too small");
    if (dsdn_layer_cache_bytes(&l->cache) > limit - bytes) {
        l->tidy_ms = 0;
        return DSDN_E_AGAIN;
    }
    /* An operator may have deleted the whole cache. */
    if ((mkdir(l->cache.dir, 0700) == 0 || errno == EEXIST) &&
        (mkdir(a->entry->scratch, 0755) == 0 || errno == EEXIST))
        return DSDN_OK;
    return dsdn_fail_errno(error, errno, "cannot create %s", a->entry->scratch);
}

static void erase_files(struct work_item *item)
{
    struct activity *a = (struct activity *)item;
    a->job_error.code = dsdn_cached_erase(a->entry, &a->job_error);
}

static void on_erased(struct work_item *item)
{
    struct activity *a = (struct activity *)item;
    struct dsdn_cached *e = a->entry;
    a->on_worker = false;
    if (a->job_error.code) {
        /* The error may name a file of a private layer. */
        if (!a->erase_ms)
            dsdn_line(&a->layers->program->host.lines, DSDN_WARN, "images",
                      "cannot remove %s or %s; trying again", e->file, e->scratch);
        a->erase_ms = clock_ticks() + ERASE_RETRY_MS;
        return;
    }
    e->file_bytes = e->tree_bytes = 0;
    if (e->pins || e->state != DSDN_CACHED_OBSOLETE) return;
    dsdn_layer_cache_forget(&a->layers->cache, e);
    free(a);
}

static void end_contracts(struct layers *l)
{
    const struct host *host = &l->program->host;
    for (struct dsdn_cached *e = l->cache.entries; e && host->has_state; e = e->next)
        if (!dsdn_zero32(e->contract) && !dsdn_contract_running(host_state(host), e->contract))
            dsdn_layer_cache_end_contract(e);
}

static void tidy(struct layers *l)
{
    end_contracts(l);
    dsdn_layer_cache_tidy(&l->cache, current_limit(l), clock_time());
    for (struct dsdn_cached *e = l->cache.entries; e; e = e->next) {
        bool goes = e->state == DSDN_CACHED_OBSOLETE || (e->state == DSDN_CACHED_FALSE && e->file_bytes);
        struct activity *a = goes && !e->pins ? activity_of(l, e) : NULL;
        if (!a || a->on_worker || clock_ticks() < a->erase_ms) continue;
        stop_activity(a);
        start_job(a, WORK_SCRUB, erase_files, on_erased);
    }
}

/* ---- one layer; each step returns AGAIN until it has ended ---- */

static void verify_file(struct work_item *item)
{
    struct activity *a = (struct activity *)item;
    struct dsdn_layer found;
    bool intact =
        !dsdn_layer_hash(a->entry->file, &found, NULL) && dsdn_equal32(found.hash, a->entry->layer.hash);
    a->job_error.code = intact ? DSDN_OK : DSDN_E_CHECKSUM;
}

static void on_verified(struct work_item *item)
{
    struct activity *a = (struct activity *)item;
    a->on_worker = false;
    if (a->entry->state == DSDN_CACHED_FOUND)
        a->entry->state = a->job_error.code ? DSDN_CACHED_OBSOLETE : DSDN_CACHED_VERIFIED;
}

static int step_fetch(struct activity *a, struct dsdn_error *error)
{
    struct dsdn_cached *e = a->entry;
    if (a->fetch) return layer_fetch_step(a->fetch, error);
    int rc = make_room(a, e->layer.size, error);
    if (rc) return rc;
    e->file_bytes = e->layer.size;
    rc = layer_fetch_begin(a->layers->program, a->layers->workers, &e->layer, e->file, &a->fetch, error);
    return rc ? rc : layer_fetch_step(a->fetch, error);
}

static int step_file(struct activity *a, struct dsdn_error *error)
{
    struct dsdn_cached *e = a->entry;
    if (e->state == DSDN_CACHED_FOUND && !a->on_worker) start_job(a, WORK_HEAL, verify_file, on_verified);
    if (e->state == DSDN_CACHED_WANTED) {
        int rc = step_fetch(a, &a->file_error);
        if (rc == DSDN_E_AGAIN) return rc;
        stop_activity(a);
        e->state = !rc                     ? DSDN_CACHED_VERIFIED
                   : image_is_at_fault(rc) ? DSDN_CACHED_FALSE
                                           : DSDN_CACHED_OBSOLETE;
    }
    if (a->file_error.code) return dsdn_fail(error, a->file_error.code, "%s", a->file_error.message);
    if (e->state == DSDN_CACHED_VERIFIED &&
        (access(e->file, F_OK) != 0 || (a->extracted && access(e->tree, F_OK) != 0) ||
         (a->has_image && access(a->image, F_OK) != 0)))
        e->state = DSDN_CACHED_OBSOLETE;
    return e->state == DSDN_CACHED_VERIFIED ? DSDN_OK : DSDN_E_AGAIN;
}

static int begin_extraction(struct activity *a, struct dsdn_error *error)
{
    struct dsdn_cached *e = a->entry;
    struct image_task task = {.kind = IMAGE_TASK_EXTRACT};
    memcpy(task.extract.file, e->file, sizeof e->file);
    memcpy(task.extract.tree, e->tree, sizeof e->tree);
    int rc = make_room(a, e->layer.size, error);
    if (!rc) rc = image_process_start(a->layers->program, &task, NULL, &a->extraction, error);
    if (!rc) e->tree_bytes = e->layer.size;
    return rc ? rc : DSDN_E_AGAIN;
}

static int step_tree(struct activity *a, struct dsdn_error *error)
{
    struct dsdn_cached *e = a->entry;
    if (a->extracted) return DSDN_OK;
    if (!a->extraction) return begin_extraction(a, error);
    const struct image_task *task = image_process_result(a->extraction);
    if (!task) return DSDN_E_AGAIN;
    *error = task->error;
    a->extracted = !error->code;
    if (a->extracted) e->tree_bytes = task->extract.tree_bytes;
    stop_activity(a);
    if (a->extracted) return DSDN_OK;
    /* The message may name files of the layer.  The entry goes, with whatever was extracted. */
    if (dsdn_layer_is_private(&e->layer))
        dsdn_fail(error, error->code, "a private layer cannot be extracted");
    e->state = DSDN_CACHED_OBSOLETE;
    return error->code;
}

/* ---- sets ---- */

/* What an owner's sets hold of an entry, or will hold.  Until a tree is measured, it counts as its file. */
static uint64_t held_bytes(const struct layers *l, const struct dsdn_cached *e, const uint8_t owner[32])
{
    const struct activity *a = e->user;
    uint64_t bytes = 0;
    for (const struct layer_set *set = l->sets; set; set = set->next) {
        if (set->error.code || !dsdn_equal32(set->owner, owner)) continue;
        uint64_t tree = set->form != LAYERS_EXTRACTED ? 0 : e->tree_bytes ? e->tree_bytes : e->layer.size;
        if (a && a->is_listing) tree = e->tree_bytes;
        for (uint32_t i = 0; i < set->cnt; i++)
            if (set->entries[i] == e) bytes = MAX(bytes, e->layer.size + tree);
    }
    return bytes;
}

static int check_share(const struct layer_set *set, uint64_t more_bytes, struct dsdn_error *error)
{
    const struct layers *l = set->layers;
    uint64_t held = more_bytes;
    if (dsdn_zero32(set->owner)) return DSDN_OK;
    for (const struct dsdn_cached *e = l->cache.entries; e; e = e->next) held += held_bytes(l, e, set->owner);
    /* A cache that has to shrink still serves what it has. */
    uint64_t share = MAX(current_limit(l), dsdn_layer_cache_bytes(&l->cache)) / 2;
    if (held <= share) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE,
                     "its owner's layers would take %llu MiB, and one owner gets half of the layer cache, "
                     "which is %llu MiB",
                     (unsigned long long)(held >> 20) + 1, (unsigned long long)(share >> 20));
}

/* The set's owner pays for the reads.  AGAIN: there is no room yet. */
static int begin_input(struct activity *a, const struct layer_set *set, struct dsdn_error *error)
{
    struct dsdn_cached *e = a->entry;
    struct listing listing;
    int rc = listing_map(e->file, &listing, error);
    a->input_is_tree = set->form == LAYERS_EXTRACTED;
    a->input_bytes = listing_disk_bytes(&listing);
    (void)snprintf(a->image, sizeof a->image, "%s/image", e->scratch);
    if (!rc && !a->input_is_tree && a->input_bytes > DSDN_GUEST_REGION_MAX)
        rc = dsdn_fail(error, DSDN_E_NO_SPACE, "its input does not fit into a virtual machine");
    if (!rc) rc = check_share(set, a->input_bytes, error);
    if (!rc) rc = make_room(a, a->input_bytes, error);
    if (!rc) {
        e->tree_bytes += a->input_bytes;
        rc = input_fetch_begin(a->layers->program, a->layers->workers, &listing, set->owner, a->input_is_tree,
                               a->input_is_tree ? e->tree : a->image, &a->input, error);
    }
    listing_close(&listing);
    return rc;
}

/* A set that needs the other form waits for the fetch under way, and then begins its own. */
static int step_input(struct activity *a, const struct layer_set *set, struct dsdn_error *error)
{
    const bool *is_there = set->form == LAYERS_EXTRACTED ? &a->extracted : &a->has_image;
    if (*is_there) return DSDN_OK;
    int rc = a->input ? DSDN_OK : begin_input(a, set, error);
    if (!rc) rc = input_fetch_step(a->input, error);
    if (rc == DSDN_E_AGAIN) return rc;
    stop_activity(a);
    if (rc) {
        a->entry->state = DSDN_CACHED_OBSOLETE; /* with whatever was written */
        return rc;
    }
    *(a->input_is_tree ? &a->extracted : &a->has_image) = true;
    return *is_there ? DSDN_OK : DSDN_E_AGAIN;
}

static int step_next_layer(struct layer_set *set, struct dsdn_error *error)
{
    struct layers *l = set->layers;
    struct dsdn_cached **entry = &set->entries[set->ready_cnt];
    if (*entry && (*entry)->state == DSDN_CACHED_OBSOLETE) {
        dsdn_layer_cache_unpin(*entry, clock_time());
        *entry = dsdn_layer_cache_pin(&l->cache, &set->wanted[set->ready_cnt]);
    }
    struct activity *a = *entry ? activity_of(l, *entry) : NULL;
    if (!a) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a layer");
    int rc = step_file(a, error);
    if (rc || set->form == LAYERS_UNCHECKED) return rc;
    if (!a->is_listing && !a->extraction && !a->extracted) a->is_listing = listing_is_at(a->entry->file);
    if (a->is_listing) return step_input(a, set, error);
    if (!a->extraction && !a->extracted) rc = dsdn_layer_check(a->entry->file, error);
    return rc || set->form == LAYERS_FILES ? rc : step_tree(a, error);
}

static void step_set(struct layer_set *set)
{
    while (!set->error.code && set->ready_cnt < set->cnt) {
        struct dsdn_error error = DSDN_ERROR_INIT;
        int rc = step_next_layer(set, &error);
        if (rc == DSDN_E_AGAIN) return;
        if (!rc && set->form == LAYERS_EXTRACTED) rc = check_share(set, 0, &error);
        if (rc)
            set->error = error;
        else
            set->ready_cnt++;
    }
}

int layers_acquire(struct node_service *p, const uint8_t *owner, const struct dsdn_layer *layers,
                   uint32_t cnt, enum layer_form form, struct layer_set **out, struct dsdn_error *error)
{
    struct layers *l = p->layers;
    *out = NULL;
    if (!l) return dsdn_fail(error, DSDN_E_USAGE, "this node runs without --compute-images");
    if (cnt > DSDN_IMAGE_LAYERS_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "the image has too many layers");
    for (uint32_t i = 0; i < cnt; i++)
        if (denying_refuses(p, layers[i].object))
            return dsdn_fail(error, DSDN_E_NOT_FOUND, "the node's operator refuses one of its layers");
    struct layer_set *set = malloc(sizeof *set);
    if (!set) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for layers");
    *set = (struct layer_set){.next = l->sets, .layers = l, .form = form, .cnt = cnt};
    for (uint32_t i = 0; i < cnt; i++) {
        set->wanted[i] = layers[i];
        set->entries[i] = dsdn_layer_cache_pin(&l->cache, &layers[i]);
    }
    if (owner) memcpy(set->owner, owner, 32);
    *out = l->sets = set;
    set->error.code = check_share(set, 0, &set->error);
    return DSDN_OK;
}

int layers_status(const struct layer_set *set, struct dsdn_error *error)
{
    if (set->error.code) return dsdn_fail(error, set->error.code, "%s", set->error.message);
    return set->ready_cnt == set->cnt ? DSDN_OK : DSDN_E_AGAIN;
}

const char *layers_path(const struct layer_set *set, uint32_t index)
{
    const struct dsdn_cached *e = set->entries[index];
    const struct activity *a = e->user;
    if (set->form == LAYERS_EXTRACTED) return e->tree;
    return set->form == LAYERS_FILES && a->is_listing ? a->image : e->file;
}

void layers_keep(struct layer_set *set, const uint8_t contract[32])
{
    const struct dsdn_state *s = host_state(&set->layers->program->host);
    const struct dsdn_row_contract *wanted = dsdn_contract_running(s, contract);
    for (uint32_t i = 0; wanted && i < set->ready_cnt; i++) {
        struct dsdn_cached *e = set->entries[i];
        const struct dsdn_row_contract *keeper = dsdn_contract_running(s, e->contract);
        if (!keeper || dsdn_contract_ends(keeper) < dsdn_contract_ends(wanted)) memcpy(e->contract, contract, 32);
    }
}

bool layers_any_extracted(const struct layers *layers)
{
    for (const struct layer_set *set = layers->sets; set; set = set->next)
        if (set->form == LAYERS_EXTRACTED) return true;
    return false;
}

void layers_release(struct layer_set *set)
{
    if (!set) return;
    struct layer_set **link = &set->layers->sets;
    while (*link != set) link = &(*link)->next;
    *link = set->next;
    for (uint32_t i = 0; i < set->cnt; i++) {
        struct dsdn_cached *e = set->entries[i];
        if (!e) continue;
        const struct activity *a = e->user;
        dsdn_layer_cache_unpin(e, clock_time());
        if (!e->pins && a && (a->extraction || a->input))
            e->state = DSDN_CACHED_OBSOLETE; /* nobody would measure the result */
    }
    set->layers->tidy_ms = 0;
    explicit_bzero(set, sizeof *set);
    free(set);
}

/* ---- the loop ---- */

int layers_open(struct node_service *p, struct dsdn_error *error)
{
    char dir[PATH_MAX];
    int rc = node_path(p->options, "layers", dir, error);
    /* Without images the cache is only emptied. */
    if (rc || (!p->options->images && access(dir, F_OK) != 0)) return rc;
    struct layers *l = p->layers = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the layer cache");
    l->program = p;
    if (p->options->images)
        l->limit = (p->options->layer_cache_gb ? p->options->layer_cache_gb : DEFAULT_GIB) << 30;
    rc = dsdn_layer_cache_open(&l->cache, dir, error);
    return rc ? rc : workers_new(THREADS, loop_wake, &p->host.loop, &l->workers, error);
}

void layers_step(struct layers *l)
{
    workers_done(l->workers);
    for (struct layer_set *set = l->sets; set && l->program->host.has_state; set = set->next) step_set(set);
    if (clock_ticks() < l->tidy_ms) return;
    l->tidy_ms = clock_ticks() + TIDY_MS;
    tidy(l);
}

bool layers_take(struct layers *l, const struct dsdn_client_out *out)
{
    for (const struct dsdn_cached *e = l->cache.entries; e; e = e->next) {
        const struct activity *a = e->user;
        if (a && a->fetch && layer_fetch_take(a->fetch, out)) return true;
    }
    return false;
}

struct layers_usage layers_usage(const struct layers *l)
{
    return (struct layers_usage){dsdn_layer_cache_bytes(&l->cache), current_limit(l), l->fetched_bytes};
}

void layers_close(struct layers *l)
{
    for (struct dsdn_cached *e = l->cache.entries; e; e = e->next)
        if (e->user) stop_activity(e->user);
    workers_free(l->workers);
    for (struct dsdn_cached *e; (e = l->cache.entries);) {
        if (dsdn_layer_is_private(&e->layer))
            (void)dsdn_cached_erase(e, NULL); /* or else at the next start */
        free(e->user);
        dsdn_layer_cache_forget(&l->cache, e);
    }
    free(l);
}
