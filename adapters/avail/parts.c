#include "adapters/avail/parts.h"

#include "log/hash.h"

#include <stdlib.h>

enum { AT_NS = 4, AT_TOTAL = 33, AT_OFFSET = 37, AT_BLOCK = 41, AT_HASH = 45 };

static const uint8_t magic[4] = {'D', 'S', 'A', 'V'};

int avail_list_add(struct dsdn_buffer *list, struct dsdn_view item, struct dsdn_error *error)
{
    uint8_t len[4];
    dsdn_store32(len, (uint32_t)item.len);
    int rc = dsdn_buffer_add(list, len, sizeof len, error);
    return rc ? rc : dsdn_buffer_add(list, item.bytes, item.len, error);
}

static bool list_next(struct dsdn_view list, size_t *at, struct dsdn_view *item)
{
    if (list.len - *at < 4 || dsdn_load32(list.bytes + *at) > list.len - *at - 4) return false;
    *item = (struct dsdn_view){list.bytes + *at + 4, dsdn_load32(list.bytes + *at)};
    *at += 4 + item->len;
    return true;
}

bool avail_list_has(struct dsdn_view list, struct dsdn_view item)
{
    struct dsdn_view other;
    for (size_t at = 0; list_next(list, &at, &other);)
        if (other.len == item.len && memcmp(other.bytes, item.bytes, item.len) == 0) return true;
    return false;
}

int avail_part_next(const uint8_t ns[DSDN_NAMESPACE_LEN], const struct dsdn_buffer *list, size_t *offset, uint64_t block,
                    struct dsdn_buffer *part, struct dsdn_error *error)
{
    uint8_t header[AVAIL_PART_HEADER] = {0};
    size_t len = (list->len - *offset - 1) % AVAIL_PAYLOAD_MAX + 1;
    memcpy(header, magic, sizeof magic);
    memcpy(header + AT_NS, ns, DSDN_NAMESPACE_LEN);
    dsdn_store32(header + AT_TOTAL, (uint32_t)list->len);
    dsdn_store32(header + AT_OFFSET, (uint32_t)*offset);
    if (*offset) {
        dsdn_store32(header + AT_BLOCK, (uint32_t)block);
        dsdn_sha256(part->bytes, part->len, header + AT_HASH);
    }
    part->len = 0;
    int rc = dsdn_buffer_add(part, header, sizeof header, error);
    if (!rc) rc = dsdn_buffer_add(part, list->bytes + *offset, len, error);
    if (!rc) *offset += len;
    return rc;
}

/* ---- reading ---- */

/* Whether it is a part of the namespace that ends at byte `end` of a list of `total` bytes. */
static bool is_part(const struct avail_assembly *a, struct dsdn_view t, uint32_t total, uint32_t end)
{
    if (t.len <= AVAIL_PART_HEADER || t.len > AVAIL_PART_MAX || total > AVAIL_LIST_MAX) return false;
    uint64_t offset = dsdn_load32(t.bytes + AT_OFFSET);
    return memcmp(t.bytes, magic, sizeof magic) == 0 && memcmp(t.bytes + AT_NS, a->ns, DSDN_NAMESPACE_LEN) == 0 &&
           dsdn_load32(t.bytes + AT_TOTAL) == total && offset + t.len - AVAIL_PART_HEADER == end &&
           (!offset || t.len == AVAIL_PART_MAX);
}

static bool is_submission(struct dsdn_view list)
{
    struct dsdn_view blob;
    size_t at = 0;
    for (uint32_t i = 0; i < DSDN_SUBMIT_BLOBS_MAX && list_next(list, &at, &blob); i++)
        if (!blob.len) return false;
    return at == list.len;
}

/* Copies a part that is in `block`.  Then the submission is complete, needs an earlier block, or is dropped. */
static void take_part(struct avail_assembly *a, struct dsdn_view part, uint64_t block)
{
    uint8_t *list = a->lists.bytes + a->lists.len;
    uint64_t previous = dsdn_load32(part.bytes + AT_BLOCK);
    a->missing = dsdn_load32(part.bytes + AT_OFFSET);
    memcpy(list + a->missing, part.bytes + AVAIL_PART_HEADER, part.len - AVAIL_PART_HEADER);
    memcpy(a->hash, part.bytes + AT_HASH, 32);
    a->needs = a->missing && previous < block && a->block - previous <= AVAIL_SPAN ? previous : 0;
    if (!a->missing && is_submission((struct dsdn_view){list, a->total})) a->lists.len += a->total;
}

static int list_blobs(struct avail_assembly *a, struct dsdn_error *error)
{
    struct dsdn_view lists = {a->lists.bytes, a->lists.len}, blob;
    size_t cnt = 0;
    for (size_t at = 0; list_next(lists, &at, &blob);) cnt++;
    free(a->blobs);
    a->blobs = calloc(cnt + 1, sizeof *a->blobs);
    if (!a->blobs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the blobs of a block");
    for (size_t at = 0; list_next(lists, &at, &blob); a->blob_cnt++) {
        struct dsdn_da_blob *out = &a->blobs[a->blob_cnt];
        *out = (struct dsdn_da_blob){.index = a->blob_cnt, .bytes = blob.bytes, .len = blob.len};
        dsdn_sha256(blob.bytes, blob.len, out->commitment);
    }
    return DSDN_OK;
}

/* Takes the last parts in the block, until one needs an earlier block. */
static int go_on(struct avail_assembly *a, struct dsdn_error *error)
{
    struct dsdn_view transactions = {a->transactions.bytes, a->transactions.len}, t;
    while (!a->needs && list_next(transactions, &a->at, &t)) {
        a->total = t.len > AVAIL_PART_HEADER ? dsdn_load32(t.bytes + AT_TOTAL) : 0;
        if (!is_part(a, t, a->total, a->total)) continue;
        size_t room = a->lists.len + a->total;
        int rc = room > a->lists.cap ? dsdn_buffer_reserve(&a->lists, room + a->lists.len, error) : DSDN_OK;
        if (rc) return rc;
        take_part(a, t, a->block);
    }
    return a->needs ? DSDN_OK : list_blobs(a, error);
}

int avail_assembly_begin(struct avail_assembly *a, uint64_t block, struct dsdn_view transactions, struct dsdn_error *error)
{
    a->block = block;
    a->needs = a->at = a->transactions.len = a->lists.len = a->blob_cnt = 0;
    int rc = transactions.len ? dsdn_buffer_add(&a->transactions, transactions.bytes, transactions.len, error) : DSDN_OK;
    return rc ? rc : go_on(a, error);
}

int avail_assembly_give(struct avail_assembly *a, struct dsdn_view transactions, struct dsdn_error *error)
{
    struct dsdn_view t;
    uint8_t hash[32];
    uint64_t block = a->needs;
    a->needs = 0;
    for (size_t at = 0; list_next(transactions, &at, &t);) {
        if (!is_part(a, t, a->total, a->missing)) continue;
        dsdn_sha256(t.bytes, t.len, hash);
        if (!dsdn_equal32(hash, a->hash)) continue;
        take_part(a, t, block);
        break;
    }
    return go_on(a, error);
}

void avail_assembly_free(struct avail_assembly *a)
{
    dsdn_buffer_free(&a->transactions);
    dsdn_buffer_free(&a->lists);
    free(a->blobs);
}
