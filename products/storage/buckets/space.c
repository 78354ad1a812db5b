/* space.c: opens and steps a space, and keeps the list of its buckets. */
#include "products/storage/buckets/lifecycle.h"
#include "products/storage/buckets/mirror.h"
#include "products/storage/buckets/map_private.h"
#include "products/storage/buckets/reader.h"
#include "products/storage/buckets/retain.h"
#include "products/storage/buckets/tails_private.h"

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum {
    IDLE_VISITS_MAX = 256, /* buckets of others that are remembered while nobody uses them */
    LATE_MS = 900000,      /* beyond the usual time between commits, until waiting counts as trouble */
};

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for buckets");
}

static int fail_no_bucket(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "there is no such bucket");
}

bool space_has_origin(const struct space *s, uint64_t origin)
{
    for (uint32_t i = 0; i < s->origin_cnt; i++)
        if (s->origins[i] == origin) return true;
    return false;
}

/* ---- the list of buckets ---- */

static void free_bucket(struct bucket *b)
{
    seal_free(b);
    tails_free(b);
    attempt_end(b);
    bucket_forget(b, UINT64_MAX);
    free(b->leftovers.ids);
    free(b->owed);
    free(b->merging.published.ids);
    free(b->merging.checked.ids);
    bucket_lifecycle_forget(b);
    sodium_memzero(&b->commit, sizeof b->commit);
    free(b);
}

static struct bucket *look_up(struct space *s, const struct bucket_id *id, const uint8_t *root, bool own_map)
{
    for (struct bucket **link = &s->buckets, *b; (b = *link); link = &b->next) {
        if (memcmp(&b->id, id, sizeof *id) != 0 || b->pinned != (root != NULL) || (root && !dsdn_equal32(b->root, root))) continue;
        if (b->own_map != own_map) continue;
        *link = b->next;
        b->next = s->buckets;
        return s->buckets = b;
    }
    return NULL;
}

static void drop_idle_visits(struct space *s)
{
    uint32_t idle = 0;
    for (struct bucket **link = &s->buckets, *b; (b = *link);) {
        if (b->ours || b->users || ++idle < IDLE_VISITS_MAX) {
            link = &b->next;
            continue;
        }
        *link = b->next;
        bucket_release(b->head);
        free_bucket(b);
    }
}

static struct bucket *find_or_add(struct space *s, const struct bucket_id *id, const uint8_t *root, bool own_map)
{
    struct bucket *b = look_up(s, id, root, own_map);
    if (b) return b;
    if (!(b = calloc(1, sizeof *b))) return NULL;
    b->space = s;
    b->id = *id;
    b->pinned = root != NULL;
    b->own_map = own_map;
    b->ours = !root && s->options.key && dsdn_equal32(id->owner, s->options.key->public_key);
    b->commit.settings.deleted = b->settings.deleted = true;
    if (root) memcpy(b->root, root, 32);
    if (!b->ours) drop_idle_visits(s);
    b->next = s->buckets;
    return s->buckets = b;
}

struct bucket *space_bucket(struct space *s, const struct bucket_id *id, const uint8_t *root)
{
    struct bucket *head = find_or_add(s, id, NULL, false);
    if (!head || !root) return head;
    struct bucket *b = find_or_add(s, id, root, false);
    if (b && !b->head) {
        b->head = head;
        head->users++;
    }
    return b;
}

struct bucket *space_own_bucket(struct space *s, const uint8_t head[32])
{
    struct bucket_id id;
    memcpy(id.owner, s->options.key->public_key, 32);
    memcpy(id.head, head, 32);
    return space_bucket(s, &id, NULL);
}

static bool is_visible(const struct bucket *b)
{
    return !b->settings.deleted || (b->space->options.with_deleted && b->ours && history_remains(b));
}

static int use(struct bucket *b, struct bucket **bucket, struct dsdn_error *error)
{
    if (!b) return fail_memory(error);
    int rc = bucket_follow(b, error);
    if (rc || (rc = tails_check_recovered(b, error))) return rc;
    if (!is_visible(b)) return fail_no_bucket(error);
    b->users++;
    *bucket = b;
    return DSDN_OK;
}

int space_visit(struct space *s, const struct bucket_id *id, const uint8_t *root, struct bucket **bucket, struct dsdn_error *error)
{
    const struct bucket_remote *remote = s->options.remote;
    struct remote_head head;
    struct bucket *b = look_up(s, id, root, false);
    if (!b && !root && !remote->head(remote->self, id, &head)) return fail_no_bucket(error);
    return use(b ? b : space_bucket(s, id, root), bucket, error);
}

int space_visit_sealed(struct space *s, const struct bucket_id *id, const uint8_t root[32], struct bucket **bucket, struct dsdn_error *error)
{
    return use(find_or_add(s, id, root, true), bucket, error);
}

int space_find(struct space *s, const char *name, struct bucket **bucket, struct dsdn_error *error)
{
    struct bucket_id id;
    if (!s->options.key || bucket_name_check(name, NULL)) return fail_no_bucket(error);
    bucket_id_of(s->options.key, name, &id);
    int rc = space_visit(s, &id, NULL, bucket, error);
    return rc == DSDN_E_NOT_FOUND ? dsdn_fail(error, rc, "there is no bucket named %s", name) : rc;
}

