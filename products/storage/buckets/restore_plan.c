/* restore_plan.c: compares an earlier state of a bucket with its head, key by key. */
#include "products/storage/buckets/restore_private.h"

#include "products/storage/files/format/format.h"

#include <stdlib.h>

enum { STEP_ENTRIES = 4096, MARKERS_MAX = 64 /* that are removed from one key; below more, it is copied */ };

struct side {
    struct bucket_commit commit;
    struct bucket_cursor *cursor;
    struct bucket_entry *entry; /* the next one, or NULL */
    bool used;                  /* by the last step */
    bool ended;
};

struct restore_plan {
    struct bucket *bucket;
    struct restore_request request;
    struct side then, now;
    struct side dated;               /* what was written after `then` and by the time of the request */
    struct version_cursor *versions; /* in place of its cursor */
    bool loaded;
    unsigned work;
};

uint64_t restore_commit_ms(const struct bucket *b)
{
    return b->commit.time_ms;
}

/* The cursors look at their commits only when they are first read. */
struct restore_plan *restore_plan_new(struct bucket *b, const struct restore_request *request)
{
    struct restore_plan *p = calloc(1, sizeof *p);
    if (!p) return NULL;
    const struct dsdn_view path = bucket_key_of(request->path);
    p->bucket = b;
    p->request = *request;
    p->now.commit = b->commit;
    p->loaded = dsdn_zero32(request->root) && dsdn_zero32(request->next_root);
    p->now.cursor = index_cursor_new(b, &p->now.commit);
    p->then.cursor = index_cursor_new(b, &p->then.commit);
    p->versions = version_cursor_over(b, p->loaded ? &p->now.commit : &p->dated.commit, path);
    if (!p->now.cursor || !p->versions || !p->then.cursor) {
        restore_plan_free(p);
        return NULL;
    }
    bucket_cursor_seek(p->now.cursor, path);
    bucket_cursor_seek(p->then.cursor, path);
    return p;
}

void restore_plan_free(struct restore_plan *p)
{
    if (!p) return;
    version_cursor_free(p->versions);
    bucket_cursor_free(p->then.cursor);
    bucket_cursor_free(p->now.cursor);
    free(p->then.entry);
    free(p->dated.entry);
    free(p->now.entry);
    explicit_bzero(p, sizeof *p);
    free(p);
}

/* ---- the two states ---- */

int restore_load_source(struct bucket *b, const uint8_t root[32], struct bucket_commit *source,
                        struct dsdn_error *error)
{
    if (source->generation || dsdn_zero32(root)) return DSDN_OK;
    int rc = bucket_load_commit(b, root, source, error);
    if (!rc && !b->commit.settings.deleted &&
        (source->settings.enc == DSDN_FILE_PLAIN) != (b->commit.settings.enc == DSDN_FILE_PLAIN))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the bucket has changed between private and public since then");
    if (rc) source->generation = 0;
    return rc == DSDN_E_NOT_FOUND
               ? dsdn_fail(error, DSDN_E_INCOMPLETE, "that state of the bucket cannot be opened")
               : rc;
}

static int load(struct restore_plan *p, struct dsdn_error *error)
{
    int rc = restore_load_source(p->bucket, p->request.root, &p->then.commit, error);
    if (!rc) rc = restore_load_source(p->bucket, p->request.next_root, &p->dated.commit, error);
    if (!rc) index_keep_newest_run(&p->dated.commit);
    p->loaded = !rc;
    return rc;
}

/* A later version was the latest at that time, and is gone. */
static bool was_replaced(const struct restore_plan *p, const struct bucket_entry *e)
{
    uint64_t replaced_ms = version_replaced_ms(e);
    return replaced_ms && replaced_ms <= p->request.time_ms;
}

/* *wanted: the entry belongs to the state. */
static int read_version(struct restore_plan *p, struct bucket_entry **e, bool *wanted,
                        struct dsdn_error *error)
{
    int rc = version_cursor_next(p->versions, e, error);
    *wanted = false;
    if (rc || (*e)->time_ms > p->request.time_ms) return rc;
    version_cursor_skip_key(p->versions);
    *wanted = !p->then.commit.generation || ((*e)->time_ms >= p->then.commit.time_ms && !was_replaced(p, *e));
    return DSDN_OK;
}

static int advance(struct restore_plan *p, struct side *s, struct dsdn_error *error)
{
    if (s->used) {
        free(s->entry);
        s->entry = NULL;
        s->used = false;
    }
    while (!s->entry && !s->ended) {
        struct bucket_entry *e = NULL;
        bool wanted = true;
        if (++p->work % STEP_ENTRIES == 0)
            return space_yield(p->bucket->space, "comparing the two states", error);
        int rc = s->cursor ? bucket_cursor_next(s->cursor, &e, error) : read_version(p, &e, &wanted, error);
        if (rc && rc != DSDN_E_NOT_FOUND) return rc;
        s->ended = rc || e->key.bytes[0] == BUCKET_INTERNAL ||
                   !index_has_prefix(e->key, bucket_key_of(p->request.path));
        if (!s->ended && wanted && bucket_path_has(p->request.path, e->key))
            s->entry = e;
        else
            free(e);
    }
    return DSDN_OK;
}

