/* Builds a run from the leaves up.  Children are appended before their parent, and the root last. */
#include "products/storage/buckets/run_block.h"

#include "log/hash.h"
#include "products/storage/buckets/bytes.h"
#include "products/storage/files/format/format.h"

#include <sodium.h>
#include <stdlib.h>
#include <zstd.h>

enum { ZSTD_LEVEL = 1, PREFIX = 2 /* the method and the level */ };

/* The uncompressed payload of the block that is being filled. */
struct level {
    size_t len; /* of its items */
    uint8_t payload[1 + RUN_TEXT_MAX];
};

struct run_writer {
    struct run_sink sink;
    struct bucket_run run;
    struct dsdn_file_cipher *cipher;
    ZSTD_CCtx *zstd;
    bool closed;        /* it has failed or finished */
    uint32_t block_cnt; /* the next block's number, which is its nonce */
    uint32_t top;       /* the highest level that has an item */
    size_t last_len;
    uint8_t last[BUCKET_RAW_KEY_MAX];
    uint8_t compressed[RUN_TEXT_MAX];
    struct level *levels[RUN_LEVELS];
};

struct run_writer *run_writer_new(const struct run_sink *sink, uint8_t enc)
{
    struct run_writer *writer = calloc(1, sizeof *writer);
    if (!writer) return NULL;
    writer->sink = *sink;
    writer->run.enc = enc;
    if (enc) {
        randombytes_buf(writer->run.key, 32);
        writer->cipher = dsdn_file_cipher_new(enc, writer->run.key, RUN_CIPHER_NAME);
    }
    writer->zstd = ZSTD_createCCtx();
    if (writer->zstd && (!enc || writer->cipher)) return writer;
    run_writer_free(writer);
    return NULL;
}

void run_writer_free(struct run_writer *writer)
{
    if (!writer) return;
    for (int i = 0; i < RUN_LEVELS; i++) free(writer->levels[i]);
    dsdn_file_cipher_free(writer->cipher);
    ZSTD_freeCCtx(writer->zstd);
    sodium_memzero(writer->run.key, 32);
    free(writer);
}

static int no_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an index block");
}

static int append(struct run_writer *writer, struct dsdn_view stored, struct run_link *link, struct dsdn_error *error)
{
    dsdn_sha256(stored.bytes, stored.len, link->hash);
    return writer->sink.append(writer->sink.self, stored, &link->span, error);
}

