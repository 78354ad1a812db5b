/* reconcile.c: compares the index with the names in objects/.  It lists directories and opens no file, so a million chunks
 * take seconds. */
#include "sinks/chunks/private.h"

#include "log/array.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { ROWS_AT_ONCE = 256 };

/* One directory of objects/. */
struct listing {
    struct dsdn_chunks *store;
    struct dsdn_error *error;
    uint8_t (*names)[32];
    size_t cnt, cap;
};

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static bool lacks_row(const struct dsdn_chunks *s, const uint8_t chunk[32])
{
    struct kept_row row;
    return dsdn_kept_get(s->kept, KEPT_STORED, chunk, &row, NULL) == DSDN_E_NOT_FOUND;
}

static bool lacks_file(const struct dsdn_chunks *s, const uint8_t chunk[32])
{
    return access(dsdn_chunks_file(s, KEPT_STORED, chunk, 0).text, F_OK) != 0 && errno == ENOENT;
}

/* Scrubbing adds files without a row to the index.  They may have been copied back from another disk. */
static void note_unknown_file(struct dsdn_chunks *s, const uint8_t chunk[32])
{
    pthread_mutex_lock(&s->names);
    if (lacks_row(s, chunk) && !lacks_file(s, chunk) && s->unseen > chunk[0]) s->unseen = chunk[0];
    pthread_mutex_unlock(&s->names);
}

static int add_name(void *self, const char *name)
{
    struct listing *l = self;
    if (!ARRAY_ROOM(l->names, l->cnt, l->cap))
        return dsdn_fail(l->error, DSDN_E_NO_MEMORY, "no memory to list the stored chunks");
    if (!dsdn_chunks_parse(name, "", l->names[l->cnt])) return DSDN_OK;
    if (lacks_row(l->store, l->names[l->cnt])) note_unknown_file(l->store, l->names[l->cnt]);
    l->cnt++;
    return DSDN_OK;
}

/* A chunk may have been stored since the listing was made, so each one that it lacks is looked for again. */
static int forget_unlisted(const struct listing *l, const struct kept_entry *rows, uint32_t cnt)
{
    struct dsdn_chunks *s = l->store;
    struct kept_change removals[ROWS_AT_ONCE];
    size_t gone = 0;
    pthread_mutex_lock(&s->names);
    for (const struct kept_entry *row = rows; row < rows + cnt; row++) {
        bool listed = l->cnt && bsearch(row->chunk, l->names, l->cnt, 32, by_bytes);
        if (!listed && lacks_file(s, row->chunk))
            removals[gone++] = (struct kept_change){.op = KEPT_REMOVE, .kind = KEPT_STORED, .chunk = row->chunk};
    }
    int rc = gone ? dsdn_chunks_still_mounted(s, l->error) : DSDN_OK;
    if (!rc && gone) rc = dsdn_chunks_change(s, removals, gone, l->error);
    pthread_mutex_unlock(&s->names);
    return rc;
}

static int reconcile_folder(struct listing *l, uint8_t prefix)
{
    struct kept_entry rows[ROWS_AT_ONCE];
    uint8_t after[32] = {prefix}; /* no content has this hash */
    char folder[16];
    (void)snprintf(folder, sizeof folder, "objects/%02x", prefix);
    l->cnt = 0;
    int rc = dsdn_chunks_list(l->store, folder, add_name, l, l->error);
    if (l->cnt) qsort(l->names, l->cnt, 32, by_bytes);
    for (uint32_t cnt = ROWS_AT_ONCE; !rc && cnt == ROWS_AT_ONCE;) {
        rc = dsdn_kept_list(l->store->kept, KEPT_STORED, after, rows, ROWS_AT_ONCE, &cnt, l->error);
        while (!rc && cnt && rows[cnt - 1].chunk[0] != prefix) cnt--;
        if (rc || !cnt) break;
        memcpy(after, rows[cnt - 1].chunk, 32);
        rc = forget_unlisted(l, rows, cnt);
    }
    return rc;
}

int dsdn_chunks_reconcile(struct dsdn_chunks *s, struct dsdn_error *error)
{
    struct listing l = {.store = s, .error = error};
    int rc = dsdn_chunks_still_mounted(s, error);
    if (rc) return rc;
    (void)dsdn_chunks_make_folders(s, false, NULL); /* a disk that cannot be written can still be compared */
    for (unsigned prefix = 0; prefix < FANOUT; prefix++) {
        int failed = reconcile_folder(&l, (uint8_t)prefix);
        if (failed) rc = failed;
    }
    free(l.names);
    return rc;
}
