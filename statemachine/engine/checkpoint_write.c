/* checkpoint_write.c: writing a checkpoint.  Rows are encoded twice: once to learn the lengths and checksums
 * that stand before them in the file, once to write them; encoding is cheaper than keeping or reading back
 * what was encoded. */
#include "statemachine/engine/checkpoint_layout.h"
#include "statemachine/engine/engine_internal.h"
#include "statemachine/state/sparse.h"

#include "log/genesis.h"
#include "log/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

/* The rows of one table in key order. */
struct order {
    const uint8_t *rows;      /* the table's, or `copy` */
    struct dsdn_pages sorted; /* numbers of those rows, by rank */
    struct dsdn_pages ranks, copy;
};

struct writer {
    const struct dsdn_state *state;
    unsigned threads;
    struct ckp_header header;
    struct order orders[DSDN_STATE_TABLES_MAX];
    uint32_t *ranks[DSDN_STATE_TABLES_MAX];  /* rank by row number */
    uint8_t tables[DSDN_STATE_TABLES_MAX];   /* number of each table of the file */
    uint8_t *block;                          /* room for one, and for what an encoder writes behind a value */
    const struct dsdn_io *io;
    const char *path; /* of the temporary file */
    int fd;
    uint64_t at; /* where the next bytes go */
    struct dsdn_sha256 sum;
};

enum { SPLIT_ROWS = 1 << 14 }; /* a second thread pays from about so many rows */

/* One thread's share of a pass over the tables. */
struct share {
    struct writer *writer;
    int (*each)(struct writer *w, uint32_t number, struct dsdn_error *error);
    uint32_t cnt, *next; /* `next` is atomic */
    int rc;
    struct dsdn_error error;
};

static void *take_tables(void *argument)
{
    struct share *s = argument;
    for (uint32_t i; !s->rc && (i = __atomic_fetch_add(s->next, 1, __ATOMIC_RELAXED)) < s->cnt;) s->rc = s->each(s->writer, i, &s->error);
    return NULL;
}

/* Calls `each` for the numbers below cnt, in any order. */
static int for_tables(struct writer *w, uint32_t cnt, int (*each)(struct writer *, uint32_t, struct dsdn_error *), struct dsdn_error *error)
{
    uint32_t next = 0;
    uint64_t rows = 0;
    bool in_files = false;
    struct share own = {w, each, cnt, &next, DSDN_OK, DSDN_ERROR_INIT}, other = own;
    pthread_t thread;
    for (uint32_t i = 0; i < w->state->table_cnt; i++) {
        rows += w->state->tables[i].live_cnt;
        in_files |= dsdn_pages_in_files(&w->state->tables[i].pages[DSDN_PAGES_ROWS]); /* two such tables at once would evict each other */
    }
    bool split = w->threads > 1 && rows >= SPLIT_ROWS && !in_files && pthread_create(&thread, NULL, take_tables, &other) == 0;
    take_tables(&own);
    if (split) pthread_join(thread, NULL);
    if (error && (own.rc || other.rc)) *error = own.rc ? own.error : other.error;
    return own.rc ? own.rc : other.rc;
}

/* Key order is random in the table, so rows in files would cost a disk read each.  They are read once in their own order
 * instead, and each is appended to the run of its ranks in a copy.  Either pass needs one run, or a page of every run,
 * in memory. */
static int gather(const struct dsdn_table *t, struct order *o, struct dsdn_error *error)
{
    enum { RUNS = 64 };
    const uint32_t *ranks = o->ranks.start, run_len = t->live_cnt / RUNS + 1;
    uint32_t *sorted = o->sorted.start, filled[RUNS] = {0};
    int rc = dsdn_pages_grow(&o->copy, (size_t)t->live_cnt * t->row_size, "a checkpoint", error);
    if (rc) return rc;
    dsdn_pages_expect(&t->pages[DSDN_PAGES_ROWS], false);
    dsdn_pages_expect(&o->copy, true);
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        uint32_t run = ranks[row] / run_len, place = run * run_len + filled[run]++;
        memcpy((uint8_t *)o->copy.start + (size_t)place * t->row_size, dsdn_row_at(t, row, t->row_size), t->row_size);
        sorted[ranks[row]] = place;
    }
    dsdn_pages_expect(&t->pages[DSDN_PAGES_ROWS], true);
    dsdn_pages_expect(&o->copy, false);
    o->rows = o->copy.start;
    return DSDN_OK;
}

