#include "sinks/chunks/large.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define OLDEST 64u /* chunks whose new time goes into one transaction */

static int damaged(struct dsdn_error *error, const char *path, uint64_t offset, const char *what)
{
    return dsdn_fail_at(error, DSDN_E_CHECKSUM, path, offset, "%s", what);
}

int dsdn_chunks_hash_leaf(struct dsdn_chunks *s, const char *path, int fd, uint32_t size, uint32_t leaf,
                          uint8_t *bytes, uint8_t hash[32], struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t at = (uint64_t)leaf * DSDN_LEAF_BYTES;
    if (dsdn_io_read_at(s->io, fd, bytes, leaf_len(size, leaf), at, path, &why))
        return damaged(error, path, at, why.message); /* a bad sector, or cut short */
    dsdn_leaf_hash(bytes, leaf_len(size, leaf), hash);
    return DSDN_OK;
}

/* Leaf hashes of a file of which only its name is known. */
static int learn(struct dsdn_chunks *s, const char *path, int fd, const uint8_t chunk[32],
                 struct kept_row *row, uint8_t *bytes, struct dsdn_error *error)
{
    struct dsdn_sha256 whole;
    uint8_t hash[32];
    int rc = DSDN_OK;
    dsdn_sha256_init(&whole);
    for (uint32_t i = 0; !rc && i < leaf_count(row->size); i++) {
        rc = dsdn_chunks_hash_leaf(s, path, fd, row->size, i, bytes, row->leaves[i], error);
        if (!rc) dsdn_sha256_update(&whole, bytes, leaf_len(row->size, i));
    }
    dsdn_sha256_final(&whole, hash);
    if (!rc && !dsdn_equal32(hash, chunk))
        rc = damaged(error, path, 0, "the contents do not match the chunk's hash");
    if (!rc) row->leaf_cnt = leaf_count(row->size);
    return rc;
}

int dsdn_chunks_judge(struct dsdn_chunks *s, const char *path, const uint8_t chunk[32], struct kept_row *row,
                      uint32_t leaf, uint8_t *bytes, struct dsdn_error *error)
{
    uint64_t size;
    uint8_t hash[32];
    int fd, rc = dsdn_io_open(s->io, path, O_RDONLY, 0, &fd, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? damaged(error, path, DSDN_NO_OFFSET, "the file no longer exists") : rc;
    rc = dsdn_io_size(s->io, fd, &size, path, error);
    if (!rc && !row->leaf_cnt) dsdn_tree_file_load(s, chunk, row);
    if (!rc && !row->size && size <= DSDN_CHUNK_LARGE_MAX) row->size = (uint32_t)size;
    if (dsdn_size_is_large(row->size)) {
        s->io->close(s->io->self, fd);
        return rc;
    }
    if (!rc && (!size || size != row->size))
        rc = damaged(error, path, size, "the file's length does not match the chunk");
    bool known = row->leaf_cnt;
    if (!rc && !known) rc = learn(s, path, fd, chunk, row, bytes, error);
    uint32_t first = leaf == ALL_LEAVES ? 0 : leaf, end = leaf == ALL_LEAVES ? row->leaf_cnt : leaf + 1;
    if (leaf == ALL_LEAVES && !known) end = 0; /* all have just been read */
    for (uint32_t i = first; !rc && i < end; i++) {
        rc = dsdn_chunks_hash_leaf(s, path, fd, row->size, i, bytes, hash, error);
        if (!rc && !dsdn_equal32(hash, row->leaves[i]))
            rc = damaged(error, path, (uint64_t)i * DSDN_LEAF_BYTES,
                         "the leaf does not match its hash");
    }
    s->io->close(s->io->self, fd);
    return rc;
}

/* A disk that is gone makes every file look gone.  The identity is read before anybody is told. */
int dsdn_chunks_still_mounted(struct dsdn_chunks *s, struct dsdn_error *error)
{
    struct name path = dsdn_chunks_sub(s, "store.id");
    uint8_t *bytes = NULL;
    size_t len;
    bool there = !dsdn_io_read_file(s->io, path.text, 4096, &bytes, &len, NULL) && len >= 104 &&
                 dsdn_equal32(bytes + 72, s->id);
    free(bytes);
    return there
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_IO,
                           "the chunk store in %s can no longer be read: is its disk still mounted?", s->dir);
}

