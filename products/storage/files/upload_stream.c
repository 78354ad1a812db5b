/* upload_stream.c: chunks that an upload does not keep in memory.  A scan hashes their leaves, and each leaf
 * is made again when it is sent. */
#include "products/storage/files/upload_private.h"

#include "log/chunk_sections.h"

#include <sodium.h>
#include <stdlib.h>

enum {
    STEP_LEAVES = 4,
    LISTED_MAX = 1 << 20 /* 36 MiB for 256 GiB; what is read ahead beyond that is scanned twice */
};

/* ---- lists ---- */

static struct leaf_list *list_new(uint32_t cnt)
{
    struct leaf_list *list = malloc(sizeof *list + cnt * (sizeof *list->sums + 32));
    if (list) *list = (struct leaf_list){.cnt = cnt, .hashes = (uint8_t *)(list->sums + cnt)};
    return list;
}

static void list_drop(struct dsdn_upload *u, struct progress *p)
{
    if (p->leaves) u->listed -= p->leaves->cnt;
    free(p->leaves);
    p->leaves = NULL;
}

void upload_leaves_trim(struct dsdn_upload *u, uint32_t index)
{
    struct progress *p = &u->at[index];
    /* Later there is room for the stripe that has just been scanned, whose pieces are about to be sent. */
    uint64_t most = u->phase == DSDN_UPLOAD_READING ? LISTED_MAX : 2 * LISTED_MAX;
    if (!p->busy && (u->r.sent[index] || p->live || u->listed > most)) list_drop(u, p);
}

static void scan_free(struct scan *scan)
{
    for (uint32_t row = 0; row < scan->cnt; row++) free(scan->lists[row]);
    *scan = (struct scan){.cnt = 0};
}

void upload_leaves_free(struct dsdn_upload *u)
{
    scan_free(&u->scan);
    for (uint32_t i = 0; u->listed && i < u->r.chunk_cnt; i++) list_drop(u, &u->at[i]);
}

/* ---- scanning ---- */

static int scan_begin(struct dsdn_upload *u, uint32_t index, struct dsdn_error *error)
{
    struct dsdn_file_piece piece = dsdn_file_piece(&u->r.file, index);
    uint32_t leaves = (dsdn_file_part(&u->r.file, index).stored - 1) / DSDN_LEAF_BYTES + 1;
    u->scan = (struct scan){.first = index - piece.row, .cnt = piece.n ? piece.n : 1};
    for (uint32_t row = 0; row < u->scan.cnt; row++) {
        if ((u->scan.lists[row] = list_new(leaves))) continue;
        scan_free(&u->scan);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the hashes of chunk %u", index);
    }
    return DSDN_OK;
}

/* The parity leaves of a band exist together, so they share the lanes. */
static void read_row(struct dsdn_upload *u, uint32_t row, struct dsdn_view text, struct dsdn_view stored)
{
    struct scan *scan = &u->scan;
    const uint32_t data_cnt = dsdn_file_piece(&u->r.file, scan->first).k;
    if (!u->make.bands || row < data_cnt) {
        upload_read_leaf(u, row, scan->leaf, text, stored.bytes, (uint32_t)stored.len);
        return;
    }
    scan->parity[row - data_cnt] = stored.bytes;
    if (row + 1 == scan->cnt) upload_read_parity(u, data_cnt, scan->cnt - data_cnt, scan->leaf, scan->parity);
}

static void scan_leaf(void *self, uint32_t row, struct dsdn_view text, struct dsdn_view stored)
{
    struct dsdn_upload *u = self;
    struct scan *scan = &u->scan;
    if (row != scan->row) return; /* the band is made again after a failed read */
    if (u->phase == DSDN_UPLOAD_READING) read_row(u, row, text, stored);
    dsdn_leaf_hash(stored.bytes, stored.len, scan->lists[row]->hashes + 32 * (size_t)scan->leaf);
    scan->lists[row]->sums[scan->leaf] = dsdn_crc32c(0, stored.bytes, stored.len);
    u->streamed += stored.len;
    if (++scan->row < scan->cnt) return;
    scan->row = 0;
    scan->leaf++;
}