/* ---- comparing ---- */

static const struct bucket_attribute *next_attribute(const struct bucket_entry *e, uint32_t *at)
{
    while (*at < e->attribute_cnt && version_owns_attribute(e->attributes[*at].name)) ++*at;
    return *at < e->attribute_cnt ? &e->attributes[(*at)++] : NULL;
}

/* Spans do not count, since upkeep moves them. */
bool restore_is_same(const struct bucket_entry *a, const struct bucket_entry *b)
{
    if (a->size != b->size || a->parts != b->parts || a->extent_cnt != b->extent_cnt ||
        memcmp(a->md5, b->md5, sizeof a->md5) != 0)
        return false;
    for (uint32_t i = 0; i < a->extent_cnt; i++)
        if (!dsdn_equal32(a->extents[i].key, b->extents[i].key)) return false;
    for (uint32_t i = 0, j = 0;;) {
        const struct bucket_attribute *x = next_attribute(a, &i), *y = next_attribute(b, &j);
        if (!x || !y) return x == y;
        if (strcmp(x->name, y->name) != 0 || strcmp(x->value, y->value) != 0) return false;
    }
}

static int is_below_markers(struct restore_plan *p, const struct bucket_entry *wanted, bool *below,
                            struct dsdn_error *error)
{
    struct draft head = {.bucket = p->bucket, .commit = &p->now.commit};
    struct bucket_entry *e;
    int rc = versions_latest(&head, wanted->key, &e, error);
    for (unsigned cnt = 0; !rc && e && version_is_marker(e) && cnt < MARKERS_MAX; cnt++) {
        struct bucket_entry *marker = e;
        rc = versions_older(&head, marker, &e, error);
        free(marker);
    }
    *below = e && !version_is_marker(e) && restore_is_same(e, wanted);
    free(e);
    return rc;
}

/* Each of the two may be NULL. */
static int decide(struct restore_plan *p, const struct bucket_entry *then, const struct bucket_entry *now,
                  enum restore_action *action, struct dsdn_error *error)
{
    bool below = false;
    *action = RESTORE_COPY;
    if (!then)
        *action = p->request.mode == RESTORE_EXACT ? RESTORE_DELETE : RESTORE_NEWER;
    else if (was_replaced(p, then))
        *action = RESTORE_REMOVED;
    else if (now && (p->request.mode >= RESTORE_MISSING || restore_is_same(then, now)))
        *action = RESTORE_SAME;
    if (*action != RESTORE_COPY || now || !p->now.commit.settings.features.lock.mode) return DSDN_OK;
    int rc = is_below_markers(p, then, &below, error);
    if (below) *action = RESTORE_UNCOVER;
    return rc;
}

static struct dsdn_view key_of(const struct side *s)
{
    return s->entry ? s->entry->key : (struct dsdn_view){NULL, 0};
}

static const struct bucket_entry *entry_at(const struct side *s, struct dsdn_view key)
{
    return index_order(key_of(s), key) ? NULL : s->entry;
}

/* step->entry stays NULL if the next key has an object in neither state. */
static int compare_key(struct restore_plan *p, struct restore_step *step, struct dsdn_error *error)
{
    struct side *const sides[] = {&p->then, &p->dated, &p->now, NULL};
    struct dsdn_view key = {NULL, 0};
    int rc;
    for (struct side *const *s = sides; *s; s++) {
        if ((rc = advance(p, *s, error))) return rc;
        if (index_order(key_of(*s), key) < 0) key = key_of(*s);
    }
    const struct bucket_entry *then = entry_at(&p->dated, key), *now = entry_at(&p->now, key);
    if (!then)
        then = entry_at(&p->then, key);
    else if (version_is_marker(then) && !was_replaced(p, then))
        then = NULL;
    if ((rc = decide(p, then, now, &step->action, error))) return rc;
    for (struct side *const *s = sides; *s; s++) (*s)->used = entry_at(*s, key) != NULL;
    step->entry = then ? then : now;
    return DSDN_OK;
}

int restore_plan_next(struct restore_plan *p, struct restore_step *step, struct dsdn_error *error)
{
    int rc = p->loaded ? DSDN_OK : load(p, error);
    step->entry = NULL;
    while (!rc && !step->entry && !(p->then.ended && p->dated.ended && p->now.ended))
        rc = compare_key(p, step, error);
    return rc;
}
