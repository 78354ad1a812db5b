#include "products/phantom/node/derive.h"

#include "products/phantom/node/home.h"
#include "products/phantom/node/log.h"
#include "products/phantom/node/vertices.h"

#include <inttypes.h>
#include <stdio.h>

struct derivation {
    struct dsdn_store *original;
    struct dsdn_buffer buffer;
    struct dsdn_genesis genesis;
    struct phantom_vertices *vertices;
    struct phantom_log derived;
    struct phantom_seat *seat;
};

static int get(void *self, const uint8_t key[PHANTOM_STORE_KEY_LEN], struct dsdn_view *value, struct dsdn_error *error)
{
    return phantom_vertices_get(self, key, value, error);
}

/* A running node syncs vertices before batches, so the log is opened first. */
static int open_all(struct derivation *d, const char *dir, const char *directory, struct dsdn_error *error)
{
    struct phantom_row_profile profile;
    int rc = dsdn_store_open(dir, NULL, &d->original, NULL, error);
    if (rc) return rc;
    struct dsdn_view genesis = dsdn_store_genesis(d->original);
    rc = dsdn_genesis_decode(&d->genesis, genesis.bytes, genesis.len, error);
    if (!rc) rc = phantom_profile_decode(&d->genesis.event, &profile, error);
    if (!rc) rc = phantom_vertices_open(dir, &(struct phantom_vertices_options){0}, &d->vertices, error);
    if (!rc) rc = phantom_log_open(&d->derived, directory, &d->genesis, error);
    if (!rc) rc = phantom_log_restore(&d->derived, &phantom_catalogue, error);
    const struct phantom_host host = {.self = d->vertices, .get = get};
    return rc ? rc : phantom_seat_new(d->derived.engine, &host, &(struct phantom_seat_options){0}, &d->seat, error);
}

static int derive_next(struct derivation *d, struct dsdn_error *error)
{
    uint64_t sequence = d->derived.next;
    struct dsdn_record record;
    struct dsdn_view batch;
    int rc = phantom_seat_derive(d->seat, &batch, error);
    if (rc == DSDN_E_AGAIN)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the vertices of batch %" PRIu64 " are not stored: the node has pruned them, or fetched the batch without them", sequence);
    if (!rc) rc = dsdn_store_read(d->original, sequence, &d->buffer, &record, error);
    if (rc) return rc;
    if (batch.len != record.len || memcmp(batch.bytes, record.batch, batch.len) != 0)
        return dsdn_fail(error, DSDN_E_CHAIN, "batch %" PRIu64 " of the log is not the one that the vertices decide", sequence);
    return phantom_log_append(&d->derived, batch, record.certificate, error);
}

int phantom_derive_log(const char *from, const char *directory, struct dsdn_error *error)
{
    struct derivation d = {0};
    struct dsdn_store_info info = {0};
    char hub[PATH_MAX];
    int rc = open_all(&d, phantom_home_has(from, "shards/0") ? phantom_home_path(from, "shards/0", hub) : from, directory, error);
    if (!rc) dsdn_store_info(d.original, &info);
    while (!rc && d.derived.next < info.durable_next) rc = derive_next(&d, error);
    if (!rc) rc = phantom_log_sync(&d.derived, error);
    if (rc) dsdn_error_at(error, from, DSDN_NO_OFFSET);
    if (d.seat) phantom_seat_free(d.seat);
    phantom_log_close(&d.derived);
    phantom_vertices_close(d.vertices);
    dsdn_genesis_free(&d.genesis);
    dsdn_buffer_free(&d.buffer);
    if (d.original) dsdn_store_close(d.original);
    return rc;
}
