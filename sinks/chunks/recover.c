#include "sinks/chunks/large.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define BATCH  256u /* rows of one transaction */

/* Calls each(self, name) for the entries of a directory of the store; one that is not there has none. */
int dsdn_chunks_list(const struct dsdn_chunks *s, const char *sub, int (*each)(void *self, const char *name),
                     void *self, struct dsdn_error *error)
{
    struct name path = dsdn_chunks_sub(s, sub);
    DIR *dir = opendir(path.text);
    if (!dir && errno == ENOENT) return DSDN_OK;
    if (!dir) return dsdn_fail_errno(error, errno, "cannot list %s", path.text);
    int rc = DSDN_OK;
    for (struct dirent *entry; !rc && (errno = 0, entry = readdir(dir));)
        if (entry->d_name[0] != '.') rc = each(self, entry->d_name);
    if (!rc && errno) rc = dsdn_fail_errno(error, errno, "cannot list %s", path.text);
    closedir(dir);
    return rc;
}

/* ---- staging/ ---- */

struct loader {
    struct dsdn_chunks *s;
    struct dsdn_chunks_report *report;
    struct dsdn_error *error;
};

static void load_leaves(struct dsdn_chunks *s, struct stage *stage, const uint8_t *map)
{
    uint32_t cnt = stage->leaf_cnt;
    uint8_t root[32];
    dsdn_leaves_root(map + MAP_HEAD, cnt, root);
    if (!dsdn_equal32(root, stage->leaf_root)) return;
    stage->known[0] = true;
    memcpy(stage->leaves, map + MAP_HEAD, 32u * cnt);
    for (uint32_t i = 0; i < cnt; i++)
        if (map[MAP_HEAD + 32 * cnt + i]) dsdn_stage_came(s, stage, i);
}

/* The map of a chunk that can go on.  Anything wrong with it: no stage, and its files go. */
static int load_map(void *self, const char *name)
{
    struct loader *l = self;
    struct dsdn_chunks *s = l->s;
    struct kept_row row;
    struct stat is;
    uint8_t chunk[32], *map = NULL, head[MAP_HEAD];
    size_t len = 0;
    if (strlen(name) != 68 || !dsdn_chunks_parse(name, ".map", chunk)) return DSDN_OK;
    int rc =
        dsdn_io_read_file(s->io, dsdn_chunks_staging(s, chunk, ".map").text, 1 << 20, &map, &len, l->error);
    if (rc == DSDN_E_NO_MEMORY || rc == DSDN_E_IO) return rc;
    uint32_t size = !rc && len > MAP_HEAD ? dsdn_load32(map + 72) : 0,
             cnt = size <= DSDN_CHUNK_LARGE_MAX ? leaf_count(size) : 0;
    bool good = cnt > 1 &&
                len == (dsdn_size_is_large(size) ? dsdn_large_map_len(size) : MAP_HEAD + 33 * (size_t)cnt) &&
                stat(dsdn_chunks_staging(s, chunk, "").text, &is) == 0 && is.st_size == (off_t)size &&
                dsdn_kept_get(s->kept, KEPT_STORED, chunk, &row, NULL) == DSDN_E_NOT_FOUND;
    struct stage *stage =
        good ? dsdn_stage_add(s, chunk, size, dsdn_load32(map + 76) == 1, map + 40, dsdn_load64(map + 80))
             : NULL;
    if (stage) {
        dsdn_stage_map_head(stage, head);
        good = memcmp(head, map, MAP_HEAD) == 0;
        (dsdn_size_is_large(size) ? dsdn_large_map_load : load_leaves)(s, stage, map);
        s->promised_bytes -= stage->promised; /* allocated when it was reserved */
        stage->promised = 0;
        dsdn_stage_release(s, stage, !good);
        if (good) l->report->staged_cnt++;
        /* A commit makes the file read-only before it syncs and renames it, and may have been interrupted. */
        if (good && !(is.st_mode & S_IWUSR)) (void)chmod(dsdn_chunks_staging(s, chunk, "").text, 0600);
    }
    free(map);
    return DSDN_OK;
}

static int remove_stray(void *self, const char *name)
{
    struct loader *l = self;
    struct dsdn_chunks *s = l->s;
    uint8_t chunk[32];
    size_t len = strlen(name);
    if ((len == 64 && dsdn_chunks_parse(name, "", chunk)) ||
        (len == 68 && dsdn_chunks_parse(name, ".map", chunk)))
        if (dsdn_stage_find(s, chunk)) return DSDN_OK;
    char sub[128];
    snprintf(sub, sizeof sub, "staging/%.80s", name);
    l->report->removed_cnt++;
    return dsdn_chunks_unlink(s, dsdn_chunks_sub(s, sub).text, l->error);
}

