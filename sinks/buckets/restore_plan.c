/* restore_plan.c: compares an earlier state of a bucket with its head, key by key. */
#include "sinks/buckets/restore_private.h"

#include "sinks/files/format.h"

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
    struct version_cursor *versions; /* in place of then.cursor */
    unsigned work;
};

struct restore_plan *restore_plan_new(struct bucket *b, const struct restore_request *request)
{
    struct restore_plan *p = calloc(1, sizeof *p);
    if (!p) return NULL;
    const struct dsdn_view path = bucket_key_of(request->path);
    p->bucket = b;
    p->request = *request;
    p->now.commit = b->commit;
    p->now.cursor = index_cursor_new(b, &p->now.commit);
    if (dsdn_zero32(request->root))
        p->versions = version_cursor_over(b, &p->now.commit, path);
    else
        p->then.cursor = index_cursor_new(b, &p->then.commit);
    if (!p->now.cursor || (!p->versions && !p->then.cursor)) {
        restore_plan_free(p);
        return NULL;
    }
    bucket_cursor_seek(p->now.cursor, path);
    if (p->then.cursor) bucket_cursor_seek(p->then.cursor, path);
    return p;
}

void restore_plan_free(struct restore_plan *p)
{
    if (!p) return;
    version_cursor_free(p->versions);
    bucket_cursor_free(p->then.cursor);
    bucket_cursor_free(p->now.cursor);
    free(p->then.entry);
    free(p->now.entry);
    explicit_bzero(p, sizeof *p);
    free(p);
}

/* ---- the two states ---- */

int restore_load_source(struct bucket *b, const uint8_t root[32], struct bucket_commit *source,
                        struct dsdn_error *error)
{
    if (source->generation) return DSDN_OK;
    int rc = bucket_load_commit(b, root, source, error);
    if (!rc && !b->commit.settings.deleted &&
        (source->settings.enc == DSDN_FILE_PLAIN) != (b->commit.settings.enc == DSDN_FILE_PLAIN))
        rc = dsdn_fail(error, DSDN_E_USAGE, "the bucket has changed between private and public since then");
    if (rc) source->generation = 0;
    return rc == DSDN_E_NOT_FOUND
               ? dsdn_fail(error, DSDN_E_INCOMPLETE, "that state of the bucket cannot be opened")
               : rc;
}

/* A later version was the latest at that time, and is gone. */
static bool was_replaced(const struct restore_plan *p, const struct bucket_entry *e)
{
    uint64_t replaced_ms = p->versions ? version_replaced_ms(e) : 0;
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
    *wanted = !version_is_marker(*e) || was_replaced(p, *e);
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

/* One of the two may be NULL. */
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

int restore_plan_next(struct restore_plan *p, struct restore_step *step, struct dsdn_error *error)
{
    int rc = p->versions ? DSDN_OK : restore_load_source(p->bucket, p->request.root, &p->then.commit, error);
    step->entry = NULL;
    if (!rc) rc = advance(p, &p->then, error);
    if (!rc) rc = advance(p, &p->now, error);
    const struct bucket_entry *then = p->then.entry, *now = p->now.entry;
    if (rc || (!then && !now)) return rc;
    int order = then && now ? bucket_key_compare(then->key, now->key) : 0;
    if (order < 0) now = NULL;
    if (order > 0) then = NULL;
    if ((rc = decide(p, then, now, &step->action, error))) return rc;
    p->then.used = then != NULL;
    p->now.used = now != NULL;
    step->entry = then ? then : now;
    return DSDN_OK;
}