static int scan_band(struct dsdn_upload *u, uint8_t *scratch, struct dsdn_error *error)
{
    struct dsdn_view text;
    uint32_t len;
    if (u->make.bands) return dsdn_make_band(&u->make, u->scan.first, u->scan.leaf, scan_leaf, u, error);
    int rc = dsdn_make_leaf(&u->make, u->scan.first, u->scan.leaf, scratch, &len, &text, error);
    if (!rc) scan_leaf(u, 0, text, (struct dsdn_view){scratch, len});
    return rc;
}

static int check_root(struct dsdn_upload *u, uint32_t row, struct dsdn_error *error)
{
    const struct leaf_list *list = u->scan.lists[row];
    struct dsdn_file_chunk c = {.index = u->scan.first + row};
    c.size = dsdn_file_part(&u->r.file, c.index).stored;
    dsdn_sections_root(list->hashes, list->cnt, c.leaf_root);
    if (u->phase == DSDN_UPLOAD_READING) return upload_read_chunk(u, row, &c, error);
    return dsdn_equal32(c.leaf_root, u->r.chunks[c.index].leaf_root) ? DSDN_OK : upload_changes(u);
}

static int scan_end(struct dsdn_upload *u, struct dsdn_error *error)
{
    struct scan *scan = &u->scan;
    for (; scan->row < scan->cnt; scan->row++) {
        struct progress *p = &u->at[scan->first + scan->row];
        int rc = check_root(u, scan->row, error);
        if (rc || u->changing) return rc;
        if (p->leaves) continue;
        p->leaves = scan->lists[scan->row];
        scan->lists[scan->row] = NULL;
        u->listed += p->leaves->cnt;
        upload_leaves_trim(u, scan->first + scan->row);
    }
    scan_free(scan);
    return DSDN_OK;
}

int upload_scan(struct dsdn_upload *u, uint32_t index, uint8_t *scratch, struct dsdn_error *error)
{
    const struct scan *scan = &u->scan;
    int rc = scan->cnt ? DSDN_OK : scan_begin(u, index, error);
    if (rc) return rc;
    uint32_t leaves = scan->lists[scan->cnt - 1]->cnt;
    for (uint32_t made = 0; !rc && made < STEP_LEAVES && scan->leaf < leaves; made += scan->cnt)
        rc = scan_band(u, scratch, error);
    return rc || scan->leaf < leaves ? rc : scan_end(u, error);
}

/* ---- sending ---- */

/* A private leaf contains its tags, so nobody without the key can change the file and keep the CRC. */
int dsdn_upload_leaf(struct dsdn_upload *u, uint32_t index, uint32_t leaf, uint8_t *out,
                     struct dsdn_error *error)
{
    struct leaf_list *list = index < u->r.chunk_cnt ? u->at[index].leaves : NULL;
    struct dsdn_view text;
    uint32_t len = DSDN_LEAF_BYTES;
    if (!list || leaf >= list->cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "leaf %u of chunk %u is not being sent", leaf, index);
    if (u->changing || u->leaf_failure.code)
        return dsdn_fail(error, DSDN_E_INTERRUPTED, "the upload has stopped reading the file");
    u->leaf_failure.code = u->make.bands
                               ? dsdn_make_shared_leaf(&u->make, index, leaf, out, &u->leaf_failure)
                               : dsdn_make_leaf(&u->make, index, leaf, out, &len, &text, &u->leaf_failure);
    if (u->leaf_failure.code) return dsdn_fail(error, DSDN_E_INTERRUPTED, "%s", u->leaf_failure.message);
    if (dsdn_crc32c(0, out, len) != list->sums[leaf]) {
        sodium_memzero(out, len);
        (void)upload_changes(u);
        return dsdn_fail(error, DSDN_E_INTERRUPTED, "the file has changed");
    }
    if (leaf < list->sent) return DSDN_OK; /* sending it again is no progress */
    list->sent = leaf + 1;
    u->streamed += len;
    return DSDN_OK;
}