/* Somebody found a leaf damaged (or one of all).  Look again, alone: it may have been dropped or replaced
 * meanwhile. 0: it is right now, read again.  NOT_FOUND: dropped.  CHECKSUM: it is lost, and that has been
 * told. */
int dsdn_chunks_lose(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                     struct dsdn_error *error)
{
    struct kept_row row;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct name from = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    pthread_mutex_lock(&s->names);
    int rc = dsdn_kept_get(s->kept, KEPT_STORED, chunk, &row, error);
    if (rc == DSDN_E_CHECKSUM) {
        row = (struct kept_row){0};
        rc = DSDN_OK;
    }
    if (!rc) rc = dsdn_chunks_judge(s, from.text, chunk, &row, leaf, bytes, &why);
    if (rc != DSDN_E_CHECKSUM || dsdn_chunks_still_mounted(s, &why)) {
        pthread_mutex_unlock(&s->names);
        if (rc && rc != DSDN_E_NOT_FOUND && error) *error = why;
        return rc == DSDN_E_CHECKSUM ? DSDN_E_IO : rc;
    }
    return dsdn_chunks_set_aside(s, chunk, &row, &why, error);
}

int dsdn_chunks_set_aside(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row,
                          const struct dsdn_error *why, struct dsdn_error *error)
{
    struct name from = dsdn_chunks_file(s, KEPT_STORED, chunk, 0),
                to = dsdn_chunks_file(s, KEPT_BAD, chunk, 0);
    bool file = access(from.text, F_OK) == 0;
    row->time_ms = dsdn_chunks_see(s, 0);
    struct kept_change changes[] = {{.op = KEPT_REMOVE, .kind = KEPT_STORED, .chunk = chunk},
                                    {.op = KEPT_PUT, .kind = KEPT_BAD, .chunk = chunk, .row = row}};
    /* The row goes first: between the two the file is one that nobody knows, and such files are looked for.
     */
    int rc = dsdn_chunks_change(s, changes, file ? 2 : 1, error);
    if (!rc && file && (rc = dsdn_chunks_move(s, from.text, to.text, error))) s->unseen = 0;
    pthread_mutex_unlock(&s->names);
    if (rc) return rc;
    char text[sizeof why->message + sizeof why->file + 64];
    snprintf(text, sizeof text, "%s: %s%s", why->file, why->message, file ? "; moved to bad/" : "");
    if (s->lost) s->lost(s->self, chunk, text);
    if (error) *error = *why;
    return DSDN_E_CHECKSUM;
}

/* Put a row that was made from the file, unless the chunk has gone meanwhile. */
static int store_row(struct dsdn_chunks *s, const uint8_t chunk[32], const struct kept_row *row,
                     struct dsdn_error *error)
{
    struct kept_row old;
    struct kept_change change = {.op = KEPT_PUT, .kind = KEPT_STORED, .chunk = chunk, .row = row};
    pthread_mutex_lock(&s->names);
    int rc = dsdn_kept_get(s->kept, KEPT_STORED, chunk, &old, error);
    if (!rc || rc == DSDN_E_CHECKSUM) rc = dsdn_kept_change(s->kept, &change, 1, error);
    pthread_mutex_unlock(&s->names);
    return rc == DSDN_E_NO_SPACE ? DSDN_OK
                                 : rc; /* a full disk may still be read: next time it is made again */
}