static int sort_table(struct writer *w, uint32_t i, struct dsdn_error *error)
{
    const struct dsdn_table *t = &w->state->tables[i];
    struct order *o = &w->orders[i];
    int rc = dsdn_table_sort(t, &o->sorted, error);
    if (!rc) rc = dsdn_pages_grow(&o->ranks, (size_t)t->row_end * 4 + 4, "a checkpoint", error);
    if (rc) return rc;
    const uint32_t *sorted = o->sorted.start;
    w->ranks[i] = o->ranks.start;
    for (uint32_t rank = 0; rank < t->live_cnt; rank++) w->ranks[i][sorted[rank]] = rank;
    o->rows = t->rows;
    return dsdn_pages_in_files(&t->pages[DSDN_PAGES_ROWS]) ? gather(t, o, error) : DSDN_OK;
}

/* Added columns that stand in every row of the table: up to the last that any row has. */
static uint32_t added_columns(const struct dsdn_table *t)
{
    uint32_t most = 0;
    if (dsdn_ckp_rows(t->desc, 0).columns == dsdn_ckp_rows(t->desc, UINT32_MAX).columns) return 0;
    for (uint32_t row = 0; row < t->row_end; row++) {
        if (!dsdn_table_live(t, row)) continue;
        uint32_t its = dsdn_row_added(t->desc, dsdn_row_at(t, row, t->desc->row_size));
        if (its > most) most = its;
    }
    return most;
}

/* Everything of the header but lengths and checksums of blocks. */
static int plan(struct writer *w, struct dsdn_engine *e, struct dsdn_view genesis, const struct dsdn_roots *roots,
                struct dsdn_error *error)
{
    struct dsdn_checkpoint_info *info = &w->header.info;
    info->roots = *roots;
    const char *name = dsdn_engine_catalogue(e)->name;
    size_t name_len = strlen(name);
    if (name_len == 0 || name_len > DSDN_CHECKPOINT_NAME_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the catalogue's name \"%s\" does not fit in a checkpoint",
                         name);
    memcpy(info->catalogue, name, name_len);
    dsdn_ckp_head_facts(info, dsdn_head(w->state));
    info->genesis_len = (uint32_t)genesis.len;
    info->table_cnt = dsdn_engine_committed(e, w->tables);
    bool grows = dsdn_form(info->version) > 1;
    for (uint32_t i = 0; i < info->table_cnt; i++) {
        const struct dsdn_table *t = &w->state->tables[w->tables[i]];
        struct ckp_rows form = dsdn_ckp_rows(t->desc, grows ? added_columns(t) : 0);
        uint32_t rows = ckp_rows_per_block(form), blocks = (uint32_t)(((uint64_t)t->live_cnt + rows - 1) / rows);
        info->tables[i] = (struct dsdn_checkpoint_table){.id = t->desc->id,
                                                         .role = t->desc->role,
                                                         .key_len = (uint16_t)t->desc->key_len,
                                                         .columns = grows ? (uint16_t)form.columns : 0,
                                                         .rows = t->live_cnt,
                                                         .rows_per_block = rows,
                                                         .blocks = blocks};
        memcpy(info->roots.tables[i], roots->tables[w->tables[i]], 32);
        info->block_cnt += blocks;
    }
    return dsdn_ckp_layout(&w->header, genesis, error);
}

