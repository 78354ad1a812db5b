#include "client/file_content.h"

#include "log/hash.h"
#include "log/io.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

int file_content_read(const struct file_content *c, uint64_t offset, uint8_t *bytes, size_t len,
                      struct dsdn_error *error)
{
    assert(offset + len <= c->size && c->tail_len <= c->size);
    if (c->bytes) {
        memcpy(bytes, c->bytes + offset, len);
        return DSDN_OK;
    }
    if (c->read) {
        const int rc = len ? c->read(c->self, c->at + offset, bytes, len) : DSDN_OK;
        return rc ? dsdn_fail(error, rc, "%.200s cannot be read", c->name) : DSDN_OK;
    }
    const uint64_t head_len = c->size - c->tail_len;
    const size_t first = offset < head_len ? (size_t)MIN(len, head_len - offset) : 0;
    const int rc = dsdn_io_read_at(&dsdn_io_system, c->fd, bytes, first, c->at + offset, c->name, error);
    if (rc || first == len) return rc;
    return dsdn_io_read_at(&dsdn_io_system, c->fd, bytes + first, len - first,
                           c->tail_at + (offset + first - head_len), c->name, error);
}

int file_content_hash(const struct file_content *c, uint8_t hash[32], struct dsdn_error *error)
{
    uint8_t piece[CONTENT_PIECE_BYTES];
    struct dsdn_sha256 state;
    int rc = DSDN_OK;
    dsdn_sha256_init(&state);
    for (uint64_t at = 0; !rc && at < c->size; at += sizeof piece) {
        const size_t len = (size_t)MIN(sizeof piece, c->size - at);
        rc = file_content_read(c, at, piece, len, error);
        if (!rc) dsdn_sha256_update(&state, piece, len);
    }
    dsdn_sha256_final(&state, hash);
    return rc;
}

int file_content_equals(const struct file_content *a, const struct file_content *b, bool *equal,
                        struct dsdn_error *error)
{
    uint8_t left[CONTENT_PIECE_BYTES], right[CONTENT_PIECE_BYTES];
    int rc = DSDN_OK;
    *equal = a->size == b->size;
    for (uint64_t at = 0; *equal && at < a->size; at += sizeof left) {
        const size_t len = (size_t)MIN(sizeof left, a->size - at);
        rc = file_content_read(a, at, left, len, error);
        if (!rc) rc = file_content_read(b, at, right, len, error);
        *equal = !rc && memcmp(left, right, len) == 0;
    }
    return rc;
}

/* Each piece overlaps the next by the longest text, so one of them has the whole of any occurrence. */
int file_content_search(const struct file_content *c, const char *const *texts, size_t cnt, bool *found,
                        struct dsdn_error *error)
{
    size_t longest = 0;
    for (size_t i = 0; i < cnt; i++)
        if (!found[i]) longest = MAX(longest, strlen(texts[i]));
    if (!longest) return DSDN_OK;
    uint8_t *piece = malloc(CONTENT_PIECE_BYTES + longest);
    int rc = piece ? DSDN_OK : dsdn_fail_errno(error, ENOMEM, "searching %.200s", c->name);
    for (uint64_t at = 0; piece && !rc && at < c->size; at += CONTENT_PIECE_BYTES) {
        const size_t len = (size_t)MIN(CONTENT_PIECE_BYTES + longest, c->size - at);
        rc = file_content_read(c, at, piece, len, error);
        for (size_t i = 0; !rc && i < cnt; i++)
            found[i] = found[i] || memmem(piece, len, texts[i], strlen(texts[i]));
    }
    free(piece);
    return rc;
}
