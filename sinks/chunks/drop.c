#include "sinks/chunks/large.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PAGE 256u /* entries that are read from the index at once */

#define CRAMPED_STAGED_MS                                                                                    \
    ((uint64_t)2 * 3600 * 1000) /* longer than the pause between two attempts to fetch */

static const enum kept_kind resting[] = {KEPT_TRASH, KEPT_BAD};

/* Removes a file durably.  It may be gone already, even with its directory: that of a day goes when it is empty, or by hand. */
static int remove_file(struct dsdn_chunks *s, const char *path, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = dsdn_chunks_unlink(s, path, &why);
    /* Not there does not mean durably not there: the call before may have been cut short. */
    if (!rc) rc = dsdn_io_sync_parent(s->io, path, &why);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc && error) *error = why;
    return rc;
}

struct trash_search {
    struct dsdn_chunks *s;
    const uint8_t *chunk;
    struct dsdn_error *error;
};

static int remove_from_day(void *self, const char *day)
{
    const struct trash_search *search = self;
    struct name path =
        dsdn_chunks_file(search->s, KEPT_TRASH, search->chunk, strtoull(day, NULL, 10) * DAY_MS);
    return remove_file(search->s, path.text, search->error);
}

/* Removes a chunk's file from the trash.  Only its row names the day, so if that is unreadable, every day is
 * tried. */
static int remove_trashed(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error)
{
    struct kept_row row;
    int rc = dsdn_kept_get(s->kept, KEPT_TRASH, chunk, &row, NULL);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc)
        return dsdn_chunks_list(s, "trash", remove_from_day, &(struct trash_search){s, chunk, error}, error);
    return remove_file(s, dsdn_chunks_file(s, KEPT_TRASH, chunk, row.time_ms).text, error);
}

/* Unlink first: when a crash comes between, the row is there without a file, and the caller drops it again.
 */
int dsdn_chunks_purge(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *error)
{
    struct kept_change changes[KEPT_KINDS];
    int rc = DSDN_OK;
    for (unsigned kind = 0; !rc && kind < KEPT_KINDS; kind++) {
        changes[kind] = (struct kept_change){.op = KEPT_REMOVE, .kind = (enum kept_kind)kind, .chunk = chunk};
        rc = kind == KEPT_TRASH
                 ? remove_trashed(s, chunk, error)
                 : remove_file(s, dsdn_chunks_file(s, (enum kept_kind)kind, chunk, 0).text, error);
    }
    if (!rc) rc = dsdn_chunks_change(s, changes, KEPT_KINDS, error);
    return rc ? rc : dsdn_tree_file_drop(s, chunk, error);
}

int dsdn_chunks_make_parent(struct dsdn_chunks *s, const struct name *file, struct dsdn_error *error)
{
    struct name dir = *file;
    *strrchr(dir.text, '/') = 0;
    if (s->io->mkdir(s->io->self, dir.text, 0755) < 0 && errno != EEXIST)
        return dsdn_fail_errno(error, errno, "cannot create %s", dir.text);
    return dsdn_io_sync_parent(s->io, dir.text, error);
}

/* Replaces a damaged row with the one that a rebuild would make.  NOT_FOUND: there is no file, and the row
 * has been removed. */
static int row_from_size(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row,
                         struct dsdn_error *error)
{
    const struct kept_change removal = {.op = KEPT_REMOVE, .kind = KEPT_STORED, .chunk = chunk};
    struct name path = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    struct stat file;
    if (stat(path.text, &file) == 0) {
        *row = (struct kept_row){.size = file.st_size <= DSDN_CHUNK_LARGE_MAX ? (uint32_t)file.st_size : 0};
        dsdn_tree_file_load(s, chunk, row);
        return DSDN_OK;
    }
    if (errno != ENOENT) return dsdn_fail_errno(error, errno, "cannot get the size of %s", path.text);
    int rc = dsdn_chunks_change(s, &removal, 1, error);
    return rc ? rc : DSDN_E_NOT_FOUND;
}