int dsdn_chunks_row(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row,
                    struct dsdn_error *error)
{
    int rc = dsdn_kept_get(s->kept, KEPT_STORED, chunk, row, error);
    if ((rc && rc != DSDN_E_CHECKSUM) || (!rc && row->leaf_cnt)) return rc;
    if (rc) *row = (struct kept_row){0};
    if (dsdn_size_is_large(row->size)) return dsdn_tree_file_recover(s, KEPT_STORED, chunk, error);
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a leaf");
    struct name path = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    rc = dsdn_chunks_judge(s, path.text, chunk, row, ALL_LEAVES, bytes, error);
    if (!rc)
        rc = store_row(s, chunk, row, error);
    else if (rc == DSDN_E_CHECKSUM && !(rc = dsdn_chunks_lose(s, chunk, ALL_LEAVES, bytes, error)))
        rc = dsdn_fail(error, DSDN_E_AGAIN, "the chunk was replaced while it was read");
    free(bytes);
    return rc || row->leaf_cnt ? rc : dsdn_tree_file_recover(s, KEPT_STORED, chunk, error);
}

static int section_of_row(const struct large *c, uint32_t number, struct dsdn_section *section,
                          uint32_t *size, struct dsdn_error *error)
{
    *size = c->row->size;
    if (dsdn_size_is_large(*size)) return dsdn_large_section(c, number, section, error);
    if (number) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the chunk has no section %u", number);
    dsdn_section_make(section, *size, 0, c->row->leaves[0], NULL);
    return DSDN_OK;
}

int dsdn_chunks_section(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t number,
                        struct dsdn_section *section, uint32_t *size, struct dsdn_error *error)
{
    struct kept_row row;
    pthread_mutex_lock(&s->lock);
    const struct stage *stage = dsdn_stage_find(s, chunk);
    bool known = stage && stage_knows(stage, number);
    *size = stage ? stage->size : 0;
    if (known) dsdn_stage_section(stage, number, section);
    pthread_mutex_unlock(&s->lock);
    if (known) return DSDN_OK;
    if (stage) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the leaf hashes have not been received yet");
    int rc = dsdn_chunks_row(s, chunk, &row, error);
    return rc ? rc
              : section_of_row(&(struct large){s, KEPT_STORED, chunk, &row}, number, section, size, error);
}

