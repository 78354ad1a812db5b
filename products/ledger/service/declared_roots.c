#include "products/ledger/service/declared_roots.h"

#include "log/hash.h"
#include "log/io.h"
#include "statemachine/ledger.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { RECORD_LEN = 32 + 4, FALSE_RECORD = 0, FIRST_ROOT_RECORD = 1 };

static const struct dsdn_io *const io = &dsdn_io_system;

/* ---- the file, which is used once in a thousand batches ---- */

static void make_path(const char *data, char path[PATH_MAX])
{
    (void)snprintf(path, PATH_MAX, "%s/roots", data);
}

static void seal(const uint8_t content[32], uint8_t record[RECORD_LEN])
{
    memcpy(record, content, 32);
    dsdn_store32(record + 32, dsdn_crc32c(0, content, 32));
}

static int read_record(const struct declared_roots *d, uint64_t number, uint8_t content[32],
                       struct dsdn_error *error)
{
    uint8_t record[RECORD_LEN];
    int fd;
    int rc = dsdn_io_open(io, d->path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_read_at(io, fd, record, sizeof record, number * RECORD_LEN, d->path, error);
    (void)io->close(io->self, fd);
    if (rc == DSDN_E_TRUNCATED || (!rc && dsdn_load32(record + 32) != dsdn_crc32c(0, record, 32)))
        return dsdn_fail_at(error, DSDN_E_CHECKSUM, d->path, number * RECORD_LEN,
                            "the record of roots is damaged; start with a new data directory");
    if (!rc) memcpy(content, record, 32);
    return rc;
}

static int write_record(const struct declared_roots *d, uint64_t number, const uint8_t content[32],
                        struct dsdn_error *error)
{
    uint8_t record[RECORD_LEN];
    int fd;
    int rc = dsdn_io_open(io, d->path, O_WRONLY, 0, &fd, error);
    if (rc) return rc;
    seal(content, record);
    rc = dsdn_io_write_at(io, fd, record, sizeof record, number * RECORD_LEN, d->path, error);
    if (!rc) rc = dsdn_io_sync(io, fd, d->path, error);
    (void)io->close(io->self, fd);
    return rc;
}

bool declared_roots_exist(const char *data)
{
    char path[PATH_MAX];
    make_path(data, path);
    return access(path, F_OK) == 0;
}

int declared_roots_open(struct declared_roots *d, const char *data, bool has_batches,
                        struct dsdn_error *error)
{
    uint8_t content[32] = {}, record[RECORD_LEN];
    make_path(data, d->path);
    if (declared_roots_exist(data)) {
        const int rc = read_record(d, FALSE_RECORD, content, error);
        d->false_next = dsdn_load64(content);
        return rc;
    }
    if (has_batches)
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "--read-only vouches only for batches that it has checked itself, and another kind of "
            "host has filled %.200s; use a new --data",
            data);
    seal(content, record);
    return dsdn_io_write_file(io, d->path, record, sizeof record, error);
}

/* ---- comparing ---- */

static int keep_root(const struct declared_roots *d, struct dsdn_engine *e, uint64_t number,
                     struct dsdn_error *error)
{
    struct dsdn_roots roots;
    const int rc = dsdn_engine_root(e, 1, &roots, error);
    return rc ? rc : write_record(d, FIRST_ROOT_RECORD + number, roots.state, error);
}

/* One about a later batch names no state.  One about a batch whose root is never declared cannot be compared,
 * and no honest sequencer makes it. */
static int compare(struct declared_roots *d, const struct dsdn_op *op, uint64_t now, uint64_t every,
                   struct dsdn_error *error)
{
    const uint64_t sequence = dsdn_load64(op->payload);
    uint8_t own[32], content[32] = {};
    if (sequence > now) return DSDN_OK;
    if (sequence % every == 0) {
        const int rc = read_record(d, FIRST_ROOT_RECORD + (sequence / every), own, error);
        if (rc || dsdn_equal32(own, op->payload + sizeof sequence)) return rc;
    }
    d->false_next = now + 1;
    dsdn_store64(content, d->false_next);
    return write_record(d, FALSE_RECORD, content, error);
}

static bool is_declaration(const struct dsdn_prepared *batch, const struct dsdn_op *op)
{
    return batch->catalogue->events->events[op->event].type == DSDN_TYPE_CHECKPOINT_DECLARED &&
           op->len == sizeof(uint64_t) + 32;
}

int declared_roots_note(struct declared_roots *d, struct dsdn_engine *e, const struct dsdn_prepared *batch,
                        struct dsdn_error *error)
{
    const uint64_t now = batch->batch.header.sequence;
    const uint64_t every = (uint64_t)DSDN_SETTING(dsdn_engine_state(e), attest_every);
    int rc = now % every ? DSDN_OK : keep_root(d, e, now / every, error);
    for (uint32_t i = 0; i < batch->bundle_cnt; i++) {
        const struct dsdn_prepared_bundle *b = &batch->bundles[i];
        if (b->bundle.kind != DSDN_BUNDLE_AUTHORITY) continue;
        for (uint32_t op = b->first_op; !rc && !d->false_next && op < b->first_op + b->op_cnt; op++)
            if (is_declaration(batch, &batch->ops[op])) rc = compare(d, &batch->ops[op], now, every, error);
    }
    return rc;
}