/* The row goes first: between the two the file is one that nobody knows, and such files are looked for. */
int dsdn_chunks_trash(struct dsdn_chunks *s, const uint8_t chunk[32], uint64_t time_ms, struct dsdn_error *error)
{
    struct kept_row row;
    int rc = dsdn_kept_get(s->kept, KEPT_STORED, chunk, &row, error);
    if (rc == DSDN_E_CHECKSUM) rc = row_from_size(s, chunk, &row, error);
    if (rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (rc) return rc;
    if (dsdn_chunks_is_pinned(s, chunk, row.size)) time_ms = PINNED_MS;
    struct name from = dsdn_chunks_file(s, KEPT_STORED, chunk, 0),
                to = dsdn_chunks_file(s, KEPT_TRASH, chunk, time_ms);
    rc = remove_trashed(s, chunk, error); /* an older copy, whose row is about to be replaced */
    if (!rc) rc = dsdn_chunks_make_parent(s, &to, error);
    row.time_ms = time_ms;
    struct kept_change changes[] = {{.op = KEPT_REMOVE, .kind = KEPT_STORED, .chunk = chunk},
                                    {.op = KEPT_PUT, .kind = KEPT_TRASH, .chunk = chunk, .row = &row}};
    if (!rc) rc = dsdn_chunks_change(s, changes, 2, error);
    if (!rc && (rc = dsdn_chunks_move(s, from.text, to.text, error))) s->unseen = 0;
    return rc;
}

int dsdn_chunks_drop(struct dsdn_chunks *s, const uint8_t chunk[32], enum dsdn_chunk_drop how,
                     uint64_t time_ms, struct dsdn_error *error)
{
    dsdn_chunks_see(s, time_ms);
    int rc = dsdn_chunks_abandon(s, chunk, error);
    if (!rc && how == DSDN_DROP_PURGE)
        rc = dsdn_io_sync_dir(s->io, dsdn_chunks_sub(s, "staging").text, error);
    if (rc) return rc;
    pthread_mutex_lock(&s->names);
    rc = how == DSDN_DROP_PURGE ? dsdn_chunks_purge(s, chunk, error) : dsdn_chunks_trash(s, chunk, time_ms, error);
    pthread_mutex_unlock(&s->names);
    return rc;
}

/* ---- expire ---- */

/* Is a limit reached, or was there no room for the chunk that was last asked for? */
static bool short_of_space(struct dsdn_chunks *s)
{
    struct dsdn_chunks_usage usage;
    pthread_mutex_lock(&s->lock);
    bool is =
        !dsdn_chunks_count(s, &usage, NULL) && (!usage.room_bytes || usage.room_bytes < s->wanted_bytes);
    pthread_mutex_unlock(&s->lock);
    return is;
}

/* Old trash leaves room for what can arrive until the next call: a sixteenth of the space, up to 8 GiB. */
static bool has_spare_room(struct dsdn_chunks *s)
{
    const uint64_t most = (uint64_t)8 << 30;
    struct dsdn_chunks_usage usage;
    pthread_mutex_lock(&s->lock);
    int rc = dsdn_chunks_count(s, &usage, NULL);
    pthread_mutex_unlock(&s->lock);
    uint64_t share = (usage.stored_bytes + usage.trash_bytes + usage.room_bytes) / 16;
    return rc || usage.room_bytes >= (share < most ? share : most);
}

static bool is_due(uint64_t since_ms, uint64_t time_ms)
{
    return since_ms <= time_ms && time_ms - since_ms >= DSDN_CHUNKS_TRASH_MS;
}

#define STALE UINT64_MAX

/* The size of an entry's file, or STALE.  If its row is damaged, the file system is asked. */
static int entry_size(struct dsdn_chunks *s, enum kept_kind kind, const struct kept_entry *entry,
                      const char *path, uint64_t *size, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct kept_row row;
    struct stat file;
    int rc = dsdn_kept_get(s->kept, kind, entry->chunk, &row, &why);
    *size = !rc && row.time_ms == entry->time_ms ? row.size : STALE;
    if (rc == DSDN_E_CHECKSUM && stat(path, &file) == 0) *size = (uint64_t)file.st_size;
    if (!rc || rc == DSDN_E_CHECKSUM || rc == DSDN_E_NOT_FOUND) return DSDN_OK;
    if (error) *error = why;
    return rc;
}

/* Removes one file of the trash or of bad/, and counts it.  `names` is held. */
static int expire_entry(struct dsdn_chunks *s, enum kept_kind kind, const struct kept_entry *entry, uint64_t *cnt,
                        uint64_t *bytes, struct dsdn_error *error)
{
    uint64_t size;
    struct kept_change change = {.op = KEPT_REMOVE, .kind = kind, .chunk = entry->chunk};
    struct name path = dsdn_chunks_file(s, kind, entry->chunk, entry->time_ms);
    int rc = entry_size(s, kind, entry, path.text, &size, error);
    if (rc) return rc;
    if (size == STALE) {
        change.op = KEPT_FORGET;
        change.time_ms = entry->time_ms;
    } else {
        rc = remove_file(s, path.text, error);
        ++*cnt;
        *bytes += size;
    }
    if (!rc) rc = dsdn_chunks_change(s, &change, 1, error);
    if (!rc && kind == KEPT_TRASH) { /* the directory of the day, when this was the last one in it */
        *strrchr(path.text, '/') = 0;
        rmdir(path.text);
    }
    return rc;
}

/* Remove the oldest of one kind whose time has come, or while space is short. */
static int expire_kind(struct dsdn_chunks *s, enum kept_kind kind, uint64_t time_ms, uint64_t *cnt,
                       uint64_t *bytes, struct dsdn_error *error)
{
    struct kept_entry entry;
    uint32_t found;
    for (;;) {
        int rc = dsdn_kept_oldest(s->kept, kind, &entry, 1, &found, error);
        if (rc || !found || entry.time_ms == PINNED_MS) return rc;
        bool kept = kind == KEPT_TRASH && s->keeps_trash && has_spare_room(s);
        if ((kept || !is_due(entry.time_ms, time_ms)) && !short_of_space(s)) return DSDN_OK;
        if ((rc = expire_entry(s, kind, &entry, cnt, bytes, error))) return rc;
    }
}

struct day_search {
    const struct dsdn_chunks *s;
    struct kept_entry *entry;
};

/* A damaged row has no time, so its file counts from the end of the day whose directory holds it. */
static int date_by_day(void *self, const char *day)
{
    const struct day_search *search = self;
    uint64_t end_ms = (strtoull(day, NULL, 10) + 1) * DAY_MS - 1;
    if (access(dsdn_chunks_file(search->s, KEPT_TRASH, search->entry->chunk, end_ms).text, F_OK) == 0)
        search->entry->time_ms = end_ms;
    return DSDN_OK;
}

int dsdn_chunks_empty_trash(struct dsdn_chunks *s, uint64_t time_ms, bool (*wanted)(void *self, const uint8_t chunk[32]),
                            void *self, struct dsdn_error *error)
{
    struct kept_entry page[PAGE];
    uint8_t after[32];
    uint64_t gone = 0, bytes = 0;
    uint32_t cnt;
    int rc = dsdn_kept_list(s->kept, KEPT_TRASH, NULL, page, PAGE, &cnt, error);
    while (!rc && cnt) {
        for (uint32_t i = 0; i < cnt && !rc; i++) {
            if (!page[i].size)
                rc = dsdn_chunks_list(s, "trash", date_by_day, &(struct day_search){s, &page[i]}, error);
            if (rc || !is_due(page[i].time_ms, time_ms) || wanted(self, page[i].chunk)) continue;
            pthread_mutex_lock(&s->names);
            rc = expire_entry(s, KEPT_TRASH, &page[i], &gone, &bytes, error);
            pthread_mutex_unlock(&s->names);
        }
        memcpy(after, page[cnt - 1].chunk, 32);
        if (!rc) rc = dsdn_kept_list(s->kept, KEPT_TRASH, after, page, PAGE, &cnt, error);
    }
    return rc;
}

/* A large chunk that was withdrawn must not keep others out for a day.  `lock` is held. */
static uint64_t life_of(const struct dsdn_chunks *s, const struct stage *stage)
{
    return dsdn_size_is_large(stage->size) && s->wanted_bytes ? CRAMPED_STAGED_MS : DSDN_CHUNKS_STAGED_MS;
}

static bool has_expired(const struct dsdn_chunks *s, const struct stage *stage, uint64_t time_ms)
{
    return !stage->busy && !stage->refs && stage->since_ms <= time_ms &&
           time_ms - stage->since_ms >= life_of(s, stage);
}

/* Other threads may change the table while it is unlocked.  A stage that is missed then expires at the next call. */
static int expire_staged(struct dsdn_chunks *s, uint64_t time_ms, struct dsdn_chunks_expired *expired,
                         struct dsdn_error *error)
{
    int rc = DSDN_OK;
    pthread_mutex_lock(&s->lock);
    DSDN_HASH_TABLE_EACH(at, &s->stages) {
        const struct stage *stage = at.item;
        uint8_t chunk[32];
        if (!has_expired(s, stage, time_ms)) continue;
        memcpy(chunk, stage->chunk, 32);
        expired->staged_cnt++;
        expired->staged_bytes += stage->size;
        pthread_mutex_unlock(&s->lock);
        rc = dsdn_chunks_abandon(s, chunk, error);
        pthread_mutex_lock(&s->lock);
        if (rc) break;
    }
    pthread_mutex_unlock(&s->lock);
    return rc;
}

int dsdn_chunks_expire(struct dsdn_chunks *s, uint64_t time_ms, struct dsdn_chunks_expired *expired,
                       struct dsdn_error *error)
{
    struct dsdn_chunks_expired unread;
    uint64_t gone[KEPT_KINDS][2] = {{0}};
    if (!expired) expired = &unread;
    *expired = (struct dsdn_chunks_expired){0};
    dsdn_chunks_see(s, time_ms);
    int rc = expire_staged(s, time_ms, expired, error);
    for (size_t i = 0; !rc && i < 2; i++) {
        pthread_mutex_lock(&s->names);
        rc = expire_kind(s, resting[i], time_ms, &gone[resting[i]][0], &gone[resting[i]][1], error);
        pthread_mutex_unlock(&s->names);
    }
    expired->trash_cnt = gone[KEPT_TRASH][0];
    expired->trash_bytes = gone[KEPT_TRASH][1];
    expired->bad_cnt = gone[KEPT_BAD][0];
    expired->bad_bytes = gone[KEPT_BAD][1];
    pthread_mutex_lock(&s->lock);
    s->wanted_bytes = 0;
    pthread_mutex_unlock(&s->lock);
    if (!rc) dsdn_chunks_fill_reserve(s);
    return rc ? rc : dsdn_tree_files_sweep(s, error);
}

/* ---- walks ---- */

int dsdn_chunks_next(struct dsdn_chunks *s, const uint8_t after[32], struct dsdn_chunk_entry *entries,
                     uint32_t cap, uint32_t *cnt, struct dsdn_error *error)
{
    struct kept_entry page[PAGE];
    uint32_t got = 0;
    int rc = DSDN_OK;
    for (*cnt = 0; !rc && *cnt < cap; *cnt += got) {
        rc = dsdn_kept_list(s->kept, KEPT_STORED, after, page, cap - *cnt < PAGE ? cap - *cnt : PAGE, &got,
                            error);
        if (rc || !got) break;
        for (uint32_t i = 0; i < got; i++) {
            struct dsdn_chunk_entry *entry = &entries[*cnt + i];
            memcpy(entry->chunk, page[i].chunk, 32);
            entry->size = page[i].size;
            entry->stored_ms = page[i].stored_ms;
            entry->checked_ms = page[i].time_ms;
        }
        after = entries[*cnt + got - 1].chunk;
    }
    return rc;
}

static bool pinned(struct dsdn_chunks *s, const struct dsdn_chunk_entry *entry)
{
    pthread_mutex_lock(&s->names);
    bool is = dsdn_chunks_is_pinned(s, entry->chunk, entry->size);
    pthread_mutex_unlock(&s->names);
    return is;
}

int dsdn_chunks_orphans(struct dsdn_chunks *s, uint64_t time_ms,
                        bool (*wanted)(void *self, const uint8_t chunk[32]), void *self,
                        struct dsdn_chunk_entry *entries, uint32_t cap, struct dsdn_chunks_orphans *orphans,
                        struct dsdn_error *error)
{
    struct dsdn_chunk_entry *page = malloc(PAGE * sizeof *page);
    uint8_t after[32];
    uint64_t stored_bytes = 0;
    uint32_t cnt = 0;
    *orphans = (struct dsdn_chunks_orphans){0};
    if (!page) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to look for orphans");
    int rc = dsdn_chunks_next(s, NULL, page, PAGE, &cnt, error);
    while (!rc && cnt) {
        for (uint32_t i = 0; i < cnt; i++) {
            const struct dsdn_chunk_entry *entry = &page[i];
            orphans->stored_cnt++;
            stored_bytes += entry->size;
            if (!entry->stored_ms || entry->stored_ms > time_ms ||
                time_ms - entry->stored_ms < DSDN_CHUNKS_ORPHAN_MS || wanted(self, entry->chunk) || pinned(s, entry))
                continue;
            if (orphans->cnt < cap) entries[orphans->cnt] = *entry;
            orphans->cnt++;
            orphans->bytes += entry->size;
        }
        memcpy(after, page[cnt - 1].chunk, 32);
        rc = dsdn_chunks_next(s, after, page, PAGE, &cnt, error);
    }
    free(page);
    orphans->too_many = orphans->cnt > orphans->stored_cnt / 10 && orphans->bytes > stored_bytes / 10;
    return rc;
}