int dsdn_chunks_load_stages(struct dsdn_chunks *s, struct dsdn_chunks_report *report,
                            struct dsdn_error *error)
{
    struct loader l = {s, report, error};
    int rc = dsdn_chunks_list(s, "staging", load_map, &l, error);
    return rc ? rc : dsdn_chunks_list(s, "staging", remove_stray, &l, error);
}

/* ---- an index from names and sizes ---- */

struct builder {
    struct dsdn_chunks *s;
    struct dsdn_error *error;
    enum kept_kind kind;
    uint64_t time_ms;
    char sub[64];
    uint32_t cnt;
    uint8_t chunks[BATCH][32];
    struct kept_row *rows;
};

static int flush(struct builder *b)
{
    struct kept_change changes[BATCH];
    for (uint32_t i = 0; i < b->cnt; i++)
        changes[i] =
            (struct kept_change){.op = KEPT_PUT, .kind = b->kind, .chunk = b->chunks[i], .row = &b->rows[i]};
    int rc = b->cnt ? dsdn_chunks_change(b->s, changes, b->cnt, b->error) : DSDN_OK;
    b->cnt = 0;
    return rc;
}

static int add_file(void *self, const char *name)
{
    struct builder *b = self;
    struct stat is;
    char sub[160];
    if (strlen(name) != 64 || !dsdn_chunks_parse(name, "", b->chunks[b->cnt])) return DSDN_OK;
    snprintf(sub, sizeof sub, "%s/%s", b->sub, name);
    if (stat(dsdn_chunks_sub(b->s, sub).text, &is) < 0 || is.st_size < 1 || is.st_size > DSDN_CHUNK_LARGE_MAX)
        return DSDN_OK;
    b->rows[b->cnt].size = (uint32_t)is.st_size;
    b->rows[b->cnt].leaf_cnt = 0;
    b->rows[b->cnt].time_ms = b->time_ms;
    b->rows[b->cnt].stored_ms = 0;
    dsdn_tree_file_load(b->s, b->chunks[b->cnt], &b->rows[b->cnt]);
    return ++b->cnt == BATCH ? flush(b) : DSDN_OK;
}

static int add_dir(struct builder *b, enum kept_kind kind, uint64_t time_ms)
{
    b->kind = kind;
    b->time_ms = time_ms;
    int rc = dsdn_chunks_list(b->s, b->sub, add_file, b, b->error);
    return rc ? rc : flush(b);
}

static int add_day(void *self, const char *name)
{
    struct builder *b = self;
    if (!isdigit((unsigned char)name[0]) || strlen(name) > 20) return DSDN_OK;
    snprintf(b->sub, sizeof b->sub, "trash/%.20s", name);
    return add_dir(b, KEPT_TRASH, strtoull(name, NULL, 10) * DAY_MS);
}

int dsdn_chunks_rebuild(struct dsdn_chunks *s, struct dsdn_error *error)
{
    struct builder *b = calloc(1, sizeof *b);
    struct kept_row *rows = calloc(BATCH, sizeof *rows);
    int rc = b && rows ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to make the index again");
    if (b) *b = (struct builder){.s = s, .error = error, .rows = rows};
    for (unsigned i = 0; !rc && i < FANOUT; i++) {
        snprintf(b->sub, sizeof b->sub, "objects/%02x", i);
        rc = add_dir(b, KEPT_STORED, 0);
    }
    if (!rc) rc = dsdn_chunks_list(s, "trash", add_day, b, error);
    if (!rc) snprintf(b->sub, sizeof b->sub, "bad");
    if (!rc) rc = add_dir(b, KEPT_BAD, 0);
    /* Without any file there is no transaction, and without one the index has no head. */
    if (!rc) rc = dsdn_chunks_change(s, NULL, 0, error);
    if (!rc) rc = dsdn_chunks_unlink(s, dsdn_chunks_sub(s, "doubt").text, error);
    if (!rc) s->unseen = FANOUT;
    free(rows);
    free(b);
    return rc;
}

/* ---- files that the index does not know ---- */