static int store(struct run_writer *writer, struct dsdn_view payload, struct run_link *link, struct dsdn_error *error)
{
    if (!writer->cipher) return append(writer, payload, link, error);
    if (writer->block_cnt == UINT32_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the run has too many blocks");
    uint32_t number = writer->block_cnt++;
    uint8_t *stored = malloc(RUN_NUMBER_BYTES + payload.len + (payload.len / DSDN_FILE_TEXT + 1) * DSDN_FILE_TAG), *out = stored;
    if (!stored) return no_memory(error);
    bytes_put_number(&out, number, RUN_NUMBER_BYTES);
    for (size_t at = 0; at < payload.len; at += DSDN_FILE_TEXT) {
        uint32_t part = payload.len - at < DSDN_FILE_TEXT ? (uint32_t)(payload.len - at) : DSDN_FILE_TEXT;
        dsdn_file_seal(writer->cipher, number, (uint32_t)(at / DSDN_FILE_TEXT), at + part == payload.len, payload.bytes + at, part, out);
        out += part + DSDN_FILE_TAG;
    }
    int rc = append(writer, (struct dsdn_view){stored, (size_t)(out - stored)}, link, error);
    free(stored);
    return rc;
}

/* Compresses the block if that makes it shorter. */
static int store_level(struct run_writer *writer, const struct level *level, struct run_link *link, struct dsdn_error *error)
{
    size_t len = ZSTD_compressCCtx(writer->zstd, writer->compressed + 1, level->len, level->payload + 1, 1 + level->len, ZSTD_LEVEL);
    if (ZSTD_isError(len)) return store(writer, (struct dsdn_view){level->payload, PREFIX + level->len}, link, error);
    writer->compressed[0] = RUN_ZSTD;
    return store(writer, (struct dsdn_view){writer->compressed, 1 + len}, link, error);
}

static size_t item_len(struct dsdn_view key, struct dsdn_view value)
{
    return dsdn_varint_len((uint32_t)key.len) + dsdn_varint_len((uint32_t)value.len) + key.len + value.len;
}

static void put_item(uint8_t *out, struct dsdn_view key, struct dsdn_view value)
{
    out = dsdn_varint_put(dsdn_varint_put(out, (uint32_t)key.len), (uint32_t)value.len);
    bytes_put(&out, key.bytes, key.len);
    bytes_put(&out, value.bytes, value.len);
}

static int add_item(struct run_writer *writer, uint32_t height, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error);

static int add_link(struct run_writer *writer, uint32_t height, struct dsdn_view key, const struct run_link *link, struct dsdn_error *error)
{
    uint8_t value[RUN_LINK_BYTES], *out = value;
    bytes_put_span(&out, link->span);
    bytes_put(&out, link->hash, 32);
    return add_item(writer, height, key, (struct dsdn_view){value, sizeof value}, error);
}

/* Stores the open block of a level, if there is one, and links it into the level above. */
static int flush(struct run_writer *writer, uint32_t height, struct dsdn_error *error)
{
    struct level *level = writer->levels[height];
    if (!level || !level->len) return 0;
    const uint16_t first = PREFIX;
    struct run_block block = {.text = level->payload, .end = level->payload + PREFIX + level->len, .items = &first};
    struct run_link link;
    int rc = store_level(writer, level, &link, error);
    level->len = 0;
    return rc ? rc : add_link(writer, height + 1, run_block_item(&block, 0, NULL), &link, error);
}

static int add_item(struct run_writer *writer, uint32_t height, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    if (height == RUN_LEVELS) return dsdn_fail(error, DSDN_E_TOO_LARGE, "the run has too many levels");
    struct level *level = writer->levels[height];
    if (!level) {
        level = writer->levels[height] = malloc(sizeof *level);
        if (!level) return no_memory(error);
        level->len = 0;
        level->payload[0] = RUN_RAW;
        level->payload[1] = (uint8_t)height;
        if (height > writer->top) writer->top = height;
    }
    size_t len = item_len(key, value);
    int rc = 1 + level->len + len > RUN_TEXT_MAX ? flush(writer, height, error) : 0;
    if (rc) return rc;
    put_item(level->payload + PREFIX + level->len, key, value);
    level->len += len;
    return 0;
}

/* An entry that does not fit in a block gets an uncompressed leaf of its own. */
static int add_alone(struct run_writer *writer, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    int rc = flush(writer, 0, error);
    if (rc) return rc;
    size_t len = PREFIX + item_len(key, value);
    uint8_t *payload = malloc(len);
    if (!payload) return no_memory(error);
    payload[0] = RUN_RAW;
    payload[1] = 0;
    put_item(payload + PREFIX, key, value);
    struct run_link link;
    rc = store(writer, (struct dsdn_view){payload, len}, &link, error);
    free(payload);
    return rc ? rc : add_link(writer, 1, key, &link, error);
}

static int refuse_closed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "the run has already failed or been finished");
}

int run_writer_add(struct run_writer *writer, struct dsdn_view key, struct dsdn_view value, struct dsdn_error *error)
{
    if (writer->closed) return refuse_closed(error);
    if (key.len > BUCKET_RAW_KEY_MAX || value.len < BUCKET_VALUE_MIN || value.len > BUCKET_ENTRY_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a run cannot hold a key of %zu bytes with a value of %zu", key.len, value.len);
    if (bucket_key_compare((struct dsdn_view){writer->last, writer->last_len}, key) >= 0)
        return dsdn_fail(error, DSDN_E_USAGE, "the keys of a run must rise and must not be empty");
    memcpy(writer->last, key.bytes, key.len);
    writer->last_len = key.len;
    writer->run.entry_cnt++;
    writer->run.bytes += key.len + value.len;
    int rc = 1 + item_len(key, value) > RUN_TEXT_MAX ? add_alone(writer, key, value, error) : add_item(writer, 0, key, value, error);
    writer->closed = rc != 0;
    return rc;
}

int run_writer_finish(struct run_writer *writer, struct bucket_run *run, struct dsdn_error *error)
{
    memset(run, 0, sizeof *run);
    if (writer->closed) return refuse_closed(error);
    writer->closed = true;
    if (!writer->run.entry_cnt) return 0;
    int rc = 0;
    for (uint32_t height = 0; !rc && height < writer->top; height++) rc = flush(writer, height, error);
    struct run_link root;
    if (!rc) rc = store_level(writer, writer->levels[writer->top], &root, error);
    if (rc) return rc;
    *run = writer->run;
    run->root = root.span;
    memcpy(run->hash, root.hash, 32);
    return 0;
}