static uint32_t encode_block(struct writer *w, uint32_t place, uint32_t first, uint32_t cnt)
{
    uint32_t table = w->tables[place], columns = w->header.info.tables[place].columns;
    const struct dsdn_table *t = &w->state->tables[table];
    const struct dsdn_table_desc *desc = t->desc;
    const struct order *order = &w->orders[table];
    const uint32_t *rows = (const uint32_t *)order->sorted.start + first;
    uint32_t added = columns ? columns - dsdn_ckp_rows(desc, 0).columns : 0, its = added, gap = 0;
    uint8_t *out = w->block;
    for (uint32_t i = 0; i < cnt; i++) {
        if (i + 8 < cnt) { /* rows lie in any order */
            const uint8_t *ahead = order->rows + (size_t)rows[i + 8] * desc->row_size;
            __builtin_prefetch(ahead);
            __builtin_prefetch(ahead + 64);
        }
        const uint8_t *row = order->rows + (size_t)rows[i] * desc->row_size;
        memcpy(out, row, desc->key_len);
        out += desc->key_len;
        out += dsdn_row_encode(desc, w->state, row, out, (const uint32_t *const *)w->ranks);
        if (!added) continue;
        if (dsdn_row_added(desc, row) != its) { /* mostly that of the row before */
            its = dsdn_row_added(desc, row);
            gap = dsdn_ckp_rows(desc, added).least - dsdn_ckp_rows(desc, its).least;
        }
        memset(out, 0, gap); /* columns at their defaults that other rows have */
        out += gap;
    }
    return (uint32_t)(out - w->block);
}

static int put(struct writer *w, const void *bytes, size_t len, struct dsdn_error *error)
{
    dsdn_sha256_update(&w->sum, bytes, len);
    w->at += len;
    return dsdn_io_write_at(w->io, w->fd, bytes, len, w->at - len, w->path, error);
}

/* Goes through all blocks in order: measuring them into the block list, or writing them. */
static int each_block(struct writer *w, bool writing, struct dsdn_error *error)
{
    struct ckp_header *h = &w->header;
    uint8_t *entry = h->blocks;
    for (uint32_t i = 0; i < h->info.table_cnt; i++) {
        struct dsdn_checkpoint_table *t = &h->info.tables[i];
        for (uint32_t first = 0; first < t->rows; first += t->rows_per_block, entry += CKP_BLOCK) {
            uint32_t cnt = t->rows - first < t->rows_per_block ? t->rows - first : t->rows_per_block;
            uint32_t len = encode_block(w, i, first, cnt);
            if (writing) {
                int rc = put(w, w->block, len, error);
                if (rc) return rc;
                continue;
            }
            dsdn_store32(entry, len);
            dsdn_store32(entry + 4, dsdn_crc32c(0, w->block, len));
            t->bytes += len;
            h->info.bytes += len;
        }
    }
    return DSDN_OK;
}

static int write_all(struct writer *w, struct dsdn_error *error)
{
    struct ckp_header *h = &w->header;
    h->info.bytes = h->len + CKP_TRAILER;
    int rc = each_block(w, false, error);
    if (rc) return rc;
    dsdn_ckp_encode(h);
    dsdn_sha256_init(&w->sum);
    for (size_t done = 0; !rc && done < h->len; done += CKP_BLOCK_MAX)
        rc = put(w, h->bytes + done, h->len - done < CKP_BLOCK_MAX ? h->len - done : CKP_BLOCK_MAX, error);
    if (!rc) rc = each_block(w, true, error);
    dsdn_sha256_final(&w->sum, h->info.file_hash);
    if (!rc) rc = dsdn_io_write_at(w->io, w->fd, h->info.file_hash, 32, w->at, w->path, error);
    return rc ? rc : dsdn_io_sync(w->io, w->fd, w->path, error);
}