int space_give_up(struct space *s, const char *name, struct bucket **bucket, struct dsdn_error *error)
{
    struct bucket_id id;
    int rc = space_find(s, name, bucket, error);
    if (!rc || rc == DSDN_E_AGAIN || rc == DSDN_E_NO_MEMORY || !space_writes(s) || bucket_name_check(name, NULL)) return rc;
    bucket_id_of(s->options.key, name, &id);
    struct bucket *b = look_up(s, &id, NULL, false);
    if (!b || !bucket_assume_empty(b, name)) return rc;
    return space_visit(s, &id, NULL, bucket, error);
}

struct bucket *bucket_retain(struct bucket *b)
{
    b->users++;
    return b;
}

void bucket_release(struct bucket *b)
{
    if (b) b->users--;
}

static void add_head(void *self, const struct bucket_id *id)
{
    struct space *s = self;
    if (!space_bucket(s, id, NULL)) s->listed = false;
}

static int compare_names(const void *left, const void *right)
{
    return strcmp((*(struct bucket *const *)left)->settings.name, (*(struct bucket *const *)right)->settings.name);
}

int space_list(struct space *s, void (*each)(void *self, struct bucket *bucket), void *self, struct dsdn_error *error)
{
    const struct bucket_remote *remote = s->options.remote;
    uint64_t stamp = space_log(s).stamp;
    if (!s->options.key) return DSDN_OK;
    if (!s->listed || s->listed_stamp != stamp) {
        s->listed = true;
        s->listed_stamp = stamp;
        remote->heads(remote->self, s->options.key->public_key, add_head, s);
        if (!s->listed) return fail_memory(error);
    }
    size_t cnt = 0;
    unsigned unreadable = 0;
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = DSDN_OK;
    for (struct bucket *b = s->buckets; b; b = b->next, cnt++) { /* all commits are fetched at once */
        int found = b->ours ? bucket_follow(b, &why) : DSDN_OK;
        if (found == DSDN_E_AGAIN)
            rc = dsdn_fail(error, found, "%s", why.message);
        else if (found)
            unreadable++;
    }
    if (rc) return rc;
    struct bucket **sorted = calloc(cnt + 1, sizeof(struct bucket *));
    if (!sorted) return fail_memory(error);
    cnt = 0;
    for (struct bucket *b = s->buckets; b; b = b->next)
        if (b->ours && b->known && b->stamp == stamp && is_visible(b)) sorted[cnt++] = b;
    qsort((void *)sorted, cnt, sizeof(struct bucket *), compare_names);
    for (size_t i = 0; i < cnt; i++) each(self, sorted[i]);
    free((void *)sorted);
    return unreadable ? dsdn_fail(error, DSDN_E_INCOMPLETE, "%u of the buckets cannot be read: %s", unreadable, why.message) : DSDN_OK;
}

const struct bucket_id *bucket_id(const struct bucket *b)
{
    return &b->id;
}

const struct bucket_settings *bucket_settings(const struct bucket *b)
{
    return &b->settings;
}

uint64_t space_index_bytes(const struct space *s)
{
    return s->index_bytes;
}

struct packs *bucket_packs(const struct bucket *b)
{
    return b->space->packs;
}

/* ---- opening ---- */

static void add_leftover(void *self, const struct bucket_id *id, uint64_t pack, bool open)
{
    (void)open;
    struct bucket *b = space_bucket(self, id, NULL);
    if (b) (void)pack_set_add(&b->leftovers, pack); /* without memory it is stored, and collected later */
}

static int make_directory(const struct space_options *o, struct dsdn_error *error)
{
    if (!o->dir || !o->key || o->read_only) return DSDN_OK;
    if (o->io->mkdir(o->io->self, o->dir, 0700) && errno != EEXIST) return dsdn_fail_errno(error, errno, "creating %s", o->dir);
    return dsdn_io_sync_parent(o->io, o->dir, error);
}

int space_open(const struct space_options *options, struct space **space, struct dsdn_error *error)
{
    return space_open_kept(options, NULL, space, error);
}

