#include "products/compute/service/merge.h"

#include "log/array.h"

#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#define SOURCE "the journal of /data"

enum { BLOCK = DSDN_GUEST_BLOCK, INDEX_LEN = 4, ENTRY_LEN = sizeof(struct dsdn_guest_entry), SCAN_STEP = 64 };

struct block {
    uint64_t offset; /* of its bytes in the patch */
    uint32_t index, len;
    uint32_t file; /* the number of the patch, which makes later versions larger */
};

/* A DELETED record, or an ENTRY with its blocks. */
struct change {
    char *path;
    struct dsdn_guest_entry entry; /* mode 0: deleted */
    size_t order, first_block, block_cnt;
};

struct patch_merge {
    const struct dsdn_io *io;
    struct {
        int fd;
        uint64_t end;
    } files[CHAIN_MAX];
    uint32_t file_cnt, file;
    uint64_t offset; /* in that file */

    struct change *changes;
    struct block *blocks;
    size_t change_cnt, change_cap, block_cnt, block_cap;

    bool sorted;
    size_t undeleted, entered; /* changes that the two passes have before them and behind them */
    /* The file whose blocks are being sent. */
    struct block *current;
    size_t current_cnt, current_at;
    uint64_t size, index;
    uint64_t cut; /* the first block that may hold older bytes than it should, unless it is sent */
    uint8_t record[DSDN_GUEST_RECORD_MAX];
};

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the changes of /data");
}

static int damaged(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_CHECKSUM, SOURCE " is damaged");
}

int patch_merge_new(const struct service_journal *j, uint32_t n, struct patch_merge **merge,
                    struct dsdn_error *error)
{
    struct patch_merge *m = calloc(1, sizeof *m);
    int rc = DSDN_OK;
    if (!m) return no_memory(error);
    m->io = j->io;
    m->offset = PATCH_HEAD_LEN;
    for (uint32_t i = n; i < j->chain.cnt; i++)
        if (j->chain.patches[i].full) n = i;
    for (; !rc && n < j->chain.cnt; n++) {
        rc = service_journal_read(j, n, &m->files[m->file_cnt].fd, error);
        if (!rc) m->files[m->file_cnt++].end = PATCH_HEAD_LEN + j->chain.patches[n].bytes;
    }
    if (rc) patch_merge_free(m);
    if (!rc) *merge = m;
    return rc;
}

void patch_merge_free(struct patch_merge *m)
{
    if (!m) return;
    for (uint32_t i = 0; i < m->file_cnt; i++) (void)m->io->close(m->io->self, m->files[i].fd);
    for (size_t i = 0; i < m->change_cnt; i++) free(m->changes[i].path);
    free(m->changes);
    free(m->blocks);
    free(m->current);
    free(m);
}

/* ---- reading the heads ---- */

static int add_change(struct patch_merge *m, const uint8_t *body, size_t len, size_t entry_len,
                      struct dsdn_error *error)
{
    struct change c = {.order = m->change_cnt, .first_block = m->block_cnt};
    if (len < entry_len || !service_path_is_valid((struct dsdn_view){body + entry_len, len - entry_len}))
        return damaged(error);
    if (!ARRAY_ROOM(m->changes, m->change_cnt, m->change_cap) ||
        !(c.path = strndup((const char *)body + entry_len, len - entry_len)))
        return no_memory(error);
    memcpy(&c.entry, body, entry_len);
    if (S_ISDIR(c.entry.mode)) c.entry.size = 0;
    m->changes[m->change_cnt++] = c;
    return DSDN_OK;
}

static int add_block(struct patch_merge *m, const uint8_t *body, uint32_t len, struct dsdn_error *error)
{
    if (!m->change_cnt || len < INDEX_LEN) return damaged(error);
    const struct block block = {m->offset + DSDN_GUEST_RECORD_HEAD + INDEX_LEN, dsdn_load32(body),
                                len - INDEX_LEN, m->file};
    if (!ARRAY_ADD(m->blocks, m->block_cnt, m->block_cap, block)) return no_memory(error);
    m->changes[m->change_cnt - 1].block_cnt++;
    return DSDN_OK;
}

static int scan_record(struct patch_merge *m, struct dsdn_error *error)
{
    uint8_t bytes[DSDN_GUEST_RECORD_HEAD + ENTRY_LEN + DSDN_GUEST_PATH_MAX];
    const uint8_t *body = bytes + DSDN_GUEST_RECORD_HEAD;
    uint64_t left = m->files[m->file].end - m->offset;
    if (!left) {
        m->file++;
        m->offset = PATCH_HEAD_LEN;
        return DSDN_OK;
    }
    if (left < DSDN_GUEST_RECORD_HEAD) return damaged(error);
    int rc = dsdn_io_read_at(m->io, m->files[m->file].fd, bytes, MIN(left, sizeof bytes), m->offset, SOURCE,
                             error);
    if (rc) return rc;
    uint32_t len = dsdn_load32(bytes + 1);
    bool is_block = bytes[0] == DSDN_GUEST_RECORD_BLOCK;
    if (len > MIN(left, is_block ? DSDN_GUEST_RECORD_HEAD + DSDN_GUEST_RECORD_MAX : sizeof bytes) -
                  DSDN_GUEST_RECORD_HEAD)
        return damaged(error);
    rc = is_block                                ? add_block(m, body, len, error)
         : bytes[0] == DSDN_GUEST_RECORD_ENTRY   ? add_change(m, body, len, ENTRY_LEN, error)
         : bytes[0] == DSDN_GUEST_RECORD_DELETED ? add_change(m, body, len, 0, error)
                                                 : damaged(error);
    m->offset += DSDN_GUEST_RECORD_HEAD + len;
    return rc;
}