/* The name of the temporary file and the directory of path. */
static bool names_of(const char *path, char temporary[PATH_MAX], char directory[PATH_MAX])
{
    int used = snprintf(temporary, PATH_MAX, "%s.tmp", path);
    if (used < 0 || used >= PATH_MAX) return false;
    const char *slash = strrchr(path, '/');
    size_t len = slash ? (size_t)(slash - path) : 0;
    if (!slash)
        memcpy(directory, ".", 2);
    else if (len == 0)
        memcpy(directory, "/", 2);
    else {
        memcpy(directory, path, len);
        directory[len] = '\0';
    }
    return true;
}

static int refused(struct dsdn_error *error, const char *verb, const char *path)
{
    int rc = dsdn_fail_errno(error, errno, "%s", verb);
    dsdn_error_at(error, path, DSDN_NO_OFFSET);
    return rc;
}

static int write_file(struct writer *w, const char *path, struct dsdn_error *error)
{
    char temporary[PATH_MAX], directory[PATH_MAX];
    if (!names_of(path, temporary, directory))
        return dsdn_fail(error, DSDN_E_USAGE, "the path of a checkpoint is longer than %d bytes",
                         PATH_MAX - 5);
    w->path = temporary;
    int rc = dsdn_io_open(w->io, temporary, O_WRONLY | O_CREAT | O_TRUNC, 0644, &w->fd, error);
    if (rc) return rc;
    rc = write_all(w, error);
    if (w->io->close(w->io->self, w->fd) < 0 && errno != EINTR && !rc)
        rc = refused(error, "close", temporary);
    if (!rc && w->io->rename(w->io->self, temporary, path) < 0)
        rc = refused(error, "rename the finished checkpoint to its name", path);
    if (rc) {
        w->io->unlink(w->io->self, temporary);
        return rc;
    }
    return dsdn_io_sync_dir(w->io, directory, error);
}

uint64_t dsdn_checkpoint_least_bytes(const struct dsdn_engine *engine)
{
    const struct dsdn_state *state = dsdn_engine_state(engine);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < state->table_cnt; i++)
        bytes += (uint64_t)state->tables[i].live_cnt * dsdn_ckp_rows(state->tables[i].desc, 0).least;
    return bytes;
}

int dsdn_checkpoint_write(struct dsdn_engine *engine, struct dsdn_view genesis, unsigned threads,
                          const struct dsdn_io *io, const char *path, struct dsdn_checkpoint_info *info,
                          struct dsdn_error *error)
{
    struct writer w = {.state = dsdn_engine_state(engine), .threads = threads, .io = io, .fd = -1};
    struct dsdn_roots roots;
    uint8_t hash[32];
    if (w.state->tables[dsdn_sys_TABLE_head].live_cnt != 1)
        return dsdn_fail(error, DSDN_E_USAGE, "cannot checkpoint an engine that has no genesis");
    dsdn_tagged("dsdn/genesis/1", genesis.bytes, genesis.len, hash);
    if (memcmp(hash, dsdn_head(w.state)->genesis, 32) != 0 || genesis.len > DSDN_GENESIS_MAX)
        return dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                         "the genesis given for a checkpoint does not belong to its log");

    int rc = dsdn_engine_root(engine, threads, &roots, error);
    if (!rc) rc = for_tables(&w, w.state->table_cnt, sort_table, error);
    if (!rc) rc = plan(&w, engine, genesis, &roots, error);
    if (!rc && !(w.block = malloc(CKP_BLOCK_MAX + DSDN_VALUE_MAX)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block of a checkpoint");
    if (!rc) rc = write_file(&w, path, error);
    if (!rc && info) *info = w.header.info;
    for (uint32_t i = 0; i < w.state->table_cnt; i++) {
        dsdn_pages_free(&w.orders[i].sorted);
        dsdn_pages_free(&w.orders[i].ranks);
        dsdn_pages_free(&w.orders[i].copy);
    }
    free(w.block);
    dsdn_ckp_free(&w.header);
    return rc;
}