int space_open_kept(const struct space_options *options, struct kept_journal *kept, struct space **space, struct dsdn_error *error)
{
    struct space *s = calloc(1, sizeof *s);
    if (!s) return fail_memory(error);
    struct space_options *o = &s->options;
    *o = *options;
    if (!o->cache_max) o->cache_max = UINT64_C(1) << 30;
    if (!o->memory_max) o->memory_max = 64 << 20;
    if (!o->commit_every_ms) o->commit_every_ms = 60000;
    if (!o->key) o->dir = NULL;
    randombytes_buf(s->origins, sizeof *s->origins);
    s->origins[0] |= 1; /* 0 stands for no entry */
    s->origin_cnt = 1;

    const char *packs_dir = o->nodes_only ? NULL : o->dir;
    const struct packs_options packs = {.io = o->io,
                                        .dir = packs_dir,
                                        .read_only = o->read_only,
                                        .owner = packs_dir ? o->key->public_key : NULL,
                                        .remote = o->remote,
                                        .jobs = o->jobs,
                                        .cache_max = o->cache_max,
                                        .memory_max = o->memory_max - o->memory_max / 4};
    s->blocks = run_cache_new(o->memory_max / 4);
    s->map_blocks = run_cache_new(o->memory_max / 8);
    int rc = s->blocks && s->map_blocks ? make_directory(o, error) : fail_memory(error);
    if (!rc) rc = journal_open(s, kept, error); /* first: it has the lock, and a reader must find the packs that it names */
    if (!rc) rc = spool_mirror_open(s, error);
    if (!rc) rc = packs_open(&packs, &s->packs, error);
    if (!rc) rc = fill_open(s, error);
    if (rc) {
        space_close(s);
        return rc;
    }
    if (space_writes(s)) packs_each_spooled(s->packs, add_leftover, s);
    if (space_writes(s)) merge_clean(s);
    *space = s;
    return DSDN_OK;
}

void space_close(struct space *s)
{
    if (!s) return;
    for (struct bucket *b = s->buckets; b; b = b->next) seal_free(b);
    space_upkeep_cancel(s);
    spool_mirror_close(s);
    journal_close(s);
    while (s->buckets) {
        struct bucket *b = s->buckets;
        s->buckets = b->next;
        free_bucket(b);
    }
    if (s->packs) packs_close(s->packs);
    if (s->blocks) run_cache_free(s->blocks);
    run_cache_free(s->map_blocks);
    free(s);
}

/* ---- running ---- */

bool space_step(struct space *s, uint64_t now_ms, uint64_t time_ms)
{
    const struct remote_log log = space_log(s);
    s->now_ms = now_ms;
    s->time_ms = time_ms;
    s->changed |= packs_step(s->packs, now_ms) || log.stamp != s->stamp;
    s->stamp = log.stamp;
    if (space_writes(s)) tails_step(s); /* first, so that the nodes and the disk sync at the same time */
    journal_step(s);
    mirror_step(s);
    if (space_writes(s)) fill_size_spool(s);
    if (space_writes(s)) rounds_step(s);
    if (space_writes(s)) seal_step(s);
    if (space_writes(s)) space_publish(s, &log);
    bool changed = s->changed;
    s->changed = false;
    return changed;
}

static bool is_failure(const struct dsdn_error *e)
{
    return e->code && e->code != DSDN_E_AGAIN;
}

static void note_delay(const struct bucket *b, const struct transaction *oldest, struct dsdn_error *trouble)
{
    const struct space *s = b->space;
    struct dsdn_error why = s->trouble.code ? s->trouble : b->waits;
    uint64_t since_ms = b->owed_cnt ? b->owed[0].time_ms : oldest ? oldest->header.time_ms : s->time_ms;
    if (oldest && oldest->header.time_ms < since_ms) since_ms = oldest->header.time_ms;
    const struct packs_filling filling = packs_filling(s->packs, &b->id);
    uint64_t usual_ms = filling.is_sending && filling.filled_bytes ? fill_wait_ms(s) : s->options.commit_every_ms;
    if (trouble->code || !space_writes(s) || s->time_ms <= since_ms + usual_ms + LATE_MS) return;
    if (!why.code && b->owed_cnt) dsdn_fail(&why, DSDN_E_AGAIN, "pack %016" PRIx64 " lacks copies", b->owed[0].id);
    if (why.code) dsdn_fail(trouble, DSDN_E_IO, "writes have waited for the network for %" PRIu64 " minutes: %s", (s->time_ms - since_ms) / 60000, why.message);
}

void space_status(const struct space *s, const struct bucket *bucket, struct space_status *status)
{
    *status = (struct space_status){.commits = s->commits, .conflicts = s->conflicts, .dropped = s->dropped, .upkeep_work = s->upkeep_work};
    packs_status(s->packs, bucket ? &bucket->id : NULL, &status->packs);
    status->upkeep_work += packs_volume_work(s->packs);
    for (const struct bucket *b = bucket ? bucket : s->buckets; b; b = bucket ? NULL : b->next) {
        const struct transaction *oldest = b->known ? b->unpublished : b->first;
        if (b->upkeep_failure.code) status->upkeep = b->upkeep_failure;
        note_delay(b, oldest, &status->trouble);
        if (!oldest) continue;
        status->unpublished_cnt += b->known ? b->unpublished_cnt : 1;
        status->shown_cnt += b->known ? b->unpublished_cnt : 0;
        status->shown_headless |= b->known && !b->commit.generation;
        if (s->time_ms > oldest->header.time_ms + status->unpublished_age_ms) status->unpublished_age_ms = s->time_ms - oldest->header.time_ms;
        if (is_failure(&b->waits)) status->trouble = b->waits;
    }
    if (is_failure(&s->trouble)) status->trouble = s->trouble;
    if (s->journal.failure.code) status->trouble = s->journal.failure;
    if (!bucket) return;
    status->generation = bucket->commit.generation;
    status->moved_ms = bucket->moved_ms;
    memcpy(status->root, bucket->root, 32);
}