static int by_path(const void *left, const void *right)
{
    const struct change *a = left, *b = right;
    int order = strcmp(a->path, b->path);
    return order ? order : (a->order > b->order) - (a->order < b->order);
}

static int scan_some(struct patch_merge *m, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (int i = 0; !rc && i < SCAN_STEP && m->file < m->file_cnt; i++) rc = scan_record(m, error);
    if (rc || m->file < m->file_cnt) return rc;
    if (m->change_cnt) qsort(m->changes, m->change_cnt, sizeof *m->changes, by_path);
    m->sorted = true;
    m->undeleted = m->change_cnt;
    return DSDN_OK;
}

/* ---- the result ---- */

/* The first change of the path that is these bytes, or else of a later one. */
static size_t find_path(const struct patch_merge *m, const char *path, size_t len)
{
    size_t low = 0, high = m->change_cnt;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (strncmp(m->changes[middle].path, path, len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Such a path was not there at the start, and its folder may have been a file. */
static bool follows_deleted_folder(const struct patch_merge *m, const struct change *first)
{
    for (const char *slash = first->path; (slash = strchr(slash + 1, '/'));) {
        size_t len = (size_t)(slash - first->path);
        for (const struct change *c = &m->changes[find_path(m, first->path, len)];
             c < first && !strncmp(c->path, first->path, len) && !c->path[len]; c++)
            if (!c->entry.mode && c->order < first->order) return true;
    }
    return false;
}

/* A path is deleted once, if any patch deletes it.  The order puts children first. */
static void next_deletion(struct patch_merge *m, struct service_record *record)
{
    const char *path = m->changes[m->undeleted - 1].path;
    bool is_deleted = false;
    while (m->undeleted && !strcmp(m->changes[m->undeleted - 1].path, path))
        is_deleted |= !m->changes[--m->undeleted].entry.mode;
    if (is_deleted && !follows_deleted_folder(m, &m->changes[m->undeleted]))
        *record = (struct service_record){DSDN_GUEST_RECORD_DELETED, bucket_key_of(path)};
}

static int by_index(const void *left, const void *right)
{
    const struct block *a = left, *b = right;
    return a->index != b->index ? (a->index > b->index) - (a->index < b->index)
                                : (a->file > b->file) - (a->file < b->file);
}

/* Collects the blocks of one path's changes, without the bytes that a later change has cut off. */
static int gather_blocks(struct patch_merge *m, const struct change *changes, size_t cnt,
                         struct dsdn_error *error)
{
    size_t room = 1;
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < cnt; i++) room += changes[i].block_cnt;
    free(m->current);
    if (!(m->current = calloc(room, sizeof *m->current))) return no_memory(error);
    m->current_cnt = m->current_at = m->index = 0;
    for (size_t i = cnt; i--;) {
        least = MIN(least, changes[i].entry.size);
        for (size_t k = 0; k < changes[i].block_cnt; k++) {
            struct block b = m->blocks[changes[i].first_block + k];
            if ((uint64_t)b.index * BLOCK >= least) continue;
            b.len = (uint32_t)MIN(b.len, least - (uint64_t)b.index * BLOCK);
            m->current[m->current_cnt++] = b;
        }
    }
    qsort(m->current, m->current_cnt, sizeof *m->current, by_index);
    m->size = changes[cnt - 1].entry.size;
    m->cut = (least + BLOCK - 1) / BLOCK;
    return DSDN_OK;
}

static int next_entry(struct patch_merge *m, struct service_record *record, struct dsdn_error *error)
{
    const struct change *first = &m->changes[m->entered], *last = first;
    while (++m->entered < m->change_cnt && !strcmp(last[1].path, first->path)) last++;
    if (!last->entry.mode) return DSDN_OK;
    size_t len = strlen(last->path);
    memcpy(m->record, &last->entry, ENTRY_LEN);
    memcpy(m->record + ENTRY_LEN, last->path, len);
    *record = (struct service_record){DSDN_GUEST_RECORD_ENTRY, {m->record, ENTRY_LEN + len}};
    return gather_blocks(m, first, (size_t)(last - first) + 1, error);
}

/* A hole in a file that was shorter in between is sent as zeros. */
static int next_block(struct patch_merge *m, struct service_record *record, struct dsdn_error *error)
{
    const struct block *b = NULL;
    uint64_t index = MAX(m->index, m->cut);
    if (m->current_at < m->current_cnt) index = MIN(index, m->current[m->current_at].index);
    while (m->current_at < m->current_cnt && m->current[m->current_at].index == index)
        b = &m->current[m->current_at++];
    m->index = index + 1;
    if (index * BLOCK >= m->size) return DSDN_OK;
    size_t len = MIN(BLOCK, m->size - index * BLOCK), stored = b ? b->len : 0;
    dsdn_store32(m->record, (uint32_t)index);
    memset(m->record + INDEX_LEN + stored, 0, len - stored);
    *record = (struct service_record){DSDN_GUEST_RECORD_BLOCK, {m->record, INDEX_LEN + len}};
    return b ? dsdn_io_read_at(m->io, m->files[b->file].fd, m->record + INDEX_LEN, stored, b->offset, SOURCE,
                               error)
             : DSDN_OK;
}

int patch_merge_next(struct patch_merge *m, struct service_record *record, struct dsdn_error *error)
{
    *record = (struct service_record){.type = 0};
    if (!m->sorted) return scan_some(m, error);
    if (m->undeleted) return next_deletion(m, record), DSDN_OK;
    if (m->index * BLOCK < m->size) return next_block(m, record, error);
    if (m->entered < m->change_cnt) return next_entry(m, record, error);
    record->type = DSDN_GUEST_RECORD_END;
    return DSDN_OK;
}
