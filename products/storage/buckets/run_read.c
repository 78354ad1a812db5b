/* Lookups and cursors.  A block is checked against its parent on every visit: it is one level lower, begins with the parent's key
 * for it, and ends before the next.  So the depth is bounded, and no block can be reached by two paths. */
#include "products/storage/buckets/run_block.h"

#include "products/storage/buckets/bytes.h"

#include <sodium.h>
#include <stdlib.h>

_Static_assert(BUCKET_RUNS_MAX <= 32, "a cursor has one bit for each run");

struct step {
    struct run_block *block;
    uint32_t at;
    struct dsdn_view limit; /* all its keys are less; empty: no limit.  It points into an ancestor */
};

/* The blocks from the root of a run down, with a reference to each. */
struct path {
    uint32_t depth;
    struct step steps[RUN_LEVELS];
};

static struct step *top_of(struct path *path)
{
    return &path->steps[path->depth - 1];
}

static void pop(struct path *path)
{
    run_block_release(path->steps[--path->depth].block);
}

static void pop_all(struct path *path)
{
    while (path->depth) pop(path);
}

static struct dsdn_view key_at(const struct step *step)
{
    return run_block_item(step->block, step->at, NULL);
}

static struct run_link link_at(const struct step *step)
{
    struct dsdn_view value;
    run_block_item(step->block, step->at, &value);
    struct bytes_in in = {value.bytes, value.bytes + value.len, false};
    struct run_link link = {.span = bytes_get_span(&in)};
    bytes_get(&in, link.hash, 32);
    return link;
}

static bool below(struct dsdn_view key, struct dsdn_view limit)
{
    return !limit.len || bucket_key_compare(key, limit) < 0;
}

/* Goes to the first item of a leaf that is not less than the key, or to the child in which such an item would be. */
static void search(struct step *step, struct dsdn_view key)
{
    uint32_t low = 0, high = step->block->cnt;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        int order = bucket_key_compare(run_block_item(step->block, middle, NULL), key);
        if (!order) {
            step->at = middle;
            return;
        }
        if (order < 0) low = middle + 1;
        else high = middle;
    }
    step->at = step->block->level && low ? low - 1 : low;
}

/* Adds the root to an empty path, or else the current child of its last block. */
static int descend(const struct run_source *source, const struct bucket_run *run, struct path *path, bool ahead, struct dsdn_error *error)
{
    const struct step *parent = path->depth ? top_of(path) : NULL;
    struct step step = {NULL, 0, {NULL, 0}};
    struct run_link link = {.span = run->root};
    if (parent) link = link_at(parent);
    else if (run_is_large(link.span)) return run_malformed(error, link.span, "it is too long for a root");
    else memcpy(link.hash, run->hash, 32);
    int rc = run_block_get(source, run, &link, ahead, &step.block, error);
    if (rc) return rc;
    if (parent) {
        step.limit = parent->at + 1 < parent->block->cnt ? run_block_item(parent->block, parent->at + 1, NULL) : parent->limit;
        if (step.block->level + 1 != parent->block->level) return run_malformed(error, link.span, "it is not one level below its parent");
        if (bucket_key_compare(key_at(&step), key_at(parent)) || !below(run_block_item(step.block, step.block->cnt - 1, NULL), step.limit))
            return run_malformed(error, link.span, "its keys are outside the range that its parent gives it");
    }
    step.block->refs++;
    path->steps[path->depth++] = step;
    return 0;
}

/* A large block has only the key that its parent shows, so it is read only for its value. */
static bool at_large_block(const struct step *step)
{
    return step->block->level == 1 && run_is_large(link_at(step).span);
}

/* ---- lookups ---- */

/* With value NULL it only reads the way there.  NOT_FOUND does not set the error. */
static int find_in_run(const struct run_source *source, const struct bucket_run *run, struct dsdn_view key, struct dsdn_view *value,
                       struct dsdn_error *error)
{
    struct path path;
    path.depth = 0;
    int rc;
    while (!(rc = descend(source, run, &path, false, error))) {
        struct step *step = top_of(&path);
        search(step, key);
        int order = step->at < step->block->cnt ? bucket_key_compare(key_at(step), key) : 1;
        bool large = order <= 0 && at_large_block(step);
        if (order > 0 || (order && large)) {
            rc = DSDN_E_NOT_FOUND;
            break;
        }
        if (large && !value) break;
        if (!step->block->level) {
            run_block_item(step->block, step->at, value);
            break;
        }
    }
    pop_all(&path);
    return rc;
}

int run_find(const struct run_source *source, const struct bucket_run *runs, uint32_t cnt, struct dsdn_view key, struct dsdn_view *value,
             struct dsdn_error *error)
{
    int rc = DSDN_E_NOT_FOUND;
    while (cnt && rc == DSDN_E_NOT_FOUND) rc = find_in_run(source, &runs[--cnt], key, value, error);
    if (rc == DSDN_E_NOT_FOUND) return dsdn_fail(error, rc, "the bucket has no such key");
    /* Start the reads of the older runs too, so that the waits overlap.  Their errors matter only if the lookup gets that far. */
    while (rc == DSDN_E_AGAIN && cnt) {
        struct dsdn_error ignored = DSDN_ERROR_INIT;
        if (!find_in_run(source, &runs[--cnt], key, NULL, &ignored)) break;
    }
    return rc;
}

/* ---- cursors ---- */

struct reader {
    struct bucket_run run;
    struct path path;
    bool ready;           /* `key` is set */
    bool ahead;           /* it has left a block at its end since the last seek */
    struct dsdn_view key; /* the next one; empty at the end */
};

