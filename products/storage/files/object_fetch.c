#include "products/storage/files/object_fetch.h"

#include "roles/storage/placement.h"
#include "roles/storage/queries.h"
#include "sinks/transfer/stripe.h"

enum { MANIFEST_ROOM = 2 << 20 };

static uint32_t object_row(const struct dsdn_object_fetch *f)
{
    uint32_t row = dsdn_object_find(f->state, f->options.object);
    return row != DSDN_NO_ROW && dsdn_object_at(f->state, row)->deleted ? DSDN_NO_ROW : row;
}

static int check_size(const struct dsdn_object_fetch *f, uint64_t size, struct dsdn_error *error)
{
    uint64_t tags = f->options.reader ? f->options.most / DSDN_FILE_TEXT * DSDN_FILE_TAG : 0;
    return size <= f->options.most + tags + MANIFEST_ROOM ? DSDN_OK : dsdn_fail(error, DSDN_E_TOO_LARGE, "its %s is too large", f->options.name);
}

static int describe_object(void *self, uint32_t *chunk_cnt, struct dsdn_error *error)
{
    const struct dsdn_object_fetch *f = self;
    const struct dsdn_state *s = f->state;
    uint32_t row = object_row(f);
    uint64_t size = 0;
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_NOT_FOUND, "its %s no longer exists", f->options.name);
    *chunk_cnt = dsdn_object_at(s, row)->chunk_count;
    for (uint32_t i = 0; i < *chunk_cnt && !check_size(f, size, NULL); i++) {
        uint32_t chunk = dsdn_query_chunk(s, row, i);
        if (chunk == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_INCOMPLETE, "its chunk %u is not declared", i);
        const struct dsdn_row_chunk *k = dsdn_chunk_at(s, chunk);
        uint32_t padding = k->ec_k > 1 && k->size > DSDN_LEAF_BYTES ? DSDN_LEAF_BYTES : 0; /* at most */
        if (!k->ec_k || k->ec_row < k->ec_k) size += k->size - padding; /* parity is not part of the file */
    }
    return check_size(f, size, error);
}

static int describe_chunk(void *self, uint32_t index, struct dsdn_file_chunk *chunk, uint8_t key[32], struct dsdn_error *error)
{
    const struct dsdn_object_fetch *f = self;
    uint32_t object = object_row(f), row = object == DSDN_NO_ROW ? DSDN_NO_ROW : dsdn_query_chunk(f->state, object, index);
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_INCOMPLETE, "its chunk %u is not declared", index);
    const struct dsdn_row_chunk *k = dsdn_chunk_at(f->state, row);
    *chunk = (struct dsdn_file_chunk){.index = index, .size = k->size};
    memcpy(chunk->content, dsdn_chunk_content(k), 32);
    memcpy(chunk->leaf_root, k->leaf_root, 32);
    memcpy(key, k->chunk, 32);
    return DSDN_OK;
}

static uint32_t live_holders(const struct dsdn_object_fetch *f, uint32_t chunk, uint32_t attempt, uint8_t nodes[DSDN_CLIENT_HOLDERS][32])
{
    const struct dsdn_state *s = f->state;
    uint32_t rows[DSDN_REPLICAS_MAX], cnt = chunk == DSDN_NO_ROW ? 0 : dsdn_query_replicas(s, chunk, rows), found = 0;
    for (int own = 0; own < 2; own++)
        for (uint32_t i = 0; i < cnt && found < DSDN_CLIENT_HOLDERS; i++) {
            uint32_t row = rows[(i + attempt) % cnt];
            const uint8_t *id = dsdn_node_at(s, row)->id;
            bool is_self = f->options.self && dsdn_equal32(id, f->options.self);
            if (dsdn_replica_at(s, dsdn_query_replica(s, chunk, row))->state == DSDN_REPLICA_LIVE && is_self == (own == 1))
                memcpy(nodes[found++], id, 32);
        }
    return found;
}

