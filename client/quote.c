/* quote.c: what a file becomes when it is cut, and what that costs. */
#include "client/rent.h"

#include "roles/chain/queries.h"
#include "roles/rent/queries.h"
#include "roles/storage/queries.h"
#include "sinks/files/format.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { DAY_S = 86400, UPLOAD_DAYS = 30 };

/* Chunk 0 is made as an upload would make it, for its length alone: of zeros, with a key that opens nothing. */
static int manifest_len(const struct options *o, const struct dsdn_file *file, const uint8_t owner[32], uint32_t *len,
                        struct dsdn_error *error)
{
    static const uint8_t nothing[32];
    uint8_t head[DSDN_FILE_HEAD_MAX], readers[32 * (CLI_LIST_MAX + 1)];
    bool sealed = file->enc != DSDN_FILE_PLAIN;
    uint8_t *out = malloc(DSDN_FILE_MANIFEST_MAX), *inside = calloc(1, DSDN_FILE_INSIDE);
    struct dsdn_file_cipher *cipher = sealed ? dsdn_file_cipher_new(file->enc, nothing, nothing) : NULL;
    uint32_t cnt = 1 + o->readers.cnt;
    for (uint32_t i = 0; i < cnt; i++) memcpy(readers + 32 * (size_t)i, owner, 32);
    bool ready = out && inside && (cipher || !sealed);
    if (ready) {
        uint32_t head_len = sealed ? dsdn_file_head(file->enc, nothing, nothing, readers, cnt, head)
                                   : dsdn_file_head(file->enc, NULL, NULL, NULL, 0, head);
        *len = dsdn_file_manifest(file, head, head_len, inside, cipher, out);
    }
    dsdn_file_cipher_free(cipher);
    free(inside);
    free(out);
    return ready ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a manifest");
}

int quote_cut(const struct options *o, const char *path, const uint8_t owner[32], struct quote *q, struct dsdn_error *error)
{
    const char *slash = strrchr(path, '/'), *name = o->name ? o->name : slash ? slash + 1 : path;
    struct stat st;
    uint32_t len = 0;
    if (stat(path, &st) != 0) return dsdn_fail_errno(error, errno, "reading %s", path);
    if (!S_ISREG(st.st_mode)) return dsdn_fail(error, DSDN_E_USAGE, "%s is no file", path);
    struct dsdn_file file = {.size = (uint64_t)st.st_size, .enc = o->open ? DSDN_FILE_PLAIN : DSDN_FILE_XCHACHA};
    snprintf(file.name, sizeof file.name, "%s", name);
    snprintf(file.type, sizeof file.type, "%s", o->type ? o->type : "");
    int rc = dsdn_file_cut(&file, error);
    if (!rc) rc = manifest_len(o, &file, owner, &len, error);
    if (rc) return rc;
    *q = (struct quote){.size = file.size, .stored = len, .paid = dsdn_rent_size(len, 1), .chunks = dsdn_file_chunks(&file)};
    for (uint32_t i = 1; i < q->chunks; i++) {
        uint64_t part = dsdn_file_part(&file, i).stored;
        q->stored += part;
        q->paid += dsdn_rent_size(part, 1);
    }
    return DSDN_OK;
}

/* Copies that are kept, and paid for, already: of an upload that goes on. */
static uint64_t kept(const struct dsdn_state *s, const uint8_t owner[32], const uint8_t object[32])
{
    uint32_t row = dsdn_zero32(object) ? DSDN_NO_ROW : dsdn_query_object(s, owner, object);
    uint64_t bytes = 0;
    if (row != DSDN_NO_ROW && dsdn_object_gone(s, dsdn_object_at(s, row))) return 0;
    for (uint32_t i = 0; row != DSDN_NO_ROW && i < dsdn_object_at(s, row)->chunk_count; i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        if (chunk != DSDN_NO_ROW) bytes += dsdn_rent_size(dsdn_chunk_at(s, chunk)->size, 1) * dsdn_chunk_at(s, chunk)->live_cnt;
    }
    return bytes;
}

void quote_money(const struct agent *a, const uint8_t object[32], struct quote *q)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const uint8_t *owner = a->key.public_key;
    struct dsdn_lease_now lease;
    uint64_t copies = a->options->copies, bytes = q->paid * copies, there = kept(s, owner, object), now_ms = rent_now(a);
    /* What runs out within rent_grace_ms takes nothing new, and an upload may last a while. */
    uint64_t seconds = (a->options->days ? a->options->days : UPLOAD_DAYS) * DAY_S;
    uint64_t least = (uint64_t)DSDN_SETTING(s, rent_grace_ms) / 1000 + DAY_S;
    if (seconds < least) seconds = least;
    q->rented = dsdn_rent_known(s) && DSDN_SETTING(s, storage_price) > 0;
    q->days = seconds / DAY_S;
    q->cost = dsdn_rent_cost(s, bytes, seconds);
    const struct dsdn_rent_view view = rent_view(a, owner);
    q->pay = dsdn_rent_needed(&view, bytes > there ? bytes - there : 0, seconds);
    /* For rows that stay: the object's, those of each chunk, its place and its copies, and a new lease. */
    uint64_t rows = 1 + q->chunks * (2 + copies) + (q->pay && !dsdn_rent_lease(s, owner, now_ms, &lease));
    q->fee = dsdn_rows_priced(s) ? rows * (uint64_t)DSDN_SETTING(s, row_fee) : 0;
    q->spendable = dsdn_chain_spendable(s, owner, now_ms);
}

int quote_file(const struct agent *a, const char *path, struct quote *q, struct dsdn_error *error)
{
    static const uint8_t none[32];
    int rc = quote_cut(a->options, path, a->key.public_key, q, error);
    if (!rc) quote_money(a, none, q);
    return rc;
}