struct looker {
    struct dsdn_chunks *s;
    struct dsdn_error *error;
    uint8_t *bytes;
    uint64_t found_cnt;
    struct dsdn_error unreadable; /* a file of the current directory, or the directory itself; code 0: none */
    int rc;                       /* a failure that ends the step */
};

/* A file that cannot be moved or removed, as in a read-only directory, must not stop the search. */
static int skip(struct looker *l, const struct dsdn_error *why)
{
    l->unreadable = *why;
    return DSDN_OK;
}

/* A crash came between a name and its row: a commit, or a move to trash/ or bad/, that nobody was told of.
 * The bytes decide: what is whole is kept (whoever does not want it drops it again), what is not is set
 * aside. */
static int look_at(struct looker *l, const char *name)
{
    struct dsdn_chunks *s = l->s;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct kept_row row;
    uint8_t chunk[32];
    if (strlen(name) != 64 || !dsdn_chunks_parse(name, "", chunk)) return DSDN_OK;
    if (dsdn_kept_get(s->kept, KEPT_STORED, chunk, &row, NULL) != DSDN_E_NOT_FOUND) return DSDN_OK;
    struct name path = dsdn_chunks_file(s, KEPT_STORED, chunk, 0), to = path;
    struct kept_change change = {.op = KEPT_PUT, .kind = KEPT_STORED, .chunk = chunk, .row = &row};
    bool in_trash = !dsdn_kept_get(s->kept, KEPT_TRASH, chunk, &row, NULL);
    if (in_trash) {
        to = dsdn_chunks_file(s, KEPT_TRASH, chunk, row.time_ms);
        int rc = dsdn_chunks_make_parent(s, &to, &why);
        if (!rc) rc = dsdn_chunks_move(s, path.text, to.text, &why);
        return rc ? skip(l, &why) : DSDN_OK;
    }
    row = (struct kept_row){0};
    int rc = dsdn_chunks_judge(s, path.text, chunk, &row, ALL_LEAVES, l->bytes, &why);
    if (rc && rc != DSDN_E_CHECKSUM) {
        dsdn_fail(&l->unreadable, rc, "%s: %s", path.text, why.message);
        return DSDN_OK;
    }
    row.time_ms = row.stored_ms = dsdn_chunks_see(s, 0);
    if (rc) {
        if (!row.size) /* empty, or no chunk by its length */
            return dsdn_chunks_unlink(s, path.text, &why) ? skip(l, &why) : DSDN_OK;
        change.kind = KEPT_BAD;
        to = dsdn_chunks_file(s, KEPT_BAD, chunk, 0);
        rc = dsdn_chunks_move(s, path.text, to.text, &why);
        if (rc) return skip(l, &why);
    } else {
        l->found_cnt++;
        rc = dsdn_io_sync_parent(s->io, path.text, l->error);
    }
    return rc ? rc : dsdn_chunks_change(s, &change, 1, l->error);
}

static int look_at_name(void *self, const char *name)
{
    struct looker *l = self;
    return l->rc = look_at(l, name);
}

static void look_through(struct looker *l, uint32_t directory, struct dsdn_error *skipped)
{
    char sub[32];
    snprintf(sub, sizeof sub, "objects/%02x", directory);
    l->unreadable = (struct dsdn_error)DSDN_ERROR_INIT;
    (void)dsdn_chunks_list(l->s, sub, look_at_name, l, &l->unreadable); /* each failure is recorded in *l */
    if (l->rc) return;
    l->s->unreadable[directory] = l->unreadable.code != 0;
    if (l->unreadable.code && !skipped->code) dsdn_fail(skipped, DSDN_E_AGAIN, "%s", l->unreadable.message);
}

int dsdn_chunks_look(struct dsdn_chunks *s, uint8_t *bytes, uint64_t *found_cnt, struct dsdn_error *skipped,
                     struct dsdn_error *error)
{
    struct looker l = {.s = s, .error = error, .bytes = bytes};
    uint32_t again = 0;
    pthread_mutex_lock(&s->names);
    while (again < s->unseen && !s->unreadable[again]) again++;
    if (again < s->unseen) look_through(&l, again, skipped);
    if (!l.rc && s->unseen < FANOUT) {
        look_through(&l, s->unseen, skipped);
        if (!l.rc && ++s->unseen == FANOUT) /* every row has been read, and did no harm */
            (void)dsdn_chunks_unlink(s, dsdn_chunks_sub(s, "doubt").text, NULL);
    }
    pthread_mutex_unlock(&s->names);
    *found_cnt = l.found_cnt;
    return l.rc;
}