static int fetch_chunk(void *self, const struct dsdn_download_want *want, struct dsdn_error *error)
{
    struct dsdn_object_fetch *f = self;
    uint8_t nodes[DSDN_CLIENT_HOLDERS][32];
    uint32_t chunk = dsdn_chunk_find(f->state, want->key), cnt = live_holders(f, chunk, want->attempt, nodes);
    struct dsdn_stripe_sources sources;
    const struct dsdn_stripe_sources *stripe = dsdn_stripe_sources(f->state, chunk, &sources);
    if (!cnt && !stripe) return dsdn_fail(error, DSDN_E_NOT_FOUND, "no node has chunk %u of its %s", want->chunk.index, f->options.name);
    uint64_t end = (uint64_t)(want->first + want->leaf_cnt) * DSDN_LEAF_BYTES;
    uint32_t offset = want->first * DSDN_LEAF_BYTES;
    const struct dsdn_fetch ask = {.chunk = want->key,
                                   .leaf_root = want->chunk.leaf_root,
                                   .size = want->chunk.size,
                                   .offset = offset,
                                   .len = (uint32_t)(end < want->chunk.size ? end : want->chunk.size) - offset,
                                   .nodes = nodes[0],
                                   .node_cnt = cnt,
                                   .user = f,
                                   .stripe = stripe};
    int rc = dsdn_client_fetch(f->options.client, &ask, f->now_ms, &f->transfer, error);
    f->want = rc ? NULL : want;
    return rc;
}

static int skip_sync(void *self, int fd)
{
    (void)self, (void)fd;
    return 0;
}

static int skip_sync_dir(void *self, const char *path)
{
    (void)self, (void)path;
    return 0;
}

static int pass_on(void *self, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    const struct dsdn_object_fetch *f = self;
    return f->options.write(f->options.user, bytes, len, error);
}

void dsdn_object_fetch_set_reader(struct dsdn_object_fetch_options *options, const struct dsdn_state *s, const struct dsdn_sign_key *reader)
{
    uint32_t row = dsdn_object_find(s, options->object);
    options->reader = reader;
    bool has_root = row != DSDN_NO_ROW && !dsdn_zero32(dsdn_object_at(s, row)->root);
    memcpy(options->root, has_root ? dsdn_object_at(s, row)->root : options->object, 32);
}

int dsdn_object_fetch_open(struct dsdn_object_fetch *f, const struct dsdn_object_fetch_options *options, struct dsdn_error *error)
{
    *f = (struct dsdn_object_fetch){.options = *options, .io = dsdn_io_system};
    f->io.fsync = skip_sync;
    f->io.sync_dir = skip_sync_dir;
    const struct dsdn_download_world world = {.self = f, .object = describe_object, .chunk = describe_chunk, .fetch = fetch_chunk, .write = pass_on};
    struct dsdn_download_options download = {
        .io = &f->io, .path = options->path, .replace = true, .reader = options->reader, .len = UINT64_MAX, .parallel = 1};
    memcpy(download.object, options->root, 32);
    return dsdn_download_open(&download, &world, &f->download, error);
}

int dsdn_object_fetch_step(struct dsdn_object_fetch *f, const struct dsdn_state *s, uint64_t now_ms, bool *done, struct dsdn_error *error)
{
    enum dsdn_download_next next = DSDN_DOWNLOAD_WAIT;
    f->state = s;
    f->now_ms = now_ms;
    int rc = f->want ? DSDN_OK : dsdn_download_step(f->download, &next, error);
    const struct dsdn_file *file = dsdn_download_file(f->download);
    if (!rc && file) rc = check_size(f, file->size, error); /* its owner may have declared data as parity */
    *done = !rc && next == DSDN_DOWNLOAD_DONE;
    return rc;
}

void dsdn_object_fetch_take(struct dsdn_object_fetch *f, const struct dsdn_client_out *out)
{
    const struct dsdn_download_want *want = f->want;
    if (!want) return;
    if (out->what == DSDN_CLIENT_LEAVES && want->hashes)
        memcpy(want->hashes, out->bytes.bytes, out->bytes.len);
    if (out->what == DSDN_CLIENT_LEAF) memcpy(want->bytes + (out->offset - want->first * DSDN_LEAF_BYTES), out->bytes.bytes, out->bytes.len);
    if (out->what != DSDN_CLIENT_DONE) return;
    f->want = NULL;
    (out->decoded ? dsdn_download_decoded : dsdn_download_got)(f->download, want->id, out->code);
}

void dsdn_object_fetch_close(struct dsdn_object_fetch *f)
{
    if (f->want) dsdn_client_stop(f->options.client, f->transfer);
    dsdn_download_free(f->download);
    f->want = NULL;
    f->download = NULL;
}