struct run_cursor {
    struct run_source source;
    uint32_t current; /* a bit for each run that is at the key that was peeked */
    size_t from_len;
    uint8_t from[BUCKET_RAW_KEY_MAX + 1]; /* the last seek.  A longer key sorts among stored keys as this prefix does */
    uint32_t cnt;
    struct reader readers[];
};

struct run_cursor *run_cursor_new(const struct run_source *source, const struct bucket_run *runs, uint32_t cnt)
{
    struct run_cursor *cursor = cnt <= BUCKET_RUNS_MAX ? calloc(1, sizeof *cursor + cnt * sizeof(struct reader)) : NULL;
    if (!cursor) return NULL;
    cursor->source = *source;
    cursor->cnt = cnt;
    for (uint32_t i = 0; i < cnt; i++) cursor->readers[i].run = runs[i];
    return cursor;
}

void run_cursor_free(struct run_cursor *cursor)
{
    if (!cursor) return;
    for (uint32_t i = 0; i < cursor->cnt; i++) {
        pop_all(&cursor->readers[i].path);
        sodium_memzero(cursor->readers[i].run.key, 32);
    }
    free(cursor);
}

static bool covers(const struct step *step, struct dsdn_view key)
{
    return bucket_key_compare(run_block_item(step->block, 0, NULL), key) <= 0 && below(key, step->limit);
}

void run_cursor_seek(struct run_cursor *cursor, struct dsdn_view key)
{
    cursor->from_len = key.len < sizeof cursor->from ? key.len : sizeof cursor->from;
    if (key.len) memmove(cursor->from, key.bytes, cursor->from_len);
    key = (struct dsdn_view){cursor->from, cursor->from_len};
    cursor->current = 0;
    for (struct reader *reader = cursor->readers; reader < cursor->readers + cursor->cnt; reader++) {
        struct path *path = &reader->path;
        while (path->depth > 1 && !covers(top_of(path), key)) pop(path);
        if (path->depth) search(top_of(path), key);
        reader->ready = reader->ahead = false;
    }
}

/* Finds the next key of one run.  The path keeps what has been read, so no block is needed twice. */
static int advance(struct run_cursor *cursor, struct reader *reader, struct dsdn_error *error)
{
    struct dsdn_view from = {cursor->from, cursor->from_len};
    struct path *path = &reader->path;
    while (!reader->ready) {
        struct step *step = path->depth ? top_of(path) : NULL;
        if (step && step->at == step->block->cnt && path->depth == 1) {
            reader->key = (struct dsdn_view){NULL, 0};
            reader->ready = true;
        } else if (step && step->at == step->block->cnt) {
            pop(path);
            top_of(path)->at++;
            reader->ahead = true;
        } else if (step && (!step->block->level || at_large_block(step))) {
            reader->key = key_at(step);
            if (step->block->level && bucket_key_compare(reader->key, from) < 0) step->at++;
            else reader->ready = true;
        } else {
            int rc = descend(&cursor->source, &reader->run, path, reader->ahead, error);
            if (rc) return rc;
            search(top_of(path), from);
        }
    }
    return 0;
}

/* Starts the reads of all runs before it returns AGAIN. */
static int advance_all(struct run_cursor *cursor, struct dsdn_error *error)
{
    int result = 0;
    for (uint32_t i = 0; i < cursor->cnt; i++) {
        int rc = cursor->readers[i].ready ? 0 : advance(cursor, &cursor->readers[i], error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        if (rc) result = rc;
    }
    return result;
}

int run_cursor_peek(struct run_cursor *cursor, struct dsdn_view *key, struct dsdn_view *value, struct dsdn_error *error)
{
    int rc = advance_all(cursor, error);
    if (rc) return rc;
    struct reader *newest = NULL;
    uint32_t current = 0;
    for (uint32_t i = 0; i < cursor->cnt; i++) {
        struct reader *reader = &cursor->readers[i];
        int order = !reader->key.len ? 1 : newest ? bucket_key_compare(reader->key, newest->key) : -1;
        if (order > 0) continue;
        current = (order ? 0 : current) | 1u << i;
        newest = reader;
    }
    if (!newest) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the bucket has no more keys");
    if (top_of(&newest->path)->block->level) rc = descend(&cursor->source, &newest->run, &newest->path, newest->ahead, error);
    if (rc) return rc;
    const struct step *leaf = top_of(&newest->path);
    *key = run_block_item(leaf->block, leaf->at, value);
    cursor->current = current;
    return 0;
}

void run_cursor_skip(struct run_cursor *cursor)
{
    for (; cursor->current; cursor->current &= cursor->current - 1) {
        struct reader *reader = &cursor->readers[__builtin_ctz(cursor->current)];
        top_of(&reader->path)->at++;
        reader->ready = false;
    }
}

/* ---- the places of blocks ---- */

int run_blocks(const struct run_source *source, const struct bucket_run *run, void (*each)(void *self, struct bucket_span span), void *self,
               struct dsdn_error *error)
{
    struct path path = {0};
    int rc = descend(source, run, &path, false, error);
    unsigned waiting = 0;
    if (!rc) each(self, run->root);
    /* A few reads are started together.  More could evict each other before they are used. */
    while (!rc && path.depth && waiting < 16) {
        struct step *step = top_of(&path);
        if (!step->block->level || step->at == step->block->cnt) {
            pop(&path);
            continue;
        }
        struct bucket_span span = link_at(step).span;
        if (!bucket_span_valid(span)) rc = run_malformed(error, span, "its length is out of range");
        else if (!waiting) each(self, span);
        if (!rc && step->block->level > 1) rc = descend(source, run, &path, false, error);
        if (rc == DSDN_E_AGAIN) {
            waiting++;
            rc = 0;
        }
        step->at++;
    }
    pop_all(&path);
    return rc ? rc : waiting ? DSDN_E_AGAIN : 0;
}