/* A leaf of a chunk that is still coming in.  *staged tells whether it is one. */
static int read_staged(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                       size_t *len, bool *staged, struct dsdn_error *error)
{
    uint8_t hash[32];
    pthread_mutex_lock(&s->lock);
    struct stage *stage = dsdn_stage_wait(s, chunk);
    *staged = stage;
    bool there = stage && leaf < stage->leaf_cnt && dsdn_leaf_bit(stage->there, leaf);
    if (there) stage->refs++;
    pthread_mutex_unlock(&s->lock);
    if (!there) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the leaf has not been received yet");

    struct name path = dsdn_chunks_staging(s, chunk, "");
    int fd, rc = dsdn_io_open(s->io, path.text, O_RDONLY, 0, &fd, error);
    if (!rc) {
        rc = dsdn_chunks_hash_leaf(s, path.text, fd, stage->size, leaf, bytes, hash, error);
        s->io->close(s->io->self, fd);
    }
    /* Lost in a power loss: the commit asks for it again. */
    if (rc == DSDN_E_CHECKSUM || (!rc && !dsdn_equal32(hash, stage->leaves + 32u * leaf)))
        rc = dsdn_fail(error, DSDN_E_NOT_FOUND, "the leaf was lost before the chunk was stored");
    *len = leaf_len(stage->size, leaf);
    pthread_mutex_lock(&s->lock);
    dsdn_stage_unref(s, stage);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

int dsdn_chunks_read(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes,
                     size_t *len, struct dsdn_error *error)
{
    struct kept_row row;
    struct name path = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    bool staged;
    *len = 0;
    int rc = read_staged(s, chunk, leaf, bytes, len, &staged, error);
    if (staged) return rc;
    for (int i = 0; i < 3; i++) {
        rc = dsdn_chunks_row(s, chunk, &row, error);
        if (rc) return rc;
        if (dsdn_size_is_large(row.size))
            return dsdn_large_read(&(struct large){s, KEPT_STORED, chunk, &row}, leaf, bytes, len, error);
        if (leaf >= row.leaf_cnt)
            return dsdn_fail(error, DSDN_E_USAGE, "the chunk has %u leaves, and no leaf %u", row.leaf_cnt,
                             leaf);
        *len = leaf_len(row.size, leaf);
        rc = dsdn_chunks_judge(s, path.text, chunk, &row, leaf, bytes, error);
        if (rc != DSDN_E_CHECKSUM || (rc = dsdn_chunks_lose(s, chunk, leaf, bytes, error))) return rc;
    }
    return dsdn_fail(error, DSDN_E_AGAIN, "repeated reads of the chunk return different data");
}

int dsdn_chunks_read_unchecked(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes)
{
    struct name path = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    int fd, rc = dsdn_io_open(s->io, path.text, O_RDONLY, 0, &fd, NULL);
    if (rc) return rc;
    rc =
        dsdn_io_read_at(s->io, fd, bytes, DSDN_LEAF_BYTES, (uint64_t)leaf * DSDN_LEAF_BYTES, path.text, NULL);
    s->io->close(s->io->self, fd);
    return rc;
}

/* ---- the trash ---- */

static int not_in_trash(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the trash has no intact copy of the chunk");
}

/* Only known leaf hashes can tell which leaves of a file in bad/ are intact. */
static bool has_bad_row(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row)
{
    return !dsdn_kept_get(s->kept, KEPT_BAD, chunk, row, NULL) && row->leaf_cnt && !dsdn_size_is_large(row->size);
}

/* After a rebuild of the index, the leaf hashes are computed once from the file. */
static int trash_row(struct dsdn_chunks *s, const uint8_t chunk[32], struct kept_row *row, enum kept_kind *kind,
                     struct dsdn_error *error)
{
    *kind = dsdn_kept_get(s->kept, KEPT_TRASH, chunk, row, NULL) ? KEPT_BAD : KEPT_TRASH;
    if (*kind == KEPT_BAD) return has_bad_row(s, chunk, row) ? DSDN_OK : not_in_trash(error);
    if (row->leaf_cnt) return DSDN_OK;
    if (dsdn_size_is_large(row->size))
        return dsdn_tree_file_recover(s, KEPT_TRASH, chunk, error) == DSDN_E_AGAIN ? DSDN_E_AGAIN
                                                                                   : not_in_trash(error);
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a leaf");
    struct kept_change change = {.op = KEPT_PUT, .kind = KEPT_TRASH, .chunk = chunk, .row = row};
    pthread_mutex_lock(&s->names);
    int rc = dsdn_kept_get(s->kept, KEPT_TRASH, chunk, row, NULL);
    if (!rc) rc = dsdn_chunks_judge(s, dsdn_chunks_file(s, KEPT_TRASH, chunk, row->time_ms).text, chunk, row, ALL_LEAVES, bytes, NULL);
    if (!rc) (void)dsdn_kept_change(s->kept, &change, 1, NULL); /* if that fails, they are computed again */
    pthread_mutex_unlock(&s->names);
    free(bytes);
    return rc ? not_in_trash(error) : DSDN_OK;
}

int dsdn_chunks_trash_section(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t number,
                              struct dsdn_section *section, uint32_t *size, struct dsdn_error *error)
{
    struct kept_row row;
    enum kept_kind kind;
    int rc = trash_row(s, chunk, &row, &kind, error);
    return rc ? rc : section_of_row(&(struct large){s, kind, chunk, &row}, number, section, size, error);
}

/* The file's length does not matter: one that was cut short still has its first leaves. */
static bool read_intact_leaf(struct dsdn_chunks *s, const char *path, const struct kept_row *row, uint32_t leaf, uint8_t *bytes)
{
    uint8_t hash[32];
    int fd;
    if (leaf >= row->leaf_cnt || dsdn_io_open(s->io, path, O_RDONLY, 0, &fd, NULL)) return false;
    int rc = dsdn_chunks_hash_leaf(s, path, fd, row->size, leaf, bytes, hash, NULL);
    s->io->close(s->io->self, fd);
    return !rc && dsdn_equal32(hash, row->leaves[leaf]);
}

int dsdn_chunks_trash_read(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t leaf, uint8_t *bytes, size_t *len,
                           struct dsdn_error *error)
{
    struct kept_row row;
    enum kept_kind kind;
    int rc = trash_row(s, chunk, &row, &kind, error);
    if (rc) return rc;
    if (dsdn_size_is_large(row.size))
        return dsdn_large_read(&(struct large){s, KEPT_TRASH, chunk, &row}, leaf, bytes, len, NULL)
                   ? not_in_trash(error)
                   : DSDN_OK;
    struct name path = dsdn_chunks_file(s, kind, chunk, row.time_ms);
    if (!read_intact_leaf(s, path.text, &row, leaf, bytes)) return not_in_trash(error);
    *len = leaf_len(row.size, leaf);
    return DSDN_OK;
}

/* ---- scrub ---- */

uint64_t dsdn_chunks_scrub_budget(struct dsdn_chunks *s, uint64_t elapsed_ms)
{
    struct kept_total totals[KEPT_KINDS];
    dsdn_kept_totals(s->kept, totals);
    double share = (double)elapsed_ms / (double)DSDN_CHUNKS_SCRUB_MS;
    return share >= 1 ? UINT64_MAX : (uint64_t)((double)totals[KEPT_STORED].bytes * share) + 1;
}

static void earn(struct dsdn_chunks *s, uint64_t budget)
{
    pthread_mutex_lock(&s->lock);
    uint64_t most = budget > DSDN_CHUNK_MAX ? budget : DSDN_CHUNK_MAX;
    s->credit = budget > most - (s->credit < most ? s->credit : most) ? most : s->credit + budget;
    pthread_mutex_unlock(&s->lock);
}

static bool spend(struct dsdn_chunks *s, uint64_t bytes)
{
    pthread_mutex_lock(&s->lock);
    bool enough = s->credit >= bytes;
    if (enough) s->credit -= bytes;
    pthread_mutex_unlock(&s->lock);
    return enough;
}

/* Goes on with a large chunk while the budget lasts.  It counts as checked at the time of its first section.
 */
static int scrub_sections(const struct large *c, struct kept_change *change, bool *done,
                          struct dsdn_chunks_scrubbed *scrubbed, struct dsdn_error *error)
{
    for (;;) {
        uint32_t left = c->row->size - c->row->health.section * DSDN_CHUNK_MAX,
                 len = left < DSDN_CHUNK_MAX ? left : DSDN_CHUNK_MAX;
        if ((*done = !spend(c->store, len))) return DSDN_OK;
        int rc = c->row->leaf_cnt ? DSDN_OK : dsdn_chunks_row(c->store, c->chunk, c->row, error);
        if (!rc) rc = dsdn_large_scrub(c, change->time_ms, error);
        scrubbed->lost_cnt += rc == DSDN_E_CHECKSUM;
        if (rc && rc != DSDN_E_AGAIN) return rc == DSDN_E_CHECKSUM || rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
        scrubbed->bytes += len;
        if (!rc && !c->row->health.section) break;
    }
    scrubbed->cnt++;
    change->time_ms = c->row->health.begun_ms;
    return DSDN_OK;
}

/* Check one of the oldest; *change is what the index learns from it, if anything.  *done: the budget is used
 * up. */
static int scrub_one(struct dsdn_chunks *s, const struct kept_entry *entry, uint64_t time_ms, uint8_t *bytes,
                     struct kept_change *change, bool *done, struct dsdn_chunks_scrubbed *scrubbed,
                     struct dsdn_error *error)
{
    struct kept_row row;
    *change = (struct kept_change){
        .op = KEPT_TOUCH, .kind = KEPT_STORED, .chunk = entry->chunk, .time_ms = time_ms};
    int rc = dsdn_kept_get(s->kept, KEPT_STORED, entry->chunk, &row, error);
    if (rc == DSDN_E_CHECKSUM) rc = dsdn_chunks_row(s, entry->chunk, &row, error);
    if (rc == DSDN_E_NOT_FOUND || (!rc && row.time_ms != entry->time_ms)) {
        change->op = KEPT_FORGET;
        change->time_ms = entry->time_ms;
        return DSDN_OK;
    }
    if (rc && rc != DSDN_E_CHECKSUM) return rc;
    if (!rc && dsdn_size_is_large(row.size))
        return scrub_sections(&(struct large){s, KEPT_STORED, entry->chunk, &row}, change, done, scrubbed,
                              error);
    if (!rc && (*done = !spend(s, row.size))) return DSDN_OK;
    bool learned = !rc && !row.leaf_cnt;
    struct name path = dsdn_chunks_file(s, KEPT_STORED, entry->chunk, 0);
    if (!rc) { /* otherwise dsdn_chunks_row has set the file aside */
        rc = dsdn_chunks_judge(s, path.text, entry->chunk, &row, ALL_LEAVES, bytes, error);
        if (rc == DSDN_E_CHECKSUM) rc = dsdn_chunks_lose(s, entry->chunk, ALL_LEAVES, bytes, error);
    }
    if (rc == DSDN_E_CHECKSUM) scrubbed->lost_cnt++;
    if (rc) return rc == DSDN_E_CHECKSUM || rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    scrubbed->cnt++;
    scrubbed->bytes += row.size;
    return learned ? store_row(s, entry->chunk, &row, error) : DSDN_OK;
}

/* A missing file is a lost chunk.  Other causes, such as wrong permissions, say nothing about the data. */
static bool cannot_open(struct dsdn_chunks *s, const uint8_t chunk[32], struct dsdn_error *skipped)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct name path = dsdn_chunks_file(s, KEPT_STORED, chunk, 0);
    int fd, rc = dsdn_io_open(s->io, path.text, O_RDONLY, 0, &fd, &why);
    if (!rc) s->io->close(s->io->self, fd);
    if (!rc || rc == DSDN_E_NOT_FOUND) return false;
    dsdn_fail(skipped, DSDN_E_AGAIN, "%s: %s", why.file, why.message);
    return true;
}

/* A chunk that cannot be opened stays among the oldest, so every step tries it again, and returns AGAIN after
 * checking the others. */
int dsdn_chunks_scrub(struct dsdn_chunks *s, uint64_t time_ms, uint64_t budget_bytes,
                      struct dsdn_chunks_scrubbed *scrubbed, struct dsdn_error *error)
{
    struct dsdn_chunks_scrubbed unread;
    struct kept_entry entries[OLDEST];
    struct kept_change changes[OLDEST];
    struct dsdn_error skipped = DSDN_ERROR_INIT;
    uint8_t *bytes = malloc(DSDN_LEAF_BYTES);
    if (!scrubbed) scrubbed = &unread;
    *scrubbed = (struct dsdn_chunks_scrubbed){0};
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a leaf");
    dsdn_chunks_see(s, time_ms);
    earn(s, budget_bytes);
    int rc = dsdn_chunks_look(s, bytes, &scrubbed->found_cnt, &skipped, error);
    for (bool done = false; !rc && !done;) {
        uint32_t cnt, checked = 0;
        rc = dsdn_kept_oldest(s->kept, KEPT_STORED, entries, OLDEST, &cnt, error);
        done = cnt == 0;
        for (uint32_t i = 0; !rc && !done && i < cnt; i++) {
            done = entries[i].time_ms >= time_ms;
            if (!done && cannot_open(s, entries[i].chunk, &skipped)) continue;
            if (!done)
                rc = scrub_one(s, &entries[i], time_ms, bytes, &changes[checked], &done, scrubbed, error);
            if (!rc && !done) checked++;
        }
        if (!checked) break;
        pthread_mutex_lock(&s->names);
        int noted = dsdn_kept_change(s->kept, changes, checked, rc ? NULL : error);
        pthread_mutex_unlock(&s->names);
        if (!rc) rc = noted;
    }
    free(bytes);
    if (!rc && skipped.code && error) *error = skipped;
    return rc ? rc : skipped.code;
}
